// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
import RunVocabulary
import ServerFixtures
import Testing

@Suite struct PostgresConnectionTests {
    private static let password = #"it's a \ password"#
    private static var later: ContinuousClock.Instant { .now + .seconds(180) }

    private static func open(
        _ port: UInt16,
        password: String = Self.password,
        database: String = "postgres",
        by deadline: ContinuousClock.Instant = Self.later
    ) async throws -> PostgresConnection {
        let options = PostgresConnection.Options(
            host: "127.0.0.1",
            port: port,
            user: "postgres",
            password: Secret(password),
            database: database,
            sslMode: "prefer"
        )
        return try await PostgresConnection.open(options, by: deadline)
    }

    private static func failure(_ work: () async throws -> some Any) async -> PostgresError? {
        await #expect(throws: PostgresError.self) { _ = try await work() }
    }

    @Test func `statements run with parameters, limits and deadlines on a real server`() async throws {
        let server = try await PostgresServer(password: Self.password)
        defer { server.stop() }
        try await server.start()
        let connection = try await Self.open(server.port)
        func query(_ statement: String, _ parameters: [String?] = []) async throws -> [PostgresConnection.Row] {
            try await connection.query(statement, parameters, rowLimit: 2, by: Self.later)
        }

        // The long value does not fit into the socket's buffer.
        let text = "'; drop table é; --" + String(repeating: "x", count: 8 << 20)
        let isEchoed = try await query("select $1::text as a, $2::text as b", [text, nil]) == [["a": text]]
        #expect(isEchoed)
        #expect(await Self.failure { try await query("select 1 / 0") }?.sqlState == "22012")
        #expect(try await query("select generate_series(1, 2) as n") == [["n": "1"], ["n": "2"]])
        #expect(await Self.failure { try await query("select generate_series(1, 3)") }?.message.contains("2") == true)
        #expect(await Self.failure { try await query("select 1") }?.message.contains("closed") == true)

        #expect(await Self.failure { try await Self.open(server.port, password: "wrong") }?.sqlState == "28P01")
        let name = "postgres' dbname='postgres"
        #expect(await Self.failure { try await Self.open(server.port, database: name) }?.sqlState == "3D000")
        let cut = await Self.failure { try await Self.open(server.port, database: "postgres\0x") }
        #expect(cut?.message.contains("zero byte") == true)

        let slow = try await Self.open(server.port)
        let late = await Self.failure {
            try await slow.query("select pg_sleep(600)", rowLimit: 1, by: .now + .milliseconds(100))
        }
        #expect(late?.message.contains("in time") == true && late?.sqlState == nil)
    }

    @Test func `a silent server is left at the deadline, or when the task is cancelled`() async throws {
        let (events, report) = AsyncStream<String>.makeStream()
        let server = try ScriptedServer { connection, _ in
            report.yield("opened")
            connection.waitUntilClosed()
            report.yield("closed")
        }
        defer { server.stop() }
        var next = events.makeAsyncIterator()
        let task = Task { await Self.failure { try await Self.open(server.port) } }
        #expect(await next.next() == "opened")
        task.cancel()
        #expect(await task.value?.message == "cancelled")
        #expect(await next.next() == "closed")

        let late = await Self.failure { try await Self.open(server.port, by: .now + .milliseconds(100)) }
        #expect(late?.message.contains("in time") == true)
    }
}
