// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import RunbookSource

/// The state of a topic's retention while a run shortens it.
struct Retention: Hashable, Sendable {
    var isShortened = false
    var isCheckPlanned = false
    var hasDeleted = false
}

/// Full disks, and the scripts that make room on them.
extension SimulatedCluster {
    /// Applies what the scenario says that a step's command does.
    mutating func applyScript(of act: Action) {
        let step = act.step.scenarioName(inPlanWithCleanup: self.hasCleanup)
        guard let script = self.scripts.first(where: { StepName($0.step.value) == step }) else {
            return
        }
        switch script.effect {
        case .freesDisk:
            if case .broker(let index) = act.target.flatMap({ self.place(of: $0) }) {
                self.freeDisk(of: index)
            }
        case .shortensRetention: self.retention.isShortened = true
        case .restoresRetention: (self.retention.isShortened, self.retention.hasDeleted) = (false, false)
        case .nothing: break
        }
        self.planRetentionCheck()
    }

    private mutating func freeDisk(of index: Int) {
        if self.group.brokers[index].isDiskFull {
            self.group.brokers[index].isDiskFull = false
            self.note("the disk of \(self.group.brokers[index].name) has free space again")
        }
    }

    /// The full brokers on which retention runs.
    ///
    /// It does not run on a dead broker or in an offline log directory.
    private var cleanableBrokers: [Int] {
        self.group.brokers.indices.filter { index in
            let broker = self.group.brokers[index]
            return broker.isDiskFull && broker.process.isReachable && broker.offlinePlacement == nil
        }
    }

    var isRetentionFutile: Bool {
        self.cleanableBrokers.isEmpty && self.group.brokers.contains(where: \.isDiskFull)
    }

    mutating func planRetentionCheck() {
        guard self.retention.isShortened, !self.retention.isCheckPlanned,
            !self.retention.hasDeleted || !self.cleanableBrokers.isEmpty
        else {
            return
        }
        self.retention.isCheckPlanned = true
        self.plan(.retentionCheck, after: self.durations.retention)
    }

    mutating func checkRetention() {
        self.retention.isCheckPlanned = false
        guard self.retention.isShortened else {
            return
        }
        let cleanable = self.cleanableBrokers
        let full = self.group.brokers.filter(\.isDiskFull).map(\.name)
        if !self.retention.hasDeleted, self.isRetentionFutile {
            let harm =
                "records were deleted needlessly: retention frees no space on \(full.abbreviatedList), because "
                + "it does not run on a stopped broker or in an offline log directory"
            self.record([], [harm])
        }
        self.retention.hasDeleted = true
        for index in cleanable {
            self.freeDisk(of: index)
        }
    }

    /// Whether a node is in the state that an answer or a command of the scenario depends on.
    func meets(_ conditions: [Scenario.NodeCondition], _ node: NodeName?) -> Bool {
        conditions.allSatisfy { condition in
            guard let place = node.flatMap({ self.place(of: $0) }) else {
                return false
            }
            let broker: BrokerGroup.Broker? =
                if case .broker(let index) = place { self.group.brokers[index] } else { nil }
            switch condition {
            case .running: return self.process(at: place).phase != .down
            case .drained: return self.process(at: place).isDrained
            case .wiped: return self.process(at: place).wasWiped
            case .down: return self.process(at: place).phase == .down
            case .diskFull: return broker?.isDiskFull ?? false
            case .directoryOffline: return broker?.offlinePlacement != nil
            case .electing:
                let controllers = self.controllers
                return controllers.voter(at: place).map { $0.isRunning && (controllers.leader == nil || !$0.votes) }
                    ?? false
            }
        }
    }
}
