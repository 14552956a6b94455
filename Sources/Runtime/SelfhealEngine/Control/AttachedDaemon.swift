// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunPlan
package import RunVocabulary

/// The callbacks through which an engine talks to its daemon.
package struct AttachedDaemon: Sendable {
    /// Explains why runbooks did or did not start.
    ///
    /// Returns `nil` for a runbook that is not watched, or if none is.
    let explain: @Sendable (_ runbook: String?) async -> String?
    /// Returns the reason that an approved run must not start, or `nil`.
    let admit: @Sendable (RunID) async -> String?
    /// Returns the reason that our own connectivity is suspect, or `nil`.
    let connectivityProblem: @Sendable () async -> String?
    /// Called once a freeze or its end is durable.
    let changed: @Sendable (Freeze?, PersonName) -> Void
    /// Called when an ended run has no doubts left.
    let settled: @Sendable (RunID) -> Void
    /// Whether this exact plan is one of the watched runbooks.
    let watches: @Sendable (Plan) -> Bool
    let nextRun: @Sendable () -> RunID
    /// Submits a manual run, and returns whether the daemon accepted it.
    let execute: @Sendable (ManualRun) -> Bool

    /// Returns the homes of the clusters whose freezes stop its triggers.
    package var homes: @Sendable () -> [String?] = { [nil] }
    /// Returns the runbooks that operators may start by name, for all monitors.
    package var runbooks: @Sendable () -> [LoadedRunbook] = { [] }
    /// Returns the health of the nodes that have been probed, by name, for all monitors.
    package var health: @Sendable () -> [String: HealthModel.Health] = { [:] }

    package init(
        explain: @escaping @Sendable (_ runbook: String?) async -> String?,
        admit: @escaping @Sendable (RunID) async -> String?,
        connectivityProblem: @escaping @Sendable () async -> String?,
        changed: @escaping @Sendable (Freeze?, PersonName) -> Void,
        settled: @escaping @Sendable (RunID) -> Void,
        watches: @escaping @Sendable (Plan) -> Bool,
        nextRun: @escaping @Sendable () -> RunID,
        execute: @escaping @Sendable (ManualRun) -> Bool
    ) {
        self.explain = explain
        self.admit = admit
        self.connectivityProblem = connectivityProblem
        self.changed = changed
        self.settled = settled
        self.watches = watches
        self.nextRun = nextRun
        self.execute = execute
    }
}

/// A runbook that the daemon has loaded.
package struct LoadedRunbook: Sendable {
    package let plan: Plan
    package let source: String
    /// The monitor that watches it, or `nil` if only operators start it.
    package let scope: MonitorScope?

    package init(plan: Plan, source: String, scope: MonitorScope?) {
        self.plan = plan
        self.source = source
        self.scope = scope
    }
}
