// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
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

    /// Says that a text could not be rendered, and names its first unknown value with the reason.
    func undetermined(_ subject: String, in templates: [Template], with extra: NamedValues = [:]) -> String {
        let causes = templates.flatMap(\.cel.interpolations).lazy.compactMap { part in
            self.uncertainty(of: self.evaluate(part.expression, with: extra)).map { ": \($0)" }
        }
        return self.undetermined(subject) + self.wording(causes.first ?? "", firstRelease: "")
    }
}
