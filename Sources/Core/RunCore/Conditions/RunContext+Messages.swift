// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Words the reasons for values that are unknown.
extension RunContext {

    /// Says that a value is unknown.
    func undetermined(_ subject: String) -> String {
        "\(subject) could not be determined"
    }

    /// Says that a text could not be rendered, and names its first unknown value with the reason.
    func undetermined(_ subject: String, in templates: [Template], with extra: NamedValues = [:]) -> String {
        let causes = templates.flatMap(\.cel.interpolations).lazy.compactMap { part in
            self.uncertainty(of: self.evaluate(part.expression, with: extra)).map { ": \($0)" }
        }
        return self.undetermined(subject) + (causes.first ?? "")
    }
}
