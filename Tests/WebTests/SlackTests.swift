// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(10))) struct SlackTests {
    private static func site(
        _ mock: SlackMock,
        _ keys: String,
        escalation: String = "{ enabled: false }",
        files: [String: String] = [:]
    ) throws -> Site {
        try Site(
            """
            people:
              - { name: ada, roles: [sre], slack: UADA }
              - { name: lin, roles: [sre], slack: ULIN }
              - { name: vic, roles: [viewer], slack: UVIC }
              - { name: oli, roles: [starter] }
            \(Site.permissions)
            notifications:
              channels:
                chat: { kind: slack, url: "\(mock.url)", proxy: none, token: \(SlackMock.token), channel: "#ops", \(keys) }
              escalation: \(escalation)
            """,
            files: files
        )
    }

    private static func click(
        by user: String,
        _ action: String = "selfheal_approve",
        run: String,
        digest: String
    ) -> JSON {
        let ballot: JSON = ["run": .string(run), "step": "ask", "digest": .string(digest)]
        return [
            "type": "block_actions", "user": ["id": .string(user)], "channel": ["id": "C1"],
            "actions": [["action_id": .string(action), "value": .string(ballot.text)]],
        ]
    }

    private static func post(_ click: JSON, to site: Site, secret: String = "s3cret", age: Int = 0) async throws -> Int
    {
        let body = "payload=" + (click.text.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? "")
        let headers = SlackMock.signature(of: body, secret: secret, at: Int(Date().timeIntervalSince1970) - age)
        let request = HTTPRequest(
            method: "POST",
            url: "\(site.address)/slack/actions",
            headers: headers.map { HTTPHeader($0.name, $0.value) },
            body: Array(body.utf8),
            timeout: .seconds(120)
        )
        let transfer = CurlTransfer()
        let status = try await transfer.perform(request).status
        await transfer.shutdown()
        return status
    }

    @Test func `a page carries a button whose click closes the gate and updates every message`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        let policy = "{ policies: { sre: { events: approval, levels: [{ to: approvers, channels: chat }] } } }"
        let site = try Self.site(mock, "signing_secret: s3cret", escalation: policy)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        _ = try await site.runAtGate()
        func calls(_ method: String) -> [JSON] { mock.calls.filter { $0.method == method }.map(\.arguments) }
        try await waitUntil("three messages") { calls("chat.postMessage").count == 3 }
        #expect(calls("chat.postMessage").map { $0["channel"] } == ["UADA", "ULIN", "#ops"])
        let elements = (calls("chat.postMessage")[1]["blocks"]?.arrayValue ?? []).flatMap {
            $0["elements"]?.arrayValue ?? []
        }
        let button = try #require(elements.first { $0["action_id"] == "selfheal_reject" })
        let click: JSON = [
            "type": "block_actions", "user": ["id": "ULIN"], "channel": ["id": "DULIN"], "actions": [button],
        ]
        #expect(try await Self.post(click, to: site) == 200)
        try await waitUntil("three updates") {
            Set(calls("chat.update").filter { $0.text.contains("denied by lin") }.map { $0["channel"] }).count == 3
        }
        #expect(calls("chat.update").allSatisfy { !$0.text.contains("selfheal_reject") })
    }

    @Test func `a signed click is a vote of the listed person, and any other gets an explanation or a refusal`()
        async throws
    {
        let mock = try SlackMock()
        defer { mock.stop() }
        let site = try Self.site(mock, "signing_secret: s3cret")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        func post(_ click: JSON, secret: String = "s3cret", age: Int = 0) async throws -> Int {
            try await Self.post(click, to: site, secret: secret, age: age)
        }
        let valid = Self.click(by: "ULIN", run: run, digest: digest)
        #expect(
            try await [post(valid, secret: "other"), post(valid, age: 400), post(valid, age: -400)] == [401, 401, 401]
        )
        #expect(try await post(["type": "shortcut"]) == 200)

        var replies = mock.replies.makeAsyncIterator()
        let cases = [
            ("UEVE", digest, "slack: UEVE"), ("UVIC", digest, "lacks the permission"),
            ("UADA", "0123456789abcdef", "does not count"), ("UADA", digest, "1 of 2"),
            ("UADA", digest, "does not count"),
        ]
        for (user, digest, expected) in cases {
            #expect(try await post(Self.click(by: user, run: run, digest: digest)) == 200)
            let reply = try #require(await replies.next())
            #expect(reply["user"]?.stringValue == user && reply.text.contains(expected), "\(reply)")
        }
        let ada = try await site.token(for: "ada")
        #expect(try await site.call("/runs/\(run)/approve", ["digest": .string(digest)], as: ada).status == 409)
        #expect(try await site.call("/runs/\(run)", as: ada).json["gates"]?[0]?["approved_by"] == ["ada"])
        #expect(try await post(valid) == 200)
        try await daemon.writes("ended as succeeded")
        let audit = try await site.project.run("audit", "export").output
        #expect(audit.contains("Slack user UEVE") && audit.contains("Slack user UVIC"))
    }

    @Test func `a manual step and a failed step have their own buttons`() async throws {
        let runbook = """
            runbook: clean
            steps:
              - { id: swap, confirm: { message: Swap the disk., channels: [chat] } }
              - id: add
                run: { local: true, command: ["false"], effect: changes }
                if_failed: { ask: [role:sre], channels: [chat] }
            """
        let mock = try SlackMock()
        defer { mock.stop() }
        let site = try Self.site(mock, "signing_secret: s3cret", files: ["clean.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        _ = try await site.call("/runbooks/clean/start", [:], as: site.token(for: "oli"))
        func posts() -> [JSON] { mock.calls.filter { $0.method == "chat.postMessage" }.map(\.arguments) }
        for (labels, chosen) in [(["Done", "Cannot do it"], 0), (["Retry", "Skip", "Abort"], 1)] {
            func buttons() -> [JSON]? {
                posts().flatMap { $0["blocks"]?.arrayValue ?? [] }.compactMap { $0["elements"]?.arrayValue }
                    .first { $0.map { $0["text"]?["text"]?.stringValue } == labels }
            }
            try await waitUntil("the buttons \(labels)") { buttons() != nil }
            let click: JSON = [
                "type": "block_actions", "user": ["id": "ULIN"], "channel": ["id": "C1"],
                "actions": [try #require(buttons())[chosen]],
            ]
            #expect(try await Self.post(click, to: site) == 200)
        }
        try await daemon.writes("ended as succeeded")
        #expect(mock.calls.allSatisfy { !$0.arguments.text.contains("Approv") })
    }

    @Test func `in Socket Mode the daemon reconnects, acknowledges a click and votes`() async throws {
        let (acknowledgements, acknowledge) = AsyncStream.makeStream(of: String.self)
        let (file, isWritten) = ("/tmp/selfheal-click-\(UUID().uuidString)", DispatchSemaphore(value: 0))
        defer { try? FileManager.default.removeItem(atPath: file) }
        let mock = try SlackMock { socket, number in
            socket.send(frame: #"{"type":"hello","num_connections":1}"#)
            if number == 0 {
                socket.send(frame: #"{"type":"disconnect","reason":"refresh_requested"}"#)
                return socket.waitUntilClosed()
            }
            isWritten.wait()
            // On a busy machine the daemon may have given up on this connection, and the next one needs the click too.
            isWritten.signal()
            socket.send(frame: "not JSON")
            socket.send(frame: (try? String(contentsOfFile: file, encoding: .utf8)) ?? "")
            while let frame = socket.frame() {
                if frame.opcode == 1 { acknowledge.yield(frame.text) }
            }
        }
        defer { mock.stop() }
        let site = try Self.site(mock, "app_token: \(SlackMock.appToken)")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        let click = Self.click(by: "ULIN", "selfheal_reject", run: run, digest: digest)
        let envelope: JSON = ["type": "interactive", "envelope_id": "e1", "payload": click]
        try envelope.text.write(toFile: file, atomically: true, encoding: .utf8)
        isWritten.signal()
        #expect(await acknowledgements.first { _ in true } == #"{"envelope_id":"e1"}"#)
        #expect(await mock.replies.first { _ in true }?.text.contains("lin denied 'ask'") == true)
        try await daemon.writes("ended as")
        daemon.signal(SIGTERM)
        let outcome = try await daemon.end()
        #expect(outcome.status == 0 && !outcome.output.contains("t1cket"))
    }
}
