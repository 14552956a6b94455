// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
package import RunStorage
package import RunVocabulary

/// Reconnecting connections to the primary of a PostgreSQL database.
///
/// Every call has a deadline and is one transaction in one round trip. So it leaves no session state, which a pooler
/// would lose, and a paused process holds no lock. A call that fails with `unreachable` may still take effect.
package final class PostgresDatabase: Sendable {
    package typealias Row = [String: String]

    /// The time limit of the store's own reads and writes.
    package static let timeout = Duration.seconds(30)

    /// Overrides, for one transaction, server settings that would hide or weaken its commit.
    static let preamble = """
        SELECT set_config('statement_timeout', $1, true), set_config('client_min_messages', 'warning', true),
            CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END
        """

    let finder: PrimaryFinder
    private let pool: ConnectionPool
    /// Slow listings must not delay commits or the lease.
    private let readers: ConnectionPool

    /// Checks the URL, but does not connect yet.
    package init(url: Secret<String>) throws(StoreError) {
        guard !url.reveal().isEmpty else {
            throw StoreError(
                .cannotOpen,
                "this command needs the database, but 'store.postgres' has an error or an unset variable; fix that, "
                    + "or use --server"
            )
        }
        guard PostgresConnection.hasPipelines else {
            throw StoreError(
                .cannotOpen,
                "'store.postgres' needs libpq 14 or later; on RHEL 9, install libpq5 from PostgreSQL's own repository"
            )
        }
        do {
            self.finder = PrimaryFinder(try PostgresURL(url))
        } catch {
            throw StoreError(.cannotOpen, "'store.postgres' is invalid: \(error.message)")
        }
        self.pool = ConnectionPool(self.finder)
        self.readers = ConnectionPool(self.finder)
    }

    /// The hosts and the database, without credentials.
    package var name: String { self.finder.url.name }

    /// Runs one statement, in which `$1`, `$2` … stand for the parameters; null columns are left out of the rows.
    @discardableResult
    package func query(
        _ sql: String,
        _ parameters: [String?] = [],
        within limit: Duration = PostgresDatabase.timeout
    ) async throws(StoreError) -> [Row] {
        try await self.transaction([(sql, parameters)], within: limit)[0]
    }

    /// Runs statements in one transaction, and returns the rows of each; they must not include `BEGIN` or `COMMIT`.
    @discardableResult
    package func transaction(
        _ statements: [(String, [String?])],
        within limit: Duration = PostgresDatabase.timeout
    ) async throws(StoreError) -> [[Row]] {
        try await self.send(statements, within: limit, through: self.pool)
    }

    /// Refuses further calls; those in progress finish.
    package func close() async {
        self.pool.close()
        self.readers.close()
    }

    func read(_ sql: String, _ parameters: [String?]) async throws(StoreError) -> [Row] {
        try await self.send([(sql, parameters.map { $0?.withoutZeros })], within: Self.timeout, through: self.readers)[
            0
        ]
    }

    private func send(
        _ statements: [(String, [String?])],
        within limit: Duration,
        through pool: ConnectionPool
    ) async throws(StoreError) -> [[Row]] {
        let milliseconds = max(1, Int(limit / .milliseconds(1)))
        let all = [(Self.preamble, ["\(milliseconds)"])] + statements
        return Array(try await pool.pipeline(all, by: .now + limit).dropFirst())
    }
}

extension PostgresDatabase.Row {
    func text(_ column: String) -> String {
        self[column] ?? ""
    }

    func number(_ column: String) -> Int64? {
        self[column].flatMap { Int64($0) }
    }
}

extension String {
    /// The text with U+FFFD for each zero byte, which PostgreSQL cannot store.
    ///
    /// Journals and settings never have one, but a name from an alert's sender must not fail a whole transaction.
    var withoutZeros: String {
        guard self.utf8.contains(0) else {
            return self
        }
        return String(String.UnicodeScalarView(self.unicodeScalars.map { $0.value == 0 ? "\u{FFFD}" : $0 }))
    }
}
