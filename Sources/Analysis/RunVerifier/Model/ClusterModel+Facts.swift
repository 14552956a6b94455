// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Computes probe results, keyed by the field names of `ResultTypes`.
///
/// Facts that a probe could not see are omitted.
extension ClusterModel {
    static let silence: [String: Fact] = ["problem": .string("timed out")]
    /// The model does not know whether a node that does not respond is hung, so the explorer tries each answer.
    private static let silentMonitors = silence.merging(["hung": OpaqueSource(name: "a silent node").fact("hung")]) {
        $1
    }
    private static let foreign: [String: Fact] = ["problem": .string("it speaks another protocol")]
    /// The model has order but no durations, so answers are immediate.
    static let latency = Fact.span(Milliseconds(1))
    /// The fields that only a leader reports.
    static let leaderFields: Set<String> = ["synced_followers", "quorum_size"]

    func facts(
        of index: Int,
        asking question: ProbeRequest.Question,
        _ node: NodeState,
        _ clusterState: AbstractCluster
    ) -> [String: Fact] {
        if case .kafka(let ask) = question, ask.contains(.assessment) {
            let others = ask.filter { $0 != .assessment }
            let own = others.isEmpty ? [:] : self.facts(of: index, asking: .kafka(others), node, clusterState)
            return KafkaProbeSpec.merging(self.assessmentFacts(of: index, node, clusterState), into: own)
        }
        guard !node.isCut else {
            guard case .kafka(let ask) = question, ask != [.quorum], self.kinds[index] == .broker else {
                return Self.silence
            }
            return Self.silence.merging(self.listing(of: index, clusterState)) { $1 }
        }
        switch (question, self.kinds[index]) {
        case (.tcp(let port), _):
            let asksController = self.controllers.contains(index) && (port == "controller" || port == "9093")
            return Self.portFacts(isOpen: asksController ? self.runsController(index, node) : node.phase == .up)
        case (.zookeeper(let ask), .member):
            var facts = self.zookeeperFacts(index, node, ask)
            if ask.contains(.mntr), facts["mode"] == .string("leader") {
                facts["synced_followers"] = .int(Int64(self.followers(clusterState)))
                facts["quorum_size"] = .int(Int64(self.members.count { self.isVoter($0) }))
            }
            return facts
        case (.kafka(let ask), _): return self.kafkaFacts(index, node, ask, clusterState) ?? Self.foreign
        case (.zookeeper, _): return Self.foreign
        case (.ssh, let kind) where self.asksAboutDisk(question):
            return [
                "answered": .bool(true), "exit_status": .int(kind == .broker && node.isDiskFull ? 1 : 0),
                "stdout": .string(""), "stderr": .string(""), "problem": .string(""),
            ]
        case (.generic(let call), _) where call.descriptor == .kraftLog:
            return self.metadataLog(of: index, node).facts.merging(["answered": .bool(true), "problem": .string("")]) {
                $1
            }
        // Site programs are not modelled, so the explorer tries every answer.
        case (.http, _), (.ssh, _), (.generic, _): return Self.silence
        }
    }

    func metadataLog(of index: Int, _ node: NodeState) -> MetadataLog {
        guard self.keepsLog(index) else {
            return .copy(epoch: 1, offset: 1)
        }
        return node.isEmptied ? .empty : .copy(epoch: 1, offset: node.lacksCommitted ? 0 : 1)
    }

    private func asksAboutDisk(_ question: ProbeRequest.Question) -> Bool {
        self.kafka.fullDisk?.isAsked(by: question) ?? false
    }

    /// Whether the node's monitors include the kafka probe, whose answer depends on the other controllers.
    func hasQuorumMonitor(_ index: Int) -> Bool {
        self.inventory.nodes[index].allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
    }

    /// Returns a node's facts as its monitors would see them.
    func observedFacts(of index: Int, _ node: NodeState, _ clusterState: AbstractCluster) -> [String: Fact] {
        guard !node.isCut else {
            return Self.silentMonitors
        }
        switch self.kinds[index] {
        case .member:
            var facts = self.zookeeperFacts(index, node, [.srvr])
            facts = facts.filter { ResultTypes.observedFieldNames.contains($0.key) }
            facts["health"] = .string(facts["serving"] == .bool(true) ? "up" : "down")
            return facts
        case .broker, .host:
            let monitors = self.inventory.nodes[index].allMonitors
            guard !monitors.isEmpty else {
                return ["problem": .string("it \(ProblemPhrase.noMonitor) in the inventory")]
            }
            let reports = monitors.map { monitor in
                let question: ProbeRequest.Question =
                    switch monitor.probe {
                    case .kafka(let ask): .kafka(ask)
                    case .tcp(let port): .tcp(port: port)
                    default: .tcp(port: "")
                    }
                var facts = self.facts(of: index, asking: question, node, clusterState)
                let lacksQuorum = self.lacksQuorum(index, node, clusterState)
                facts["serving"] = lacksQuorum ? .bool(false) : facts["serving"] ?? facts["open"]
                return (monitor: monitor, facts: facts)
            }
            var facts = NodeMonitor.merged(reports).filter { ResultTypes.observedFieldNames.contains($0.key) }
            facts["health"] = facts["serving"].map { .string($0 == .bool(true) ? "up" : "down") }
            return facts
        }
    }

    private static func portFacts(isOpen: Bool) -> [String: Fact] {
        var facts: [String: Fact] = ["open": .bool(isOpen), "answered": .bool(isOpen), "problem": .string("")]
        facts["latency"] = isOpen ? Self.latency : nil
        return facts
    }

    // MARK: ZooKeeper

    static let znodes: Int64 = 137
    private static let emptyTree: Int64 = 5

    private func zookeeperFacts(_ index: Int, _ node: NodeState, _ asked: [ZooKeeperProbeSpec]) -> [String: Fact] {
        let ask = asked.isEmpty ? [.srvr] : asked
        var facts: [String: Fact] = ["problem": .string("")]
        if ask.contains(.diskEpoch) {
            facts["data"] = .string(node.holdsData ? "intact" : "lost")
            facts["log_dir"] = .string(self.inventory.nodes[index].logDirectory)
            facts["committed_zxid"] = self.kafka.hasRestoredVoters ? .int(1 << 32 | Int64(NodeState.wholeContent)) : nil
            if node.holdsData {
                facts["epoch"] = .int(Int64(node.epoch))
                facts["zxid"] = .int(node.zxid)
                // A forked history begins after the last write of the original one.
                facts["first_record_time"] = .int(node.isForked ? 1 : 0)
                facts["last_record_time"] = facts["first_record_time"]
            }
        }
        guard ask.contains(where: { $0 != .diskEpoch }) else {
            return facts
        }
        let isServing = node.phase == .up && node.role != .looking
        facts["answered"] = .bool(node.phase == .up)
        facts["serving"] = .bool(isServing)
        let mode = node.role == .leading ? "leader" : self.isVoter(index) ? "follower" : "observer"
        facts["mode"] = .string(isServing ? mode : "")
        facts["latency"] = node.phase == .up ? Self.latency : nil
        guard isServing else {
            return facts
        }
        facts["zxid"] = .int(node.zxid)
        facts["epoch"] = .int(Int64(node.epoch))
        facts["version"] = .string("3.8.4")
        facts["node_count"] = .int(node.isForked ? Self.emptyTree : Self.znodes)
        if ask.contains(.clusterID) {
            facts["cluster_id"] = .string(node.isForked ? "" : self.inventory.clusterID)
        }
        return facts
    }

    // MARK: Wrong answers

    /// Returns the ways in which a node can appear to a faulty probe: in another state, including a stale one, or not
    /// at all.
    ///
    /// The list may include the true state. Positions are fixed, so a wrong answer keeps its index in a reduced cluster
    /// state.
    func appearances(of index: Int, in clusterState: AbstractCluster) -> [(state: NodeState, text: String)] {
        let truth = clusterState[index]
        var up = truth
        up.phase = .up
        up.isCut = false
        var down = up
        down.phase = .down
        var silent = truth
        silent.isCut = true
        switch self.kinds[index] {
        case .member:
            down.role = .looking
            up.role = truth.role == .leading ? .leading : .following
            up.holdsData = true
            up.epoch = max(up.epoch, 1)
            up.content = up.isForked ? 0 : max(up.content, 2)
            var intact = down
            intact.holdsData = true
            intact.epoch = max(intact.epoch, 1)
            intact.content = intact.isForked ? 0 : 2
            var lost = down
            lost.empty()
            var mute = up
            mute.role = .looking
            return [
                (up, "is serving"), (intact, "is down with its data intact"), (lost, "is down with an empty disk"),
                (mute, "is running but not serving"), (silent, "does not respond"),
            ]
        case .broker, .host:
            up.isListed = self.kinds[index] == .broker
            if self.keepsLog(index) {
                (up.isEmptied, down.isEmptied) = (false, false)
            }
            return [(up, "is up"), (down, "is down"), (silent, "does not respond")]
        }
    }
}

extension NodeState {
    fileprivate var zxid: Int64 {
        Int64(self.epoch) << 32 | Int64(self.content)
    }
}
