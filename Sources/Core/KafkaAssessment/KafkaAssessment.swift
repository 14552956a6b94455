// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// The faults of a Kafka cluster, their least harmful repairs, and the order in which they are repaired.
package struct KafkaAssessment: Hashable, Sendable {
    /// The most basic fault; the faults after it are its effects, or must wait for its repair.
    package enum Focus: String, Sendable {
        /// ZooKeeper or the controllers have no leader, and no start of a broker restores it.
        case quorum
        /// Brokers must be started together.
        case brokers
        /// Brokers have faults that are repaired one by one.
        case nodes
        /// Partitions have no leader, and no broker's start gives them one.
        case offline
        /// Replicas are out of sync on brokers that serve.
        case replicas
    }

    package let observations: KafkaObservations
    package private(set) var findings: [NodeName: KafkaFinding] = [:]
    /// The findings about the ZooKeeper members on the nodes of brokers.
    private(set) var secondFindings: [NodeName: KafkaFinding] = [:]
    package private(set) var focus: Focus?
    /// The brokers to start: those that restore writes first, and among them the voters and the last copies.
    ///
    /// A start that risks data comes after all that do not, and a shorter log after a longer one. A voter that needs a
    /// backup is left out, because it is started alone.
    package private(set) var startOrder: [NodeName] = []
    /// The ids of brokers that the cluster has and the inventory lacks.
    package let unknownBrokers: [Int32]

    package init(_ observations: KafkaObservations) {
        self.observations = observations
        let brokers = observations.servers.filter(\.isBroker)
        let ids = brokers.compactMap(\.id)
        self.unknownBrokers = ids.count == brokers.count ? observations.brokerIDs.subtracting(ids).sorted() : []
        let survey = ReplicaSurvey(observations)
        for server in observations.servers {
            self[server] = ServerAssessment(server: server, cluster: observations, survey: survey).finding
        }
        if !VoterCopies(observations).allowStarts {
            for server in observations.servers where server.isVoter && self[server]?.repair == .start {
                self[server]?.repair = nil
            }
        }
        self.focus = self.focus(of: brokers, survey)
        for server in observations.servers where self.mustWait(server, survey) {
            self[server]?.repair = nil
        }
        let turns = Dictionary(zip(self.compareLogs(of: brokers), 0...)) { first, _ in first }
        for server in observations.servers where server.port == .refused {
            if let risk = observations.history.riskOutOfTurn(of: server, in: observations) {
                self[server]?.riskOutOfTurn = risk
            }
        }
        let findings = self.findings
        // A broker that waits for a risky start comes after it.
        let firstRisky = findings.values.filter { $0.repair == .start && $0.dataRisk != nil }.map(\.startGroup).min()
        func rank(_ server: KafkaObservations.Server) -> (Int, Int, Int, Int) {
            let (finding, group) = (findings[server.name], findings[server.name]?.startGroup ?? 0)
            let isRisky = finding?.dataRisk != nil || group > firstRisky ?? group
            let urgency = (server.isVoter ? 0 : 2) + (survey[server.id].hasLastCopy ? 0 : 1)
            let (risk, turn) = (isRisky ? 1 : 0, turns[server.name] ?? 0)
            return finding?.restoresWrites == true ? (risk, group, urgency, turn) : (risk, .max, 0, turn)
        }
        self.startOrder = brokers.filter {
            findings[$0.name]?.repair == .start && findings[$0.name]?.needsBackup == false
        }
        .sorted { rank($0) < rank($1) }.map(\.name)
    }

    /// Lets the brokers with shorter logs wait for those with longer ones, and adds the risks that no order avoids.
    ///
    /// Returns the brokers to start, the longest logs first, and otherwise by name.
    private mutating func compareLogs(of brokers: [KafkaObservations.Server]) -> [NodeName] {
        let logs = BrokerLogs(self.observations)
        for broker in brokers where broker.port == .refused && self[broker]?.kind.isRunning == false {
            self[broker]?.riskOutOfTurn = logs.risk(of: broker.name)
            let isNeeded = broker.isVoter && self.observations.hasQuorum == false
            let isAwaiting = logs.holders(for: broker.name).contains { self.findings[$0]?.kind == .starting }
            if isAwaiting, !isNeeded, self[broker]?.repair == .start { self[broker]?.repair = nil }
        }
        let startable = brokers.map(\.name).filter { self.findings[$0]?.repair == .start }
        let groups = logs.groups(of: startable)
        for (number, group) in groups.enumerated() {
            for (name, risk) in group {
                self.findings[name]?.startGroup = number
                if let risk { self.findings[name]?.add(risk) }
                if number == 0 { self.findings[name]?.riskOutOfTurn = nil }
            }
        }
        return groups.joined().map(\.name)
    }

    private(set) subscript(server: KafkaObservations.Server) -> KafkaFinding? {
        get { (server.isSecondOnNode ? self.secondFindings : self.findings)[server.name] }
        set {
            if server.isSecondOnNode {
                self.secondFindings[server.name] = newValue
            } else {
                self.findings[server.name] = newValue
            }
        }
    }

    /// Returns the finding of a node, which may be both a broker and a ZooKeeper member.
    package func finding(of name: NodeName, preferringMember: Bool) -> KafkaFinding? {
        let isMember = preferringMember && self.observations.servers.contains { $0.isSecondOnNode && $0.name == name }
        return (isMember ? self.secondFindings : self.findings)[name]
    }

    private func focus(of brokers: [KafkaObservations.Server], _ survey: ReplicaSurvey) -> Focus? {
        let found = brokers.compactMap { self.findings[$0.name] }
        let failed = found.filter { !$0.kind.isServing }
        let startable = found.count { $0.repair == .start }
        if self.observations.hasQuorum == false {
            return brokers.contains { $0.isVoter && self.findings[$0.name]?.repair == .start } ? .brokers : .quorum
        }
        if startable > 1 || startable == 1 && failed.count > 1 && failed.count * 3 > brokers.count {
            return .brokers
        }
        if survey.hasOfflinePartition, failed.allSatisfy({ $0.kind == .emptyDisk }) {
            return .offline
        }
        if !failed.isEmpty || found.contains(where: { $0.kind == .sickLeader }) {
            return .nodes
        }
        return found.isEmpty ? nil : .replicas
    }

    /// Whether a server's repair would fail, or would risk something that the repair of another fault keeps.
    private func mustWait(_ server: KafkaObservations.Server, _ survey: ReplicaSurvey) -> Bool {
        var hasOtherFault: Bool {
            self.observations.servers.contains { $0.isBroker && !$0.isUp && $0.name != server.name }
        }
        switch self[server]?.repair {
        case .start: return server.isBroker && self.focus == .quorum
        case .restart: return self.observations.hasQuorum == false || server.isBroker && hasOtherFault
        case .format: return self.focus != .nodes || self.observations.partitions == nil || hasOtherFault
        case .freeSpace, nil: return false
        }
    }
}
