// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// Selects the wording of reasons that an approval message can show through `run.reason` or `problem`.
///
/// The first release hashed the text of approval messages, so its runs must keep their wording.
extension RunContext {
    /// Returns `current`, or `firstRelease` for a run that the first release started.
    func wording(_ current: String, firstRelease: String) -> String {
        self.binding.digestVersion == nil ? firstRelease : current
    }

    /// Says that a value is unknown.
    func undetermined(_ subject: String) -> String {
        "\(subject) \(self.wording("could not be determined", firstRelease: "cannot be told"))"
    }
}
