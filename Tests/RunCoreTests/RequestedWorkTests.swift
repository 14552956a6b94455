// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the time that a command gets, the output that it passes on, and a job beside planned work.
@Suite struct RequestedWorkTests {
    private static let job = "triggers: [{ cron: \"0 3 * * *\" }]\ndeadline: 3h"
    private static let command = "run: { local: true, command: [dump], effect: changes }"

    @Test(arguments: [
        ("", "deadline: 2h", 120), ("", Self.job, 180), ("deadline: 20m", "", 20), ("deadline: 20m", Self.job, 20),
        ("timeout: 5m", Self.job, 5), ("retry: { attempts: 2 }", Self.job, 1),
        ("", "triggers: [{ webhook: ci, job: true }]\ndeadline: 1h", 60),
        ("", "triggers: [{ webhook: ci }]\ndeadline: 2h", 120),
    ])
    func `a command without a timeout gets a written deadline`(key: String, head: String, minutes: Int64) throws {
        var run = try Transcript(runbook("  - \(Self.command)\n    \(key)", head: head))
        try run.start()
        let act = try run.begin()
        #expect(act.timeout == .minutes(minutes))
        #expect(act.checkTime == .minutes(key.hasPrefix("timeout") ? 5 : 1))
    }

    @Test(arguments: [("deadline: 3h", 1), (Self.job, 180)] as [(String, Int64)])
    func `a read gets only the deadline of a job`(head: String, minutes: Int64) throws {
        var run = try Transcript(runbook("  - \(Self.command.replacing("changes", with: "reads"))", head: head))
        try run.start()
        #expect(try run.begin().timeout == .minutes(minutes))
    }

    @Test func `a runbook that a job calls gets its deadline, unless its last steps call it`() throws {
        let steps = "  - call: { runbook: dump }\nfinally: [{ call: { runbook: dump } }]"
        let called = ["dump.yaml": "runbook: dump\nsteps: [{ \(Self.command) }]"]
        let plan = try Transcript(runbook(steps, head: Self.job), calling: called).binding.plan
        let timeouts = plan.states.compactMap { if case .run(let run) = $0.state.action { run.timeout } else { nil } }
        #expect(timeouts == [.minutes(180), .minutes(60)])
    }

    @Test func `the undo, the cleanup and the last steps of a job do not get its deadline`() throws {
        let steps = """
              - \(Self.command)
                undo: { \(Self.command) }
                cleanup: { \(Self.command) }
              - run: { targets: "[ensemble[0]]", service: zookeeper, do: start }
            on_failure: { undo: true, steps: [{ \(Self.command) }] }
            finally: [{ \(Self.command) }]
            """
        let plan = try Transcript(runbook(steps, head: Self.job)).binding.plan
        let timeouts = plan.states.compactMap { if case .run(let run) = $0.state.action { run.timeout } else { nil } }
        #expect(timeouts == [.minutes(180), .minutes(5)] + Array(repeating: .minutes(60), count: 4))
    }

    @Test(arguments: [
        ("a-${{ day.stdout }}.tar", ["a-1\n2.tar"]), ("${{ 'a-' + day.stdout + '.tar' }}", ["a-1\n2.tar"]),
        ("${{ kept }}", ["1\n2"]), ("\"${{ true ? day.stdout : '' }}\"", ["1\n2"]),
        ("${{ ...steps.day.results.map(r, r.stdout) }}", ["1\n2"]),
        ("${{ day.stdout.replace('\\n', ',') }}", ["1,2,"]),
    ])
    func `output loses its last newline in an argument`(word: String, expected: [String]) throws {
        let steps = """
              - { id: day, run: { local: true, command: [date], effect: reads } }
              - set: { kept: day.stdout }
              - run:
                  local: true
                  command:
                    - touch
                    - \(word)
                  env: { DAY: "${{ day.stdout }}" }
                  stdin: "${{ day.stdout }}"
                  effect: changes
            """
        var run = try Transcript(runbook(steps, head: "define: { day: \"steps.day.results[0]\" }"))
        try run.start()
        try run.execute(output: "1\n2\n")
        let act = try run.begin()
        #expect(act.command == .arguments(["touch"] + expected))
        #expect(act.setting.environment.map(\.value) == ["1\n2"] && act.setting.input?.value == "1\n2\n")
    }

    @Test(arguments: [
        (#""12""#, "12"), ("'12'  # the release", "12"), (#""a # b""#, "a # b"), ("12 # kept", "12 # kept"),
        (#""a" and "b""#, #""a" and "b""#), (#""say \"hi\"""#, #"say \"hi\""#), (#""open"#, #""open"#), (#""""#, ""),
    ])
    func `a value loses one pair of enclosing quotes`(written: String, value: String) throws {
        let steps = """
              - id: os
                run: { local: true, command: [cat], effect: reads }
                outputs: { release: { type: string, from: ID } }
              - run: { local: true, command: [echo, "${{ steps.os.outputs.release }}"], effect: changes }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.execute(output: "ID=\(written)\n")
        #expect(try run.begin().command == .arguments(["echo", value]))
    }

    private static func scheduled(
        _ steps: String,
        head: String,
        leavingOut nodes: [NodeName]? = nil
    ) throws -> Transcript {
        var binding = try Transcript(runbook(steps, head: head)).binding
        (binding.isJob, binding.leftOut) = (true, nodes)
        return Transcript(binding: binding)
    }

    @Test(arguments: [("deadline: 20m", Int64(20)), ("", 60)])
    func `a job waits for another run's hold for a limited time`(head: String, minutes: Int64) throws {
        var run = try Self.scheduled("  - \(Self.command)", head: head)
        try run.start()
        let start = run.now
        var report = CommandReport(deferredBy: .hold, reason: "web1 is held")
        report.isHeldByRun = true
        let act = try run.begin()
        try run.send(.ended(act.effect, report, at: run.now))
        for _ in 0..<3 where run.machine.outcome == nil {
            try run.wake()
        }
        #expect(run.machine.outcome == .failed && run.now == start + .minutes(minutes))
        #expect(run.machine.reason.contains("web1 is held"), "\(run.machine.reason)")
    }

    @Test(arguments: [
        "  - run: { targets: ensemble, command: [rotate], effect: changes }",
        "  - for_each: { as: n, in: ensemble }\n    steps: [{ run: { targets: n, command: [rotate], effect: changes } }]",
    ])
    func `a job fails if all targets of a step are left out, unless it skips held nodes`(step: String) throws {
        for (head, outcome) in [("", RunOutcome.failed), ("skip_held: true", .succeeded)] {
            var run = try Self.scheduled(step, head: head, leavingOut: ["zk1", "zk2", "zk3"])
            try run.start()
            #expect(run.machine.outcome == outcome && run.acts.isEmpty)
        }
    }
}
