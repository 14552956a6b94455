// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// Compares the order of a path's drains and takedowns; the run's own record says which nodes are drained.
struct DrainMonitor: Sendable {
    /// The nodes that the run has taken down while they were in service.
    private var undrained: UInt16 = 0
    /// The nodes that the run has returned to service.
    private var returned: UInt16 = 0
    /// Whether a step has failed, after which a drain or a return may be the way out.
    private var hasFailed = false

    func mix(into fingerprint: inout StateFingerprint) {
        fingerprint.mix(self.hasFailed ? 1 << 32 : UInt64(self.returned) << 16 | UInt64(self.undrained))
    }

    mutating func take(_ note: RunNote) {
        switch note {
        case .left(_, let outcome, _), .targetEnded(_, _, let outcome, _):
            self.hasFailed = self.hasFailed || outcome != .succeeded && outcome != .skipped
        default: break
        }
    }

    /// Judges an action; `down` has the nodes that were not seen back before it, and `taken` those that it takes down.
    mutating func decide(
        _ act: Action,
        in steps: [StepName],
        down: UInt16,
        taken: UInt16,
        _ machine: RunMachine,
        _ rules: OutageRules
    ) -> [Finding] {
        let drains = machine.drainedNodes
        let step = "'\(act.step.stepName)'"
        var findings: [Finding] = []
        if let failed = drains.first(where: {
            !$0.isCertain && $0.step != act.step && rules.bit(of: $0.node) & taken != 0
        }) {
            let text = "\(step) takes down \(failed.node), although '\(failed.step.stepName)' has not drained it"
            findings.append(
                rules.finding(.lateDrain, at: failed.step, text, help: "let the run fail if the drain fails")
            )
        }
        let (drained, returned) = (rules.bits(of: act.traffic.drained), rules.bits(of: act.traffic.returned))
        let all = rules.bits(of: drains.map(\.node))
        defer {
            self.undrained = (self.undrained | taken & ~all) & ~returned
            self.returned |= returned
        }
        guard !self.hasFailed else {
            return findings
        }
        if case let late = self.undrained & (drained | returned & ~all), late != 0 {
            let text =
                late & drained == 0
                ? "\(step) returns \(rules.list(late)), which the run took down without a drain"
                : "\(step) drains \(rules.list(late)) after the run has taken it down"
            let help = "drain the node before the step that stops or restarts it"
            findings.append(rules.finding(.lateDrain, at: act.step, text, help: help))
        }
        // The author drains nodes of this kind, so one that is in service is a mistake.
        let peers = rules.groups.filter { $0.nodes & all != 0 }.reduce(self.returned) { $0 | $1.nodes }
        if case let live = taken & ~all & peers, live != 0 {
            let text = "\(step) takes down \(rules.list(live)), which is in service"
            let help = "drain that node before this step, and return it afterwards"
            findings.append(rules.finding(.lateDrain, at: act.step, text, help: help))
        }
        if returned & down != 0 {
            let text = "\(step) returns \(rules.list(returned & down)) before the run has seen it to be back"
            findings.append(
                rules.finding(.earlyReturn, at: act.step, text, help: "start the node and wait for it first")
            )
        }
        // Only the last node of a role counts, because a drain of some is how traffic is shifted.
        let last = drained & (0 &- drained)
        var out = TakedownRule()
        out.beginTakedown(of: all & ~returned & ~last)
        for group in rules.groups where last & ~rules.mayOverlap != 0 && last & all & ~returned != 0 {
            guard
                let violation = out.violation(
                    takingDown: last,
                    of: group.nodes,
                    isWholeRole: group.isWhole,
                    width: .max
                ),
                !rules.waives(violation.rule, in: steps),
                !rules.batches.excuse(steps, in: group, isDrain: true)
            else {
                continue
            }
            let text =
                "\(step) drains \(rules.list(drained)), and no node of the role '\(group.role)' is left in service"
            let isOneBatch =
                rules.width(of: steps, in: group) == group.nodes.nonzeroBitCount
                && !rules.batches.exceedOnlyModel(steps, in: group)
            let remedy = isOneBatch ? OutageRules.smallerBatch : "return each node before the next is drained"
            let help = "\(remedy); \(rules.declaration("full_stop", for: group.nodes))"
            findings.append(rules.finding(.allNodesDown, at: act.step, text, help: help))
        }
        return findings
    }

    func finish(_ outcome: RunOutcome, _ machine: RunMachine, _ rules: OutageRules) -> [Finding] {
        let left = machine.drainedNodes.filter { rules.bit(of: $0.node) & ~rules.mayStayStopped != 0 }
        guard !outcome.isEarly, let first = left.first else {
            return []
        }
        let nodes = rules.bits(of: left.map(\.node))
        return [
            rules.finding(
                .leftDrained,
                at: first.step,
                "'\(first.step.stepName)' drains \(rules.list(nodes)), and the run ends as \(outcome.rawValue) without a return",
                help: "give the step a 'cleanup' with 'returns'; " + rules.declaration("left_stopped", for: nodes)
            )
        ]
    }
}
