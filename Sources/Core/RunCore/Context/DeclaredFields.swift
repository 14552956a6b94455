// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The fields of a step's record that only some steps have.
enum DeclaredFields {
    static let outputs = "outputs"
    static let inputs = "inputs"
    static let approvedBy = "approved_by"

    /// Returns the fields of a step; `completion` is `nil` if the step was not reached.
    static func fields(of state: PlanState, after completion: StepCompletion?) -> [CELRecord.Field] {
        var name: String { state.words }
        if state.outputs != nil {
            return [.init(self.outputs, self.outputs(of: state, named: name, completion))]
        }
        if state.action.callOutputs != nil {
            let values = completion?.outcome == .succeeded ? completion?.outputs?.value : nil
            return [.init(self.outputs, values ?? .unknown(CELUnknown("the call '\(name)' has not succeeded")))]
        }
        if case .confirm(let action) = state.action, action.inputs != nil {
            return [self.inputs(of: completion, else: "'\(name)' was not confirmed")]
        }
        guard case .approve(let action) = state.action else {
            return []
        }
        let approval = completion?.approval?.value
        let people = CELRecord.Field(self.approvedBy, .list((approval?.people ?? []).map { .string($0.text) }))
        guard action.inputs != nil else {
            return [people]
        }
        return [people, self.inputs(of: completion, else: "'\(name)' was not approved")]
    }

    private static func inputs(of completion: StepCompletion?, else problem: String) -> CELRecord.Field {
        let values = (completion?.approval?.value).map {
            CELValue.record(CELRecord(self.inputs, fields: $0.inputs.map { .init($0.name, $0.value.value) }))
        }
        return .init(self.inputs, values ?? .unknown(CELUnknown(problem)))
    }

    private static func outputs(of state: PlanState, named step: String, _ completion: StepCompletion?) -> CELValue {
        var results = completion?.results ?? []
        if state.action.file != nil {
            // The step has changed something if any target has, so the result that decides it stands for all.
            let changes = results.map { $0.value(behind: [self.outputs, "changed"]) }
            let deciding = changes.firstIndex(of: .bool(true)) ?? changes.firstIndex { $0 != .bool(false) } ?? 0
            results = Array(results.dropFirst(deciding).prefix(1))
        }
        guard results.count < 2 else {
            let advice = "read them from its results, as in steps.\(state.step).results.map(r, r.outputs)"
            return .unknown(CELUnknown("'\(step)' has outputs of \(results.count) targets; \(advice)"))
        }
        guard case .record(let result)? = results.first, let outputs = result[self.outputs] else {
            return .unknown(.noResults(of: step, outcome: completion?.outcome))
        }
        return outputs
    }
}

/// The approvers of a gate and the values that they agreed on.
struct Approval: Hashable, Sendable {
    let people: [PersonName]
    let inputs: [InputValue]
}
