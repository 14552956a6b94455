// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Decides and reports the conditions over data that a scenario with `assume_success` lacks.
extension Simulation {
    /// Returns the guesser for one event, or `nil` if the scenario assumes nothing.
    func makeGuesser() -> Guesser? {
        guard let alternatives = self.scenario.alternatives else {
            return nil
        }
        var preferences: [String: Guesser.Preference] = [:]
        for case .result(let expression, let preference) in alternatives {
            preferences[expression] = preference
        }
        return Guesser(self.guesses, isOptimistic: true, preferences: preferences)
    }

    mutating func recordGuesses(of guesser: Guesser) {
        self.guesses = guesser.guesses
        for decision in guesser.decisions {
            let site = self.expressionSites[decision.expression]
            self.assumedSteps.formUnion(site?.steps ?? [])
            var others: [Guesser.Preference] = []
            let claim: String
            switch decision.value {
            case .bool(let isTrue):
                claim = "is \(isTrue)"
                if site?.isBranch == true {
                    others = [.isFalse]
                } else if decision.expression.contains("||") || decision.expression.contains(" in ") {
                    others = (1...Self.skipLimit).reversed().map { .skipping($0) }
                }
            case .list(let elements):
                claim = "has \(elements.count.counted("element"))"
                others = [0, 1].filter { $0 < elements.count }.map { .size($0) }
            case let value:
                claim = value.uncertainty == nil ? "is '\(Self.abridged(value.text))'" : "has a value"
                others = [.skipping(1)]
            }
            for other in others {
                self.assumptionLog.offer(.result(decision.expression, other))
            }
            self.assume((site.map { "in '\($0.step)', " } ?? "") + "`\(Self.abridged(decision.expression))` \(claim)")
        }
    }

    /// The number of other ways that are tried in which a condition such as `a || b` can be true.
    private static let skipLimit = 3
    /// The number of characters of an expression or a value that are shown.
    private static let textLimit = 90

    private static func abridged(_ text: String) -> String {
        let line = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return line.count > Self.textLimit ? "\(line.prefix(Self.textLimit - 1))…" : line
    }

    mutating func assume(_ text: String) {
        if !self.assumptions.contains(text) {
            self.assumptions.append(text)
        }
    }

    /// Starts the failed nodes that a command names, if its effect is not simulated and it is assumed to repair them.
    mutating func assumeRepair(by act: Action) {
        guard self.scenario.assumesSuccess, self.scenario.hasGeneratedFaults, act.effectClass.isMutating,
            act.services(in: self.clusterState.inventory).isEmpty,
            act.effectClass == .changes || act.target == nil && [.starts, .restarts].contains(act.effectClass)
        else {
            return
        }
        let killed = self.scenario.faults.filter { $0.kind == .kill }.flatMap(\.nodes)
        let nodes = killed.filter { self.clusterState.meets([.down], $0) && act.names($0) }
        guard !nodes.isEmpty else {
            return
        }
        let alternative = Alternative.repairs(act.step.stepName)
        self.assumptionLog.offer(alternative)
        if self.scenario.alternatives?.contains(alternative) == true {
            self.clusterState.inject(.start, nodes)
            self.quiet.recordChange()
            self.assume("the command of '\(act.step.stepName)' starts \(nodes.abbreviatedList)")
        }
    }
}

/// The steps that have an expression.
struct ExpressionSite: Sendable {
    /// The first of them.
    let step: StepName
    /// Those whose exit it decides.
    var steps: Set<StepName> = []
    /// Whether it is a condition that selects a path, so that false is no failure.
    var isBranch = false

    /// Returns the site of each expression, by its text.
    static func all(in plan: Plan) -> [String: ExpressionSite] {
        var sites: [String: ExpressionSite] = [:]
        for state in plan.regions.lazy.flatMap(\.states) {
            for expression in state.expressionsAndValues where sites[expression.text] == nil {
                sites[expression.text] = ExpressionSite(step: state.step)
            }
            for condition in state.exitConditions {
                sites[condition.text]?.steps.insert(state.step)
            }
            var branches = state.when.map { [$0] } ?? []
            if case .choose(let action) = state.action, action.form != .ensure {
                branches += action.branches.map(\.when)
            }
            for branch in branches {
                sites[branch.text]?.isBranch = true
            }
        }
        return sites
    }
}

extension PlanState {
    /// The conditions that decide by which exit the step is left.
    var exitConditions: [Expression] {
        var conditions = [self.when, self.require, self.action.acting?.verify?.expect].compactMap { $0 }
        switch self.action {
        case .choose(let action): conditions += action.branches.map(\.when)
        case .wait(let action): conditions.append(action.until)
        default: break
        }
        return conditions
    }
}
