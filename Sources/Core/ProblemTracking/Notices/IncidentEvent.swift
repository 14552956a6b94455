// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunVocabulary

/// A fact about an incident, as the monitor or a run states it, without a message or a channel.
package enum IncidentEvent {
    /// The run that a trigger asks for.
    package struct Start {
        let runbook: String
        /// The severity of its runbook.
        let severity: Severity
        /// The failing nodes as sentences, and the trigger's values.
        let troubles: String
        let trigger: String
        package var isJob = false
        package var hasDownNode = false
        /// The cause of its outage and the last run for it, or `nil` if it is about no outage.
        package var history: IncidentHistory?

        package init(of runbook: String, _ severity: Severity, troubles: String, trigger: String) {
            (self.runbook, self.severity, self.troubles, self.trigger) = (runbook, severity, troubles, trigger)
        }
    }

    // Outages

    /// An outage is due; it is overdue if nothing works on it, or the work has outlasted `page_after`.
    case outage(Briefing, Severity, isOverdue: Bool)
    case flapping(String)
    case recovered(String)
    /// The last outage of an incident is over, and only the work of a run that ended early remains.
    case workRemains(Work.EndedRun, runbook: String, observation: String, history: String?)

    // Triggers

    case startWaits(Start, reason: String, isBrief: Bool)
    case startRefused(Start, reason: String)
    case startFailed(runbook: String, reason: String)
    case startObserved(Start, plan: String?)
    case startsSuspended(runbook: String, reason: String, request: String?)
    case triggersUnknown(list: String, troubles: String, Severity)
    case alertExpired(runbook: String, reason: String)
    case jobSkipped(job: String, reason: String, isLoss: Bool)

    // Runs, as the monitor sees them

    case slotFree(RunID, reservedFor: Milliseconds)
    case causeOver(RunID, runbook: String, observation: String)
    case withdrawn(RunID, runbook: String, reason: String)
    case inDoubt(RunID, Briefing)
    case interrupted(RunID, reason: String, request: String?)
    /// A run has ended, and its trigger is still in this state.
    case unhelped(Work.EndedRun, runbook: String, state: String, troubles: String, cause: String? = nil)

    // Runs, as their journals show them

    case refused(RunIncident, reason: String)
    /// A `notify` step, or the report of a called runbook.
    case authored(Notice)
    case reported(RunIncident, Notice)
    case asked(RunIncident, Gate)
    case gateClosed(RunIncident, StepKey, isApproval: Bool, ending: String, isAnswered: Bool)
    case paused(RunIncident, PauseReport, for: Milliseconds)
    case slow(RunIncident, StepKey, reason: String, Severity)
    case cleanupFailed(RunIncident, StepKey, reason: String, channels: [String])
    case failed(RunIncident, RunOutcome)
    case ended(RunIncident, RunOutcome)

    // The daemon

    case trouble(String, Severity)
    case heartbeat(String)
}
