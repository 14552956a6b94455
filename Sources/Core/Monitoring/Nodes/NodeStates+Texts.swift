// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Describes nodes for operators.
extension NodeStates {
    private static let findingsListed = 3

    /// Describes the nodes that are not up, in one sentence for each state; empty if all are serving.
    func troubles(among group: some Collection<NodeName>) -> String {
        func sentence(_ words: String, where matches: (HealthModel) -> Bool) -> String {
            let nodes = group.filter { self.state(of: $0) != .up && matches(self[$0].health) }.sorted()
            return nodes.isEmpty ? "" : "\(words): \(nodes.abbreviatedList). "
        }
        return sentence("Not serving") { $0.state == .down } + sentence("Hung", where: \.isHung)
            + sentence("Unreachable") { $0.state == .unreachable && !$0.isStalled && $0.latest != .up }
            + sentence("Recovering") { $0.state == .unreachable && !$0.isStalled && $0.latest == .up }
            + sentence("Unresponsive") { $0.isStalled && !$0.isHung }
            + sentence("Unreadable") { $0.state == .unreadable }
    }

    /// Describes a node's lapsed hold and its effect.
    func lapse(on node: NodeName) -> String? {
        self[node].leftDownBy.map {
            "\($0.text), so starting \(node) automatically needs approval until '\(Hold.release(of: node))'"
        }
    }

    /// Returns a sentence, without its period, with the first findings or else the service manager's first cause.
    func cause(among nodes: [NodeName]) -> String? {
        let causes = self.causes(among: nodes)
        return causes.isEmpty ? nil : causes.joined(separator: "; ")
    }

    /// Returns the parts of that sentence, each with one finding.
    func causes(among nodes: [NodeName]) -> [String] {
        var seen: Set<String> = []
        let findings = nodes.compactMap { self[$0].finding?.printable }.filter { seen.insert($0).inserted }
        if let first = findings.first {
            return ["Cause: \(first)"] + findings.prefix(Self.findingsListed).dropFirst()
        }
        let causes = nodes.compactMap { node in self[node].serviceCause.map { "Cause on \(node): \($0.printable)" } }
        return Array(causes.prefix(1))
    }
}
