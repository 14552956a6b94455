// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Records the branches that a runbook's conditions took during a search.
///
/// The model does not vary everything that a condition can read, such as a command's duration. A branch that was never
/// taken reveals such a gap, whatever its cause.
struct Decisions: Sendable {
    /// An action that some path decided.
    struct SentAction: Hashable, Sendable {
        let step: StepName
        /// The step and those that contain it.
        let enclosingSteps: [StepName]
        /// The index of its target, or `nil` if it has none.
        let node: Int?
        /// Its effect on the target's own service.
        let effect: EffectClass
        let shortensRetention: Bool

        /// Whether the model takes its target down.
        var stopsNode: Bool {
            self.node != nil && [.stops, .restarts, .wipes].contains(self.effect)
        }
    }

    var sent: Set<SentAction> = []
    /// The expressions that needed a guess.
    var guessed: Set<String> = []
    /// The steps with a mutating action that ended in doubt, and their enclosing steps.
    var leftInDoubt: Set<StepName> = []
    /// Whether one of those actions is unsafe to repeat.
    var hasUnsafeDoubt = false
    /// The steps at which a run waited for an operator to resolve a command in doubt.
    var doubted: Set<StepName> = []
    /// The services that were started or stopped without any effect on their nodes.
    var otherServices: Set<String> = []
    /// The outcomes with which each step ended.
    private(set) var outcomes: [StepName: Set<Outcome>] = [:]
    /// By step: the first reason why it did not succeed, or why a condition of a `choose` was unknown.
    private(set) var problems: [StepName: String] = [:]
    /// Steps whose undo sent a command.
    var undone: Set<StepName> = []
    /// The recorded reasons of the branches taken, by `choose` step.
    private var chosen: [StepName: Set<String>] = [:]
    /// The steps with a probe whose answer combinations were not all explored.
    var cutShort: Set<StepName> = []

    mutating func take(_ note: RunNote, _ places: StepLocations) {
        switch note {
        case .left(let key, let outcome, let reason) where !key.isUndo:
            let step = places.step(key)
            let isNew = self.outcomes[step, default: []].insert(outcome).inserted
            if isNew, outcome != .succeeded, outcome != .skipped {
                self.problems[step] = self.problems[step] ?? reason
            }
        case .chose(let key, let branch):
            let step = places.step(key)
            if self.chosen[step, default: []].insert(branch).inserted, places.isUnknown(branch, at: step) {
                self.problems[step] = self.problems[step] ?? branch
            }
        default: break
        }
    }

    mutating func formUnion(_ other: Decisions) {
        self.otherServices.formUnion(other.otherServices)
        self.doubted.formUnion(other.doubted)
        self.sent.formUnion(other.sent)
        self.guessed.formUnion(other.guessed)
        self.leftInDoubt.formUnion(other.leftInDoubt)
        self.hasUnsafeDoubt = self.hasUnsafeDoubt || other.hasUnsafeDoubt
        self.outcomes.merge(other.outcomes) { $0.union($1) }
        self.problems.merge(other.problems) { first, _ in first }
        self.undone.formUnion(other.undone)
        self.chosen.merge(other.chosen) { $0.union($1) }
        self.cutShort.formUnion(other.cutShort)
    }

    func isNeverSkipped(_ state: PlanState) -> Bool {
        state.when != nil && self.outcomes[state.step]?.contains(.skipped) != true
    }

    /// Describes the branches of a reached step that were never taken, except those that only notify or end the run.
    func untried(at state: PlanState, among others: [PlanState]) -> [String] {
        var alternatives = self.isNeverSkipped(state) ? ["is never skipped"] : []
        if self.cutShort.contains(state.step) {
            alternatives.append(
                "has more result combinations than the limit of \(Oracle.combinationLimit); assume fewer "
                    + "nodes (--nodes)"
            )
        }
        for (next, how) in self.untakenBranches(of: state) where !Self.onlyNotifiesOrFinishes(next, others) {
            alternatives.append("never leads to '\(others[next].step)' \(how)")
        }
        return alternatives.map { "'\(state.step)' (line \(state.place.line)) \($0)" }
    }

    /// Returns the destinations of the `choose` branches that were never taken.
    func untakenBranches(of state: PlanState) -> [(next: Int, how: String)] {
        guard case .choose(let action) = state.action else {
            return []
        }
        let branches = action.branches.map { ($0.reason, $0.next, "by line \($0.when.place.line)") }
        let otherwise = (ChooseAction.otherwiseReason, action.otherwise, "by 'otherwise'")
        return (branches + [otherwise]).compactMap { words, next, how in
            guard case .state(let next) = next, self.chosen[state.step]?.contains(words) != true else {
                return nil
            }
            return (next, how)
        }
    }

    private static func onlyNotifiesOrFinishes(_ index: Int, _ states: [PlanState]) -> Bool {
        states[index].action.onlyNotifiesOrFinishes
            && Set(states[index].destinations).allSatisfy { $0 > index && self.onlyNotifiesOrFinishes($0, states) }
    }
}

extension StepLocations {
    /// Whether a `choose` gave this reason because a condition was unknown.
    fileprivate func isUnknown(_ reason: String, at step: StepName) -> Bool {
        guard case .choose(let action) = self.plan.states.first(where: { $0.state.step == step })?.state.action else {
            return false
        }
        return reason != ChooseAction.otherwiseReason && !action.branches.contains { $0.reason == reason }
    }
}
