// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Determines the fault of one server, and whether the evidence suffices to repair it without an approval.
struct ServerAssessment {
    /// The usage in percent at which a start would fail; `df` rounds up.
    private static let fullDisk: Int64 = 99

    let server: KafkaObservations.Server
    let cluster: KafkaObservations
    let survey: ReplicaSurvey

    private var name: String { self.server.isSecondOnNode ? "ZooKeeper on \(self.server.name)" : self.server.name.text }
    private var replicas: ReplicaSurvey.Broker { self.survey[self.server.isBroker ? self.server.id : nil] }
    private var wasAskedToStop: Bool { !ProblemPhrase.noStopRequest.occurs(in: self.server.cause) }

    var finding: KafkaFinding? {
        guard !self.server.isUp else {
            return self.server.isBroker ? self.replicaFinding : nil
        }
        var finding = self.server.port == .refused ? self.closedPortFinding : self.runningFinding
        // Without a view, several failed brokers are assumed to have stopped some writes.
        let failed = self.cluster.servers.count { $0.isBroker && !$0.isUp }
        let refuses = self.cluster.partitions == nil ? failed > 1 : self.replicas.refusing > 0
        finding.restoresWrites =
            self.server.isBroker && (refuses || self.server.isVoter && self.cluster.hasQuorum == false)
        return finding
    }

    private var closedPortFinding: KafkaFinding {
        let (name, server) = (self.name, self.server)
        let cause = server.cause.isEmpty ? "" : ": \(server.cause)"
        switch server.service {
        case .running, .starting:
            let exit = server.lastExit.map { ": \($0)" } ?? ""
            return KafkaFinding(.starting, "\(name) is starting, and its port is still closed\(exit)")
        case .stopping: return KafkaFinding(.stopping, "\(name) is stopping")
        case .crashLoop: return KafkaFinding(.crashLoop, "\(name) is in a crash loop\(cause)")
        case .crashed, .startLimit, .stopped, .missing, nil: break
        }
        let history = self.cluster.history.risk(of: server)
        // An empty broker could be elected as a leader, and the other replicas would then be truncated to match.
        switch server.storage {
        case .empty:
            let text =
                "\(name) is down with an empty disk" + (server.storageText.isEmpty ? "" : " (\(server.storageText))")
            return KafkaFinding(.emptyDisk, text, repair: server.isBroker ? .format : nil)
        case .unknown:
            let text = "\(name) is down, and may not have its data: \(server.storageText)"
            var finding = KafkaFinding(.unknownData, text)
            finding.risks = [VoterCopies(self.cluster).risk(of: server), history].compactMap { $0 }
            return finding
        case .own, .unchecked, .unconfigured: break
        }
        // Only a leader can give a voter its log back, and until then its vote could elect a stale copy.
        if server.metadataLog == .empty, self.cluster.hasQuorum != true {
            return KafkaFinding(.emptyDisk, "\(name) is down, and its metadata log has no record")
        }
        var finding =
            switch server.service {
            case _ where server.usedPercent ?? 0 >= Self.fullDisk:
                KafkaFinding(.fullDisk, "\(name) is down, and its disk is full", repair: .freeSpace)
            case .crashed, .startLimit: KafkaFinding(.crashed, "\(name) is down\(cause)", repair: .start)
            case .stopped:
                KafkaFinding(
                    .stopped,
                    "\(name) \(self.wasAskedToStop ? "was stopped on request" : "is not running")\(cause)",
                    repair: .start
                )
            default: KafkaFinding(.down, "\(name) is down\(cause)", repair: .start)
            }
        let stale = StaleReplicas(server: server, cluster: self.cluster, survey: self.survey)
        let copies = VoterCopies(self.cluster)
        let emptyLeader = self.riskOfEmptyLeader ?? self.riskOfUncheckedLeader
        finding.risks = [copies.risk(of: server), history, emptyLeader, stale.risk].compactMap { $0 }
        let doubts = [
            finding.dataRisk ?? stale.doubt, copies.doubt(about: server), self.cluster.objection,
            server.lacksRecords ? "\(name) may not have its data: \(server.storageText)" : nil,
            self.doubtAboutCrash ?? self.doubtAboutLabels,
        ]
        let reasons = doubts.compactMap { $0 }
        finding.objection = reasons.isEmpty ? nil : (reasons + self.missingHistory).joined(separator: "; ")
        return finding
    }

    private var runningFinding: KafkaFinding {
        let (name, server) = (self.name, self.server)
        // A broker that cannot reach the quorum neither stops cleanly nor starts.
        if server.isCutOff {
            let names = self.cluster.servers.filter(\.isCutOff).map(\.name)
            let verbs = names.count == 1 ? "answers, but is" : "answer, but are"
            return KafkaFinding(.cutOff, "\(names.abbreviatedList) \(verbs) cut off from the quorum")
        }
        if server.port == .open, !server.isUnresponsive {
            let group = server.isBroker ? "the cluster does not list it as alive" : "it is not in the quorum"
            let repair: KafkaFinding.Repair? = server.isMember == false ? nil : .restart
            return KafkaFinding(.unregistered, "\(name) responds, but \(group)", repair: repair)
        }
        guard server.isBroker, server.isListed == false, server.isRunning == true else {
            return KafkaFinding(.unreachable, "\(name) does not answer, and may still be serving clients")
        }
        var finding = KafkaFinding(
            .hung,
            "\(name) runs but does not answer, and the cluster has dropped it",
            repair: .restart
        )
        finding.objection = self.objectionToRestart
        return finding
    }

    private var replicaFinding: KafkaFinding? {
        let (name, replicas) = (self.name, self.replicas)
        if replicas.offlineReplicas > 0 {
            let paths = self.server.failedDirectories.joined(separator: ", ")
            let text =
                "\(name) has \(replicas.offlineReplicas.counted("replica")) in an offline log directory"
                + (paths.isEmpty ? "" : " (\(paths))")
            return KafkaFinding(.offlineDirectory, text)
        }
        if self.server.id.map(self.survey.isSickLeader) == true {
            let followers = self.cluster.servers.filter { $0.isBroker && $0.id.map(replicas.dropped.contains) == true }
            let text =
                "\(name) has dropped its followers \(followers.map(\.name).abbreviatedList), which keep up with the other "
                + "leaders; writes are refused on \(replicas.refusingAsLeader.counted("partition")) that it leads"
            return KafkaFinding(.sickLeader, text, repair: .restart)
        }
        return replicas.lagsUnder.allSatisfy(self.survey.isSickLeader)
            ? nil : KafkaFinding(.lagging, "\(name) has replicas out of sync")
    }

    // MARK: Evidence

    private var riskOfEmptyLeader: DataRisk? {
        let mayLead = self.cluster.partitions == nil || self.server.id == nil || self.replicas.hasLastCopy
        guard self.server.lacksRecords, mayLead, self.cluster.servers.count(where: \.isBroker) > 1 else {
            return nil
        }
        let explanation = "\(self.name) could lead partitions whose records it no longer has"
        return DataRisk(.emptyLeader, to: [self.server.name.text], because: explanation)
    }

    private var riskOfUncheckedLeader: DataRisk? {
        let brokers = self.cluster.servers.filter(\.isBroker)
        let mayLead = self.replicas.hasNoSuccessor || !brokers.contains { $0.port == .open }
        guard self.server.storage == .unchecked || self.server.hasUnreadLogs, mayLead, brokers.count > 1 else {
            return nil
        }
        let reason =
            self.server.hasUnreadLogs
            ? "its logs could not be read" : "its disk cannot be checked without the label 'log_dirs'"
        let explanation = "\(self.name) could lead partitions, and \(reason)"
        return DataRisk(.emptyLeader, to: [self.server.name.text], because: explanation)
    }

    /// It is no reason to ask, but an approver must know what was not compared.
    private var missingHistory: [String] {
        let hasUnreadVoter = self.cluster.servers.contains { $0.isVoter && !$0.hasRecords && !$0.isEmpty }
        guard self.server.isVoter, self.cluster.hasQuorum == false, self.cluster.lacksHistory, hasUnreadVoter else {
            return []
        }
        return ["no daemon has stored what the quorum had committed, so the readable disks may be stale"]
    }

    private var doubtAboutLabels: String? {
        self.server.storage == .own ? nil : "the data of \(self.name) cannot be checked without the label 'log_dirs'"
    }

    private var doubtAboutCrash: String? {
        switch self.server.service {
        case .crashed: nil
        case .stopped where self.wasAskedToStop:
            "\(self.name) was stopped on request, so an operator may be working on it"
        case .stopped: "\(self.name) is not running, but was not seen to crash"
        case .startLimit: "\(self.name) has crashed so often that its service manager has given up"
        default: "the service manager of \(self.name) does not say whether it crashed or was stopped"
        }
    }

    private var objectionToRestart: String? {
        guard self.server.service == .running, self.server.hasServed else {
            return "this process of \(self.name) was not seen serving, so it may be recovering its logs"
        }
        let voters = self.cluster.servers.filter(\.isVoter)
        let others = voters.count { $0.name != self.server.name && $0.isUp && $0.isListed == true }
        guard self.cluster.hasQuorum == true, !self.server.isVoter || others * 2 > voters.count else {
            return "the quorum is not known to hold without \(self.name)"
        }
        guard self.cluster.partitions != nil, self.server.id != nil else {
            return "the partitions of \(self.name) are not known to have other leaders"
        }
        return self.cluster.objection
            ?? self.replicas.leaderless.map { "no broker other than \(self.name) can lead \($0)" }
    }
}
