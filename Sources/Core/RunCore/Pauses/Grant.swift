// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// An approval that was given, and that a long pause lets expire.
struct Grant: Hashable, Sendable {
    let gate: Gate
    let state: StateID
    let timeout: Milliseconds
    /// The values that the approvers chose, as `name=value`.
    let inputs: [String]
    /// The time of the approval, or of its last renewal.
    var at: Instant
    private(set) var renewals = 0

    /// The key of the gate that last asked for its renewal.
    var renewalKey: StepKey {
        StepKey("\(self.gate.step)#again\(self.renewals)")
    }

    /// Returns a gate that asks the same question again.
    ///
    /// Its digest is new, so that an earlier vote cannot be repeated. The inputs are in use and cannot be changed.
    mutating func renewal(at now: Instant, pausedSince since: Instant) -> Gate {
        self.renewals += 1
        var gate = self.gate
        gate.step = self.renewalKey
        gate.deadline = now + self.timeout
        gate.digest = ContentDigest(ofCanonical: .array([.string(gate.digest), .string(gate.step.text)])).description
        gate.inputs = []
        let chosen = self.inputs.isEmpty ? "" : " with \(self.inputs.joined(separator: ", "))"
        gate.message =
            "The run was paused for \(now.elapsed(since: since).rounded), so its approval\(chosen) has expired. "
            + "It continues if you approve again. The original request was:\n\n\(gate.message)"
        return gate
    }
}

extension RunContext {
    /// Remembers a gate's approval in place of the one from the step's previous visit.
    mutating func keepGrant(of gate: ApprovalGate, at step: PlannedStep) {
        guard case .approve(let action) = step.state.action else {
            return
        }
        let inputs = gate.agreed.map { "\($0.name)=\($0.value.text)" }
        if self.obligations != nil {
            self.acceptRisks(of: gate.gate, asking: action.message)
        }
        self.grants.removeAll { $0.value.state == step.id }
        self.grants.append(
            CopyOnWriteBox(
                Grant(gate: gate.gate, state: step.id, timeout: action.timeout, inputs: inputs, at: self.now)
            )
        )
    }
}
