// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunReports
import RunTestSupport
import RunVocabulary
import Synchronization
import Testing

@testable import SelfhealEngine

/// A dry run lists the commands of a real run in which all goes well.
@Suite struct DryRunSeededTests {
    private struct Sent: Equatable {
        let target: String
        let words: [String]

        init(_ act: Action) {
            self.target = act.target?.text ?? "local"
            self.words = if case .arguments(let words) = act.command { words } else { [] }
        }

        /// Whether a real command is this one, with values for its placeholders.
        func stands(for real: Sent) -> Bool {
            self.words.count == real.words.count
                && zip([self.target] + self.words, [real.target] + real.words).allSatisfy {
                    $0 == $1 || $0.hasPrefix("${{")
                }
        }
    }

    /// Nodes that follow the effects of commands, and approvers who agree.
    private final class Site: CommandRunner, ProbeRunner, RunObserver {
        let sent = Mutex<[Sent]>([])
        let handle = Mutex<RunDriver.Handle?>(nil)
        private let down: Mutex<Set<NodeName>>
        private let answer: String

        init(seed: UInt64) {
            self.down = Mutex(seed % 5 == 0 ? ["n2"] : [])
            self.answer = seed % 3 == 0 ? "no" : "yes"
        }

        func run(_ act: Action, on node: Node?, onOutput: @escaping @Sendable (CommandOutput) -> Void) -> CommandReport
        {
            self.sent.withLock { $0.append(Sent(act)) }
            if let target = act.target, act.effectClass != .changes, act.effectClass.isMutating {
                self.down.withLock { $0 = act.effectClass == .stops ? $0.union([target]) : $0.subtracting([target]) }
            }
            return CommandReport(.exited(status: 0), standardOutput: self.answer)
        }

        func inquire(_ act: Action, on node: Node?) -> CommandReport {
            CommandReport(.inDoubt(reason: "no engine was restarted"))
        }

        func stop(_ effect: EffectID) {}

        func probe(_ order: ProbeRequest, in inventory: Inventory) -> [ProbeReport] {
            let body = Fact.string(self.answer == "yes" ? #"{"status": "green"}"# : #"{"status": "red"}"#)
            return order.targets.isEmpty
                ? [ProbeReport(target: nil, facts: ["body": body])] : self.observe(order.targets, in: inventory)
        }

        func observe(_ nodes: [NodeName], in inventory: Inventory) -> [ProbeReport] {
            nodes.map { node in
                let isUp = Fact.bool(!self.down.withLock { $0.contains(node) })
                return ProbeReport(
                    target: node,
                    facts: ["open": isUp, "serving": isUp, "stdout": .string(self.answer)]
                )
            }
        }

        func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
            guard case .openGate(let gate) = effect, let handle = self.handle.withLock({ $0 }) else {
                return
            }
            let vote = Vote(person: "ada", roles: ["sre"], decision: .granted, digest: gate.digest, comment: "")
            Task { await handle.submit { .voted(gate.step, vote, at: $0) } }
        }

        func happened(_ event: RunEvent, in run: RunID) {}
        func printed(_ output: CommandOutput, in run: RunID) {}
    }

    /// Skips the short timers of pauses and polls, and never reaches the timeout of an approval or of the run.
    private final class ImpatientClock: WallClock {
        private let jumping = JumpingClock()
        private let still = ManualClock(Instant(milliseconds: 0))

        var now: Instant { self.jumping.now }

        func sleep(until moment: Instant) async {
            await moment.elapsed(since: self.now) > .minutes(1)
                ? self.still.sleep(until: moment) : self.jumping.sleep(until: moment)
        }
    }

    @Test func `a dry run lists the commands of generated runbooks`() async throws {
        var (compared, exact, placeholders) = (0, 0, 0)
        for seed in UInt64(0)..<300 {
            let runbook = GeneratedRunbook(seed: seed)
            let (binding, site) = (try runbook.binding(), Site(seed: seed))
            let empty = DryRunReport(of: binding, width: 120, showsExpressions: false)
            var dryRun = DryRunDriver(binding, report: empty, probes: site, clock: JumpingClock()) { _ in }
            let report = await dryRun.run()
            let context: Comment =
                "seed \(seed):\n\(runbook.text)\n\(report.entries.map(\.text).joined(separator: "\n"))"
            let endings = ["the run would end as", "no outcome is predicted"]
            #expect(endings.contains { report.ending?.contains($0) == true }, context)

            let ports = RunDriver.Dependencies(
                log: MemoryJournal([], fault: nil),
                commands: site,
                probes: site,
                messenger: FakeNotifier(),
                observer: site,
                clock: ImpatientClock()
            )
            let driver = RunDriver(binding: binding, dependencies: ports, batchWindow: .zero)
            site.handle.withLock { $0 = driver.handle }
            guard try await driver.run() == .succeeded else {
                continue
            }
            let entries = report.entries.filter { $0.action != nil }
            let (listed, sent) = (entries.compactMap(\.action).map(Sent.init), site.sent.withLock { $0 })
            #expect(report.ending?.hasSuffix("succeeded") == true, context)
            #expect(sent.allSatisfy { real in listed.contains { $0.stands(for: real) } }, context)
            for (entry, command) in zip(entries, listed) where entry.conditions.isEmpty {
                #expect(sent.contains { command.stands(for: $0) }, context)
            }
            if entries.allSatisfy(\.conditions.isEmpty) {
                #expect(listed.count == sent.count, context)
                // Concurrent iterations have no fixed order.
                #expect(runbook.text.contains("serial") || zip(listed, sent).allSatisfy { $0.stands(for: $1) }, context)
                exact += 1
            }
            compared += 1
            placeholders += entries.contains { $0.action?.hasPlaceholder == true } ? 1 : 0
        }
        #expect(
            compared > 120 && exact > 60 && compared - exact > 20 && placeholders > 5,
            "\(compared) \(exact) \(placeholders)"
        )
    }
}
