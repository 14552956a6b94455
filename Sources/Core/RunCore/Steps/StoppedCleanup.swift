// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Describes a `finally` list that a failed step has ended early.
struct StoppedCleanup {
    /// The failure and the steps that were skipped.
    let reason: String
    /// The channels that the runbook notifies of failures.
    let channels: [String]

    /// Returns `nil` if neither the failed step nor a skipped one has a command or a request.
    init?(at key: StepKey, because why: String, of regions: RunbookRegions, in context: RunContext) {
        let plan = context.plan
        let states = regions.finally.map { plan[$0].states } ?? []
        guard let failed = states.firstIndex(where: { $0.step == key.stepName }) else {
            return nil
        }
        let skipped = Self.successors(of: failed, in: states).map { states[$0] }
        let hasAction = ([states[failed]] + skipped).contains { plan.holds(in: $0) { $0.action.acting != nil } }
        guard hasAction else {
            return nil
        }
        let names = skipped.filter {
            !PlanAction.evaluatingVerbs.contains($0.action.verb) && $0.action.verb != "finish"
        }.map(\.words)
        self.reason =
            "the cleanup step '\(states[failed].words)' did not succeed: \(why)"
            + (names.isEmpty ? "" : "; skipped cleanup: \(names.joined(separator: ", "))")
        self.channels = Self.channels(of: regions, in: plan)
    }

    /// Returns the channels that a runbook notifies of failures.
    static func channels(of regions: RunbookRegions, in plan: Plan) -> [String] {
        if let channels = plan.reportTo ?? regions.reportTo {
            return channels
        }
        let ofFailure = self.channels(
            of: [regions.onFailure, plan.onFailure].flatMap { $0.map { plan[$0].states } ?? [] }
        )
        return ofFailure.isEmpty ? self.channels(of: plan.regions.flatMap(\.states)) : ofFailure
    }

    /// Returns the steps that can follow if this one and all later ones succeed, in the order of the list.
    private static func successors(of first: Int, in states: [PlanState]) -> [Int] {
        var found: Set<Int> = [first]
        var pending = [first]
        while let index = pending.popLast() {
            var next: [Int] = []
            switch (states[index].action, states[index].routes.succeeded) {
            case (.choose, _), (.finish, _): next = states[index].destinations
            case (_, .state(let following)): next = [following]
            case (_, .end), (_, .fail): break
            }
            pending += next.filter { found.insert($0).inserted }
        }
        return found.subtracting([first]).sorted()
    }

    private static func channels(of states: [PlanState]) -> [String] {
        var channels: Set<String> = []
        for case .notify(let action) in states.map(\.action) {
            channels.formUnion(action.channels)
        }
        return channels.sorted()
    }
}

extension RunContext {
    /// Lists the cleanup of an irreversible change that was stopped halfway, because running it could do harm.
    mutating func withholdCleanup(of key: StepKey, cutOffOn nodes: [NodeName]) {
        let place = nodes.isEmpty ? "" : " on \(nodes.abbreviatedList)"
        self.undoneCleanup.append(key)
        self.cleanupProblems[key] =
            "the cleanup of \(self.name(of: key)) was not run\(place), because the step was interrupted and cannot be taken back"
    }

    /// Adds the failed cleanups of a runbook's steps to its reason, and returns whether there are any.
    ///
    /// The outermost runbook also notifies operators.
    mutating func reportUndoneCleanup(under prefix: String) -> Bool {
        let steps = self.undoneCleanup.filter { $0.isIn(prefix) }
        guard let first = steps.first else {
            return false
        }
        let key = StepKey(StepKey.cleanupPrefix + first.text)
        let more = steps.count - Self.namedCleanupLimit
        let problems =
            steps.prefix(Self.namedCleanupLimit).compactMap { self.cleanupProblems[$0] }
            + (more > 0 ? ["\(more.counted("more cleanup")) did not succeed"] : [])
        self.failedStep = self.reason.isEmpty ? key.text : self.failedStep
        let parts = [self.reason] + problems.filter { self.reason.firstRange(of: $0) == nil }
        self.reason = parts.filter { !$0.isEmpty }.joined(separator: "; ")
        if prefix.isEmpty {
            self.note(.cleanupStopped(key, reason: self.reason, channels: self.plan.failureChannels))
        }
        return true
    }

    /// The most failed cleanups that a reason describes.
    private static let namedCleanupLimit = 5
}

extension Plan {
    /// The channels that the runbook notifies of failures.
    package var failureChannels: [String] {
        StoppedCleanup.channels(of: self.runbookRegions, in: self)
    }
}
