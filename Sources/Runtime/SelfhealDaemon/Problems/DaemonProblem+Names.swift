// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealEngine

extension DaemonProblem {
    static let runbooks = "runbooks"
    /// A node lacks something that a runbook needs.
    static let readiness = "readiness"
    static let storeStall = "store-stall"
    static let backup = "backup"
    static let migrationBackup = "migration-backup"
    static let backupSettings = "backup-settings"
    /// A route or a login is off, because it would expose credentials or data.
    static let protection = "protection"
    static let silences = "alertmanager-silences"
    /// It has no observable end, so an operator closes it.
    static let droppedNodes = "dropped-nodes"
    static let lostRecords = "lost-records"
    static let unplannedTakeover = "unplanned-takeover"
    static let missingInstances = "missing-instances"
    static let differentInstances = "different-instances"
    /// A notification was addressed to a channel that is no longer configured.
    static let removedChannel = "removed-channel"
    static let refusedAlerts = "refused-alerts"
    static let truncatedAlerts = "truncated-alerts"
    static let alertsWithoutCluster = "alerts-without-cluster"

    static func channel(_ name: String) -> String {
        "channel-\(name)"
    }
}
