// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// The facts that rules can read, each named `GROUP.FIELD`.
package enum DiagnosisFacts {
    private static let peers: [(String, CELType)] = [
        ("name", .string), ("nodes", .int), ("hosts", .int), ("failed", .int), ("failed_nodes", .list(.string)),
    ]

    private static let node: [(String, CELType)] = [
        ("name", .string), ("host", .string), ("roles", .list(.string)), ("labels", .map(.string, .string)),
        ("health", .string), ("failing", .bool), ("silent", .bool), ("problem", .string),
        ("start_objection", .string), ("start_runbook", .string),
    ]

    private static let host: [(String, CELType)] = [
        ("has_ssh", .bool), ("reachable", .bool), ("problem", .string), ("disk_used_percent", .int),
        ("disk_path", .string), ("inodes_used_percent", .int), ("inodes_path", .string),
        ("read_only_paths", .list(.string)), ("memory_available_percent", .int), ("load_percent", .int),
        ("uptime", .duration), ("clock_offset_seconds", .int), ("oom_killed", .list(.string)),
        ("changed_files", .list(.string)), ("listening", .bool),
    ]

    private static let groups: [String: [(String, CELType)]] = [
        "node": node,
        "monitor": [("answered", .bool), ("status", .int), ("reason", .string)],
        "dns": [("resolves", .bool)],
        "tcp": [("port", .int), ("state", .string), ("problem", .string)],
        "tls": [("enabled", .bool), ("trusted", .bool), ("days_left", .int), ("problem", .string)],
        "host": host,
        "process": [("pid", .int), ("stopped", .bool), ("open_files", .int), ("open_files_limit", .int)],
        "quorum": [
            ("role", .string), ("member", .bool), ("voters", .int), ("needed", .int), ("serving", .int),
            ("failed_nodes", .list(.string)),
        ],
        "rack": peers, "datacenter": peers, "fleet": peers,
    ]

    /// The names of all facts, sorted.
    package static var names: [String] {
        self.groups.flatMap { group, fields in fields.map { "\(group).\($0.0)" } }.sorted()
    }

    static let environment = CELEnvironment(
        variables: Dictionary(
            uniqueKeysWithValues: groups.map { group, fields in
                (group, CELType.record(CELRecordType(group, fields: fields.map { CELRecordType.Field($0.0, $0.1) })))
            }
        )
    )

    /// Returns every fact of some groups as unknown.
    static func unknown(_ groups: [String], because reason: String) -> [String: Fact] {
        let names = self.names.filter { name in groups.contains { name.hasPrefix("\($0).") } }
        return Dictionary(uniqueKeysWithValues: names.map { ($0, Fact.unknown(reason)) })
    }

    static func activation(_ facts: [String: Fact], labels: [String: String]) -> CELActivation {
        var values = facts.mapValues(\.value)
        values["node.labels"] = .map(CELMap(strings: labels.map { ($0.key, CELValue.string($0.value)) }))
        var activation = CELActivation()
        for (group, fields) in self.groups {
            let filled = fields.map { name, _ in
                CELRecord.Field(name, values["\(group).\(name)"] ?? .unknown(CELUnknown("\(group).\(name) is unknown")))
            }
            activation[group] = .record(CELRecord(group, fields: filled))
        }
        return activation
    }
}
