// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// A step that every successful run needs, and that a value or a selection which is empty from the start refuses.
package struct EmptinessRefusal: Hashable, Sendable {
    package let place: Place
    package let message: String
    /// Whether the step is a loop whose selector matches no node.
    package let isOfSelection: Bool
}

/// The reason that an empty value or selection refuses a step.
struct Emptiness: Hashable, Sendable {
    let reason: String
    var isOfSelection = false
}

extension RunBinding {
    /// The steps for which the run is refused before it starts, in runbook order.
    package var emptinessRefusals: [EmptinessRefusal] {
        let preview = PlanPreview(of: self, unsettled: [], known: KnownValues(in: self.plan), coversAllRuns: true)
        guard preview.steps.contains(where: { $0.emptiness != nil }) else {
            return []
        }
        let reach = GateReach(of: self, preview)
        return preview.steps.enumerated().compactMap { position, step -> EmptinessRefusal? in
            guard let emptiness = step.emptiness, reach.isNeededToSucceed(stepAt: position) else {
                return nil
            }
            let runbook = step.caller.map { " of the called runbook '\($0.runbook)'" } ?? ""
            return EmptinessRefusal(
                place: step.caller?.place ?? step.state.place,
                message: "the step '\(step.state.words)'\(runbook) would be refused: \(emptiness.reason)",
                isOfSelection: emptiness.isOfSelection
            )
        }
    }
}

extension PlanPreview {
    /// Returns the reason that an empty value or selection refuses a step, unless the step has a route for that.
    func emptiness(of state: PlanState, _ targets: TargetPreview?) -> Emptiness? {
        guard state.routes.refused == state.routes.failed, state.routes.refused != state.routes.succeeded else {
            return nil
        }
        if let reason = self.context.emptySegment(passedBy: state, isKnown: { [renderer] in renderer.isKnown($0) }) {
            return Emptiness(reason: reason)
        }
        switch state.action {
        case .run(let action): return self.renderer.emptyValue(in: action, targets).map { Emptiness(reason: $0) }
        case .forEach(let loop):
            let selections = loop.elements.cel.freeNames.filter { self.context.selection($0) != nil }
            guard self.selections.isSuperset(of: selections) else {
                return nil
            }
            return self.context.refusal(ofLoopOver: loop.elements).map { Emptiness(reason: $0, isOfSelection: true) }
        case .call(let call):
            return call.arguments.lazy.compactMap { argument -> String? in
                guard self.knownValue(of: argument.value) == .string("") else {
                    return nil
                }
                return call.parameters.first { $0.name == argument.name }?.textProblem(with: .string(""))
            }.first.map { Emptiness(reason: $0) }
        case .probe, .wait, .request, .approve, .confirm, .notify, .choose, .parallel, .set, .pause, .finish: return nil
        }
    }
}
