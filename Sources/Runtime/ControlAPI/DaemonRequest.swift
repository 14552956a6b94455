// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A request about the engine as a whole.
package enum DaemonRequest: Hashable, Sendable, Codable {
    case freeze(because: String)
    case unfreeze
    /// Asks why a runbook did or did not start; `nil` asks about every watched runbook.
    case why(runbook: String?)
}

/// Somebody wants to read the log of the engine that runs.
package struct LogRequest: Hashable, Sendable, Codable {
    /// How many of the newest lines.
    package var logLines: Int
    /// Whether those that come are wanted, too.
    package var isFollowing: Bool

    package init(logLines: Int, isFollowing: Bool) {
        self.logLines = logLines
        self.isFollowing = isFollowing
    }
}
