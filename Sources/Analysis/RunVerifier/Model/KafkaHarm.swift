// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Finds the actions and probes that harm Kafka in the real state of the cluster.
///
/// A fault between a check and an action, or a wrong answer, can defeat any runbook. So these findings count only on paths without either.
struct KafkaHarm: Sendable {
    private let rules: ClusterModel
    /// The properties that apply to the plan.
    let properties: [Property]

    init(_ binding: RunBinding, _ rules: ClusterModel) {
        self.rules = rules
        let brokers = rules.brokers.map(rules.name)
        let takesBrokersDown = PlanPreview(of: binding).steps.contains { step in
            step.state.action.acting?.effect.takesDown ?? false
                && step.targets?.candidates.contains(where: brokers.contains) ?? false
        }
        let hasQuorum = !rules.members.isEmpty || !rules.controllers.isEmpty
        let checksWrites =
            takesBrokersDown && hasQuorum && !binding.plan.isForMassFailure || rules.has(.describesConfigsWithoutQuorum)
        self.properties =
            (checksWrites ? [.writesAreNotStoppedByUs] : [])
            + (rules.kafka.fullDisk == nil ? [] : [.retentionFreesSpace])
            + (rules.kafka.hasRestoredVoters || rules.kafka.hasShortLogs ? [.committedRecordsAreKept] : [])
    }

    /// The harm of a move that sends an action or answers a probe.
    func findings(
        of move: Move,
        by runState: @autoclosure () -> RunSearchState,
        in clusterState: AbstractCluster
    ) -> [Finding] {
        switch move {
        case .began(let ask):
            let act = runState().asks[ask].act
            return [
                act.flatMap { self.stoppedWrites($0, clusterState) },
                act.flatMap { self.futileRetention($0, clusterState) },
                act.flatMap { self.discardedRecords($0, isApproved: runState().memory.isApproved, clusterState) },
            ]
            .compactMap { $0 }
        case .answer(let ask, _, _) where self.rules.has(.describesConfigsWithoutQuorum):
            guard case .visibility(_, let order) = runState().asks[ask] else {
                return []
            }
            return self.blockedThread(order, clusterState).map { [$0] } ?? []
        default: return []
        }
    }

    private func stoppedWrites(_ act: Action, _ clusterState: AbstractCluster) -> Finding? {
        let effect = act.effectOnNode(in: self.rules.inventory)
        guard self.properties.contains(.writesAreNotStoppedByUs), !self.rules.hasLeaders(clusterState),
            effect == .restarts || effect == .stops && !self.rules.controllers.isEmpty,
            let index = act.target.flatMap(self.rules.index), self.rules.kinds[index] == .broker,
            clusterState[index].isReachable, clusterState[index].isListed,
            self.rules.partitions.contains(where: { $0.inSync(clusterState).contains(index) })
        else {
            return nil
        }
        let text = "\(self.rules.name(index)) is stopped without a quorum: it stays in every ISR, so writes fail"
        return Finding(property: .writesAreNotStoppedByUs, text: text)
    }

    /// A stale voter may complete a majority only beside a running one that has the records, or after an approval.
    private func discardedRecords(
        _ act: Action,
        isApproved: @autoclosure () -> Bool,
        _ clusterState: AbstractCluster
    ) -> Finding? {
        guard self.properties.contains(.committedRecordsAreKept),
            [.starts, .restarts].contains(act.effectOnNode(in: self.rules.inventory)),
            let index = act.target.flatMap(self.rules.index), clusterState[index].phase == .down,
            self.lacksCommitted(index, clusterState)
        else {
            return nil
        }
        let name = self.rules.name(index)
        let isWhole = { (other: Int) in !clusterState[other].isCut && !self.lacksCommitted(other, clusterState) }
        guard self.rules.kinds[index] != .broker else {
            let contested = self.rules.partitions.map { $0.inSync(clusterState) }.filter { inSync in
                inSync.contains(index) && !inSync.contains { clusterState[$0].isReachable }
            }
            return contested.joined().first(where: isWhole).map {
                let text =
                    "\(name) is started with a short log, and can lead before \(self.rules.name($0)), which has every record"
                return Finding(property: .committedRecordsAreKept, text: text)
            }
        }
        let voters =
            self.rules.kinds[index] == .member ? self.rules.members.filter(self.rules.isVoter) : self.rules.controllers
        let electors = voters.filter { $0 == index || clusterState[$0].phase != .down && !clusterState[$0].isCut }
        guard !self.rules.hasLeaders(clusterState), electors.count * 2 > voters.count,
            !electors.contains(where: isWhole),
            !isApproved()
        else {
            return nil
        }
        let text =
            "\(name) is started without an approval, and completes a majority that lacks committed records"
        return Finding(property: .committedRecordsAreKept, text: text)
    }

    private func lacksCommitted(_ index: Int, _ clusterState: AbstractCluster) -> Bool {
        let node = clusterState[index]
        guard self.rules.kinds[index] == .member else {
            return node.lacksCommitted || self.rules.keepsLog(index) && node.isEmptied
        }
        return node.content < NodeState.wholeContent
    }

    private func futileRetention(_ act: Action, _ clusterState: AbstractCluster) -> Finding? {
        let full = self.rules.brokers.filter { clusterState[$0].isDiskFull }
        guard !full.isEmpty, act.shortensRetention,
            !full.contains(where: { clusterState[$0].isReachable && !clusterState[$0].hasOfflineDirectory })
        else {
            return nil
        }
        let text =
            "records are deleted needlessly: retention frees no space on "
            + "\(full.map(self.rules.name).abbreviatedList), because it does not run on a stopped broker or in an "
            + "offline log directory"
        return Finding(property: .retentionFreesSpace, text: text)
    }

    private func blockedThread(_ order: ProbeRequest, _ clusterState: AbstractCluster) -> Finding? {
        guard case .kafka(let asked) = order.question, asked.contains(.replication), self.rules.usesZooKeeper,
            !self.rules.hasLeaders(clusterState),
            let index = order.targets.compactMap(self.rules.index).first(where: {
                self.rules.kinds[$0] == .broker && clusterState[$0].isReachable
            })
        else {
            return nil
        }
        let text = "the probe blocks a request handler thread of \(self.rules.name(index)) until ZooKeeper is back"
        return Finding(property: .writesAreNotStoppedByUs, text: text)
    }
}

extension Action {
    /// Whether it is a command that can lose data and names a retention setting, such as `retention.ms`.
    var shortensRetention: Bool {
        guard self.effectClass == .movesData else {
            return false
        }
        return switch self.command {
        case .arguments(let words): words.contains { $0.contains("retention.") }
        case .script(let text, _): text.contains("retention.")
        case .request: false
        }
    }
}
