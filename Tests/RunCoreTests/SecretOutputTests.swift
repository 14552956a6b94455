// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct SecretOutputTests {
    private static func text(effect: String = "reads", maker: String = "new", _ keys: String = "") -> String {
        runbook(
            """
              - id: \(maker)
                run: { local: true, command: [new], effect: \(effect) }
                outputs: { password: { type: secret }, user: { type: string } }
                \(keys)
              - { id: first, run: { local: true, command: [first], stdin: "${{ steps.\(maker).outputs.password }}", effect: changes } }
              - { id: second, run: { local: true, command: [second], stdin: "${{ steps.\(maker).outputs.password }}", effect: changes } }
            """
        )
    }

    /// Returns a run whose last step has failed.
    private static func failed(effect: String) throws -> Transcript {
        var run = try Transcript(self.text(effect: effect))
        try run.start()
        try run.execute(output: "password=hunter22")
        try run.execute()
        try run.execute(.exited(status: 1))
        try #require(run.finish?.outcome == .failed)
        return run
    }

    @Test func `a command and a called runbook get the name of the secret, also after a restart`() throws {
        let called = """
            runbook: install
            parameters: { word: { type: secret } }
            steps: [{ id: use, run: { local: true, command: [use], stdin: "a ${{ parameters.word }}", effect: changes } }]
            """
        let steps = """
              - { id: new, run: { local: true, command: [new], effect: reads }, outputs: { password: { type: secret } } }
              - { id: inner, call: { runbook: install, with: { word: steps.new.outputs.password } } }
            """
        var run = try Transcript(runbook(steps), calling: ["install.yaml": called])
        try run.start()
        try run.execute(output: "password=hunter22")
        try run.restart()
        let act = try #require(run.acts.last)
        #expect(act.sentOutputs == [SecretOutputName("password", of: run.acts[0].effect)])
        #expect(act.setting.input?.value == "a <secret>")
    }

    @Test(arguments: [
        ("password=hunter22\nuser=shop", #"{"user":"shop"}"#), ("password=hunter22\nuser=shop:hunter22", "{}"),
        ("user=hunter22", "{}"),
    ])
    func `only the other outputs without a secret are kept`(printed: String, kept: String) throws {
        var run = try Transcript(Self.text())
        try run.start()
        let act = try run.begin()
        let report = CommandReport(
            .exited(status: 0),
            standardOutput: printed,
            standardError: printed,
            headers: [printed]
        )
        let hidden = report.hidingOutput(of: act, given: report.declaredTexts(of: act))
        #expect(hidden.hidden?.plain == kept && !"\(hidden)".contains("hunter22"))
    }

    @Test func `an empty secret fails its step, which only an operator repeats`() throws {
        var run = try Transcript(Self.text(effect: "changes", "retry: { attempts: 3 }"))
        try run.start()
        try run.execute(output: "password=")
        #expect(run.finish?.outcome == .failed && run.acts.count == 1)
        let retry = try run.retry()
        #expect(retry.finish?.outcome == .failed && retry.acts.isEmpty)
        #expect(try run.retry(from: "new").acts.map(\.summary) == ["new"])
    }

    @Test(arguments: [
        ("changes", CommandReport.Ending.timedOut, false), ("reads", .timedOut, true),
        ("changes", .exited(status: 137), false), ("changes", .exited(status: 1), true),
        ("changes, repeat: safe", .inDoubt(reason: "the connection was closed", mayStillRun: false), false),
    ])
    func `a change is repeated for a second secret only after it reported a failure`(
        effect: String,
        ending: CommandReport.Ending,
        isRepeated: Bool
    ) throws {
        var run = try Transcript(Self.text(effect: effect, "retry: { attempts: 3 }"))
        try run.start()
        try run.execute(ending)
        #expect((run.finish?.reason.contains("may have made its secret") == true) == !isRepeated)
        #expect((run.finish == nil) == isRepeated)
    }

    @Test func `a request that got no response is not repeated for a second secret`() throws {
        let steps = """
              - request: { url: "https://api.example.com/tokens", method: POST, effect: changes, repeat: safe }
                outputs: { token: { type: secret } }
                retry: { attempts: 3 }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.execute(.exited(status: 0))
        #expect(run.finish?.reason.contains("may have made its secret") == true)
    }

    @Test func `a step that is settled without its output stops the run`() throws {
        var run = try Transcript(Self.text(effect: "changes"))
        try run.start()
        try run.execute(.inDoubt(reason: "the host has rebooted"))
        try run.settle("new", happened: true)
        #expect(run.finish?.outcome == .failed && run.acts.count == 1)
    }

    @Test(arguments: ["reads", "changes"])
    func `every retry sends the first secret, unless it continues from the step that makes it`(effect: String) throws {
        let failed = try Self.failed(effect: effect)
        let secret = [SecretOutputName("password", of: failed.acts[0].effect)]
        var second = try failed.retry()
        #expect(second.acts.map(\.summary) == ["second"] && second.acts.map(\.sentOutputs) == [secret])
        try second.execute(.exited(status: 1))
        #expect(try second.retry().acts.map(\.sentOutputs) == [secret])
        #expect(try second.retry(from: "first").acts.map(\.sentOutputs) == [secret])
        #expect(try second.retry(from: "new").acts.map(\.summary) == ["new"])
    }

    @Test func `a retry asks before it skips a command that has sent another secret`() throws {
        var retry = try Self.failed(effect: "reads").retry(plan: Transcript(Self.text(maker: "renamed")).binding.plan)
        try retry.execute(output: "password=another1")
        #expect(retry.machine.pause != nil && retry.acts.map(\.summary) == ["new"])
    }
}
