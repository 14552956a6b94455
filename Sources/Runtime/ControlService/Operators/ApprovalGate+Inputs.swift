// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunVocabulary

/// Presents a gate's inputs to an approver, and checks the approver's values.
extension ApprovalGate {
    func question(in binding: RunBinding) -> ControlResult {
        let agreed = self.agreed.texts
        let inputs = self.gate.inputs.map {
            QuestionInput(
                name: $0.name,
                expectation: $0.type.expectation,
                values: $0.type.values,
                defaultText: $0.defaultText,
                agreedText: agreed[$0.name]
            )
        }
        let earlier = self.agreed.isEmpty ? "" : "\nApproved by \(self.earlierApprovals)"
        return .question(
            run: binding.run,
            gate: self.gate.shownName,
            message: self.gate.briefing(request: RequestSummary(of: binding).text) + earlier,
            digest: self.gate.digest,
            inputs: inputs,
            awaited: self.gate.kind.noun
        )
    }

    /// Returns the inputs of an approval as they are journaled, with their defaults.
    func inputs(from given: [String: String]) throws(ControlFailure) -> [String: String] {
        let parsed = Result { () throws(InputProblem) in try self.gate.values(of: given) }
        if !self.agreed.isEmpty, parsed != .success(self.agreed) {
            throw ControlFailure(
                .conflict,
                "all approvers must give the same inputs, and '\(self.gate.shownName)' was approved by \(self.earlierApprovals). "
                    + "Approve with those options, or deny"
            )
        }
        switch parsed {
        case .success(let values): return values.texts
        case .failure(let problem): throw ControlFailure(.conflict, problem.message)
        }
    }

    private var earlierApprovals: String {
        let options = self.agreed.map { "--input \(ShellWords.quote("\($0.name)=\($0.value.text)"))" }
        return "\(self.grantedBy.map(\.text).joined(separator: " and ")) with \(options.joined(separator: " "))"
    }
}

extension Gate {
    /// The title, or else the id as separate words.
    var shownName: String {
        let name = self.step.stepName
        return self.title == name.text ? name.entryGateTitle ?? name.text.replacing("_", with: " ") : self.title
    }
}
