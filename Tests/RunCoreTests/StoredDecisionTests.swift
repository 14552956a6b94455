// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

/// A run's history is what it has stored, whatever the core decides later.
@Suite struct StoredDecisionTests {
    private static let roll = """
        runbook: roll
        targets: { all: { role: node } }
        steps:
          - id: each
            for_each: { as: node, in: all }
            steps:
              - id: drain
                run: { local: true, command: [drain, "${{ node.name }}"], effect: changes, drains: node }
                undo: { run: { local: true, command: [undrain, "${{ node.name }}"], effect: changes, returns: node } }
              - id: bounce
                run: { targets: node, script: "# \(String(repeating: "long ", count: 50))\\nbounce", effect: restarts }
              - id: undrain
                run: { local: true, command: [undrain, "${{ node.name }}"], effect: changes, returns: node }
          - id: accept
            run: { local: true, command: [accept], effect: changes }
        """

    /// Runs the roll until `accept` fails; a machine without obligations is a core that does not wait for a restarted node.
    private static func entries(on machine: RunMachine) throws -> [JournalEntry] {
        var (machine, entries, now) = (machine, [JournalEntry](), Instant(milliseconds: 1_000))
        var pending: [RunEvent] = [.started(at: now)]
        while let event = pending.isEmpty ? machine.wakeAt.map({ .clockReached(at: $0) }) : pending.removeFirst() {
            var entry = try machine.entry(for: event)
            (entry.position, now) = (machine.position, event.moment)
            entries.append(entry)
            for effect in entry.effects {
                if case .act(let action) = effect {
                    let report = CommandReport(
                        .exited(status: action.step == "accept" ? 1 : 0),
                        standardOutput: "done\n"
                    )
                    pending += [.began(action.effect, at: now), .ended(action.effect, report, at: now + .seconds(1))]
                } else if case .observe(let request, let nodes) = effect {
                    let facts: [String: Fact] = ["serving": .bool(true), "answered": .bool(true)]
                    pending.append(
                        .observed(request, reports: nodes.map { ProbeReport(target: $0, facts: facts) }, at: now)
                    )
                }
            }
        }
        return entries
    }

    private static func lines(of journal: RunJournal) -> [String] {
        RunReport(journal).timeline(width: 120).map(\.text)
    }

    @Test func `a changed decision of the core changes no view of an ended run`() throws {
        let binding = try PlanFixture.binding(Self.roll)
        let live = RunJournal(
            of: binding,
            entries: try Self.entries(on: RunMachine(binding: binding, hasObligations: false))
        )
        let stored = try live.reread()
        #expect(stored.difference?.text.hasSuffix("and this version would not") == true)
        #expect(Self.lines(of: stored) == Self.lines(of: live))
        #expect(Self.lines(of: stored) != Self.lines(of: try RunJournal(deciding: live.events, of: binding)))
        #expect(stored.changes.count == 10 && stored.state.outcome == .failed)
        #expect(try stored.machine().outcome == .failed)
    }

    @Test func `an unfinished run with a changed decision ends, and lists what it leaves`() throws {
        let binding = try PlanFixture.binding(Self.roll)
        let entries = try Self.entries(on: RunMachine(binding: binding, hasObligations: false))
        let cut = try #require(entries.firstIndex { $0.actions.first?.step == "each[1]/bounce" })
        var journal = try RunJournal(of: binding, entries: Array(entries[...(cut + 1)])).reread()
        var abandonment = Abandonment(of: journal, because: try #require(journal.difference))
        #expect(abandonment.inquiries.map(\.step) == ["each[1]/bounce"])
        let unknown = [abandonment.inquiries[0].effect: CommandReport(.inDoubt(reason: "no answer"))]
        for entry in abandonment.entries(with: unknown, at: Instant(milliseconds: 60_000)) {
            journal.append(entry)
        }
        journal = try journal.reread()
        #expect(journal.state.outcome == .escalated)
        #expect(journal.state.position.doubts.map(\.target) == ["n2"])
        let left = try #require(journal.state.summary?.leftovers)
        #expect(left.stopped.map(\.node) == ["n2"] && left.drained.map(\.node) == ["n2"])
        #expect(left.notUndone == ["each[0]/drain", "each[1]/drain"])

        let retry = RetryPlan(after: journal)
        #expect(retry.uncertainty != nil)
        #expect(
            retry.commands.map(\.place) == [
                "each[n1]/drain", "each[n1]/bounce", "each[n1]/undrain", "each[n2]/drain", "each[n2]/bounce",
            ]
        )
        #expect(retry.commands.map(\.state.isCompleted) == [true, true, true, true, false])
    }

    @Test func `decisions read as they were written, and a script is stored once`() throws {
        let binding = try PlanFixture.binding(Self.roll)
        let live = RunJournal(of: binding, entries: try Self.entries(on: RunMachine(recording: binding)))
        let stored = try live.reread()
        #expect(stored.difference == nil && Self.lines(of: stored) == Self.lines(of: live))
        #expect(RetryPlan(after: stored).work(for: binding) == RetryPlan(after: live).work(for: binding))
        var writer = DecisionWriter()
        let text = zip(live.entries, 1...).map { String(decoding: writer.bytes(of: $0, record: $1), as: UTF8.self) }
        #expect(text.joined().ranges(of: "long \\nbounce").count == 1)
    }

    @Test(arguments: [
        #"{"effects":[{"do":"levitate"}]}"#, #"{"effects":[{"do":"enter","step":"a","verb":"run","state":[9,9]}]}"#,
        "{",
    ])
    func `decisions that cannot be read are an error`(text: String) throws {
        var reader = DecisionReader(of: try PlanFixture.binding(Self.roll))
        #expect(throws: ReplayError.self) {
            try reader.entry(for: .started(at: Instant(milliseconds: 0)), record: 1, decisions: Array(text.utf8))
        }
    }
}
