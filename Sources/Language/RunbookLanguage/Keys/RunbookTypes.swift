// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// Value types that several parts of a runbook use.
extension ValueType {
    private static let namePattern = "^[a-z][a-z0-9_]{0,63}$"

    static let runbookIdentifier = ValueType.string(matching: namePattern, label: "name").named("name")
    static let stepName = ValueType.string(matching: namePattern, label: "step id").named("step_name")
    static let selectionName = ValueType.string(matching: namePattern, label: "selection").named("selection_name")
    static let expression = ValueType.text.named("expression", label: "expression")
    static let steps = ValueType.nonEmptyList(.either(.table(.step), .table(.group))).named("steps")
    /// `escalate`, `fail`, `continue` or a step's id, an escalation with a reason, or a list of steps.
    static let route = ValueType.either(.stepName, .table(.escalation), .steps)

    static let duration: ValueType = {
        let units = ["w", "d", "h", "m", "s", "ms"].map { #"([0-9]+(\.[0-9]+)?\#($0))?"# }.joined()
        return ValueType.string(matching: "^\(units)$", label: "duration").with(["minLength": 2]).named("duration")
    }()

    static let computedDuration = ValueType.string.with(["minLength": 1])
        .named("span", label: "duration or expression")

    /// A positive number of targets, or a percentage of them.
    static let share = ValueType.either(
        .int(1...100_000),
        .string(matching: "^([1-9][0-9]?|100)%$", label: "percentage")
    )
    .named("share")

    /// A text that is not meant as a number or a percentage.
    static let countExpression = ValueType.string(matching: "^.*[^0-9%.+ -].*$", label: "expression")
}
