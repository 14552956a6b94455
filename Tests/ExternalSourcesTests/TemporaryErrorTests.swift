// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Tests the answers of Vault that a single real server does not give on request.
@Suite struct TemporaryErrorTests {
    private final class Counter: Sendable {
        let requests = Atomic(0)
    }

    /// Returns the result of `config check` against a Vault whose first reads of a secret fail.
    private func check(
        failing count: Int,
        with status: String,
        _ error: String
    ) async throws -> (
        outcome: Selfheal.Outcome, reads: Int
    ) {
        let counter = Counter()
        let vault = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                if !request.head[0].contains("/secret/data/") {
                    let mount = #"{"data": {"ttl": 0, "type": "kv", "path": "secret/", "options": {"version": "2"}}}"#
                    connection.answer("200 OK", body: mount)
                } else if counter.requests.add(1, ordering: .relaxed).newValue <= count {
                    connection.answer(status, body: #"{"errors": ["\#(error)"]}"#)
                } else {
                    connection.answer("200 OK", body: #"{"data": {"data": {"name": "shop"}}}"#)
                }
            }
        }
        defer { vault.stop() }
        let project = try Project([
            "token": "t0ken",
            "selfheal.yaml": """
            cluster: {}
            vault: { url: 'http://127.0.0.1:\(vault.port)', token: '${file:token}' }
            settings: { site: '${vault:secret/site#name}' }
            """,
        ])
        return (try await project.run("config", "check"), counter.requests.load(ordering: .relaxed))
    }

    @Test(arguments: [2, 3]) func `a standby that has not caught up is asked three times`(failures: Int) async throws {
        let (outcome, reads) = try await self.check(failing: failures, with: "412 Precondition Failed", "index")
        #expect(reads == 3 && (outcome.status == 0) == (failures == 2), "\(outcome)")
    }

    @Test func `a sealed Vault is called sealed, and is asked once`() async throws {
        let (outcome, reads) = try await self.check(failing: 3, with: "503 Service Unavailable", "Vault is sealed")
        #expect(reads == 1 && "\(outcome)".contains("vault operator unseal"), "\(outcome)")
    }
}
