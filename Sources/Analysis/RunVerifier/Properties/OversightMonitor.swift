// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// The steps that ``OversightMonitor`` concerns; the plan has the step names of ``StepLocations``.
struct OversightRules: Sendable {
    let promotions: [StateID]
    /// For each approval, the steps of its list that follow both a grant and a refusal, and can change something.
    ///
    /// An approval whose outcome an expression reads has none, because its author decides what a refusal skips.
    private(set) var bypasses: [StepName: [(name: StepName, id: StateID)]] = [:]

    init(_ plan: Plan) {
        self.promotions = plan.states.filter { $0.state.action.acting?.effect == .promotes }.map(\.id)
        for (id, gate) in plan.states where gate.action.verb == "approve" {
            let states = plan[id.region].states
            let name = "steps.\(StepKey(gate.step.text).stepName)"
            let isRead = states.contains { state in
                plan.holds(in: state) { step in
                    step.conditions.flatMap(\.cel.referencedPaths).contains { reference in
                        ["succeeded", "outcome"].contains { reference.path.joined(separator: ".") == "\(name).\($0)" }
                    }
                }
            }
            let granted = Self.reach(from: [gate.routes.succeeded], in: states, until: id.index)
            let refused = Self.reach(from: [gate.routes.refused, gate.routes.timedOut], in: states, until: id.index)
            self.bypasses[gate.step] = (isRead ? [] : granted.intersection(refused).sorted())
                .filter { plan.holds(in: states[$0]) { $0.action.acting?.effect.isMutating == true } }
                .map { (states[$0].step, StateID(region: id.region, index: $0)) }
        }
    }

    func isGate(_ step: StepName) -> Bool {
        self.bypasses[step] != nil
    }

    /// Returns the states that follow if no step fails.
    private static func reach(from starts: [Destination], in states: [PlanState], until gate: Int) -> Set<Int> {
        var (found, open): (Set<Int>, [Destination]) = ([], starts)
        while let next = open.popLast() {
            guard case .state(let index) = next, index != gate, found.insert(index).inserted else {
                continue
            }
            switch states[index].action {
            case .choose(let action):
                open += action.branches.map(\.next) + (action.form == .ensure ? [] : [action.otherwise])
            case .finish where states[index].when == nil: break
            default: open.append(states[index].routes.succeeded)
            }
        }
        return found
    }
}

/// Finds the changes that a path makes without what should precede them: a check of the replica, or an approval.
struct OversightMonitor: Sendable {
    /// The nodes that the run has probed or read since its last change.
    private var checked: UInt16 = 0
    /// The last approval, if it was refused and the run can still reach a change behind it.
    private var refusal: StepKey?

    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, _ rules: OutageRules) {
        if self.checked != 0, rules.oversights.promotions.contains(where: live.isAhead) {
            fingerprint.mix(UInt64(self.checked))
        }
        if let refusal = self.refusal,
            rules.oversights.bypasses[rules.places.step(refusal)]?.contains(where: { live.isAhead($0.id) }) == true
        {
            fingerprint.mix(refusal.text)
        }
    }

    /// Records a probe or a reading command; one without a target may be about any node.
    mutating func check(_ target: NodeName?, _ rules: OutageRules) {
        self.checked |= target == nil ? .max : rules.bit(of: target)
    }

    mutating func take(_ note: RunNote, _ rules: OutageRules) {
        guard case .left(let key, let outcome, _) = note, outcome != .skipped else {
            return
        }
        let step = rules.places.step(key)
        if let bypasses = rules.oversights.bypasses[step] {
            self.refusal = outcome == .succeeded || outcome == .cancelled || bypasses.isEmpty ? nil : key
        } else if outcome == .succeeded, rules.evidence[step] == .all {
            self.checked = .max
        } else if outcome == .timedOut {
            // A wait that has timed out has shown the opposite of what it waited for.
            self.checked = 0
        }
    }

    mutating func decide(_ act: Action, _ rules: OutageRules) -> [Finding] {
        guard act.effectClass.isMutating else {
            self.check(act.target, rules)
            return []
        }
        // An undo or a cleanup belongs to no step, and only restores.
        let steps = rules.places.steps(act.step)
        let findings = steps.isEmpty ? [] : self.blindPromotion(by: act, rules) + self.bypass(by: act, in: steps, rules)
        // Fencing the old primary does not change the replica.
        let isFailover = [.promotes, .stops, .fences].contains(act.effectClass)
        self.checked = isFailover ? self.checked : 0
        return findings
    }

    private func blindPromotion(by act: Action, _ rules: OutageRules) -> [Finding] {
        guard act.effectClass == .promotes, !rules.names(.max).isEmpty else {
            return []
        }
        // A tool such as `patronictl` runs on one node, and names the one that it promotes.
        let named = rules.bits(of: rules.names(.max).filter(act.names))
        guard self.checked & (act.target == nil ? .max : named) == 0 else {
            return []
        }
        let replica = act.target?.text ?? "a replica"
        let text =
            "'\(act.step.stepName)' promotes \(replica) without a check of it that has passed since the run's last change"
        let help = "directly before this step, wait until the replica has caught up"
        return [rules.finding(.blindPromotion, at: act.step, text, help: help)]
    }

    private func bypass(by act: Action, in steps: [StepName], _ rules: OutageRules) -> [Finding] {
        guard let gate = self.refusal, act.step.isIn(gate.iterationList), act.effectClass != .starts,
            act.traffic.returned.isEmpty,
            rules.oversights.bypasses[rules.places.step(gate)]?.contains(where: { steps.contains($0.name) }) == true
        else {
            return []
        }
        let text = "'\(gate.stepName)' is not approved, and '\(act.step.stepName)' still runs"
        let help =
            "end the run if the approval is refused; if only some steps need it, give those "
            + "'when: steps.\(gate.stepName).succeeded'"
        return [rules.finding(.changeAfterRefusal, at: gate, text, help: help)]
    }
}
