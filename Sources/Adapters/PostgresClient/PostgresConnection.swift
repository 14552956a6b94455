// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLibpq
import Dispatch
package import RunVocabulary

/// A connection to PostgreSQL through libpq, with a deadline on every call.
///
/// libpq runs on the connection's own serial queue, never on Swift's cooperative threads. A call returns at its deadline even if
/// libpq is still resolving a name. After a failure without an SQLSTATE the connection is closed, and later calls fail.
package final class PostgresConnection: Sendable {
    package struct Options: Sendable {
        var settings: [(keyword: String, value: String)]
        /// Whether the server must be verified because of a password, although the URL has no `sslmode`.
        package internal(set) var isVerifiedByDefault = false

        /// Without a password, libpq looks in `PGPASSWORD` and `~/.pgpass`.
        package init(
            host: String,
            port: UInt16,
            user: String,
            password: Secret<String>?,
            database: String,
            sslMode: String
        ) {
            self.settings = [
                ("host", host), ("port", "\(port)"), ("user", user), ("dbname", database), ("sslmode", sslMode),
                ("application_name", "selfheal"), ("client_encoding", "UTF8"),
                // The environment must not redirect the connection or reject a replica.
                ("hostaddr", ""), ("target_session_attrs", "any"),
                // Looking for Kerberos credentials can block.
                ("gssencmode", "disable"),
            ]
            self.password = password
        }

        init(settings: [(keyword: String, value: String)], password: Secret<String>?) {
            self.settings = settings
            self.password = password
        }

        let password: Secret<String>?

        /// The connection string, with every value quoted.
        var connectionString: String {
            let password = RotatedPasswords[self] ?? self.password
            let all = self.settings + (password.map { [("password", $0.reveal())] } ?? [])
            return all.map { keyword, value in
                let bytes = value.utf8.flatMap { "\\'".utf8.contains($0) ? [UInt8(ascii: "\\"), $0] : [$0] }
                return "\(keyword)='\(String(decoding: bytes, as: UTF8.self))'"
            }
            .joined(separator: " ")
        }
    }

    /// The text of each column by name; null columns are left out.
    package typealias Row = [String: String]

    /// Whether the loaded libpq has ``pipeline(_:by:)``, which came with version 14.
    package static var hasPipelines: Bool { PQlibVersion() >= 140_000 }

    private let queue = DispatchQueue(label: "selfheal.postgres")
    private let session = PostgresSession()

    private init() {}

    deinit {
        self.queue.async { [session] in session.close() }
    }

    package static func open(
        _ options: Options,
        by deadline: ContinuousClock.Instant
    ) async throws(PostgresError) -> PostgresConnection {
        let connection = PostgresConnection()
        try await connection.perform(by: deadline) { (session, limit) throws(PostgresError) in
            try session.connect(options.connectionString, limit)
        }
        return connection
    }

    /// Runs one statement, in which `$1`, `$2` … stand for the parameters; more than `rowLimit` rows are an error.
    package func query(
        _ statement: String,
        _ parameters: [String?] = [],
        rowLimit: Int,
        by deadline: ContinuousClock.Instant
    ) async throws(PostgresError) -> [Row] {
        try await self.perform(by: deadline) { (session, limit) throws(PostgresError) in
            try session.query(statement, parameters, rowLimit: rowLimit, limit)
        }
    }

    /// Sends statements in one round trip; any failure closes the connection.
    ///
    /// They form one transaction, which is committed after the last unless one of them is `BEGIN`.
    package func pipeline(
        _ statements: [(String, [String?])],
        by deadline: ContinuousClock.Instant
    ) async throws(PostgresError) -> [[Row]] {
        try await self.perform(by: deadline) { (session, limit) throws(PostgresError) in
            do throws(PostgresError) {
                return try session.pipeline(statements, limit)
            } catch {
                session.close()
                throw error
            }
        }
    }

    /// Whether the server has neither closed this idle connection nor announced that it will.
    ///
    /// No call may be in progress.
    package var isQuiet: Bool {
        self.queue.sync { self.session.isQuiet }
    }

    private func perform<Value: Sendable>(
        by deadline: ContinuousClock.Instant,
        _ work: @escaping @Sendable (PostgresSession, WaitLimit) throws(PostgresError) -> Value
    ) async throws(PostgresError) -> Value {
        let limit = WaitLimit(deadline: deadline)
        let (results, continuation) = AsyncStream<Result<Value, PostgresError>>.makeStream()
        self.queue.async { [session] in
            do throws(PostgresError) {
                try limit.check()
                continuation.yield(.success(try work(session, limit)))
            } catch {
                if error.sqlState == nil { session.close() }
                continuation.yield(.failure(error))
            }
        }
        let timer = Task {
            try await Task.sleep(until: deadline)
            continuation.yield(.failure(.timedOut))
        }
        defer { timer.cancel() }
        // The stream ends without a result if the calling task is cancelled.
        for await result in results {
            return try result.get()
        }
        limit.cancel()
        throw .cancelled
    }
}
