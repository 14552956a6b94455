// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// The record types that expressions see: nodes, and what each verb reports about one target.
///
/// The checker types expressions with them and the core builds values from them, so that they cannot disagree.
package enum ResultTypes {
    package static let node = Self.record(
        "node",
        [
            ("name", .string), ("host", .string), ("id", .int), ("datacenter", .string), ("rack", .string),
            ("data_dir", .string), ("log_dir", .string), ("roles", .list(.string)), ("voter", .bool),
            ("labels", .map(.string, .string)),
        ] + observedFields.map { ($0.name, $0.type) } + [("observed_at", .timestamp)]
    )

    /// What monitors find out about a node.
    private static let observedFields: [(name: String, type: CELType)] = [
        ("answered", .bool), ("serving", .bool), ("health", .string), ("mode", .string), ("zxid", .int),
        ("node_count", .int), ("problem", .string),
    ]

    package static let observedFieldNames: [String] = observedFields.map(\.name)

    /// One series of what a query gave.
    package static let sample = Self.record("sample", [("labels", .map(.string, .string)), ("value", .double)])

    package static let command = Self.result(
        "command_result",
        [
            ("outcome", .string), ("succeeded", .bool), ("exit_status", .int), ("stdout", .string),
            ("stderr", .string), ("attempts", .int), ("problem", .string), ("output_cut", .bool),
        ]
    )

    /// What a request was answered; `json` is the body, where it is JSON.
    package static let request = Self.record(
        "request_result",
        [
            ("outcome", .string), ("succeeded", .bool), ("status", .int), ("body", .string), ("json", .dyn),
            ("attempts", .int), ("problem", .string),
        ]
    )

    /// What is left of a step that sent a request.
    package static let requestStep = Self.record(
        "step",
        [
            ("outcome", .string), ("succeeded", .bool), ("result", .record(request)),
            ("results", .list(.record(request))),
        ]
    )

    /// What an iteration of a loop leaves behind.
    package static let item = Self.record("item", [("value", .dyn), ("outcome", .string), ("succeeded", .bool)])

    /// What is left of a step of the given results.
    package static func step(results: CELType, items: CELType) -> CELRecordType {
        self.record(
            "step",
            [("outcome", .string), ("succeeded", .bool), ("results", .list(results)), ("items", .list(items))]
        )
    }

    /// What a branch of `parallel` leaves behind.
    package static let branch = Self.record("branch", [("outcome", .string), ("succeeded", .bool)])

    /// What is left of a step with branches of these names.
    package static func step(branches: [String]) -> CELRecordType {
        let type = self.record("branches", branches.map { ($0, .record(self.branch)) })
        return self.record("step", [("outcome", .string), ("succeeded", .bool), ("branches", .record(type))])
    }

    package static let run = Self.record(
        "run",
        [("id", .string), ("elapsed", .duration), ("step", .string), ("reason", .string)]
    )

    package static let cluster = Self.record("cluster", [("name", .string), ("id", .string)])

    /// Another cluster; an empty text is what the configuration does not say.
    package static let namedCluster = Self.record(
        "named_cluster",
        [("name", .string), ("id", .string), ("datacenter", .string)]
    )

    /// The fields of all that tells of the world or of the run.
    package static let fieldNames = Set(
        ([node, command, request, run] + ProbeDescriptor.all.map(\.resultType)).flatMap { $0.fields.map(\.name) }
    )

    package static func record(_ name: String, _ fields: [(String, CELType)]) -> CELRecordType {
        CELRecordType(name, fields: fields.map { CELRecordType.Field($0.0, $0.1) })
    }

    static func result(_ name: String, _ fields: [(String, CELType)]) -> CELRecordType {
        self.record(name, [("target", .record(self.node))] + fields)
    }
}
