// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables

/// The keys of `triggers`.
extension KeyTable {
    static let trigger = KeyTable(
        "trigger",
        [
            Key("condition", .expression, "Starts the runbook when this is true. Unknown does not start it."),
            Key("alert", .text, "Starts the runbook when Alertmanager sends an alert with this 'alertname'."),
            Key(
                "webhook",
                .text,
                "Starts the runbook on a POST to /webhooks/NAME. The configuration must list the name under 'http.webhooks'."
            ),
            Key("cron", .text, "Starts the runbook on a schedule, such as '30 3 * * sun'."),
            Key("title", .text, "The condition in words, such as 'A broker is down', for the console."),
            Key("for_each", .table(.triggerForEach), "Evaluates the condition separately for each node of a list."),
            Key(
                "for",
                .computedDuration,
                "The time for which the condition must stay true. An expression can read settings and the defaults of parameters."
            ),
            Key("times", .rate, "The number of occurrences that start the runbook, such as '3 per 10m'."),
            Key("unless", .table(.inhibitRule), "An event that cancels the trigger if it follows soon enough."),
            Key("timezone", .text, "The time zone of the schedule, such as Europe/Berlin. Defaults to UTC."),
            Key(
                "catch_up",
                .word(of: AlertSyntax.CatchUp.self),
                "The response to times that were missed while the daemon was down: 'skip' (the default), or one run for all of them."
            ),
            Key(
                "job",
                .bool,
                default: false,
                "Marks a webhook as requested work, such as a deployment. It then has the rules of a schedule, and not the brakes for repairs."
            ),
            Key("labels", .map(.text), "Labels that the alert must have, with their values."),
            Key(
                "parameters",
                .map(.text),
                "The run's parameters. Each value is a label of the alert, or an expression for a condition."
            ),
            Key("identified_by", .texts, "The labels that are equal in a webhook, its repeats and its recovery."),
            Key(
                "resolved_when",
                .map(.texts),
                "The labels that mark a webhook as a recovery, each with one or more values. They replace the built-in states."
            ),
            Key(
                "objection",
                .expression,
                "The reason that a start needs an approval. If it is empty, 'watch.unattended_repairs' starts the run without one."
            ),
            Key("cooldown", .duration, "The minimum time between the end of a run and the next start."),
            Key("limit", .rate, "A rate limit on runs, such as '2 per 24h'."),
        ],
        rules: [
            .exactlyOne(of: ["condition", "alert", "webhook", "cron"]), .key("for", needs: "condition"),
            .key("for_each", needs: "condition"), .key("title", needs: "condition"), .key("timezone", needs: "cron"),
            .key("catch_up", needs: "cron"), .key("objection", needs: "condition"),
            .key("identified_by", needs: "webhook"), .key("resolved_when", needs: "webhook"),
            .key("job", needs: "webhook"),
        ]
    )

    static let triggerForEach = KeyTable(
        "trigger_for_each",
        [
            Key("as", .runbookIdentifier, required: true, "The variable that holds the node."),
            Key("in", .expression, required: true, "The nodes. The list must not depend on their health."),
        ]
    )

    static let inhibitRule = KeyTable(
        "trigger_unless",
        [
            Key("within", .duration, required: true, "The time that the trigger waits for the event."),
            Key("condition", .expression, "Cancels the trigger when this is true. Unknown does not cancel it."),
            Key("alert", .text, "Cancels the trigger when Alertmanager sends this alert."),
            Key("webhook", .text, "Cancels the trigger on a POST to /webhooks/NAME."),
            Key("labels", .map(.text), "Labels that the event must have, with their values."),
            Key("same", .texts, "Labels that must have the same value in the event and in the trigger's alert."),
        ],
        rules: [.exactlyOne(of: ["condition", "alert", "webhook"])]
    )
}

extension ValueType {
    fileprivate static let rate = ValueType.string(
        matching: #"^[1-9][0-9]* per ([0-9]+(\.[0-9]+)?(w|d|h|m|s|ms))+$"#,
        label: "rate"
    )
}
