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
            ("labels", .map(.string, .string)), ("ports", .map(.string, .int)),
        ] + observedFields.map { ($0.name, $0.type) } + [("observed_at", .timestamp)]
    )

    /// The node fields that monitors supply.
    private static let observedFields: [(name: String, type: CELType)] = [
        ("answered", .bool), ("serving", .bool), ("health", .string), ("mode", .string), ("zxid", .int),
        ("node_count", .int), ("problem", .string), ("hung", .bool),
    ]

    package static let observedFieldNames: [String] = observedFields.map(\.name)

    /// One series of a query result.
    package static let sample = Self.record("sample", [("labels", .map(.string, .string)), ("value", .double)])

    package static let command = Self.result(
        "command_result",
        [
            ("outcome", .string), ("succeeded", .bool), ("exit_status", .int), ("stdout", .string),
            ("stderr", .string), ("attempts", .int), ("problem", .string), ("output_cut", .bool),
        ]
    )

    /// The response to a request.
    ///
    /// `json` is the parsed body, if it is JSON.
    package static let request = Self.record(
        "request_result",
        [
            ("outcome", .string), ("succeeded", .bool), ("status", .int), ("body", .string), ("json", .dyn),
            ("headers", .map(.string, .string)), ("attempts", .int), ("problem", .string),
        ]
    )

    /// The record of a step that sent a request.
    package static let requestStep = Self.record(
        "step",
        [
            ("outcome", .string), ("succeeded", .bool), ("result", .record(request)),
            ("results", .list(.record(request))),
        ]
    )

    /// The record of a gate, to which the compiler adds its `inputs`.
    package static let gateStep = Self.step(results: .dyn, items: .dyn).adding("approved_by", .list(.string))

    /// The record of one loop iteration.
    package static let item = Self.record("item", [("value", .dyn), ("outcome", .string), ("succeeded", .bool)])

    /// Returns the record type of a step with these result and item types.
    package static func step(results: CELType, items: CELType) -> CELRecordType {
        self.record(
            "step",
            [("outcome", .string), ("succeeded", .bool), ("results", .list(results)), ("items", .list(items))]
        )
    }

    /// The record of one branch of a `parallel`.
    package static let branch = Self.record("branch", [("outcome", .string), ("succeeded", .bool)])

    /// Returns the record type of a step with these branches.
    package static func step(branches: [String]) -> CELRecordType {
        let type = self.record("branches", branches.map { ($0, .record(self.branch)) })
        return self.record("step", [("outcome", .string), ("succeeded", .bool), ("branches", .record(type))])
    }

    package static let run = Self.record(
        "run",
        [
            ("id", .string), ("elapsed", .duration), ("step", .string), ("reason", .string),
            ("trigger_resolved", .bool), ("now", .timestamp), ("requested_by", .string), ("unattended", .bool),
            ("unattended_repairs", .bool), ("left_out", .list(.string)), ("start_approved", .bool),
        ]
    )

    package static let cluster = Self.record("cluster", [("name", .string), ("id", .string)])

    /// Another cluster.
    ///
    /// Fields that are not configured are empty.
    package static let namedCluster = Self.record(
        "named_cluster",
        [("name", .string), ("id", .string), ("datacenter", .string)]
    )

    /// The field names of all records that describe the cluster or the run.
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

extension CELRecordType {
    /// Returns the type with one more field.
    package func adding(_ name: String, _ type: CELType) -> CELRecordType {
        CELRecordType(self.name, fields: self.fields + [Field(name, type)])
    }
}
