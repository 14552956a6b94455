// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct RunRouteTests {
    @Test func `an idempotency key starts one run, also in parallel and after a crash`() async throws {
        let site = try Site()
        let first = try await site.serve()
        defer { first.signal(SIGKILL) }
        let token = try await site.token(for: "oli")
        let key = [HTTPHeader("Idempotency-Key", "k1")]
        let runs = try await withThrowingTaskGroup { group in
            for _ in 0..<20 {
                group.addTask { try await site.call("/runbooks/clean/start", [:], as: token, headers: key).json["run"] }
            }
            return try await group.reduce(into: Set<JSON?>()) { $0.insert($1) }
        }
        first.signal(SIGKILL)
        _ = try await first.end()
        let second = try await site.serve()
        defer { second.signal(SIGKILL) }
        let again = try await site.call("/runbooks/clean/start", [:], as: token, headers: key)
        #expect(again.status == 201 && runs == [again.json["run"]])
        #expect(try await site.call("/runbooks/greet/start", [:], as: token, headers: key).status == 409)
        #expect(try await site.call("/runbooks/clean/start", [:], as: token).status == 409)
        #expect(try await site.call("/runs", as: token).json["runs"]?.arrayValue?.count == 1)
    }

    @Test func `commands work from another machine, and runs are paged and filtered`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (starter, sre) = (try await site.token(for: "oli"), try await site.token(for: "lin"))
        #expect(
            try await site.remote("plan", "greet", "--param", "who=a b", as: sre).output.contains("echo 'hello a b'")
        )
        let greeted = try await site.remote("run", "greet", "--param", "who=$(id)", as: starter)
        #expect(greeted.status == 0 && greeted.complaint.contains("│ hello $(id)"), "\(greeted)")
        #expect(try await site.remote("freeze", "--reason", "release", as: sre).status == 0)
        #expect(try await site.call("/freezes", as: sre).json[0]?["by"] == "lin")
        let frozen = try await site.call("/runbooks/greet/start", [:], as: starter).json["run"]?.stringValue
        try await daemon.writes("paused: frozen by lin")
        #expect(try await site.remote("cancel", try #require(frozen), as: sre).status == 0)
        try await daemon.writes("ended as cancelled")
        #expect(try await site.remote("unfreeze", as: sre).status == 0)
        let waiting = try await site.runAtGate().run

        func listed(_ query: String) async throws -> (states: [JSON?], next: String?) {
            let page = try await site.call("/runs?\(query)", as: sre).json
            return ((page["runs"]?.arrayValue ?? []).map { $0["outcome"] ?? $0["state"] }, page["next"]?.stringValue)
        }
        let page = try await listed("limit=2")
        #expect(page.states == ["waiting_for_approval", "cancelled"])
        #expect(try await listed("limit=2&before=\(try #require(page.next))") == (["succeeded"], nil))
        #expect(try await listed("state=unfinished").states == ["waiting_for_approval"])
        #expect(try await listed("state=cancelled&runbook=greet&cluster=shop").states == ["cancelled"])

        #expect(try await site.remote("cancel", waiting, "--reason", "not now", as: sre).status == 0)
        try await daemon.writes("ended as cancelled", times: 2)
        #expect(try await site.remote("show", as: sre).output.contains("cancelled by lin: not now"))
        #expect(try await site.remote("runs", as: sre).output.split(separator: "\n").count == 4)
        #expect(try await site.remote("why", as: sre).status == 0)
        #expect(try await site.remote("runs", as: "shl_wrong").status == 1)
    }

    @Test func `a long run that was read while it waited looks the same as after a restart`() async throws {
        let runbook = """
            runbook: clean
            steps:
              - id: each
                for_each: { as: number, in: "\(Array(1...110))", serial: 10 }
                steps: [{ id: say, run: { local: true, command: [echo, "${{ number }}"], effect: reads } }]
              - id: ask
                approve: { message: Go on?, from: [role:sre], timeout: 30m, on_timeout: refused }
            """
        let site = try Site(files: ["clean.yaml": runbook])
        let first = try await site.serve()
        defer { first.signal(SIGKILL) }
        let (run, token) = (try await site.runAtGate().run, try await site.token(for: "lin"))
        #expect(try await site.remote("cancel", run, as: token).status == 0)
        try await first.writes("ended as cancelled")
        let extended = try await site.call("/runs/\(run)", as: token).json
        #expect(extended["commands"]?.arrayValue?.count == 110 && extended["summary"]?["outcome"] == "cancelled")
        for (state, count) in [
            ("cancelled", 1), ("ended", 1), ("failed", 0), ("waiting_for_approval", 0), ("ended_in_doubt", 0),
        ] {
            #expect(
                try await site.call("/runs?state=\(state)", as: token).json["runs"]?.arrayValue?.count == count,
                "\(state)"
            )
        }
        first.signal(SIGKILL)
        _ = try await first.end()
        let second = try await site.serve()
        defer { second.signal(SIGKILL) }
        #expect(try await site.call("/runs/\(run)", as: token).json == extended)
    }

    @Test func `a wrong request gets a problem document and changes nothing`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (starter, sre) = (try await site.token(for: "oli"), try await site.token(for: "lin"))
        let cases: [(String, JSON?, String, Int)] = [
            ("/runbooks/greet/start", ["parameters": ["times": "often"]], starter, 400),
            ("/runbooks/greet/start", ["parameters": ["whom": "x"]], starter, 400),
            ("/runbooks/greet/start", ["parameters": ["who": "a\nb"]], starter, 400),
            ("/runbooks/greet/start", ["cluster": "other"], starter, 404), ("/runbooks/other/start", [:], starter, 404),
            ("/freeze", ["reason": "x", "clustr": "shop"], sre, 400), ("/freeze", ["reason": " "], sre, 400),
            ("/freeze", [1], sre, 400),
            ("/runs?limit=0", nil, sre, 400), ("/runs?stat=failed", nil, sre, 400), ("/runs/none", nil, sre, 404),
            ("/nothing", nil, sre, 404),
            ("/freeze", ["reason": .string(String(repeating: "x", count: 2 << 20))], sre, 413),
        ]
        for (path, body, token, status) in cases {
            let answer = try await site.call(path, body, as: token)
            #expect(answer.status == status && answer.json["status"] == .int(Int64(status)), "\(path): \(answer)")
        }
        #expect(try await site.call("/runs", as: sre).json["runs"] == [])
        #expect(try await site.call("/freezes", as: sre).json == [])
    }
}
