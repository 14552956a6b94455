// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct FixedParameterTests {
    private static let sections = """
        people: [{ name: oli, roles: [starter], unix_user: \(NSUserName()) }]
        \(Site.permissions)
        defaults: { greet: { who: default } }
        fixed_parameters: { greet: { who: site } }
        """
    private static let refusal = "'who' of 'greet' is fixed at 'site'"

    @Test func `config check reports a name that matches no runbook`() async throws {
        let site = try Site(
            Self.sections.replacing("fixed_parameters: { greet:", with: "fixed_parameters: { greet.yaml:")
        )
        let outcome = try await site.project.run("config", "check", "--strict")
        #expect(outcome.status == 1 && "\(outcome)".contains("fixed for 'greet.yaml'"), "\(outcome)")
    }

    @Test func `no caller can override a fixed parameter`() async throws {
        setenv("FIXED_WHO", "site", 1)
        defer { unsetenv("FIXED_WHO") }
        let site = try Site(Self.sections.replacing("who: site", with: "who: \"${FIXED_WHO}\""))
        let alone = try await site.project.run("run", "greet.yaml", "--param", "who=me")
        #expect(alone.status == 2 && alone.complaint.contains(Self.refusal), "\(alone)")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "oli")
        let remote = try await site.call("/runbooks/greet/start", ["parameters": ["who": "me"]], as: token)
        #expect(remote.status == 400 && remote.json.text.contains(Self.refusal), "\(remote)")
        let visitor = try await site.signIn("oli")
        #expect(try await site.page("/runbooks/greet", as: visitor).html.contains("name=\"value.who\"") == false)
        #expect(
            try await site.page("/runbooks/greet/start", ["key": "k", "value.who": "me"], as: visitor).status == 400
        )
        // This client reads the fixed value as its own, so only the daemon can refuse.
        let words = site.project.arguments(["run", "greet.yaml", "--param", "who=me"])
        let socket = try await Running(words, environment: ["FIXED_WHO": "me"]).end()
        #expect(socket.status == 2 && socket.complaint.contains(Self.refusal), "\(socket)")
        #expect(try await site.call("/runs", as: token).json["runs"] == [])

        let allowed = try await site.project.run("run", "greet.yaml", "--param", "times=2")
        #expect(allowed.status == 0 && allowed.complaint.contains("hello site"), "\(allowed)")
        let fields = try await site.call("/runbooks/greet", as: token).json["parameters"]?.arrayValue
        #expect(fields?.filter { $0["fixed"] == true }.map { $0["name"] } == ["who"])
    }

    @Test(arguments: [
        ("{}", 0, "hello site"), ("{ who: \"'site'\" }", 0, "hello site"), ("{ who: \"'me'\" }", 2, Self.refusal),
        ("{ who: \"steps.ask.results[0].stdout\" }", 1, Self.refusal),
    ])
    func `a calling runbook cannot override it`(arguments: String, status: Int, text: String) async throws {
        let caller = """
            runbook: caller
            steps:
              - { id: ask, run: { local: true, command: [printf, me], effect: reads } }
              - { id: inner, call: { runbook: greet, with: \(arguments) } }
            """
        let site = try Site(Self.sections, files: ["caller.yaml": caller])
        let run = try await site.project.run("run", "caller.yaml")
        #expect(Int(run.status) == status && run.complaint.contains(text), "\(run)")
        #expect(!run.complaint.contains("hello me"), "\(run)")
    }

    @Test(arguments: [false, true])
    func `a trigger cannot override it`(isWebhook: Bool) async throws {
        let runbook = """
            runbook: greet
            autonomy: automatic
            parameters: { who: { type: string, default: world } }
            triggers:
              - { webhook: hello, parameters: { who: who } }
              - { condition: "\(!isWebhook)", for: 0s, parameters: { who: "'me'" } }
            steps: [{ id: say, run: { local: true, command: [echo, "hello ${{ parameters.who }}"], effect: reads } }]
            """
        let site = try Site(files: ["greet.yaml": runbook])
        let text = """
            cluster: { name: shop }
            http: { listen: "127.0.0.1:\(site.port)", webhooks: { hello: { token: "${file:token}" } } }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            watch: { runbooks: [greet.yaml], channels: [oncall], ask: { from: [role:starter] } }
            \(Self.sections)
            """
        _ = try Selfheal.write("the-token-of-the-webhook", "token", in: site.project.directory)
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        guard isWebhook else {
            try await daemon.writes("no action was taken: the parameter \(Self.refusal)")
            return
        }
        let request = [
            "-fs", "--noproxy", "*", "-o", "/dev/null", "-H", "Authorization: Bearer the-token-of-the-webhook",
            "-H", "Content-Type: application/json", "--data", #"{"who":"me"}"#, "\(site.address)/webhooks/hello",
        ]
        #expect(try await runProgram("/usr/bin/curl", request) == 0)
        try await daemon.writes("its label 'who' has another value")
        #expect(!daemon.output.contains("hello me"))
    }
}
