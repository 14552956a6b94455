// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

extension Notice {
    /// Creates the notice that people receive when a gate opens.
    package init(asking gate: Gate, of run: RunID) {
        let lead =
            switch gate.kind {
            case .approval: "Approval needed (\(gate.needed) from \(gate.from.text))"
            case .manualStep: "Manual step for \(gate.from.text)"
            case .failure: "Decision needed from \(gate.from.text)"
            }
        self.init(
            id: NoticeID("\(run)-\(gate.step)-gate"),
            step: gate.step,
            channels: gate.channels,
            severity: gate.kind == .manualStep ? .warning : .critical,
            message: "\(lead): \(gate.briefing)"
        )
    }
}
