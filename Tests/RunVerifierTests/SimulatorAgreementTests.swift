// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunSimulator
import RunTestSupport
import RunVerifier
import RunVocabulary
import RunbookSource
import RunbookYAML
import Testing

/// No simulation of a generated runbook violates a property that the verifier has proved.
///
/// The properties are judged here from what the simulation did, without the verifier's monitors.
@Suite struct SimulatorAgreementTests {
    private static let seeds: Range<UInt64> = 0..<(Prover.isExhaustive ? 1_000 : 24)

    /// Returns the other keys of scenarios with at most one fault, each with two kinds of output.
    private static func scenarios(for plan: Plan) -> [String] {
        let commands = plan.states.filter { $0.state.action.acting != nil && $0.state.origin == nil }.map(\.state.step)
            .filter { step in plan.states.count { $0.state.step == step } == 1 }
        let polls = plan.states.filter { _, state in
            if case .wait(let wait) = state.action, case .ssh = wait.probe { true } else { false }
        }.map(\.state.step)
        let readers = commands.filter { $0.text.hasPrefix("read") } + polls
        let faults: [(commands: [String], rest: String)] =
            [([], ""), ([], "timeline: [{ at: 1s, kill: [n1] }]"), ([], "timeline: [{ at: 20s, cut: [n2] }]")]
            + commands.flatMap { step in
                ["fails", "hangs"].map { (["{ step: \(step), attempt: 1, \($0): 1 }"], "") }
            }
        return faults.flatMap { fault in
            [("yes", "green", "grant"), ("no", "red", "grant"), ("yes", "red", "deny")].map { output, status, answer in
                let entries = fault.commands + readers.map { "{ step: \($0), stdout: '\(output)' }" }
                return """
                    start: { at: 0s }
                    people: { ada: { roles: sre, answer: \(answer) } }
                    answers: [{ http: /health, body: '{"status": "\(status)"}' }]
                    \(entries.isEmpty ? "" : "commands: [\(entries.joined(separator: ", "))]")
                    \(fault.rest)
                    """
            }
        }
    }

    private static func simulate(_ plan: Plan, _ text: String, seed: UInt64) throws -> SimulationResult {
        let root = try #require(YAMLDocument.parse(SourceFile(path: "scenario.yaml", text: text)).root, "\(text)")
        let (scenario, diagnostics) = ScenarioReader.read(root)
        let run = Simulation.run(plan, in: try #require(scenario, "\(diagnostics) \(text)"), seed: seed)
        return try #require(run.result, "\(run) \(text)")
    }

    @Test func `no simulation violates a proved property`() throws {
        var (checked, caught) = (0, 0)
        for seed in Self.seeds {
            let runbook = GeneratedRunbook(seed: seed)
            let plan = try Prover.plan(runbook.text)
            let report = try Prover(faults: 1, nodes: ["nodes": runbook.nodeCount]).report(on: plan)
            for rest in Self.scenarios(for: plan) {
                let scenario = "scenario: generated\n\(runbook.scenarioCluster)\(rest)"
                let history = History(plan: plan, result: try Self.simulate(plan, scenario, seed: seed))
                // The proofs assume that an operator settles commands in doubt, and no simulated one does.
                if history.waitsForOperator {
                    #expect(
                        report.worstInDoubt == PlanPreview.endless,
                        "the report does not warn of this wait\n\(runbook.text)\(scenario)\n\(history.result.text)"
                    )
                    continue
                }
                for item in report.items {
                    guard let isViolated = history.violates(item.property) else {
                        continue
                    }
                    switch item.verdict {
                    // An ordinary job need not notify, but the search must still find its silent failure.
                    case .notApplicable where report.exploration.violations[item.property] != nil:
                        #expect(item.property == .operatorIsNotified)
                        caught += isViolated ? 1 : 0
                    case .holds, .vacuous, .notApplicable:
                        checked += 1
                        #expect(!isViolated, "\(item.text)\n\(runbook.text)\(scenario)\n\(history.result.text)")
                    case .violated, .open, .notChecked, .narrowed: caught += isViolated ? 1 : 0
                    }
                }
            }
        }
        // The simulations do violate properties, but only those that were not proved.
        #expect(checked > 300 && caught > 50, "\(checked) proofs were checked, and \(caught) violations were seen")
    }
}

/// The events of one simulation.
private struct History {
    let plan: Plan
    let result: SimulationResult

    private var events: [SimulationResult.Moment.What] { self.result.moments.map(\.what) }

    var waitsForOperator: Bool {
        guard case .unfinished(let waits) = self.result.ending else {
            return false
        }
        return waits.contains { $0.hasPrefix("an operator to settle") }
    }

    /// Returns `nil` for a property that a single history cannot decide.
    func violates(_ property: Property) -> Bool? {
        guard let outcome = self.result.outcome else {
            return property == .everyPathEnds ? true : nil
        }
        // The engine itself notifies if a cleanup fails.
        let isSilent =
            !self.result.timeline.contains { $0.text.hasPrefix("escalating:") }
            && !self.events.contains { if case .notified = $0 { true } else { false } }
        guard case .own(let index) = property else {
            return property == .operatorIsNotified ? isSilent && [.failed, .escalated].contains(outcome) : nil
        }
        switch self.plan.properties[index] {
        case .everyPathNotifies(_, let unless): return isSilent && outcome != unless
        case .everyPathPasses(let step, let unless): return outcome != unless && self.success(of: step) == nil
        case .before(let first, let then):
            let sent = self.events.firstIndex {
                if case .sent(let key, _, _) = $0 { key.text == then.text } else { false }
            }
            return sent.map { $0 < self.success(of: first) ?? .max } ?? false
        case .atMost(let most, _): return self.mostStopped > most
        default: return nil
        }
    }

    private func success(of step: StepName) -> Int? {
        self.events.firstIndex {
            if case .left(let key, .succeeded, _, _) = $0 { key.text == step.text } else { false }
        }
    }

    /// The largest number of running nodes that the run had stopped at one time.
    private var mostStopped: Int {
        var (stopped, killed, most) = (Set<NodeName>(), false, 0)
        for entry in self.result.timeline {
            killed = killed || entry.kind == .fault
            guard entry.kind == .act, entry.text == "succeeded", let node = entry.target, let step = entry.step,
                !step.text.contains("cleanup"), !(killed && node == "n1")
            else {
                continue
            }
            switch self.plan.states.first(where: { $0.state.step == step.stepName })?.state.action.acting?.effect {
            case .stops: stopped.insert(node)
            case .starts, .restarts: stopped.remove(node)
            default: break
            }
            most = max(most, stopped.count)
        }
        return most
    }
}
