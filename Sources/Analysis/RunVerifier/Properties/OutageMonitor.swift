// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// Feeds a path's commands and checks to `TakedownRule`, and finds live wipes, weak waits and nodes that are left down.
///
/// It judges by what the run does and observes. The model cannot know what a site's own health check means, so any
/// check that passes after a node's start counts, unless the node did not answer it.
struct OutageMonitor: Sendable {
    private var nodes = TakedownRule()
    /// The nodes that the run has stopped, fenced or wiped, even if they were down already, and has not tried to start.
    private var halted: UInt16 = 0
    /// The nodes that it has started without having stopped them, and has not seen to be up since.
    private var started: UInt16 = 0
    /// The nodes that did not answer a wait which passed, and have not been seen to be up since.
    private var missed: UInt16 = 0
    /// Whether an approval was refused while a node was stopped.
    private var isRefused = false
    /// The steps that a warning points to; they distinguish no states.
    private var lastStop: StepKey?
    private var lastWeakWait: StepKey?

    /// The nodes that are down, or have not been seen to be back.
    var down: UInt16 { self.nodes.down }
    /// Those of them that a check can show to be back.
    var away: UInt16 { self.nodes.away }

    /// Whether a node's return is still to be seen.
    var isWatching: Bool {
        self.away | self.started != 0
    }

    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, _ rules: OutageRules) {
        let waits = self.nodes.busy != 0 || self.isWatching ? rules.waiting.contains(where: live.isAhead) : false
        let isAhead = self.nodes.busy | self.away != 0 && (waits || rules.takingDown.contains(where: live.isAhead))
        let open = isAhead ? UInt64(self.nodes.busy) << 16 | UInt64(self.away) : 0
        fingerprint.mix(UInt64(self.halted) << 48 | UInt64(self.nodes.stopped) << 32 | open)
        fingerprint.mix((self.isRefused ? 1 << 32 : 0) | UInt64(self.missed) << 16 | UInt64(waits ? self.started : 0))
    }

    // MARK: Commands

    mutating func decide(_ act: Action, in steps: [StepName], _ machine: RunMachine, _ rules: OutageRules) -> [Finding]
    {
        let (node, effect) = (rules.bit(of: act.target), act.effectOnNode(in: rules.model.inventory))
        if act.effectClass == .promotes {
            // The old primary must stay down, or there would be two.
            self.nodes.retire(~node)
            self.halted &= node
        }
        guard let target = act.target else {
            // The model cannot tell which node a local command or a request starts.
            self.halted = effect == .starts || effect == .restarts ? 0 : self.halted
            return []
        }
        var isSeenDown: Bool { machine.freshFacts(of: target)?["serving"] == .bool(false) }
        switch effect {
        case .wipes: return self.wipe(node, by: act, isSeenDown: isSeenDown, rules)
        case .starts, .restarts: self.halted &= ~node
        case .stops: self.lastStop = act.step
        default: return []
        }
        if effect != .stops, self.nodes.stopped & node != 0 {
            self.nodes.start(node)
            return []
        }
        // A node that is down already is not taken down by the run.
        guard effect != .starts, self.down & node != 0 || !isSeenDown else {
            // A wait for a quorum need not include every voter that was started.
            let isVoter = rules.model.index(of: target).map { !rules.model.declaredVoters(for: $0).isEmpty } ?? false
            self.started |= effect == .stops || isVoter || rules.waiting.isEmpty ? 0 : node
            return []
        }
        let findings = self.down & node == 0 ? self.weakWait(rules) + self.overlaps(of: act, in: steps, rules) : []
        if rules.waives(.backBeforeNext, in: steps) {
            // The earlier nodes count as back, so that a later step without a waiver is judged on its own.
            self.nodes.see(~node)
        }
        self.nodes.beginTakedown(of: node)
        return findings
    }

    private mutating func wipe(_ node: UInt16, by act: Action, isSeenDown: Bool, _ rules: OutageRules) -> [Finding] {
        guard rules.mayBeWipedLive & node == 0, !rules.toolSteps.contains(rules.places.step(act.step)),
            !rules.onlyPrunes(act)
        else {
            return []
        }
        guard self.halted & node == 0, !isSeenDown else {
            self.lastStop = self.halted & node == 0 ? act.step : self.lastStop
            self.halted |= node
            return []
        }
        return [
            rules.finding(
                .liveWipe,
                at: act.step,
                "'\(act.step.stepName)' wipes \(rules.list(node)), which the run has not stopped",
                help: "stop the node in an earlier step; " + rules.declaration("live_wipes", for: node)
            )
        ]
    }

    private func overlaps(of act: Action, in steps: [StepName], _ rules: OutageRules) -> [Finding] {
        let node = rules.bit(of: act.target)
        // A stop before a promotion is a fence, which must reach every old primary.
        let isFence = act.effectClass == .stops && !rules.oversights.promotions.isEmpty
        guard rules.mayOverlap & node == 0, !isFence else {
            return []
        }
        return rules.groups.flatMap { group -> [Finding] in
            let violation = self.nodes.violation(
                takingDown: node,
                of: group.nodes,
                isWholeRole: group.isWhole,
                width: rules.width(of: steps, in: group)
            )
            guard let violation, !rules.waives(violation.rule, in: steps),
                !rules.batches.excuse(steps, in: group, isDrain: false)
            else {
                return []
            }
            let wait =
                violation.rule == .fewAtOnce && !rules.batches.exceedOnlyModel(steps, in: group)
                ? OutageRules.smallerBatch
                : "start each node and wait for it before the next; a wait that does not mention the node needs 'means_up'"
            let help = "\(wait); \(rules.declaration("full_stop", for: group.nodes))"
            let takedown = "'\(act.step.stepName)' takes down \(rules.list(node))"
            var findings: [Finding] = []
            if violation.isTotal {
                let text = "\(takedown), the last node of the role '\(group.role)'"
                findings.append(rules.finding(.allNodesDown, at: act.step, text, help: help))
            }
            if violation.rule == .backBeforeNext {
                let text = "\(takedown) before the run has seen \(rules.list(violation.others)) to be back"
                findings.append(rules.finding(.nextNodeDown, at: act.step, text, help: help))
            }
            return findings
        }
    }

    /// Records the end of a command, or with no report that it was withdrawn.
    mutating func end(_ act: Action, _ report: CommandReport?, _ rules: OutageRules) {
        if self.nodes.stopped | self.halted != 0, act.effectClass == .starts, let report,
            report.ending != .exited(status: act.successStatus)
        {
            // The run has tried, and a failed start may well be a reason not to start the other nodes.
            self.nodes.start(.max)
            self.halted = 0
        }
        guard act.effectClass.takesDown, case let effect = act.effectOnNode(in: rules.model.inventory), effect.takesDown
        else {
            return
        }
        let target = rules.bit(of: act.target)
        let halts = effect == .stops || effect == .fences ? target : 0
        switch report?.ending {
        case nil, .notSent: self.nodes.withdrawTakedown(of: target)
        case .exited(let status) where act.isDone(with: status):
            self.nodes.endTakedown(of: target, by: effect, isDone: true)
            self.halted |= halts
            if effect == .stops {
                (self.started, self.missed) = (self.started & ~target, self.missed & ~target)
            }
        case .exited: self.nodes.endTakedown(of: target, by: effect, isDone: false)
        default:
            self.nodes.endTakedown(of: target, by: effect, isDone: false)
            // An operator or a `verify` may yet find that it took effect.
            self.halted |= halts
        }
    }

    // MARK: Checks

    mutating func see(_ nodes: UInt16) {
        self.nodes.see(nodes)
        (self.started, self.missed) = (self.started & ~nodes, self.missed & ~nodes)
    }

    /// Takes a note of the run.
    ///
    /// `waits` has the subjects of the waits that were running before the event, and `silent` the nodes that did not
    /// answer its probe.
    mutating func take(_ note: RunNote, _ waits: [StepKey: WaitSubjects], silent: UInt16, _ rules: OutageRules) {
        if case .left(let key, .refused, _) = note, self.nodes.stopped & rules.wiped != 0 {
            self.isRefused = self.isRefused || rules.oversights.isGate(rules.places.step(key))
        }
        guard self.isWatching else {
            return
        }
        switch note {
        case .left(let key, .succeeded, _) where rules.evidence[rules.places.step(key)] == .all: self.see(.max)
        case .left(let key, .succeeded, _):
            if let wait = waits[key] {
                self.pass(key, for: rules.bits(of: wait.mentioned), silent: silent)
                self.see(rules.bits(of: wait.declared) & ~silent)
            }
        case .targetEnded(let key, let target, .succeeded, _) where rules.evidence[rules.places.step(key)] == .target:
            self.pass(key, for: target == nil ? .max : rules.bit(of: target), silent: silent)
        default: break
        }
    }

    private mutating func pass(_ step: StepKey, for nodes: UInt16, silent: UInt16) {
        self.see(nodes & ~silent)
        let missed = nodes & silent & (self.away | self.started)
        self.missed |= missed
        self.lastWeakWait = missed == 0 ? self.lastWeakWait : step
    }

    /// Returns the warning for a run that relies on a wait which a node did not answer.
    func weakWait(_ rules: OutageRules) -> [Finding] {
        guard self.missed != 0, let step = self.lastWeakWait else {
            return []
        }
        let text = "'\(step.stepName)' passes although \(rules.list(self.missed)) does not answer"
        let help = "probe only the node that was started, with a condition that needs its answer"
        return [rules.finding(.weakWait, at: step, text, help: help)]
    }

    // MARK: Ending

    func finish(_ outcome: RunOutcome, _ rules: OutageRules) -> [Finding] {
        var findings = outcome.isEarly ? [] : self.weakWait(rules)
        func start(_ nodes: UInt16) -> String {
            "without trying to start \(nodes.nonzeroBitCount == 1 ? "it" : "them")"
        }
        if case let left = self.halted & ~rules.mayStayStopped & ~rules.fenced, left != 0, !outcome.isEarly {
            let text = "the run stops or wipes \(rules.list(left)), and ends as \(outcome.rawValue) \(start(left))"
            let help = "start the node in a later step; " + rules.declaration("left_stopped", for: left)
            findings.append(rules.finding(.leftDown, at: self.lastStop, text, help: help))
        }
        // If the rebuilding of a node fails, its data may be half gone, and a start could do harm. So could that of an
        // old primary after a failover that has failed.
        let unsafe = rules.oversights.promotions.isEmpty ? rules.wiped : .max
        let rebuilt = outcome.isEarly && !self.isRefused ? unsafe : 0
        if case let left = self.nodes.stopped & ~rules.mayStayStopped & ~rebuilt, left != 0 {
            let text = "the run stops \(rules.list(left)), and ends as \(outcome.rawValue) \(start(left))"
            let help =
                "give the step that stops a node a 'cleanup' that starts it; "
                + rules.declaration("left_stopped", for: left)
            findings.append(rules.finding(.leftStopped, at: self.lastStop, text, help: help))
        }
        return findings
    }
}
