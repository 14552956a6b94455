// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The counterexamples that fail only a strict verification.
extension VerificationReport {
    package struct Warning: Sendable {
        /// The kinds in the order in which they are reported.
        package enum Kind: String, Sendable, CaseIterable {
            case liveWipe = "live_wipe"
            case blindPromotion = "blind_promotion"
            case changeAfterRefusal = "change_after_refusal"
            case weakWait = "weak_wait"
            case allNodesDown = "all_nodes_down"
            case nextNodeDown = "next_node_down"
            case lateDrain = "late_drain"
            case earlyReturn = "early_return"
            case leftDrained = "left_drained"
            case leftDown = "left_down"
            case leftStopped = "left_stopped"
            /// The counterexample needs a guess about data that the model lacks.
            case guess = "guess"
            /// The counterexample needs a value of a parameter that skips an optional step.
            case otherValue = "other_value"

            /// Whether it can cost service or data; a node that a failed run leaves stopped is reported to the operator.
            var isHarmful: Bool {
                ![.leftStopped, .guess, .otherValue].contains(self)
            }

            var headline: String {
                switch self {
                case .liveWipe: "a running node can be wiped"
                case .blindPromotion: "a replica can be promoted without a check"
                case .changeAfterRefusal: "a change can follow a refused approval"
                case .weakWait: "a wait can pass while its node is down"
                case .allNodesDown: "all nodes of a role can be down at once"
                case .nextNodeDown: "the next node can go down before the last is back"
                case .lateDrain: "a node can go down before it is drained"
                case .earlyReturn: "a node can get traffic before it is back"
                case .leftDrained: "a run can succeed with a node drained"
                case .leftDown: "a run can succeed with a node down"
                case .leftStopped: "a node can be left stopped"
                case .guess: "a counterexample needs a guess"
                case .otherValue: "a counterexample needs another value"
                }
            }
        }

        package let kind: Kind
        package let text: String
        package let help: String
        package let trace: Trace
        /// The property that it qualifies, if it is about one.
        var property: Property?
    }

    /// The number of warnings that fail a strict verification.
    package var harmfulWarningCount: Int {
        self.warnings.count(where: \.kind.isHarmful)
    }

    static func mistakes(in exploration: Exploration) -> [Warning] {
        Warning.Kind.allCases.compactMap { kind in
            exploration.violations[.warning(kind)].map { trace in
                Warning(kind: kind, text: "\(kind.headline): \(trace.violation)", help: trace.help ?? "", trace: trace)
            }
        }
    }

    /// Takes the findings of a search with guesses as warnings, because this report without guesses is a proof.
    mutating func adoptWarnings(of guessed: VerificationReport) {
        self.warnings = guessed.warnings.filter { $0.property == nil }
        self.isGuessingIncomplete = !guessed.exploration.isComplete
        for item in guessed.items {
            if case .violated(_, let trace?) = item.verdict {
                self.warn(
                    of: item.property,
                    trace,
                    .guess,
                    "is violated only on a path with a guess",
                    help: "check whether a real system can give these answers"
                )
            }
        }
    }

    /// Withdraws the `✓` of each property that a model with more nodes did not prove, and takes over its warnings.
    mutating func qualify(byLargerModel larger: VerificationReport) {
        self.unprovedNodes = larger.nodes
        let known = self.warnings.map(\.kind)
        self.warnings += larger.warnings.filter { $0.property == nil && !known.contains($0.kind) }
        for (index, item) in self.items.enumerated() {
            guard case .holds = item.verdict else {
                continue
            }
            let size = "a model of \(larger.nodes) nodes"
            switch larger.items.first(where: { $0.property == item.property })?.verdict {
            case .violated(let reason, _), .notChecked(let reason):
                self.items[index].verdict = .narrowed(reason: "\(size), in which \(reason)")
            case .open: self.items[index].verdict = .narrowed(reason: "\(size), whose search did not finish")
            default: break
            }
        }
    }

    /// Replaces the counterexamples that need guesses with those that do not.
    mutating func preferTraces(of plain: VerificationReport) {
        for (index, item) in self.items.enumerated() {
            if case .violated(_, let guessed?) = item.verdict, !guessed.guesses.isEmpty,
                let trace = plain.exploration.violations[item.property]
            {
                self.items[index].verdict = .violated(reason: trace.violation, trace)
            }
        }
    }

    func violatesLimitByGuess(in plan: Plan) -> Bool {
        !self.limitsViolatedByGuess(in: plan).isEmpty
    }

    /// Turns a violated `at_most` into a warning if it holds once the waits that mention a node show it to be back.
    mutating func excuseLimits(thatHoldIn trusting: VerificationReport, of plan: Plan) {
        let help = "if a wait shows that a node is back, say so with 'means_up: NODE' beside its 'until'"
        for (property, trace) in self.limitsViolatedByGuess(in: plan) {
            if case .holds? = trusting.items.first(where: { $0.property == property })?.verdict {
                let text = "holds only if the waits that mention a node show it to be back, which is a guess"
                self.warn(of: property, trace, .guess, text, help: help)
            } else if let index = self.items.firstIndex(where: { $0.property == property }) {
                var trace = trace
                trace.help = help
                self.items[index].verdict = .violated(reason: trace.violation, trace)
            }
        }
    }

    /// Turns a violated `before` into a warning if it takes another value of a parameter to skip its first step.
    ///
    /// The author has made that step optional. An approval is never treated as optional.
    mutating func excuseOptionalSteps(of plan: Plan) {
        for (property, trace) in self.violations {
            guard let value = trace.otherValue, case .own(let index) = property,
                case .before(let first, _) = plan.properties[index],
                let state = plan.states.first(where: { $0.state.step == first })?.state, state.action.gate == nil,
                state.when?.cel.freeNames.allSatisfy(["parameters", "settings"].contains) == true
            else {
                continue
            }
            let help = "'\(first)' is skipped with that value; if it must never be, remove its 'when'"
            self.warn(of: property, trace, .otherValue, "holds with the defaults, but not with \(value)", help: help)
        }
    }

    private var violations: [(Property, Trace)] {
        self.items.compactMap { if case .violated(_, let trace?) = $0.verdict { ($0.property, trace) } else { nil } }
    }

    private func limitsViolatedByGuess(in plan: Plan) -> [(Property, Trace)] {
        self.violations.filter { property, trace in
            if case .own(let index) = property, case .atMost = plan.properties[index] {
                !trace.guesses.isEmpty
            } else {
                false
            }
        }
    }

    private mutating func warn(
        of property: Property,
        _ trace: Trace,
        _ kind: Warning.Kind,
        _ text: String,
        help: String
    ) {
        guard let index = self.items.firstIndex(where: { $0.property == property }) else {
            return
        }
        self.items[index].verdict = .narrowed(reason: "a warning: it \(text)")
        self.warnings.append(
            Warning(
                kind: kind,
                text: "\(self.items[index].text): \(text)",
                help: help,
                trace: trace,
                property: property
            )
        )
    }
}
