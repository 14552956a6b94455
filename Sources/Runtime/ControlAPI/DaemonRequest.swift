// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A request about the engine as a whole.
package enum DaemonRequest: Hashable, Sendable, Codable {
    /// Freezes the cluster with this name or key, or all clusters for `nil`.
    case freeze(because: String, cluster: String? = nil)
    /// Lifts the freezes of all clusters: the operator's and the daemon's.
    case unfreeze
    /// Lifts the freeze of one cluster.
    case unfreezeCluster(String)
    /// Asks why a runbook did or did not start; `nil` asks about every watched runbook.
    case why(runbook: String?, cluster: String? = nil)
    /// Asks for the open problems and the state of one cluster, or of all for `nil`.
    case status(cluster: String? = nil)
    /// Closes a problem whose end the daemon cannot observe.
    case closeProblem(String, because: String)
    case maintenance(MaintenanceRequest)
    case debug(DebugRequest)
}

/// A request to read the running engine's log.
package struct LogRequest: Hashable, Sendable, Codable {
    /// The number of newest lines to return.
    package var logLines: Int
    /// Whether to follow new lines.
    package var isFollowing: Bool

    package init(logLines: Int, isFollowing: Bool) {
        self.logLines = logLines
        self.isFollowing = isFollowing
    }
}
