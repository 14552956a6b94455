// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Defines which step keys apply to which verbs.
package enum StepKeys {
    /// Returns the keys that have no effect with this verb.
    ///
    /// The compiler rejects them, and editors do not offer them.
    package static func withoutEffect(beside verb: String) -> Set<String> {
        switch verb {
        case "run", "request": ["steps"]
        case "probe", "wait": ["steps", "require", "retry", "verify", "undo", "cleanup"]
        case "call": ["steps", "require", "retry", "verify", "timeout", "outputs", "max_output"]
        case "for_each": ["require", "retry", "verify", "timeout", "undo", "cleanup", "outputs", "max_output"]
        case "choose", "finish":
            ["steps", "require", "retry", "verify", "timeout", "undo", "cleanup", "next", "outputs", "max_output"]
        default: ["steps", "require", "retry", "verify", "timeout", "undo", "cleanup", "outputs", "max_output"]
        }
    }
}
