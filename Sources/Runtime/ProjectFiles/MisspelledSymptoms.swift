// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource

extension Diagnostic {
    /// Warns about each symptom that a trigger reads and no monitor reports, if a monitor has a similar name.
    ///
    /// A symptom that is simply missing is no mistake, because the built-in runbooks also work without theirs.
    static func misspelledSymptoms(of plan: Plan, in inventory: Inventory, at span: SourceSpan) -> [Diagnostic] {
        let read = Set(plan.triggers.flatMap(\.expressions).flatMap { self.symptoms(readBy: $0.text) })
        let reported = Set(inventory.nodes.flatMap(\.symptoms).map(\.name))
        return read.subtracting(reported).sorted().compactMap { name in
            DidYouMean.suggestion(for: name, among: reported.subtracting(read).sorted()).map { similar in
                Diagnostic(
                    code: Code(133),
                    severity: .warning,
                    message: "'\(plan.runbook)' waits for the symptom '\(name)', but the monitors report '\(similar)'",
                    span: span,
                    help: "use one name in the trigger and under the monitor's 'symptoms'"
                )
            }
        }
    }

    /// Returns the quoted names in the calls of `symptom` and `has_symptom`.
    private static func symptoms(readBy expression: String) -> [String] {
        expression.split(separator: "symptom(", omittingEmptySubsequences: false).dropFirst().compactMap { call in
            let parts = call.prefix { $0 != ")" }.split(omittingEmptySubsequences: false) { "'\"".contains($0) }
            return parts.count == 3 ? String(parts[1]) : nil
        }
    }
}
