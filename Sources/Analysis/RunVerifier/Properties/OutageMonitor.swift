// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Tracks the nodes that a path has taken down and has not seen to be back, to warn of the usual mistakes.
///
/// It judges by what the run does and observes. The model cannot know what a site's own health check means, so any
/// check of a node that passes after its start counts.
struct OutageMonitor: Sendable {
    /// The nodes on which a command that takes them down is running.
    private var busy: UInt16 = 0
    /// The nodes that the run has stopped and has not tried to start.
    private var stopped: UInt16 = 0
    /// The nodes that it has started, or whose command failed, and that it has not seen to be up since.
    private(set) var away: UInt16 = 0

    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, _ rules: OutageRules) {
        let isAhead = self.busy | self.away != 0 && rules.takingDown.contains(where: live.isAhead)
        fingerprint.mix(UInt64(self.stopped) << 32 | (isAhead ? UInt64(self.busy) << 16 | UInt64(self.away) : 0))
    }

    mutating func decide(_ act: Action, in steps: [StepName], _ machine: RunMachine, _ rules: OutageRules) -> [Finding]
    {
        let (node, effect) = (rules.bit(of: act.target), act.effectOnNode(in: rules.model.inventory))
        guard let target = act.target, [.stops, .restarts, .starts].contains(effect) else {
            return []
        }
        let down = self.busy | self.stopped | self.away
        if effect != .stops, self.stopped & node != 0 {
            self.stopped &= ~node
            self.away |= node
            return []
        }
        // A node that is down already is not taken down by the run.
        guard effect != .starts, down & node != 0 || machine.freshFacts(of: target)?["serving"] != .bool(false) else {
            return []
        }
        self.busy |= node
        guard down & node == 0, rules.mayOverlap & node == 0 else {
            return []
        }
        return rules.groups.filter { $0.nodes & node != 0 && $0.nodes & down != 0 }.flatMap { group in
            let others = group.nodes & down
            let names = rules.names(others).map(\.text).joined(separator: ", ")
            let intended = rules.declaration("full_stop", for: group.nodes)
            let width = rules.width(of: steps, in: group)
            let wait =
                width > others.nonzeroBitCount
                ? "take down fewer nodes at a time, with 'batch' or 'serial'"
                : "start each node and wait for it before the next; a wait that does not mention the node needs 'means_up'"
            var findings: [Finding] = []
            if group.isWhole, others | node == group.nodes {
                let text = "'\(act.step.stepName)' takes down \(target), the last node of the role '\(group.role)'"
                findings.append(Finding(property: .allNodesDown, text: text, help: "\(wait); \(intended)"))
            }
            if others.nonzeroBitCount >= width {
                let text = "'\(act.step.stepName)' takes down \(target) before the run has seen \(names) to be back"
                findings.append(Finding(property: .nextNodeDown, text: text, help: "\(wait); \(intended)"))
            }
            return findings
        }
    }

    /// Records the end of a command, or with no report that it was withdrawn.
    mutating func end(_ act: Action, _ report: CommandReport?, _ rules: OutageRules) {
        if self.stopped != 0, act.effectClass == .starts, let report,
            report.ending != .exited(status: act.successStatus)
        {
            // The run has tried, and a failed start may well be a reason not to start the other nodes.
            (self.away, self.stopped) = (self.away | self.stopped, 0)
        }
        let node = rules.bit(of: act.target) & (self.busy | self.away)
        guard node != 0, case let effect = act.effectOnNode(in: rules.model.inventory), effect.takesDown else {
            return
        }
        self.busy &= ~node
        switch report?.ending {
        case nil, .notSent: break
        case .exited(let status) where effect == .stops && act.isDone(with: status):
            self.stopped |= node
            self.away &= ~node
        default: self.away |= node & ~self.stopped
        }
    }

    mutating func see(_ nodes: [NodeName], _ rules: OutageRules) {
        for node in nodes where self.away != 0 {
            self.away &= ~rules.bit(of: node)
        }
    }

    /// Takes a note of the run; `waits` has the subjects of the waits that were running before the event.
    mutating func take(_ note: RunNote, _ waits: [StepKey: WaitSubjects], _ places: StepLocations, _ rules: OutageRules)
    {
        guard self.away != 0 else {
            return
        }
        switch note {
        case .left(let key, .succeeded, _) where rules.evidence[places.step(key)] == .all: self.away = 0
        case .left(let key, .succeeded, _): self.see(waits[key].map { $0.declared + $0.mentioned } ?? [], rules)
        case .targetEnded(let key, let target, .succeeded, _) where rules.evidence[places.step(key)] == .target:
            self.see(target.map { [$0] } ?? rules.names(self.away), rules)
        default: break
        }
    }

    func finish(_ outcome: RunOutcome, _ rules: OutageRules) -> [Finding] {
        let left = self.stopped & ~rules.mayStayStopped
        guard left != 0 else {
            return []
        }
        let names = rules.names(left).map(\.text).joined(separator: ", ")
        return [
            Finding(
                property: .nodeLeftStopped,
                text: "the run stops \(names), and ends as \(outcome.rawValue) without trying to start "
                    + (left.nonzeroBitCount == 1 ? "it" : "them"),
                help: "give the step that stops a node a 'cleanup' that starts it; "
                    + rules.declaration("left_stopped", for: left)
            )
        ]
    }
}
