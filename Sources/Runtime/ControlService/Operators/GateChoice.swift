// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunVocabulary

/// Selects the open gate that an operator means: by step, else by digest, else the only one.
struct GateChoice {
    let step: String?
    let digest: String?
    /// The object of "waiting for" in an error.
    var awaited = "approval"

    func gate(in machine: RunMachine, of run: RunID) throws(ControlFailure) -> ApprovalGate {
        let gates = machine.openGates
        let names = gates.map { "'\($0.gate.step)'" }.joined(separator: ", ")
        let problem: String
        if let step = self.step {
            if let gate = gates.first(where: { $0.gate.step.text == step }) {
                return gate
            }
            let hint = gates.first.map { "\($0.gate.kind.noun) is pending at \(names)" } ?? "no approval is pending"
            problem = "is not waiting for \(self.awaited) at '\(step)': \(hint)"
        } else if let gate = gates.first(where: { gates.count == 1 || self.digest.map($0.gate.hasDigest) == true }) {
            return gate
        } else {
            problem =
                gates.isEmpty
                ? "is not waiting for \(self.awaited)\(machine.awaitedAnswer.map { "; it \($0.text.printableLines)" } ?? "")"
                : "is waiting for several \(gates.allSatisfy { $0.gate.kind == .approval } ? "approvals" : "answers"); name one of \(names)"
        }
        throw ControlFailure(.conflict, "run \(run) \(problem)")
    }
}
