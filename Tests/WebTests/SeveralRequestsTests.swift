// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Tests manual requests that wait side by side in a daemon.
@Suite struct SeveralRequestsTests {
    /// A daemon whose runbook `deploy` asks, and then sends a version to web1.
    private final class Shop: Sendable {
        let site: Site
        let server: ScriptedServer
        let received: Received

        final class Received: Sendable {
            let count = Atomic(0)
        }

        init(locks: String) throws {
            let received = Received()
            self.received = received
            self.server = try ScriptedServer { connection, _ in
                guard connection.request() != nil else { return }
                received.count.add(1, ordering: .sequentiallyConsistent)
                connection.answer("200 OK", headers: ["Connection: close"])
            }
            let runbook = """
                runbook: greet
                parameters: { version: { type: string } }
                targets: { web: { role: web } }
                \(locks)
                steps:
                  - approve: { message: "Deploy ${{ parameters.version }}?", from: [role:sre], timeout: 30m, on_timeout: refused }
                  - for_each: { as: n, in: web }
                    steps: [{ request: { method: POST, url: "http://${{ n.host }}:\(self.server.port)/", effect: changes } }]
                """
            let permissions = Site.permissions.replacing("\"freeze:*\"", with: "\"maintain:*\"")
            self.site = try Site("\(Site.people)\n\(permissions)", files: ["greet.yaml": runbook])
        }

        func start(_ version: String, as token: String, force: Bool = false) async throws -> (status: Int, run: String)
        {
            let body: JSON = ["parameters": ["version": .string(version)], "force": .bool(force)]
            let answer = try await self.site.call("/runbooks/greet/start", body, as: token)
            return (answer.status, answer.json["run"]?.stringValue ?? answer.json.text)
        }

        /// Approves a run once it asks, and returns its question.
        @discardableResult
        func approve(_ run: String, as token: String, verb: String = "approve") async throws -> String {
            var gate: JSON?
            try await waitUntil("run \(run) asks") {
                gate = try await self.site.call("/runs/\(run)", as: token).json["gates"]?[0]
                return gate != nil
            }
            let digest = try #require(gate?["digest"])
            let answer = try await self.site.call("/runs/\(run)/\(verb)", ["digest": digest], as: token)
            #expect(answer.status == 200, "\(answer.json.text)")
            return gate?.text ?? ""
        }
    }

    @Test(arguments: ["", "locks: [site]"])
    func `a request starts again if another has changed its nodes, also after a restart`(locks: String) async throws {
        let shop = try Shop(locks: locks)
        defer { shop.server.stop() }
        let first = try await shop.site.serve()
        defer { first.signal(SIGKILL) }
        let (starter, approver) = (try await shop.site.token(for: "oli"), try await shop.site.token(for: "lin"))
        let older = try await shop.start("1.0", as: starter).run
        let newer = try await shop.start("2.0", as: starter).run
        #expect(try await shop.start("2.0", as: starter).status == 409)
        try await shop.approve(newer, as: approver)
        try await first.writes("run \(newer) ended as succeeded")
        first.signal(SIGKILL)
        _ = try await first.end()

        let second = try await shop.site.serve()
        defer { second.signal(SIGKILL) }
        try await shop.approve(older, as: approver)
        try await second.writes("run \(older) ended as cancelled")
        try await second.writes("started, requested by oli")
        #expect(shop.received.count.load(ordering: .sequentiallyConsistent) == 1)
        let again = try #require(second.output.firstMatch(of: /run (\S+) of 'greet' started/)?.1)
        let cancelled = try await shop.site.call("/runs/\(older)", as: approver).json
        #expect(cancelled["restarted_as"] == .string(String(again)) && !cancelled.text.contains("cancelled by oli"))
        let question = try await shop.approve(String(again), as: approver)
        #expect(question.contains("run \(newer) has changed web1") && question.contains("Deploy 1.0?"), "\(question)")
        try await second.writes("run \(again) ended as succeeded")
        #expect(shop.received.count.load(ordering: .sequentiallyConsistent) == 2)
    }

    @Test(arguments: [true, false])
    func `an outdated request runs its last steps, and starts again only if it was approved`(
        isApproved: Bool
    ) async throws {
        let shop = try Shop(locks: "finally: [{ run: { local: true, command: [\"true\"], effect: changes } }]")
        defer { shop.server.stop() }
        let daemon = try await shop.site.serve()
        defer { daemon.signal(SIGKILL) }
        let (starter, approver) = (try await shop.site.token(for: "oli"), try await shop.site.token(for: "lin"))
        let older = try await shop.start("1.0", as: starter).run
        let newer = try await shop.start("2.0", as: starter).run
        try await shop.approve(newer, as: approver)
        try await daemon.writes("run \(newer) ended as succeeded")
        try await shop.approve(older, as: approver, verb: isApproved ? "approve" : "deny")
        try await daemon.writes("run \(older) ended as \(isApproved ? "cancelled" : "failed")")
        try await daemon.writes("started, requested by oli", times: isApproved ? 3 : 2)
        // The same values are refused only while a run has them.
        #expect(try await (shop.start("1.0", as: starter).status == 409) == isApproved)
    }

    @Test func `requests that are approved while another works go on in the order of their approvals`() async throws {
        let shop = try Shop(locks: "finally: [{ confirm: { message: Done?, timeout: 30m } }]")
        defer { shop.server.stop() }
        let daemon = try await shop.site.serve()
        defer { daemon.signal(SIGKILL) }
        let (starter, approver) = (try await shop.site.token(for: "oli"), try await shop.site.token(for: "lin"))
        var runs: [String] = []
        for version in 1...4 {
            runs.append(try await shop.start("\(version)", as: starter).run)
        }
        func detail(_ run: String) async throws -> JSON { try await shop.site.call("/runs/\(run)", as: approver).json }
        for run in runs.reversed() {
            try await shop.approve(run, as: approver)
            try await waitUntil("run \(run) works or waits") {
                let detail = try await detail(run)
                return detail["pause"]?.text.contains("changes first") == true
                    || detail["gates"]?.text.contains("Done?") == true
            }
        }
        for (place, run) in runs.reversed().enumerated() {
            try await waitUntil("run \(run) has worked") {
                try await detail(run)["gates"]?.text.contains("Done?") == true
            }
            #expect(shop.received.count.load(ordering: .sequentiallyConsistent) == place + 1)
            try #require(try await shop.site.project.run("confirm", run).status == 0)
            try await daemon.writes("run \(run) ended as succeeded")
        }
    }

    @Test func `an outdated request starts again once, although the daemon dies after it has cancelled it`()
        async throws
    {
        let shop = try Shop(locks: "")
        defer { shop.server.stop() }
        let first = try await shop.site.serve()
        defer { first.signal(SIGKILL) }
        let (starter, approver) = (try await shop.site.token(for: "oli"), try await shop.site.token(for: "lin"))
        let (run, newer) = (try await shop.start("1.0", as: starter).run, try await shop.start("2.0", as: starter).run)
        try await shop.approve(newer, as: approver)
        try await first.writes("run \(newer) ended as succeeded")
        try await shop.approve(run, as: approver)
        try await first.writes("started, requested by oli", times: 3)
        let successor = String(try #require(first.output.matches(of: /run (\S+) of 'greet' started/).last?.1))
        try #require(try await shop.site.project.run("cancel", successor).status == 0)
        try await first.writes("run \(successor) ended as cancelled")
        first.signal(SIGKILL)
        _ = try await first.end()
        // No signal can be timed between the two writes, so the test leaves what the daemon would have.
        let mark = "REPLACE INTO setting VALUES ('receipts of \(run) at (restart)', 'web1 has changed')"
        let script =
            "import sqlite3, sys; store = sqlite3.connect(sys.argv[1]); store.execute(sys.argv[2]); store.commit()"
        let database = "\(shop.site.project.directory)/.selfheal/selfheal.db"
        let result = try await Running(["-c", script, database, mark], program: "/usr/bin/python3").end()
        try #require(result.status == 0, "\(result)")

        let second = try await shop.site.serve()
        defer { second.signal(SIGKILL) }
        try await second.writes("started, requested by oli")
        let again = String(try #require(second.output.firstMatch(of: /run (\S+) of 'greet' started/)?.1))
        let question = try await shop.approve(again, as: try await shop.site.token(for: "lin"))
        #expect(question.contains("because web1 has changed"))
        try await second.writes("run \(again) ended as succeeded")
        second.signal(SIGKILL)
        _ = try await second.end()

        let third = try await shop.site.serve()
        defer { third.signal(SIGKILL) }
        // The same values would be refused if the request had started once more.
        #expect(try await shop.start("1.0", as: try await shop.site.token(for: "oli")).status < 300)
    }

    @Test func `overriding another operator's hold needs the permission to maintain`() async throws {
        let shop = try Shop(locks: "")
        defer { shop.server.stop() }
        let daemon = try await shop.site.serve()
        defer { daemon.signal(SIGKILL) }
        let starter = try await shop.site.token(for: "oli")
        let hold = try await shop.site.project.run("maintenance", "start", "web1", "--for", "1h", "--reason", "disk")
        try #require(hold.status == 0, "\(hold)")
        let refusal = try await shop.start("1.0", as: starter, force: true)
        #expect(refusal.status == 403 && refusal.run.contains("maintain"), "\(refusal)")
        _ = try await shop.site.project.run("maintenance", "end", "web1")
        #expect(try await shop.start("1.0", as: starter, force: true).status < 300)
    }
}
