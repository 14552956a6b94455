// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The latest result of one of a node's monitors.
package struct NodeReading: Hashable, Sendable {
    package let facts: [String: Fact]
    package let at: Instant

    package init(facts: [String: Fact], at: Instant) {
        self.facts = facts
        self.at = at
    }

    /// Returns `leader`, `controller` or `primary` if the result shows that the node is one.
    package func leadingPart(of node: Node) -> String? {
        if self.facts["mode"] == .string("leader") {
            return "leader"
        }
        if case .int(let id)? = self.facts["quorum_leader"], node.id == Int(id), node.has(.kraftController) {
            return "leader"
        }
        if self.facts["controller"] == .bool(true) {
            return "controller"
        }
        return self.facts["role"] == .string("primary") ? "primary" : nil
    }
}
