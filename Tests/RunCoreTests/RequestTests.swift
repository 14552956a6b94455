// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct RequestTests {
    private static func run(_ keys: String, step: String = "", after: String = "") throws -> Transcript {
        try Transcript(
            runbook(
                """
                  - id: ask
                    request: { url: "http://control/${{ cluster.name }}", \(keys) }
                \(step)
                  - id: say
                    notify:
                      channels: [oncall]
                      message: "\(after.isEmpty ? "${{ steps.ask.outcome }}" : after)"
                """
            )
        )
    }

    @Test func `the engine sends a request itself, and its response is typed`() throws {
        var run = try Self.run(
            "method: PUT, effect: changes, headers: { X-Run: \"${{ run.id }}\" }, body: \"a=${{ 1 + 1 }}\"",
            after:
                "${{ steps.ask.result.status }} ${{ steps.ask.result.json.tasks[0].id }} ${{ steps.ask.result.body }}"
        )
        #expect(try run.start() == ["act PUT http://control/lab"])
        guard case .request(let request) = try #require(run.acts.first).command else {
            Issue.record("no request is sent")
            return
        }
        #expect(request.headers == [Action.Variable(name: "X-Run", value: "r1")])
        #expect(request.body?.value == "a=2")
        let lines = try run.execute(.exited(status: 201), output: "{\"tasks\": [{\"id\": 7}]}")
        #expect(lines == ["tell oncall: 201 7 {\"tasks\": [{\"id\": 7}]}"])
    }

    @Test(arguments: [
        ("application/json", #"{"a": "$V"}"#, #"{"a": "x\", \"b\": \"\\"}"#),
        ("", #" ["\"$V", ${{ toJSON([1]) }}]"#, #" ["\"x\", \"b\": \"\\", [1]]"#),
        ("text/plain", #"{"a": "$V"}"#, #"{"a": "x", "b": "\"}"#), ("", #"a="$V""#, #"a="x", "b": "\""#),
    ])
    func `a value stays inside its string of a JSON body`(type: String, body: String, sent: String) throws {
        let headers = type.isEmpty ? "" : "headers: { Content-Type: \(type) }, "
        let keys =
            "method: PUT, effect: changes, \(headers)body: '\(body.replacing("$V", with: "${{ parameters.v }}"))'"
        let text = runbook("  - request: { url: 'http://h/', \(keys) }", head: "parameters: { v: { type: string } }")
        var run = try Transcript(text, parameters: ["v": .string(#"x", "b": "\"#)])
        try run.start()
        guard case .request(let request) = try #require(run.acts.first).command else {
            Issue.record("no request is sent")
            return
        }
        #expect(request.body?.value == sent)
    }

    @Test(arguments: [(200, true), (204, true), (299, true), (302, false), (404, false), (500, false)])
    func `a 2xx status is success by default`(status: Int, isFine: Bool) throws {
        var run = try Self.run("method: POST, effect: changes")
        try run.start()
        let lines = try run.execute(.exited(status: status))
        #expect(
            lines == [isFine ? "tell oncall: succeeded" : "finish failed: the engine's machine: answered \(status)"]
        )
    }

    @Test func `a request can list its successful statuses`() throws {
        var run = try Self.run("method: POST, effect: changes, expect_status: [202, 400..404]")
        try run.start()
        #expect(try run.execute(.exited(status: 403)) == ["tell oncall: succeeded"])
        run = try Self.run("method: POST, effect: changes, expect_status: 202")
        try run.start()
        #expect(try run.execute(.exited(status: 200)) == ["finish failed: the engine's machine: answered 200"])
    }

    // A gateway error does not prove that nothing happened.
    @Test(arguments: [502, 504])
    func `a gateway error leaves the request in doubt`(status: Int) throws {
        var run = try Self.run("method: POST, effect: changes")
        try run.start()
        #expect(try run.execute(.exited(status: status)) == [])
        #expect(run.machine.doubts.map(\.step) == ["ask"])
        run = try Self.run(status == 502 ? "method: GET" : "effect: changes, repeat: safe")
        try run.start()
        #expect(
            try run.execute(.exited(status: status)) == ["finish failed: the engine's machine: answered \(status)"]
        )
    }

    @Test func `verification settles a request in doubt`() throws {
        var run = try Self.run(
            "method: POST, effect: changes",
            step: "    verify: { http: { url: \"http://control/state\" }, expect: result.status == 200 }"
        )
        try run.start()
        #expect(try run.execute(.inDoubt(reason: "the link broke")) == ["probe http http://control/state"])
        #expect(try run.probed([:], engine: ["status": .int(200)]) == ["tell oncall: succeeded"])
    }

    @Test func `a request in doubt without verification waits for an operator`() throws {
        var run = try Self.run("method: POST, effect: changes")
        try run.start()
        #expect(try run.execute(.inDoubt(reason: "the link broke")) == [])
        #expect(try run.settle("ask", happened: true) == ["tell oncall: succeeded"])
    }

    @Test func `a read-only request is safe to resend`() throws {
        var run = try Self.run("method: GET", step: "    retry: { attempts: 2, initial: 5s }")
        try run.start()
        #expect(run.acts.first?.repeating == .safe)
        #expect(try run.execute(.exited(status: 0)) == [])
        #expect(try run.wake() == ["act GET http://control/lab #2"])
        #expect(try run.execute(.exited(status: 200)) == ["tell oncall: succeeded"])
    }

    @Test func `a retry gets a new idempotency key, and a resume keeps the key`() throws {
        var run = try Self.run(
            "method: POST, effect: changes, idempotency_key: true",
            step: "    retry: { attempts: 2, initial: 5s }"
        )
        try run.start()
        #expect(run.acts.first?.repeating == .guarded)
        try run.begin()
        #expect(try run.restart() == ["inquire POST http://control/lab"])
        try run.ended(try #require(run.acts.first), .exited(status: 503))
        try run.wake()
        #expect(Set(run.acts.map(\.effect)).count == 2)
    }

    @Test func `a request with an unknown value is not sent`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: look
                    probe: { targets: ensemble, zookeeper: {} }
                  - id: ask
                    request:
                      method: POST
                      effect: changes
                      url: "http://control/"
                      body: "${{ steps.look.results[0].epoch }}"
                """
            )
        )
        try run.start()
        let ending = try #require(try run.probed([:]).first)
        #expect(ending.hasPrefix("finish failed: the engine's machine: the body could not be determined: "))
    }

    @Test func `an invalid or truncated response has no JSON value`() throws {
        for (output, word) in [("<html>", "no JSON"), ("[1", "no JSON")] {
            var run = try Self.run("method: GET", after: "${{ steps.ask.result.json.x }}")
            try run.start()
            let lines = try run.execute(.exited(status: 200), output: output)
            #expect(lines.first?.contains(word) == true, "\(lines)")
        }
    }
}
