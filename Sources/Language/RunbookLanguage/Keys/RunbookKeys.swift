// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunPlan
import RunVocabulary

extension FileFormat {
    package static let runbook = FileFormat(
        title: "Selfheal runbook",
        description:
            "A runbook lists the steps that repair a failure. Expressions are CEL, and ${{ expression }} inserts one into text. Durations are written as 500ms, 30s, 5m, 2h or 1d.",
        keys: .runbook
    )
}

/// The keys of a runbook outside its steps.
extension KeyTable {
    static let runbook = KeyTable("runbook", headerKeys + bodyKeys + defaultRoutes(of: "runbook"))

    private static let headerKeys: [Key] = [
        Key(
            "runbook",
            .string(matching: "^[a-z][a-z0-9_-]{0,63}$", label: "name"),
            required: true,
            "The runbook's name."
        ),
        Key("title", .text, "A one-line summary."),
        Key("description", .text, "Prose for operators, of at most 8192 bytes, with paragraphs and Markdown links."),
        Key(
            "severity",
            .word(of: Severity.self),
            "The severity of the failure that the runbook repairs, or of a job's own failure."
        ),
        Key("owner", .text, "The person or team that maintains the runbook."),
        Key(
            "parameters",
            .map(.table(.parameter), keys: .runbookIdentifier),
            "Values that the caller chooses. Expressions read them as 'parameters.NAME'."
        ),
        Key(
            "settings",
            .map(.table(.setting), keys: .runbookIdentifier),
            "Values that the configuration can override. Expressions read them as 'settings.NAME'."
        ),
        Key(
            "targets",
            .map(.table(.selection), keys: .runbookIdentifier),
            "Named selections of nodes. In expressions, each name is a list of nodes."
        ),
        Key(
            "define",
            .map(.expression, keys: .runbookIdentifier),
            "Named expressions. Each is evaluated where its name is used."
        ),
        Key("triggers", .list(.table(.trigger)), "Events that start the runbook automatically."),
        Key(
            "autonomy",
            .word(of: Autonomy.self),
            "The response to a trigger: 'observe' only notifies, 'approve' asks before the first step, and 'automatic' starts at once."
        ),
    ]

    private static let bodyKeys: [Key] = [
        Key(
            "mass_failure",
            .bool,
            default: false,
            "Whether the runbook is written for a cluster that is mostly down. It must then act behind an approval, on one target at a time."
        ),
        Key(
            "skip_held",
            .bool,
            default: false,
            "Whether a run leaves out the nodes that are held when it starts, instead of being refused or delayed."
        ),
        Key("fresh", .duration, "The maximum age of a fact before it is probed again. Defaults to 10s."),
        Key("deadline", .duration, "The time limit of the whole run."),
        Key(
            "locks",
            .list(.either(.text, .table(.lock))),
            "Locks that the run holds exclusively: 'cluster', or any other name. It can use ${{ parameters.NAME }}."
        ),
        Key("assume", .table(.assume), "The bounds of 'selfheal verify'. Its options override them."),
        Key("properties", .list(.table(.property)), "Invariants that 'selfheal verify' checks for every possible run."),
        Key(
            "report_to",
            ValueType.texts.with(["minItems": 1]),
            "The channels that receive the run's ending once, unless it is not_needed."
        ),
        Key("steps", .steps, required: true, "The steps. They run in order unless a step names the next one."),
        Key(
            "on_failure",
            .either(.steps, .table(.onFailure), .word(["undo"])),
            "The response to a failed step that has no route for the failure."
        ),
        Key("finally", .steps, "Steps that run at the end of every run, even a cancelled one."),
        Key(
            "outputs",
            .map(.table(.runbookOutput), keys: .runbookIdentifier),
            "Typed values that the runbook returns. A caller reads them as 'steps.ID.outputs.NAME'."
        ),
    ]

    static let parameter = KeyTable(
        "parameter",
        [
            Key("type", .word(of: ParameterSyntax.Kind.self), required: true, "The type of the value."),
            Key("values", .texts, "The allowed values of an enum."),
            Key("role", .text, "The role that the nodes of a 'node' or 'nodes' parameter must have."),
            Key(
                "pattern",
                .text,
                "A regular expression that a 'string', or each element of a 'list', must match as a whole."
            ),
            Key("default", .texts, "The default. A parameter without one is required."),
            Key("description", .text, "The purpose of the parameter."),
        ]
    )

    static let setting = KeyTable(
        "setting",
        [
            Key(
                "type",
                .word(ParameterSyntax.Kind.ofSettings.map(\.rawValue)),
                required: true,
                "The type of the value."
            ),
            Key("values", .texts, "The allowed values of an enum."),
            Key("default", .text, required: true, "The value if the configuration has no setting of this name."),
            Key("description", .text, "The purpose of the setting."),
        ]
    )

    static let selection = KeyTable(
        "selection",
        [
            Key("role", .text, "Selects the nodes with this role, such as zookeeper or kafka_broker."),
            Key("datacenter", .text, "Selects the nodes in this datacenter. It can use ${{ parameters.NAME }}."),
            Key(
                "cluster",
                .text,
                "Selects from this cluster or datacenter instead of the run's own cluster; '*' for all. It can use ${{ parameters.NAME }}."
            ),
            Key("nodes", .texts, "Selects nodes by name. It can use ${{ parameters.NAME }}."),
            Key(
                "labels",
                .map(.text),
                "Selects the nodes with all these labels. Values can use ${{ parameters.NAME }}."
            ),
            Key("has_service", .bool, "If true, selects the nodes that have a monitor and one service of their own."),
        ],
        rules: [.atLeastOne(["role", "datacenter", "cluster", "nodes", "labels", "has_service"])]
    )

    static let lock = KeyTable(
        "lock",
        [
            Key("name", .text, required: true, "The lock's name. It can use ${{ parameters.NAME }}."),
            Key("wait", .duration, "The time that a run waits for the lock before it is refused."),
            Key(
                "sharing",
                .word(of: PlanLock.Sharing.self),
                "With either value, the run may take the lock while its holder yields it. With 'yields', it also yields the lock whenever it only waits."
            ),
        ]
    )

    static let onFailure = KeyTable(
        "on_failure",
        [
            Key("undo", .bool, default: false, "Whether the run's actions are undone first."),
            Key("steps", .steps, "The steps to run."),
        ],
        rules: [.atLeastOne(["undo", "steps"])]
    )
}
