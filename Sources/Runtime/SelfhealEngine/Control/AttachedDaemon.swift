// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunPlan
package import RunVocabulary
package import RunbookSource

/// The daemon of an engine.
package protocol AttachedDaemon: Sendable {
    /// The monitors, that of the default cluster first.
    var attachedMonitors: [any AttachedMonitor] { get }
    /// The runbooks that operators may start by name.
    var loadedRunbooks: [LoadedRunbook] { get }
    /// The health of the nodes that have been probed, by name.
    var nodeHealth: [String: HealthModel.Health] { get }
    /// The time for which this daemon has been monitoring all nodes, or `nil` before it has probed each.
    var observedPeriod: ObservedPeriod? { get }
    /// Returns the latest result of each of a node's monitors, by the monitor's name.
    func readings(of node: NodeName) -> [String: NodeReading]
    func nextRun() -> RunID
    /// Describes the latest alerts and webhooks that matched nothing, for one runbook or for all.
    func unmatchedEvents(for runbook: String?) -> [String]
    /// Writes a warning to the daemon's log.
    func warn(event: String, _ message: String)
}

/// One of the daemon's monitors.
package protocol AttachedMonitor: Sendable {
    var scope: MonitorScope { get }
    /// The ``Inventory/home`` of each cluster whose freeze stops its triggers.
    var clusterKeys: [String?] { get }
    /// Explains why runbooks did or did not start.
    ///
    /// Returns `nil` for a runbook that is not watched, or if none is.
    func explain(_ runbook: String?) async -> String?
    /// Returns the state of each watched runbook's triggers.
    func triggers() async -> [TriggerStatus]
    /// Returns the reason that an approved run must not start, or `nil`.
    func admit(_ run: RunID) async -> String?
    /// The open problems, as of at most a second ago.
    var problems: [ProblemStatus] { get }
    var waitingAlerts: Int { get }
    /// Closes a problem, or returns the reason that it stays open.
    func close(problem id: String, by person: PersonName, because reason: String) async -> String?
    /// Returns the reason that our own connectivity is suspect, or `nil`.
    func connectivityProblem() async -> String?
    /// Called once a freeze or its end is durable.
    func freezeChanged(to freeze: Freeze?, by person: PersonName)
    /// Called with all holds whenever one has changed.
    func holdsChanged(to holds: [Hold])
    /// Called when an ended run has no doubts left.
    func settled(_ run: RunID)
    /// Returns whether this exact plan is one of the watched runbooks.
    func watches(_ plan: Plan) -> Bool
    /// Submits a manual run, and returns whether the monitor accepted it.
    func submit(_ run: ManualRun) -> Bool
}

/// A runbook that the daemon has loaded.
package struct LoadedRunbook: Sendable {
    package let plan: Plan
    package let source: String
    /// The monitor that watches it, or `nil` if only operators start it.
    package let scope: MonitorScope?
    /// The cluster whose values a manual runbook has, or `nil` if they are the same in all.
    package var manualScope: MonitorScope?
    /// The only clusters in which it may be started, or `nil` for all.
    package var clusters: [String]?
    package var revision: ProjectRevision?
    /// Its own file, its scripts and the runbooks that it calls.
    package var files: [SourceFile] = []

    package init(plan: Plan, source: String, scope: MonitorScope?) {
        self.plan = plan
        self.source = source
        self.scope = scope
    }
}
