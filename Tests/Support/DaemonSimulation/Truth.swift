// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The real state of the nodes and queues, which the daemon sees only through probes and alerts.
struct Truth {
    enum Failure {
        /// A restart fixes it.
        case crashed
        case broken
        case unreachable
        /// Its process is started again and again, and exits before it serves.
        case looping

        static let usual: [Self] = [.crashed, .broken, .unreachable]
    }

    private var failures: [NodeName: (kind: Failure, since: Instant)] = [:]
    /// The queues whose alert fires, with its start.
    var firing: [String: Instant] = [:]
    /// The time at which each node or queue last recovered.
    var endedAt: [String: Instant] = [:]
    /// The latest period for which an operator has held each node.
    var maintenance: [NodeName: Range<Instant>] = [:]
    /// The run that has stopped each node, until the node recovers or an operator releases it.
    var stoppedBy: [NodeName: RunID] = [:]
    /// The time since which each node has refused the key of its disk monitor.
    var blindSince: [NodeName: Instant] = [:]
    /// The maintenance window for all runbooks.
    var window: Range<Instant>?
    /// Whether an unreachable node still accepts connections.
    var areTimeoutsHangs = false
    /// Whether the trouble is over.
    var isCalm = false

    /// Returns whether the node was up.
    mutating func fail(_ node: NodeName, _ kind: Failure, at moment: Instant) -> Bool {
        guard self.failures[node] == nil else {
            return false
        }
        self.failures[node] = (kind, moment)
        return true
    }

    /// Returns whether the node had failed.
    mutating func recover(_ node: NodeName, at moment: Instant) -> Bool {
        guard self.failures.removeValue(forKey: node) != nil else {
            return false
        }
        self.endedAt[node.text] = moment
        self.stoppedBy[node] = nil
        return true
    }

    mutating func release(_ node: NodeName, at moment: Instant) {
        self.maintenance[node] = self.maintenance[node].map { $0.lowerBound..<min($0.upperBound, moment) }
        self.stoppedBy[node] = nil
    }

    func failure(of node: NodeName) -> Failure? { self.failures[Site.original(node)]?.kind }

    func failedSince(_ node: NodeName) -> Instant? { self.failures[Site.original(node)]?.since }

    /// Returns the start of a node's failure or of a queue's alert, if it lasts.
    func troubledSince(_ subject: String) -> Instant? {
        self.failedSince(NodeName(subject)) ?? self.firing[subject]
    }

    func facts(of node: NodeName, by monitor: String, at moment: Instant) -> [String: Fact] {
        switch monitor {
        case "process":
            let isStarting = self.failure(of: node) == .looping && moment.milliseconds / 30_000 % 2 == 0
            return [Symptom.factName("starting"): .bool(isStarting)]
        case _ where self.failure(of: node) == .unreachable: return self.facts(of: node)
        case "metrics": return ["answered": .bool(true), "problem": .string("status 401")]
        case "disk" where self.blindSince[node] != nil: return .failed(.refused, "\(node):22 refused the key")
        case "disk": return ["answered": .bool(true), Symptom.factName("disk_full"): .bool(false)]
        default: return self.facts(of: node)
        }
    }

    func facts(of node: NodeName) -> [String: Fact] {
        switch self.failure(of: node) {
        case nil: ["serving": .bool(true), "answered": .bool(true)]
        case .crashed, .broken, .looping: ["serving": .bool(false), "answered": .bool(false)]
        case .unreachable: .failed(self.areTimeoutsHangs ? .stalled : .silent, "timed out")
        }
    }
}
