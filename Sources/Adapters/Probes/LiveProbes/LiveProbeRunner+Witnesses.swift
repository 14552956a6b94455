// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunActions
import RunPlan
import RunVocabulary

/// What the other brokers say about one that does not answer.
struct Testimony {
    /// Whether they list it as alive; `nil` if it cannot be recognized without an id.
    let isListed: Bool?
    let summary: ClusterSummary

    var text: String {
        let listing = self.isListed.map { $0 ? "still list it, and " : "no longer list it, and " } ?? ""
        let lacking = self.summary.underReplicated.map { "\($0) under-replicated and " } ?? ""
        return "the other brokers \(listing)report \(lacking)\(self.summary.offline) offline partitions"
    }
}

/// Asks other brokers about a silent one.
extension LiveProbeRunner {
    /// Adds the other brokers' view to the problem of a broker whose port is silent, without changing its health.
    func addingWitnesses(
        _ facts: [String: Fact],
        of node: Node,
        asking question: ProbeRequest.Question,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard facts["answered"] == nil, case .tcp(let port) = question, node.has(.kafkaBroker),
            let number = node.port(named: port), number == node.port(named: "broker")
        else {
            return facts
        }
        var facts = facts
        facts.addProblem(
            await self.testimony(about: node, in: inventory, min(timeout, BrokerWitnesses.timeLimit))?.text
        )
        return facts
    }

    /// Returns the brokers of the node's cluster.
    ///
    /// Brokers in several datacenters may be several clusters, unless the configuration names their cluster.
    static func brokers(beside node: Node, in inventory: Inventory) -> [Node] {
        inventory.nodes.filter { $0.has(.kafkaBroker) && (inventory.home != nil || $0.datacenter == node.datacenter) }
    }

    /// Returns `nil` if no other broker gives a view that can be trusted.
    func testimony(about node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> Testimony? {
        let brokers = Self.brokers(beside: node, in: inventory)
        let others = brokers.filter { $0.name != node.name }
        guard let first = brokers.first, !others.isEmpty else {
            return nil
        }
        let summary = await self.witnesses.summary(of: first.name) { position in
            let asked = (0..<min(BrokerWitnesses.width, others.count)).map { others[(position + $0) % others.count] }
            return await self.firstSummary(from: asked, in: inventory, timeout)
        }
        guard let summary else {
            return nil
        }
        if let id = node.id {
            return Testimony(isListed: summary.brokers.contains { Int($0.id) == id }, summary: summary)
        }
        // It may be listed under another address than the configured one.
        let isFound = summary.brokers.contains { $0.host == node.host && Int($0.port) == node.port(named: "broker") }
        return Testimony(isListed: isFound ? true : nil, summary: summary)
    }

    private func firstSummary(
        from brokers: [Node],
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> ClusterSummary? {
        await withTaskGroup(of: ClusterSummary?.self) { group in
            for broker in brokers {
                group.addTask {
                    let probe = try? self.probe(of: broker, asking: [.metadata], in: inventory, timeout)
                    return await probe?.summary(using: self.prober)
                }
            }
            for await case let summary? in group {
                group.cancelAll()
                return summary
            }
            return nil
        }
    }
}

extension [String: Fact] {
    /// Appends a text to `problem`.
    mutating func addProblem(_ text: String?) {
        guard let text else { return }
        if case .string(let earlier) = self["problem"], !earlier.isEmpty {
            self["problem"] = .string("\(earlier); \(text)")
        } else {
            self["problem"] = .string(text)
        }
    }
}
