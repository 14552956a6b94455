// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

extension Notice {
    /// Creates the notice that approvers receive when a gate opens.
    package init(asking gate: Gate, of run: RunID) {
        self.init(
            id: NoticeID("\(run)-\(gate.step)-gate"),
            step: gate.step,
            channels: gate.channels,
            severity: .critical,
            message:
                "Approval needed (\(gate.needed) from \(gate.from.map(\.text).joined(separator: ", "))): \(gate.message)"
        )
    }
}
