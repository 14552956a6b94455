// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ProblemTracking
package import RunVocabulary

/// An open problem, as operators see it.
package struct ProblemStatus: Hashable, Sendable {
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// It is too young to need a run or a notification, or the effect of a run is being checked.
        case pending = "pending"
        case running = "running"
        /// A run will start after another run or at a known time, or a maintenance window silences it.
        case delayed = "delayed"
        /// Nothing happens until an operator acts.
        case needsOperator = "needs_operator"
    }

    package let id: String
    package let key: Problem.Key
    package let incident: String
    package let severity: Severity
    /// The harm of its outages, or `nil` if it has none or they are excused.
    package let harm: Harm?
    /// Whether it is being escalated, if a policy covers it.
    package let isEscalated: Bool
    package let since: Instant
    package let summary: String
    package let nodes: [NodeName]
    package let state: State
    /// The work in progress, or the reason that there is none.
    package let detail: String
    /// The unfinished run that works on it, or else the latest one.
    package let run: RunID?

    /// Whether `selfheal close` accepts it.
    package let isClosable: Bool
    /// The id that its pages name, which may be that of another problem of its incident.
    let pageID: String?

    /// The incident of the attempt whose repair its run has tried manually.
    var repeatedIncident: String?
    /// The title of its runbook, if that is known.
    package internal(set) var title: String?
    /// The subjects and the harm of all outages of its incident.
    package internal(set) var headline: String?
    /// The cause of its outage, as a sentence without its period.
    package internal(set) var cause: String?
    /// The latest run, unless another one is at work or waits to start.
    package internal(set) var ending: Work.EndedRun?
    package internal(set) var left = LeftNodeStates()
    /// The parameters with which an operator can start its runbook for its outage, or `nil` if it has no such repair.
    package internal(set) var repair: [String: String]?
    /// The parameters of the queued start that closing it would drop, or `nil` if none waits.
    package internal(set) var waitingStart: [String: String]?

    /// The incident under which it is listed, although a manual run has pages of its own.
    package var listedIncident: String { self.repeatedIncident ?? self.incident }

    /// Returns its summary, and the start that is dropped when an operator closes it.
    package func closingSummary(in cluster: String?) -> String {
        guard let values = self.waitingStart, let runbook = self.key.runbook else {
            return self.summary
        }
        let words =
            ["selfheal", "run", runbook] + (cluster.map { ["--cluster", $0] } ?? [])
            + values.sorted { $0.key < $1.key }.flatMap { ["--param", "\($0)=\($1)"] }
        return "\(self.summary)\nIts waiting run of '\(runbook)' is dropped, and will not start. "
            + "To start it manually: \(words.map(ShellWords.quote).joined(separator: " ").printable)"
    }

    package func isNamed(_ name: String) -> Bool {
        self.id == name || self.pageID == name
    }
}
