// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary

/// Selects the open gate that an operator means: by step, else by digest, else the only one.
struct GateChoice {
    let step: String?
    let digest: String?

    func gate(in machine: RunMachine, of run: RunID) -> Result<Gate, OperatorService.Refusal> {
        let gates = machine.openGates.map(\.gate)
        let names = gates.map { "'\($0.step)'" }.joined(separator: ", ")
        let problem: String
        if let step = self.step {
            if let gate = gates.first(where: { $0.step.text == step }) {
                return .success(gate)
            }
            let hint = gates.isEmpty ? "no approval is pending" : "approval is pending at \(names)"
            problem = "is not waiting for approval at '\(step)': \(hint)"
        } else if let gate = gates.first(where: { gates.count == 1 || self.digest.map($0.hasDigest) == true }) {
            return .success(gate)
        } else {
            problem =
                gates.isEmpty ? "is not waiting for approval" : "is waiting for several approvals; name one of \(names)"
        }
        return .failure(OperatorService.Refusal(text: "run \(run) \(problem)"))
    }
}
