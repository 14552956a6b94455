// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary

/// Collects the remarks of a run's commands for its ending; no decision depends on them.
struct CommandRemarks: Hashable, Sendable {
    private var nodes: [String: Set<NodeName>] = [:]

    mutating func record(_ report: CommandReport, on target: NodeName?) {
        if let remark = report.remark, let target {
            self.nodes[remark, default: []].insert(target)
        }
    }

    /// Each remark with its nodes.
    var lists: [(String, [NodeName]?)] {
        self.nodes.sorted { $0.key < $1.key }.map { ($0.key, $0.value.sorted()) }
    }
}
