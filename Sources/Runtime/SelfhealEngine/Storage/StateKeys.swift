// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import KafkaAssessment
import Monitoring
import ProblemTracking
import RootCauses
import RunPlan
import RunStorage
import RunVocabulary

/// Everything that the engine stores besides runs and alerts; the control service adds its own keys.
///
/// The names and formats are part of the store's format, and change only with a ``StateMigration``.
package enum StateKeys {
    /// The version of the state's shapes; it is absent until the first ``StateMigration``.
    static let format = StateKey<Int>(rebuildableJSON: "state format")

    /// Set once every readable run has its decisions.
    static let hasAllDecisions = StateKey<Bool>(rebuildableJSON: "runs converted")

    /// The freezes of all clusters, oldest first.
    static let freeze = StateKey<[Freeze]>(json: "freeze", migrate: OldState.freezes)
    /// The freezes of single clusters, by the cluster's home; that of the default cluster has the empty key.
    static let clusterFreezes = StateKey<[String: Freeze]>(json: "cluster freezes")
    /// The homes of the clusters that the last daemon monitored, without the default one.
    static let watchedClusters = StateKey<[String]>(rebuildableJSON: "watched clusters")
    /// The holds of operators and of ended runs.
    static let holds = StateKey<[Hold]>(json: "holds")
    /// The nodes that ended runs have left drained.
    static let drains = StateKey<[Hold]>(json: "drains")
    /// The name under which hosts keep this store's receipts.
    static let receiptFamily = StateKey(text: "receipts family")

    /// The audit log's Merkle tree at the last checkpoint.
    static let auditTree = StateKey<MerkleTree>(json: "audit tree")
    static let auditPrunedThrough = StateKey<Int64>(json: "audit pruned through")

    static let backups = StateKey<BackupState>(rebuildableJSON: "backups")
    /// The time, in Unix milliseconds, at which the store was last restored from a backup.
    static let restoredAt = StateKey<Int64>(rebuildableJSON: "restored at")

    static let observedPeriods = StateKey<[ObservedPeriod]>(rebuildableJSON: "observed periods")

    static func nodeHistory(_ bucket: Int) -> StateKey<NodeHistoryBucket> {
        StateKey(rebuildableJSON: "node history \(bucket)")
    }

    /// No host has this name, and the key is pruned with the run.
    static func historyLoss(ofRun run: String) -> StateKey<HistoryLoss> {
        StateKey(json: self.shortened(StoreSetting.prefix(ofRun: run) + "(history loss)", prefix: "history loss"))
    }

    /// The reason that a trigger started a run; no host has this name, and the key is pruned with the run.
    static func cause(ofRun run: String) -> StateKey<String> {
        StateKey(text: self.shortened(StoreSetting.prefix(ofRun: run) + "(cause)", prefix: "cause"))
    }

    /// The id of the run that retries a run; no host has this name, and the key is pruned with the run.
    static func retry(ofRun run: String) -> StateKey<String> {
        StateKey(
            text: self.shortened(StoreSetting.prefix(ofRun: run) + StoreSetting.LateKey.retry.rawValue, prefix: "retry")
        )
    }

    /// The reason that a request must start again, until it has; no host has this name, and the key is pruned with the run.
    static func restart(ofRun run: String) -> StateKey<String> {
        StateKey(
            text: self.shortened(
                StoreSetting.prefix(ofRun: run) + StoreSetting.LateKey.restart.rawValue,
                prefix: "restart"
            )
        )
    }

    /// The id of the run as which a request has started again; no host has this name, and the key is pruned with the run.
    static func successor(ofRun run: String) -> StateKey<String> {
        StateKey(
            text: self.shortened(
                StoreSetting.prefix(ofRun: run) + StoreSetting.LateKey.successor.rawValue,
                prefix: "successor"
            )
        )
    }

    /// The diagnosis of a triggered run; no host has this name, and the key is pruned with the run.
    static func diagnosis(ofRun run: String) -> StateKey<Diagnosis> {
        StateKey(rebuildableJSON: self.shortened(StoreSetting.prefix(ofRun: run) + "(diagnosis)", prefix: "diagnosis"))
    }

    /// The last time, in Unix milliseconds, at which a daemon was monitoring.
    static func watchedUntil(_ scope: MonitorScope) -> StateKey<Int64> {
        StateKey(rebuildableJSON: scope.stored("watched_until"))
    }

    static func conditions(_ scope: MonitorScope) -> StateKey<[String: ConditionSnapshot]> {
        StateKey(rebuildableJSON: scope.stored("conditions"))
    }

    static func nodes(_ scope: MonitorScope) -> StateKey<StoredNodes> {
        StateKey(rebuildableJSON: scope.stored("nodes"))
    }

    static func problems(_ scope: MonitorScope) -> StateKey<ProblemSnapshot> {
        StateKey(rebuildableJSON: scope.stored("problems"), migrate: OldState.problems)
    }

    static func closedProblems(_ scope: MonitorScope) -> StateKey<ProblemLog> {
        StateKey(rebuildableJSON: scope.stored("closed_problems"))
    }

    /// The names of a cluster's nodes in the configuration that was loaded last.
    static func watchedNodes(_ scope: MonitorScope) -> StateKey<[String]> {
        StateKey(rebuildableJSON: scope.stored("watched_nodes"))
    }

    static func decisions(on runbook: String, _ scope: MonitorScope) -> StateKey<[Decision]> {
        StateKey(rebuildableJSON: self.shortened("decisions/\(scope.stored(runbook))", prefix: "decisions"))
    }

    /// The firings that started no run because of `autonomy: observe`, oldest first.
    static func observedFirings(_ scope: MonitorScope) -> StateKey<[Decision]> {
        StateKey(rebuildableJSON: scope.stored("observed_firings"))
    }

    /// No host has this name, and the key is pruned with the run.
    static func clusters(ofRun run: String) -> StateKey<RunClusters> {
        StateKey(json: self.shortened(StoreSetting.prefix(ofRun: run) + "(clusters)", prefix: "clusters"))
    }

    static func history(ofQuorum name: String) -> StateKey<QuorumHistory> {
        StateKey(rebuildableJSON: self.shortened("quorum/\(name)", prefix: "quorum"))
    }

    static func history(ofPartitions name: String) -> StateKey<PartitionHistory> {
        StateKey(rebuildableJSON: self.shortened("partitions/\(name)", prefix: "partitions"))
    }

    /// The id of the run that took a lock last.
    static func holder(of lock: PlanLock) -> StateKey<String> {
        StateKey(text: self.shortened("lock/\(lock.name)", prefix: "lock"))
    }

    static func yields(of lock: PlanLock) -> StateKey<LockYields> {
        StateKey(json: self.shortened("yielded/\(lock.name)", prefix: "yielded"))
    }

    /// The time, in Unix milliseconds, at which old receipts were last deleted from a host.
    static func lastSweep(at place: String) -> StateKey<Int64> {
        StateKey(rebuildableJSON: self.shortened("swept at \(place)", prefix: "swept"))
    }

    /// The receipt directory that a run found on a host; a key that had to be shortened is not pruned with the run.
    static func incarnation(of run: RunID, at place: String) -> StateKey<String> {
        StateKey(text: self.shortened(StoreSetting.prefix(ofRun: run.text) + place, prefix: "receipts"))
    }

    /// One of a run's secret outputs, which are numbered from 0 without a gap; the key is pruned with the run.
    static func secretOutputs(_ number: Int, of run: RunID) -> StateKey<StoredSecrets.Row> {
        StateKey(json: self.shortened(StoreSetting.prefix(ofRun: run.text) + "(secret \(number))", prefix: "secret"))
    }

    /// The digest keeps the key short, so that it is pruned with the run.
    static func eviction(of pod: PodName, in step: StepKey, of run: RunID) -> StateKey<EvictionRecord> {
        let digest = "\(ContentDigest(of: Array("\(step.text) \(pod)".utf8)))".suffix(32)
        let name = StoreSetting.prefix(ofRun: run.text) + "(eviction \(digest))"
        return StateKey(json: self.shortened(name, prefix: "eviction"))
    }

    private static func shortened(_ name: String, prefix: String) -> String {
        name.utf8.count > JournalLimits.identifierBytes ? "\(prefix) \(ContentDigest(of: Array(name.utf8)))" : name
    }
}
