// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary

/// Implements `autonomy: observe`, which plans a run and notifies operators instead of starting it.
extension MonitorMachine {
    /// The maximum number of actions in a notification, which may be read on a phone.
    private static let maxActionsListed = 8
    /// The minimum interval between plans, so that an alert storm does not compute one for every alert.
    private static let planningPause = Milliseconds.seconds(1)

    mutating func reportPlannedRun(
        for key: Problem.Key,
        _ runbook: WatchedRunbook,
        _ parameters: [String: Fact],
        _ reason: String,
        remedy: String = ""
    ) {
        var plan: String?
        if self.plannedAt[runbook.name].map({ $0 + Self.planningPause <= self.now }) ?? true {
            self.plannedAt[runbook.name] = self.now
            let actions = self.plan(runbook, parameters)
            plan = remedy.isEmpty ? actions : String(actions.dropLast()) + remedy
        }
        self.problems.abandon(key, .observed, "the runbook has 'autonomy: observe'", lifetime: Self.alertLifetime)
        self.problems.record(.startObserved(self.facts(ofStartFor: key, runbook, reason), plan: plan), of: key)
    }

    private func plan(_ runbook: WatchedRunbook, _ parameters: [String: Fact]) -> String {
        let binding = RunBinding(
            run: "observed",
            plan: runbook.plan,
            parameters: parameters,
            inventory: self.inventory,
            requestedBy: "selfheal"
        )
        let acts = PlanPreview(of: binding).steps.compactMap(\.change)
        let more =
            acts.count > Self.maxActionsListed
            ? ["\(acts.count - Self.maxActionsListed) more (see 'selfheal plan')"] : []
        let list = (acts.prefix(Self.maxActionsListed) + more).joined(separator: "; ")
        return acts.isEmpty ? "A run would change nothing." : "Possible actions: \(list)."
    }
}

extension PlanPreview.Step {
    /// A description such as `'stop them' (stops) on kafka1 and kafka2`, or `nil` for a step that changes nothing.
    fileprivate var change: String? {
        guard let effect = self.state.action.acting?.effect, effect.isMutating, !self.isUndo else {
            return nil
        }
        let place =
            switch self.targets {
            case .nodes(let nodes): " on \(nodes.abbreviatedList)"
            case .computed(_, let most, let nodes): " on at most \(most) of \(nodes.abbreviatedList)"
            case nil: ""
            }
        let name = self.state.title ?? self.state.step.text.replacing("_", with: " ")
        return "\(self.isCleanup ? "the cleanup of " : "")'\(name)' (\(effect.rawValue))\(place)"
    }
}
