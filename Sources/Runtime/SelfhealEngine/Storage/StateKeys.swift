// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunStorage
import RunVocabulary

/// Everything that the engine stores besides runs and alerts.
///
/// The names and formats are part of the store's format, and never change.
enum StateKeys {
    static let freeze = StateKey<Freeze>(json: "freeze")
    /// The last time, in Unix milliseconds, at which a daemon was monitoring.
    static let watchedUntil = StateKey<Int64>(rebuildableJSON: "watched_until")
    static let conditions = StateKey<[String: ConditionSnapshot]>(rebuildableJSON: "conditions")
    /// The names of the nodes in the configuration that was loaded last.
    static let watchedNodes = StateKey<[String]>(rebuildableJSON: "watched_nodes")
    /// The name under which hosts keep this store's receipts.
    static let receiptFamily = StateKey(text: "receipts family")

    static func decisions(on runbook: String) -> StateKey<[Decision]> {
        StateKey(rebuildableJSON: "decisions/\(runbook)")
    }

    /// The id of the run that took a lock last.
    static func holder(of lock: PlanLock) -> StateKey<String> {
        StateKey(text: "lock/\(lock.name)")
    }

    /// The time, in Unix milliseconds, at which old receipts were last deleted from a host.
    static func lastSweep(at place: String) -> StateKey<Int64> {
        StateKey(rebuildableJSON: self.shortened("swept at \(place)", prefix: "swept"))
    }

    /// The receipt directory that a run found on a host; a key that had to be shortened is not pruned with the run.
    static func incarnation(of run: RunID, at place: String) -> StateKey<String> {
        StateKey(text: self.shortened(StoreSetting.prefix(ofRun: run.text) + place, prefix: "receipts"))
    }

    private static func shortened(_ name: String, prefix: String) -> String {
        name.utf8.count > JournalLimits.identifierBytes ? "\(prefix) \(ContentDigest(of: Array(name.utf8)))" : name
    }
}
