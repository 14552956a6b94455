// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary

/// Computes probe results, keyed by the field names of ``ResultTypes``.
///
/// Facts that a probe could not see are omitted. A refused connection is a definite answer, but a timeout yields only a
/// `problem`.
extension SimulatedCluster {
    /// Whether the probe times out on this node.
    package func isSilent(_ node: NodeName, to question: ProbeRequest.Question) -> Bool {
        guard let place = self.place(of: node), question != .kafka([.assessment]) else {
            return false
        }
        let process = self.process(at: place)
        let isStill =
            switch question {
            case .tcp, .ssh: process.isCut
            case .generic(let call) where call.descriptor.runsOverSSH: process.isCut
            case .zookeeper, .kafka, .http, .generic: process.isCut || process.isFrozen
            }
        if case .kafka(let asked) = question, self.stalls(at: place, asked) {
            return true
        }
        return isStill || self.answer(of: node, to: question)?.isSilent ?? false
    }

    package func facts(of node: NodeName, asking question: ProbeRequest.Question) -> [String: Fact] {
        let declared = self.cluster.attributes[node]?.ports == nil ? nil : self.inventory[node]
        return declared.flatMap { question.missingPortFacts(on: $0) } ?? self.reply(of: node, to: question)
    }

    private func reply(of node: NodeName, to question: ProbeRequest.Question) -> [String: Fact] {
        guard let place = self.place(of: node) else {
            return ["problem": .string("the scenario has no node '\(node)'")]
        }
        let process = self.process(at: place)
        switch (question, place) {
        case (.tcp(let port), _):
            let voter = port == "controller" || port == "9093" ? self.controllers.voter(at: place) : nil
            return process.portFacts(isOpen: voter?.isRunning ?? (process.phase == .up))
        case (.zookeeper(let ask), .member(let index)): return self.zookeeperFacts(index, ask)
        case (.kafka(let ask), _) where ask.contains(.assessment):
            let others = ask.filter { $0 != .assessment }
            let own = others.isEmpty ? [:] : self.reply(of: node, to: .kafka(others))
            return KafkaProbeSpec.merging(self.assessmentFacts(of: node), into: own)
        case (.kafka(let ask), _): return self.kafkaFacts(at: place, ask) ?? process.foreignFacts
        case (.zookeeper, .broker), (.zookeeper, .host): return process.foreignFacts
        case (.generic(let call), .broker(let index))
        where call.descriptor == .kafkaStorage && !process.isCut && self.answer(of: node, to: question) == nil:
            return self.storageFacts(of: index)
        case (.generic(let call), _)
        where call.descriptor == .kraftLog && !process.isCut && self.answer(of: node, to: question) == nil:
            return process.metadataLogFacts
        case (.generic(let call), _)
        where call.descriptor == .service && !process.isCut && self.answer(of: node, to: question) == nil:
            return self.serviceFacts(of: node, asking: call, process)
        case (.generic(let call), .broker)
        where call.descriptor == .kafkaTopic && process.phase == .up && process.isReachable
            && self.answer(of: node, to: question) == nil:
            return call.descriptor.samples.result(with: ["answered": .bool(true), "problem": .string("")])
        case (.generic(let call), _)
        where call.descriptor == .kafkaCanary && process.phase != .up && !self.isSilent(node, to: question):
            return self.scriptedFacts(of: node, asking: question).merging(["refuses_clients": .bool(false)]) { own, _ in
                own
            }
        case (.http, _), (.ssh, _), (.generic, _):
            return self.isSilent(node, to: question)
                ? SimulatedProcess.silence : self.scriptedFacts(of: node, asking: question)
        }
    }

    /// Returns a node's facts as its monitors would see them.
    package func observedFacts(of node: NodeName) -> [String: Fact] {
        guard let monitors = self.inventory[node]?.allMonitors else {
            return ["problem": .string("the scenario has no node '\(node)'")]
        }
        guard !monitors.isEmpty else {
            return ["problem": .string("\(node) \(ProblemPhrase.noMonitor) in the inventory")]
        }
        let lacksQuorum = self.declaredQuorums.contains(where: \.isLost) && self.lacksQuorum(self.place(of: node))
        let reports = monitors.map { monitor in
            var facts = self.reply(of: node, to: monitor.probe.simulatedQuestion)
            facts["serving"] = facts["serving"] ?? facts["open"]
            if facts["serving"] != nil, lacksQuorum {
                facts["serving"] = .bool(false)
            }
            return (monitor: monitor, facts: facts)
        }
        // The health model decides `health`, over several probes.
        return NodeMonitor.merged(reports).filter {
            $0.key != "health" && ResultTypes.observedFieldNames.contains($0.key)
        }
    }

    /// Whether all monitors of a node end by their timeout.
    ///
    /// The scenario's answers do not apply to monitors.
    package func areMonitorsSilent(of node: NodeName) -> Bool {
        guard let process = self.place(of: node).map({ self.process(at: $0) }) else {
            return false
        }
        let asksPort = { self.inventory[node]?.allMonitors.contains { $0.probe.method == "socket" } ?? true }
        return process.isCut || process.isFrozen && !asksPort()
    }

    // MARK: ZooKeeper

    private func zookeeperFacts(_ index: Int, _ asked: [ZooKeeperProbeSpec]) -> [String: Fact] {
        let ask = asked.isEmpty ? [.srvr] : asked
        let member = self.ensemble.members[index]
        guard !member.process.isCut else {
            return SimulatedProcess.silence
        }
        var facts: [String: Fact] = ["problem": .string("")]
        if ask.contains(.diskEpoch) {
            self.addDisk(of: member, to: &facts)
        }
        guard ask.contains(where: { $0 != .diskEpoch }) else {
            return facts
        }
        guard !member.process.isFrozen else {
            facts["problem"] = .string("the client port accepted the connection but did not respond")
            return facts
        }
        guard member.process.phase == .up else {
            facts["answered"] = .bool(false)
            facts["serving"] = .bool(false)
            facts["mode"] = .string("")
            return facts
        }
        let isServing = self.ensemble.isServing(index)
        facts["answered"] = .bool(true)
        facts["serving"] = .bool(isServing)
        facts["mode"] = .string(isServing ? member.mode : "")
        facts["latency"] = .span(Milliseconds(1))
        guard isServing, let tree = member.tree else {
            return facts
        }
        facts["version"] = .string("3.8.4")
        facts["zxid"] = .int(tree.zxid)
        facts["epoch"] = .int(tree.epoch)
        facts["node_count"] = .int(Int64(self.ensemble.znodeCount(of: tree)))
        if ask.contains(.clusterID) {
            facts["cluster_id"] = .string(tree.history == Ensemble.Tree.original ? self.cluster.id : "")
        }
        if ask.contains(.mntr), member.role == .leading {
            let voters = self.ensemble.members.filter(\.isVoter)
            facts["synced_followers"] = .int(Int64(voters.count { $0.role == .following }))
            facts["quorum_size"] = .int(Int64(voters.count))
        }
        return facts
    }

    private func addDisk(of member: Ensemble.Member, to facts: inout [String: Fact]) {
        facts["data"] = .string(member.tree == nil ? "lost" : "intact")
        facts["log_dir"] = self.inventory[member.name].map { .string($0.logDirectory) }
        facts["committed_zxid"] = self.ensemble.committed.map { .int($0) }
        if let tree = member.tree {
            facts["epoch"] = .int(tree.epoch)
            facts["zxid"] = .int(tree.zxid)
            if let gap = self.ensemble.staleElection, tree.epoch >= gap.upperBound >> 32 {
                facts["zxid_gaps"] = .strings(["\(gap.lowerBound)-\(gap.upperBound)"])
            }
            // Only the order of the histories matters.
            facts["first_record_time"] = .int(Int64(min(tree.history, 1)))
            facts["last_record_time"] = facts["first_record_time"]
        } else if member.hasFirstFiles {
            (facts["epoch"], facts["zxid"]) = (.int(0), .int(0))
        }
    }
}

extension ProbeSpecification {
    /// The probe for one of the simulated nodes' monitors.
    fileprivate var simulatedQuestion: ProbeRequest.Question {
        switch self {
        case .tcp(let port): .tcp(port: port)
        case .zookeeper(let ask): .zookeeper(ask)
        case .kafka(let ask): .kafka(ask)
        case .http, .ssh, .generic:
            preconditionFailure("a scenario's nodes have no \(self.method) monitor")
        }
    }
}

extension SimulatedProcess {
    static let silence: [String: Fact] = ["problem": .string("timed out")]

    /// The result of asking it in a protocol that it does not speak.
    fileprivate var foreignFacts: [String: Fact] {
        self.isCut ? Self.silence : ["problem": .string("it speaks another protocol")]
    }

    /// Returns the result of connecting to its port.
    ///
    /// The kernel still accepts connections for a frozen process.
    fileprivate func portFacts(isOpen: Bool) -> [String: Fact] {
        guard !self.isCut else {
            return Self.silence
        }
        var facts: [String: Fact] = ["open": .bool(isOpen), "answered": .bool(isOpen), "problem": .string("")]
        if isOpen {
            facts["latency"] = .span(Milliseconds(1))
        }
        return facts
    }
}

extension Ensemble.Member {
    fileprivate var mode: String {
        switch (self.role, self.isVoter) {
        case (.leading, _): "leader"
        case (.following, true): "follower"
        case (.following, false): "observer"
        case (.looking, _): ""
        }
    }
}
