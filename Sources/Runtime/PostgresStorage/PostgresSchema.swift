// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunStorage

/// The tables, the functions and their migrations.
///
/// Never edit a released migration. Append a new one instead.
package enum PostgresSchema {
    /// The SQLSTATEs that the schema's functions raise.
    static let fencedState = "SH001"
    static let changedState = "SH002"
    static let migratedState = "SH003"

    /// The key of the advisory lock that serializes migrations: the letters `SHRB`.
    static let lockKey = 0x5348_5242
    /// The time limit of the first query, which decides how long a command waits for a silent server.
    private static let contactTimeout = Duration.seconds(15)

    /// The migrations in order; the first creates version 1.
    private static let steps = [tables, decisions]

    package static var version: Int { self.steps.count }
    package static let firstWithDecisions = 2
    /// The first release of Selfheal that knows ``version``.
    package static let firstRelease = [0, 6, 0]

    /// Creates the schema if there is none, and leaves an older one as it is; several instances may call this at once.
    package static func prepare(_ database: PostgresDatabase) async throws(StoreError) {
        guard try await self.inspect(database).version == 0 else {
            return
        }
        let encoding = try await database.query("SHOW server_encoding").first?.text("server_encoding") ?? ""
        guard encoding == "UTF8" else {
            throw StoreError(
                .cannotOpen,
                "the database \(database.name) has the encoding \(encoding); create it with ENCODING 'UTF8'"
            )
        }
        let start = [
            "SELECT pg_advisory_xact_lock(\(self.lockKey))",
            """
            CREATE TABLE IF NOT EXISTS selfheal_store (
                "only" boolean PRIMARY KEY DEFAULT true CHECK ("only"),
                term bigint NOT NULL DEFAULT 0,
                version int NOT NULL DEFAULT 0,
                migrated_to text
            )
            """,
            "INSERT INTO selfheal_store DEFAULT VALUES ON CONFLICT DO NOTHING",
        ]
        try await database.transaction((start + [self.migration(from: 0)]).map { ($0, []) })
        _ = try await self.inspect(database)
    }

    /// Migrates an older schema in one transaction, unless a later term has started.
    ///
    /// An engine of an older release that starts its term afterwards finds the new schema, and refuses it.
    package static func migrate(_ database: PostgresDatabase, from version: Int, term: UInt64) async throws(StoreError)
    {
        let fence = """
            DO $$ BEGIN IF (SELECT term FROM selfheal_store FOR UPDATE) <> \(Int64(bitPattern: term)) THEN
                RAISE 'another engine has taken it over before its migration' USING ERRCODE = '\(self.fencedState)';
            END IF; END $$
            """
        try await database.transaction([(fence, []), (self.migration(from: version), [])])
    }

    /// Returns the statement that migrates a store if it has this version.
    static func migration(from version: Int) -> String {
        """
        DO $step$ BEGIN IF (SELECT version FROM selfheal_store) = \(version) THEN
            EXECUTE $sql$\(self.steps[version...].joined() + WriteFunctions.sql)$sql$;
            UPDATE selfheal_store SET version = \(self.version);
        END IF; END $step$
        """
    }

    /// Lets an engine take the lease of an older schema, which may lack the function that the lease calls.
    package static func prepareLease(_ database: PostgresDatabase) async throws(StoreError) {
        let statements = ["SELECT pg_advisory_xact_lock(\(self.lockKey))", PostgresTimeline.function]
        try await database.transaction(statements.map { ($0, []) })
    }

    /// Returns the schema version, which is 0 without a store, and the term; refuses a newer or migrated store.
    static func inspect(_ database: PostgresDatabase) async throws(StoreError) -> (version: Int, term: UInt64) {
        let exists = "SELECT 1 WHERE to_regclass('selfheal_store') IS NOT NULL"
        guard try await !database.query(exists, within: self.contactTimeout).isEmpty else {
            return (0, 0)
        }
        let found = try self.check(try await database.query("SELECT * FROM selfheal_store"), of: database)
        if let destination = found.destination {
            throw .migrated(database.name, to: destination)
        }
        return (found.version, found.term)
    }

    /// Decodes the rows of `selfheal_store`, and refuses a newer schema.
    static func check(
        _ rows: [PostgresDatabase.Row],
        of database: PostgresDatabase
    ) throws(StoreError) -> (version: Int, term: UInt64, destination: String?) {
        guard let row = rows.first, let version = row.number("version").map(Int.init), let term = row.number("term")
        else {
            throw StoreError(.foreignFile, "the term of the store \(database.name) is missing; restore a backup")
        }
        guard version <= self.version else {
            throw StoreError(
                .schemaTooNew(found: version, known: self.version),
                "\(database.name) was written by a newer Selfheal (schema \(version); this version supports "
                    + "\(self.version)) and was not changed; use the newer version"
            )
        }
        return (version, UInt64(bitPattern: term), row["migrated_to"])
    }

    /// Keys are compared by their bytes, as in SQLite; an outbox id can be too long for a B-tree.
    private static let tables = """
        CREATE FUNCTION selfheal_refuse_migrated() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            RAISE 'it was migrated to %', OLD.migrated_to USING ERRCODE = '\(migratedState)';
        END $$;
        CREATE TRIGGER migrated BEFORE UPDATE ON selfheal_store
            FOR EACH ROW WHEN (OLD.migrated_to IS NOT NULL) EXECUTE FUNCTION selfheal_refuse_migrated();

        CREATE TABLE selfheal_lease (
            "only" boolean PRIMARY KEY DEFAULT true CHECK ("only"),
            holder text,
            token text,
            place text,
            revision bigint NOT NULL DEFAULT 0,
            duration_ms bigint,
            renewed_at timestamptz,
            timeline bigint,
            is_synchronous boolean NOT NULL DEFAULT false,
            step_down boolean NOT NULL DEFAULT false,
            lost_commits boolean NOT NULL DEFAULT false,
            is_takeover boolean NOT NULL DEFAULT false,
            confirmed text,
            peer_key text
        );
        INSERT INTO selfheal_lease DEFAULT VALUES;

        CREATE TABLE selfheal_instances (
            id text PRIMARY KEY,
            place text,
            url text,
            version text,
            weight int,
            is_standby boolean,
            duration_ms bigint,
            seen_at timestamptz
        );

        CREATE TABLE selfheal_key (name text PRIMARY KEY, fingerprint text NOT NULL);

        CREATE TABLE selfheal_setting (key text COLLATE "C" PRIMARY KEY, value text NOT NULL);

        CREATE TABLE selfheal_run (
            number bigint PRIMARY KEY,
            id text COLLATE "C" NOT NULL UNIQUE,
            runbook text NOT NULL,
            title text NOT NULL,
            plan_digest text NOT NULL,
            requested_by text NOT NULL,
            created_at bigint NOT NULL,
            parameters text NOT NULL,
            locks text NOT NULL,
            state text NOT NULL,
            outcome text,
            updated_at bigint NOT NULL,
            sequence bigint NOT NULL,
            checksum bigint NOT NULL
        ) WITH (fillfactor = 70);
        CREATE INDEX ON selfheal_run (number) WHERE outcome IS NULL;
        CREATE INDEX ON selfheal_run (state, number);
        CREATE INDEX ON selfheal_run (runbook, number);
        CREATE INDEX ON selfheal_run (outcome, number) WHERE outcome IS NOT NULL;

        CREATE TABLE selfheal_shared_text (number bigint PRIMARY KEY, digest text NOT NULL UNIQUE, body text NOT NULL);

        CREATE TABLE selfheal_run_text (
            run bigint PRIMARY KEY,
            plan text NOT NULL,
            source text NOT NULL,
            inventory bigint
        );
        CREATE INDEX ON selfheal_run_text (inventory);

        CREATE TABLE selfheal_record (
            run bigint,
            sequence bigint,
            at bigint NOT NULL,
            checksum bigint NOT NULL,
            kind text NOT NULL,
            body text NOT NULL,
            PRIMARY KEY (run, sequence)
        );

        CREATE TABLE selfheal_alert (
            number bigint PRIMARY KEY,
            runbook text NOT NULL,
            subject text NOT NULL,
            began text NOT NULL,
            at bigint NOT NULL,
            body text NOT NULL,
            run text,
            answer text,
            UNIQUE (runbook, subject, began)
        );
        CREATE INDEX ON selfheal_alert (subject) WHERE answer IS NULL;
        CREATE INDEX ON selfheal_alert (at);

        CREATE TABLE selfheal_audit (number bigint PRIMARY KEY, at bigint NOT NULL, hash text NOT NULL, body text);
        CREATE FUNCTION selfheal_refuse_audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            RAISE 'the audit log is append-only';
        END $$;
        CREATE TRIGGER no_delete BEFORE DELETE OR TRUNCATE ON selfheal_audit EXECUTE FUNCTION selfheal_refuse_audit();
        CREATE TRIGGER no_update BEFORE UPDATE ON selfheal_audit FOR EACH ROW
            WHEN (NEW.number <> OLD.number OR NEW.at <> OLD.at OR NEW.hash <> OLD.hash OR NEW.body IS NOT NULL)
            EXECUTE FUNCTION selfheal_refuse_audit();

        CREATE TABLE selfheal_outbox (
            number bigserial PRIMARY KEY,
            id text NOT NULL,
            cluster text,
            channel text NOT NULL,
            incident text NOT NULL,
            escalation text COLLATE "C",
            due_at bigint NOT NULL,
            state text NOT NULL,
            ended_at bigint,
            body text NOT NULL,
            EXCLUDE USING hash (id WITH =)
        );
        CREATE INDEX ON selfheal_outbox (state, number);
        CREATE INDEX ON selfheal_outbox (incident, number);
        CREATE INDEX ON selfheal_outbox (escalation) WHERE escalation IS NOT NULL;

        CREATE TABLE selfheal_outbox_thread (incident text, channel text, state text, PRIMARY KEY (incident, channel));
        CREATE TABLE selfheal_outbox_channel (name text PRIMARY KEY, body text NOT NULL);

        """

    private static let decisions = """
        CREATE TABLE selfheal_decision (
            run bigint,
            sequence bigint,
            checksum bigint NOT NULL,
            body text NOT NULL,
            PRIMARY KEY (run, sequence)
        );

        """
}
