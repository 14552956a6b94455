// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

extension Notice {
    /// Creates the notice that people receive when a gate opens.
    package init(asking gate: Gate, of binding: RunBinding) {
        let lead =
            switch gate.kind {
            case .approval: "Approval needed (\(gate.needed) from \(gate.from.text))"
            case .manualStep: "Manual step for \(gate.from.text)"
            case .failure: "Decision needed from \(gate.from.text)"
            }
        let request = RequestSummary(of: binding).brief(
            beside: "\(binding.headline ?? "") \(gate.briefing(request: nil))"
        )
        self.init(
            id: NoticeID("\(binding.run)-\(gate.step)-gate"),
            step: gate.step,
            channels: gate.channels,
            severity: gate.kind == .manualStep ? .warning : .critical,
            message: "\(lead): \(gate.briefing(request: request))"
        )
    }
}
