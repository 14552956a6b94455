// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunVocabulary

/// The nodes that a run had out of service when it ended; their present state is read from their records.
package struct LeftNodes: Hashable, Sendable, Codable {
    /// The most nodes of each kind that are stored with a run.
    static let limit = 200

    package let down: [NodeName]
    package let drained: [NodeName]
    /// The targets of its changes, or `nil` if a list was cut.
    let changed: [NodeName]?
    /// The nodes on which it has failed, or `nil` if there are none or too many.
    package let failed: [NodeName]?

    init(_ remarks: RunRemarks) {
        let down = Set(remarks.summary?.nodesLeftDown ?? [])
        let drained = Set(remarks.summary?.leftovers.drained.map(\.node) ?? [])
        self.down = Array(down.sorted().prefix(Self.limit))
        self.drained = Array(drained.sorted().prefix(Self.limit))
        let failed = remarks.failedNodes
        self.failed = (1...Self.limit).contains(failed.count) ? failed : nil
        let isWhole = max(down.count, drained.count, remarks.changedNodes.count) <= Self.limit
        self.changed = isWhole ? remarks.changedNodes.sorted() : nil
    }

    package var isEmpty: Bool { self.down.isEmpty && self.drained.isEmpty }

    /// Whether a later run has returned all of them, and has changed every node that their run had changed.
    ///
    /// If none was out of service, it must have restarted the failed nodes, as a release does. A backup of another
    /// database on the same host replaces nothing.
    func areCovered(by later: RunRemarks) -> Bool {
        guard let changed = self.changed, later.leftBehind == nil,
            !self.isEmpty || self.failed.map({ later.restartedNodes.isSuperset(of: $0) }) == true
        else {
            return false
        }
        return later.changedNodes.isSuperset(of: changed + self.down) && later.undrained.isSuperset(of: self.drained)
    }

    private enum CodingKeys: String, CodingKey {
        case down = "down"
        case drained = "drained"
        case changed = "changed"
        case failed = "failed"
    }
}
