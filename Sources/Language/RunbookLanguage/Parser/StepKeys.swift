// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Defines which step keys apply to which verbs.
package enum StepKeys {
    /// Returns the keys that have no effect with this verb.
    ///
    /// The compiler rejects them, and editors do not offer them.
    package static func withoutEffect(beside verb: String) -> Set<String> {
        Set(self.inapplicable(to: verb) + (["if", "ensure"].contains(verb) ? [] : self.branching))
    }

    /// The keys that only `if` and `ensure` have.
    static let branching = ["then", "else", "if_unknown"]

    private static func inapplicable(to verb: String) -> [String] {
        switch verb {
        case "run": ["steps"]
        case "request": ["steps", "uses"]
        case "file": ["steps", "outputs", "max_output", "uses"]
        case "probe", "wait": ["steps", "require", "retry", "verify", "undo", "cleanup"]
        case "call": ["steps", "require", "retry", "verify", "timeout", "outputs", "max_output", "uses"]
        case "for_each": ["require", "retry", "verify", "timeout", "undo", "cleanup", "outputs", "max_output", "uses"]
        case "if", "ensure":
            [
                "steps", "when", "require", "retry", "verify", "timeout", "deadline", "undo", "cleanup", "next",
                "outputs", "max_output", "uses", "if_failed", "if_timed_out", "if_refused", "if_in_doubt",
            ] + (verb == "ensure" ? ["then"] : [])
        case "choose", "finish":
            [
                "steps", "require", "retry", "verify", "timeout", "undo", "cleanup", "next", "outputs", "max_output",
                "uses",
            ]
        default: ["steps", "require", "retry", "verify", "timeout", "undo", "cleanup", "outputs", "max_output", "uses"]
        }
    }
}
