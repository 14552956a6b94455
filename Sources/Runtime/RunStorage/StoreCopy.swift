// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A table that every kind of store has, with the same columns.
package struct StoreTable: Sendable {
    package let name: String
    /// The columns, starting with those of the key.
    package let columns: [String]
    package let key: [String]
    /// The rows that are copied together, which bounds the memory.
    package let rowsPerBatch: Int
    /// A condition in SQL that selects the rows, with `@` before each table's name.
    var condition = "true"

    private init(_ name: String, key: String, _ others: String, rowsPerBatch: Int = 200) {
        self.name = name
        self.key = key.split(separator: " ").map(String.init)
        self.columns = self.key + others.split(separator: " ").map(String.init)
        self.rowsPerBatch = rowsPerBatch
    }

    /// All tables with data; each follows those that it refers to.
    package static let all = [
        Self("setting", key: "key", "value"),
        Self(
            "run",
            key: "number",
            "id runbook title plan_digest requested_by created_at parameters locks state outcome updated_at sequence checksum"
        ),
        Self("shared_text", key: "number", "digest body", rowsPerBatch: 8),
        Self("run_text", key: "run", "plan source inventory", rowsPerBatch: 8),
        Self("record", key: "run sequence", "at kind body checksum"),
        Self("decision", key: "run sequence", "body checksum"),
        Self("alert", key: "number", "runbook subject began at body run answer"),
        Self("audit", key: "number", "at hash body"),
        Self("outbox", key: "number", "id cluster channel incident escalation due_at state ended_at body"),
        Self("outbox_thread", key: "incident channel", "state"),
        Self("outbox_channel", key: "name", "body"),
    ]

    /// Returns the SQL for the next batch; the parameters `$1`, `$2` … are the last key, unless the batch is the first.
    package func selectBatch(prefix: String, isFirst: Bool) -> String {
        let key = self.key.joined(separator: ", ")
        let last = self.key.indices.map { "$\($0 + 1)" }.joined(separator: ", ")
        let condition = self.condition.split(separator: "@", omittingEmptySubsequences: false).joined(separator: prefix)
        return "SELECT \(self.columns.joined(separator: ", ")) FROM \(prefix)\(self.name) WHERE (\(condition)) "
            + (isFirst ? "" : "AND (\(key)) > (\(last)) ") + "ORDER BY \(key) LIMIT \(self.rowsPerBatch)"
    }
}

/// A consistent snapshot of a store, which does not block its engine.
package protocol CopySource: Sendable {
    /// The store's location, for messages.
    var name: String { get }
    var term: UInt64 { get }
    /// The place to which the store was migrated, if it was.
    var destination: String? { get }
    /// Whether the schema has the runs' decisions, which that of Selfheal 0.5.0 lacks.
    var hasDecisions: Bool { get }

    /// Returns the batch after a key, with every value as text.
    func rows(of table: StoreTable, after key: [String?]) async throws(StoreError) -> [[String?]]
    /// Makes the store unusable for good; fails if a new term has started since the snapshot.
    func markMigrated(to destination: String) async throws(StoreError)
}

/// An empty store that is being filled; it stays empty unless the copy is committed.
package protocol CopyTarget: Sendable {
    var name: String { get }

    func insert(_ rows: [[String?]], into table: StoreTable) async throws(StoreError)
    /// Makes the copy durable, with at least this term.
    func commit(term: UInt64) async throws(StoreError)
}

/// Copies stores row by row, so that checksums, hashes and numbers stay the same.
package enum StoreCopy {
    /// Copies a store that stays in use.
    package static func copy(from source: some CopySource, to target: some CopyTarget) async throws(StoreError) {
        if let destination = source.destination {
            throw .migrated(source.name, to: destination)
        }
        try await self.copyRows(from: source, to: target)
        try await target.commit(term: source.term)
    }

    /// Moves a store.
    ///
    /// The source is marked before the target is committed, so at no time are both usable. After a crash in between,
    /// the same move can be repeated.
    package static func move(from source: some CopySource, to target: some CopyTarget) async throws(StoreError) {
        if let destination = source.destination, destination != target.name {
            throw .migrated(source.name, to: destination)
        }
        try await self.copyRows(from: source, to: target)
        if source.destination == nil {
            try await source.markMigrated(to: target.name)
        }
        try await target.commit(term: source.term + 1)
    }

    static func copyRows(
        of tables: [StoreTable] = StoreTable.all,
        from source: some CopySource,
        to target: some CopyTarget,
        where isWanted: (StoreTable, [String?]) -> Bool = { _, _ in true }
    ) async throws(StoreError) {
        for table in tables {
            var rows = try await source.rows(of: table, after: [])
            while let last = rows.last {
                // The next batch is read while this one is written.
                async let next = self.batch(of: table, after: Array(last.prefix(table.key.count)), from: source)
                try await target.insert(rows.filter { isWanted(table, $0) }, into: table)
                rows = try await next.get()
            }
        }
    }

    private static func batch(
        of table: StoreTable,
        after key: [String?],
        from source: some CopySource
    ) async -> Result<[[String?]], StoreError> {
        do {
            return .success(try await source.rows(of: table, after: key))
        } catch {
            return .failure(error)
        }
    }
}

extension StoreError {
    package static func takenDuringCopy(_ store: String) -> Self {
        Self(
            .heldByAnotherEngine(pid: nil),
            "an engine opened the store \(store) during the copy; stop it and try again"
        )
    }
}
