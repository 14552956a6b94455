// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import HostCommands
package import PostgresStorage
package import RunStorage
import RunVocabulary

/// The lease and the instances, as one transaction read them.
package struct LeaseState: Sendable {
    /// The current or last holder.
    package var holder: String?
    /// Whether the holder has not released the lease; it may have expired.
    package var isHeld: Bool
    /// Whether the lease has expired by the database's clock, which may jump.
    package var seemsExpired: Bool
    /// Whether an operator has asked the holder to step down.
    package var isSteppingDown: Bool
    /// The standby that an operator has allowed to take over.
    package var confirmed: String?
    package var term: UInt64
    package var instances: [Instance]
    /// Changes with every renewal.
    var revision: String
    var place: String?
    var duration: Duration
    var peerKey: Secret<String>?
    /// The ``InstanceIdentity/place`` of each instance.
    var places: [String: String]
    var digests: [String: FileDigests]
    /// The version of the store's schema.
    var schema: Int

    /// Returns an error while daemons run that would not know the migrated schema.
    ///
    /// The previous process in the place of `identity` has ended, even if it was seen a moment ago.
    func migrationRefusal(for identity: InstanceIdentity, store: String) -> StoreError? {
        let older = self.instances.filter { instance in
            let release = instance.version.split { !$0.isNumber }.compactMap { Int($0) }
            return instance.isAlive && instance.id != identity.instance.id && self.places[instance.id] != identity.place
                && release.lexicographicallyPrecedes(PostgresSchema.firstRelease)
        }
        guard self.schema < PostgresSchema.version, !older.isEmpty else {
            return nil
        }
        return StoreError(
            .schemaTooOld(found: self.schema, known: PostgresSchema.version),
            "the store \(store) must be migrated for this version of Selfheal, but older daemons still use it; stop "
                + "or upgrade \(older.map { "\($0.id) (version \($0.version))" }.joined(separator: ", "))"
        )
    }

    /// Returns the view of one instance, in which the holder is the leader unless the lease has expired.
    package func view(of own: String, isExpired: Bool) -> InstanceView {
        let leader = self.holder.map { id in
            self.instances.first { $0.id == id }
                ?? Instance(id: id, url: nil, version: "", weight: 0, isStandby: false, isAlive: true)
        }
        var view = InstanceView(
            own: own,
            leader: self.isHeld && !isExpired ? leader : nil,
            term: self.term,
            instances: self.instances,
            peerKey: self.peerKey
        )
        view.digests = self.digests
        return view
    }
}

/// The term that came with the lease, and the work that its holder must do before it heals.
package struct LeaseGrant: Sendable {
    package let term: UInt64
    /// Whether the database was promoted and may have lost commits.
    package let mayHaveLostCommits: Bool
    /// Whether the database tells a promotion from a restart.
    package let detectsPromotions: Bool
    /// Whether a standby has taken over from the primary site.
    package let isTakeover: Bool
    /// The instance whose lease ran out, if it was another one and was not asked to step down.
    package var failedLeader: String?
    /// The version of the store's schema, which the holder must migrate if it is an older one.
    package let schema: Int
}

/// The statements on the tables `selfheal_lease` and `selfheal_instances`.
package struct LeaseTable: Sendable {
    private typealias Statement = (String, [String?])

    /// Whether each commit waits until a standby has it on disk.
    private static let isSynchronous = """
        current_setting('synchronous_standby_names') <> ''
            AND current_setting('synchronous_commit') IN ('on', 'remote_apply')
        """
    /// Digests are kept among the fingerprints of keys, under this prefix and the instance's id.
    private static let digestPrefix = "files of "
    private static let reads: [Statement] = [
        (
            """
            SELECT lease.*, term, version,
                clock_timestamp() > renewed_at + duration_ms * interval '1 ms' AS seems_expired
            FROM selfheal_lease AS lease, selfheal_store
            """, []
        ),
        (
            """
            SELECT *, abs(extract(epoch FROM clock_timestamp() - seen_at)) * 1000 < duration_ms AS is_alive,
                (SELECT fingerprint FROM selfheal_key WHERE name = '\(digestPrefix)' || id) AS digests
            FROM selfheal_instances ORDER BY id
            """, []
        ),
    ]

    let database: PostgresDatabase
    private let timeout: Duration

    package init(_ database: PostgresDatabase, timeout: Duration = .seconds(10)) {
        self.database = database
        self.timeout = timeout
    }

    package func read() async throws(StoreError) -> LeaseState {
        try self.state(await self.database.transaction(Self.reads, within: self.timeout))
    }

    /// Asks the holder to release the lease at its next renewal.
    package func requestStepDown(of holder: String) async throws(StoreError) {
        let sql = "UPDATE selfheal_lease SET step_down = true, confirmed = NULL WHERE holder = $1"
        try await self.database.query(sql, [holder], within: self.timeout)
    }

    /// Allows a standby to take over, until another instance becomes the leader.
    package func confirm(standby: String) async throws(StoreError) {
        try await self.database.query("UPDATE selfheal_lease SET confirmed = $1", [standby], within: self.timeout)
    }

    /// Creates the instances' shared key if needed, and deletes instances that have been gone for a week.
    func prepare() async throws(StoreError) {
        try await self.database.transaction(
            [
                ("UPDATE selfheal_lease SET peer_key = $1 WHERE peer_key IS NULL", [Nonce.fresh() + Nonce.fresh()]),
                ("DELETE FROM selfheal_instances WHERE seen_at < now() - interval '7 days'", []),
                (
                    """
                    DELETE FROM selfheal_key
                    WHERE name LIKE $1 || '%' AND name NOT IN (SELECT $1 || id FROM selfheal_instances)
                    """, [Self.digestPrefix]
                ),
            ],
            within: self.timeout
        )
    }

    /// Reports that an instance is alive, and returns the state with the ``LeaseState/places`` from before the report.
    func report(
        _ identity: InstanceIdentity,
        digests: FileDigests?,
        duration: Duration
    ) async throws(StoreError) -> LeaseState {
        let statements = Self.reads + Self.heartbeat(identity, digests, duration)
        var state = try self.state(await self.database.transaction(statements, within: self.timeout))
        state.instances = state.instances.filter { $0.id != identity.instance.id } + [identity.instance]
        state.digests[identity.instance.id] = digests
        return state
    }

    /// Takes the lease and starts a new term, unless the lease has changed since `state`.
    ///
    /// A promoted database may have lost terms, so the term then jumps beyond all that it can have issued. Without
    /// the WAL functions a promotion looks like a restart, so both record a loss unless the database `isLossless`.
    func acquire(
        after state: LeaseState,
        as identity: InstanceIdentity,
        duration: Duration,
        isLossless: Bool = false
    ) async throws(StoreError) -> LeaseGrant? {
        let sql = """
            WITH old AS (
                SELECT coalesce(timeline <> \(PostgresTimeline.current), false) AS is_promoted,
                    coalesce(timeline > 0 AND \(PostgresTimeline.current) > 0, false) AS is_certain
                FROM selfheal_lease WHERE revision = $1::bigint FOR UPDATE
            ), raised AS (
                UPDATE selfheal_store SET term = CASE WHEN is_promoted
                    THEN greatest(term + 1000000, (extract(epoch FROM now()) * 1000)::bigint) ELSE term + 1 END
                FROM old RETURNING term, version
            )
            UPDATE selfheal_lease SET holder = $2, token = $3, place = $4, duration_ms = $5::bigint,
                revision = revision + 1, renewed_at = clock_timestamp(), step_down = false,
                lost_commits = lost_commits OR (is_promoted AND NOT is_synchronous AND (is_certain OR NOT $7::boolean)),
                timeline = \(PostgresTimeline.current), is_synchronous = \(Self.isSynchronous),
                is_takeover = $6::boolean AND (is_takeover OR holder IS DISTINCT FROM $2),
                confirmed = CASE WHEN $6::boolean THEN $2 END
            FROM old, raised RETURNING term, version, lost_commits, is_takeover, is_certain
            """
        let instance = identity.instance
        let parameters: [String?] = [
            state.revision, instance.id, identity.token, identity.place, duration.milliseconds, "\(instance.isStandby)",
            "\(isLossless)",
        ]
        guard let row = try await self.database.query(sql, parameters, within: self.timeout).first,
            let term = row["term"].flatMap({ UInt64($0) })
        else {
            return nil
        }
        return LeaseGrant(
            term: term,
            mayHaveLostCommits: row.flag("lost_commits"),
            detectsPromotions: row.flag("is_certain"),
            isTakeover: row.flag("is_takeover"),
            schema: row.integer("version")
        )
    }

    /// Renews the lease, and returns `nil` if another process has it or the database was promoted.
    func renew(
        as identity: InstanceIdentity,
        digests: FileDigests?,
        duration: Duration,
        isDaemon: Bool
    ) async throws(StoreError) -> LeaseState? {
        let sql = """
            UPDATE selfheal_lease
            SET revision = revision + 1, renewed_at = clock_timestamp(), is_synchronous = \(Self.isSynchronous)
            WHERE token = $1 AND timeline = \(PostgresTimeline.current) RETURNING revision
            """
        let renewal: Statement = (sql, [identity.token])
        let statements = [renewal] + (isDaemon ? Self.heartbeat(identity, digests, duration) : []) + Self.reads
        let results = try await self.database.transaction(statements, within: self.timeout)
        return results[0].isEmpty ? nil : try self.state(results.suffix(Self.reads.count))
    }

    /// Records that the holder has done the work that its ``LeaseGrant`` asked for.
    func finishRecovery(as identity: InstanceIdentity) async throws(StoreError) {
        let sql = "UPDATE selfheal_lease SET lost_commits = false, is_takeover = false WHERE token = $1"
        try await self.database.query(sql, [identity.token], within: self.timeout)
    }

    func release(as identity: InstanceIdentity) async throws(StoreError) {
        let sql = "UPDATE selfheal_lease SET token = NULL, revision = revision + 1 WHERE token = $1"
        try await self.database.query(sql, [identity.token], within: self.timeout)
    }

    private static func heartbeat(
        _ identity: InstanceIdentity,
        _ digests: FileDigests?,
        _ duration: Duration
    ) -> [Statement] {
        let instance = identity.instance
        let sql = """
            INSERT INTO selfheal_instances (id, place, url, version, weight, is_standby, duration_ms, seen_at)
            VALUES ($1, $2, $3, $4, $5::int, $6::boolean, $7::bigint, clock_timestamp())
            ON CONFLICT (id) DO UPDATE SET place = excluded.place, url = excluded.url, version = excluded.version,
                weight = excluded.weight, is_standby = excluded.is_standby, duration_ms = excluded.duration_ms,
                seen_at = excluded.seen_at
            """
        let values: [String?] = [
            instance.id, identity.place, instance.url, instance.version, "\(instance.weight)", "\(instance.isStandby)",
            duration.milliseconds,
        ]
        let publish = """
            INSERT INTO selfheal_key AS k VALUES ($1, $2)
            ON CONFLICT (name) DO UPDATE SET fingerprint = $2 WHERE k.fingerprint <> $2
            """
        return [(sql, values), (publish, [self.digestPrefix + instance.id, digests?.text ?? ""])]
    }

    private func state(_ results: [[PostgresDatabase.Row]]) throws(StoreError) -> LeaseState {
        guard let lease = results[0].first else {
            throw StoreError(.foreignFile, "the lease of the store \(self.database.name) is missing; restore a backup")
        }
        return LeaseState(
            holder: lease["holder"],
            isHeld: lease["token"] != nil,
            seemsExpired: lease.flag("seems_expired"),
            isSteppingDown: lease.flag("step_down"),
            confirmed: lease["confirmed"],
            term: UInt64(lease.integer("term")),
            instances: results[1].map { row in
                Instance(
                    id: row["id"] ?? "",
                    url: row["url"],
                    version: row["version"] ?? "",
                    weight: row.integer("weight"),
                    isStandby: row.flag("is_standby"),
                    isAlive: row.flag("is_alive")
                )
            },
            revision: lease["revision"] ?? "0",
            place: lease["place"],
            duration: .milliseconds(lease.integer("duration_ms")),
            peerKey: lease["peer_key"].map { Secret($0) },
            places: results[1].reduce(into: [:]) { $0[$1["id"] ?? ""] = $1["place"] },
            digests: results[1].reduce(into: [:]) { $0[$1["id"] ?? ""] = FileDigests(text: $1["digests"] ?? "") },
            schema: lease.integer("version")
        )
    }
}

extension [String: String] {
    fileprivate func flag(_ column: String) -> Bool {
        self[column] == "t"
    }

    fileprivate func integer(_ column: String) -> Int {
        self[column].flatMap { Int($0) } ?? 0
    }
}

extension Duration {
    fileprivate var milliseconds: String {
        "\(Int(self / .milliseconds(1)))"
    }
}
