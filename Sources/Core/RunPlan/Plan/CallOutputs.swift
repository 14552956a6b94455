// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// The values that a called runbook returns.
package struct CallOutputs: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case string = "string"
        case int = "int"
        case number = "number"
        case bool = "bool"
        case choice = "enum"
        /// A list of strings.
        case list = "list"
        case node = "node"
        case nodes = "nodes"

        package var celType: CELType {
            switch self {
            case .string, .choice: .string
            case .int: .int
            case .number: .double
            case .bool: .bool
            case .list: .list(.string)
            case .node: .record(ResultTypes.node)
            case .nodes: .list(.record(ResultTypes.node))
            }
        }
    }

    package struct Output: Hashable, Sendable, Codable {
        package var name: String
        package var kind: Kind
        /// The values of an enum.
        package var values: [String]

        package init(name: String, kind: Kind, values: [String]) {
            self.name = name
            self.kind = kind
            self.values = values
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case kind = "kind"
            case values = "values"
        }
    }

    package var declared: [Output]
    /// A region with one `set` step, which computes the values after the runbook has ended.
    package var region: RegionID

    package init(declared: [Output], region: RegionID) {
        self.declared = declared
        self.region = region
    }

    private enum CodingKeys: String, CodingKey {
        case declared = "declared"
        case region = "region"
    }
}

extension PlanAction {
    /// `nil` unless it calls a runbook that has outputs.
    package var callOutputs: CallOutputs? {
        if case .call(let action) = self { action.outputs } else { nil }
    }
}
