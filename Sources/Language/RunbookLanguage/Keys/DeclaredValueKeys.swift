// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunPlan

/// The keys of a step's outputs and of a gate's inputs.
extension KeyTable {
    package static let output = KeyTable(
        "output",
        [
            Key(
                "type",
                .word(of: DeclaredType.Kind.self),
                required: true,
                "The type of the value. A list contains strings. With a secret, 'run' or 'request' shows none of its output."
            ),
            Key("values", .texts, "The possible values of an enum."),
            Key(
                "from",
                .text,
                "The key in the output, or a JSON path such as tasks.0.state. Defaults to the output's name."
            ),
        ]
    )

    static let runbookOutput = KeyTable(
        "runbook_output",
        [
            Key(
                "type",
                .word(of: CallOutputs.Kind.self),
                required: true,
                "The type of the value. A list contains strings."
            ),
            Key("values", .texts, "The possible values of an enum."),
            Key("value", .expression, required: true, "Computes the value when the runbook succeeds or is not needed."),
        ]
    )

    static let inputKinds = DeclaredType.Kind.allCases.filter { $0 != .list && $0 != .secret }

    static let input = KeyTable(
        "input",
        [
            Key("type", .word(inputKinds.map(\.rawValue)), required: true, "The type of the value."),
            Key("values", .texts, "The choices of an enum."),
            Key(
                "values_from",
                .expression,
                "Computes the choices of an enum, as a list of strings, when the gate opens."
            ),
            Key("default", .text, "The value if an approver gives none. An input without one is required."),
            Key("description", .text, "The purpose of the input, which approvers see."),
        ]
    )
}
