// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import WatchSettings

/// The keys of `watch`; those that are stored directly are in `MonitorSettings.swift`.
extension KeyTable {
    static let watch = KeyTable("watch", otherWatchKeys + MonitorSettings.watchKeys)

    private static let otherWatchKeys: [Key] = [
        Key(
            "runbooks",
            .oneOrList(.path),
            "The runbooks whose triggers the daemon evaluates: files, builtin:NAME, or directories, whose runbooks without triggers count as 'manual'."
        ),
        Key(
            "manual",
            .oneOrList(.path),
            "Further runbooks or directories that operators may start through the daemon. Their triggers are ignored."
        ),
        Key(
            "autonomy",
            .map(.either(.word(of: Autonomy.self), .map(.word(of: Autonomy.self)))),
            "Replaces the 'autonomy' of watched runbooks, by runbook: one value, or one for each cluster. A runbook's own gates remain."
        ),
        Key(
            "heartbeat_url",
            .text,
            "A secret URL that the daemon requests while it is healthy, so that an outside service notices its death."
        ),
        Key(
            "heartbeat_url_interval",
            .duration(atLeast: .seconds(1)),
            default: "1m",
            "The time between two requests of 'heartbeat_url'."
        ),
        Key("alertmanager", .table(.alertmanager), "The Alertmanager in which the alerts of held nodes are silenced."),
        Key("load", .table(.load), "A limit on the cluster's load, above which triggers wait."),
        Key(
            "maintenance",
            ValueType.list(.table(.window)).with(["maxItems": MaintenanceWindow.limit.settingJSON]),
            "Maintenance windows, during which triggers wait."
        ),
    ]

    static let clusterWatch = KeyTable(
        "cluster_watch",
        [
            Key(
                "runbooks",
                .oneOrList(.path),
                "Runbooks or directories that are watched in this cluster, besides the top-level ones."
            ),
            Key("manual", .oneOrList(.path), "Runbooks or directories that operators may start in this cluster."),
            Key(
                "channels",
                .texts,
                "The channels of this cluster's problems and approval requests, in place of the top-level ones."
            ),
            Key("ask", .table(clusterAsk), "The approvers of triggered starts in this cluster."),
        ]
    )

    private static let clusterAsk = KeyTable(
        "cluster_ask",
        [
            Key(
                "from",
                .texts,
                required: true,
                "The approvers, as role:NAME or person:NAME, in place of the top-level ones."
            )
        ]
    )

    static let nameMap = KeyTable(
        "names",
        [
            Key("channels", .map(.texts), "Your channel or channels for each that runbooks name, such as oncall."),
            Key("roles", .map(.texts), "Your role or roles for each approver role that runbooks name, such as sre."),
        ]
    )

    static let load = KeyTable(
        "load",
        [
            Key("url", .text, required: true, "The URL of a Prometheus server."),
            Key(
                "query",
                .text,
                "A query with one result. Defaults to the mean CPU use of the brokers' hosts, in percent."
            ),
            Key("above", .int(0...1_000_000_000), default: 80, "Triggers wait while the result is above this."),
            Key("unless", .table(.loadException), "An emergency in which triggers ignore the load."),
        ]
    )

    private static let loadException = KeyTable(
        "load_exception",
        [
            Key("query", .text, required: true, "A query with one result."),
            Key(
                "above",
                .int(0...1_000_000_000),
                required: true,
                "Triggers ignore the load while the result is above this."
            ),
        ]
    )

    static let window = KeyTable(
        "maintenance_window",
        [
            Key("from", .text, "The local time at which the window begins, such as 2026-11-22 01:00."),
            Key("to", .text, "The local time at which the window ends. A date includes its day."),
            Key("cron", .text, "The start of a recurring window: minute, hour, day of the month, month and weekday."),
            Key("lasts", .duration(atLeast: .minutes(1)), "The length of a recurring window, at most 7d."),
            Key("timezone", .text, default: "UTC", "The time zone, such as Europe/Berlin."),
            Key("runbooks", .texts, "The names of the runbooks that wait. Defaults to all."),
            Key("because", .text, "The reason, which 'selfheal why' shows."),
        ],
        rules: [
            .exactlyOne([["from", "to"], ["cron", "lasts"]]), .key("from", needs: "to"), .key("to", needs: "from"),
            .key("cron", needs: "lasts"), .key("lasts", needs: "cron"),
        ]
    )
}
