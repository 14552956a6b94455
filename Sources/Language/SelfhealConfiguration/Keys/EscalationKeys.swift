// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import KeyTables
import RunVocabulary

/// The keys of `notifications.escalation`.
extension KeyTable {
    static let escalation = KeyTable(
        "escalation",
        [
            Key("enabled", .flag, default: true, "Whether pages are sent."),
            Key(
                "escalation_delay",
                .seconds,
                default: 300,
                "The default number of seconds from one level to the next."
            ),
            Key(
                "policies",
                .map(.table(.escalationPolicy), keys: .identifier),
                "The policies, by name. Every policy that covers an event applies. Without any, a default policy does."
            ),
            Key(
                "datacenter_failure",
                .table(.datacenterFailure),
                "The addresses that are paged at once when a failover needs approval or fails."
            ),
        ]
    )

    static let escalationPolicy = KeyTable(
        "escalation_policy",
        including: [.selector],
        [
            Key(
                "min_severity",
                .word([Severity.warning.rawValue, Severity.critical.rawValue]),
                default: "critical",
                "The lowest severity of the problems that it covers."
            ),
            Key("runbooks", .oneOrMore(.identifier), "The names of the runbooks that it covers. Defaults to all."),
            Key(
                "events",
                .oneOrMore(.word(of: EscalationPolicy.Event.self)),
                "The events that start it: an open gate, a run that ends as failed or escalated, or a reported problem. Defaults to all."
            ),
            Key(
                "levels",
                ValueType.nonEmptyList(.table(.escalationLevel))
                    .with(["maxItems": EscalationPolicy.levelLimit.settingJSON]),
                required: true,
                "The levels, in the order of their times."
            ),
        ]
    )

    static let escalationLevel = KeyTable(
        "escalation_level",
        [
            Key(
                "after",
                .duration(atLeast: .zero),
                "The time from the event to this level, at most 7d. Defaults to 0s for the first level, and to 'escalation_delay' after the previous one."
            ),
            Key(
                "to",
                .texts,
                "The recipients: person:NAME, role:NAME, approvers, everyone, a mail address or a phone number."
            ),
            Key(
                "via",
                .identifiers,
                "The mail, SMS or Slack app channels that reach the recipients. Defaults to the first of each kind."
            ),
            Key("channels", .identifiers, "Channels that are paged at their own addresses."),
            Key("remind_every", .duration(atLeast: .seconds(1)), "The interval of reminders, at most 7d."),
            Key(
                "reminders",
                .int(1...EscalationPolicy.reminderLimit),
                default: EscalationPolicy.defaultReminders,
                "The number of reminders."
            ),
        ],
        rules: [.atLeastOne(["to", "channels"]), .key("reminders", needs: "remind_every"), .key("via", needs: "to")]
    )

    static let datacenterFailure = KeyTable(
        "datacenter_failure",
        [
            Key("immediate", .texts, "Mail addresses, which the first mail channel reaches."),
            Key("sms", .texts, "Phone numbers, which the first SMS channel reaches."),
            Key("pagerduty", .identifier, "The name of a PagerDuty channel."),
        ]
    )
}
