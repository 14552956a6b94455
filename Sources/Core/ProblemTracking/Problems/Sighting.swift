// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// The present state of an outage's subject, as the records of the nodes show it.
package struct Sighting {
    /// The time after which the outage pages, whatever is being done about it; a greater harm pages sooner.
    package enum Deadline {
        /// A hold has lapsed and left the node down.
        case immediate
        case pageAfter
        /// A blind monitor would have detected nothing that pages.
        case never
    }

    /// `nil` while it is serving.
    package var harm: Harm?
    /// The time since which it has had that harm.
    package var since: Instant
    package var headline: String
    /// The severity of a report before the deadline.
    package var severity: Severity
    package var deadline = Deadline.pageAfter
    package var lostService: String?
    /// Whether the probes cannot tell yet if a lost service has returned, as after a restart of the daemon.
    package var mayHideLoss = false
    /// The planned work that excuses it.
    package var excuse: String?
    /// The ended run that has left its node down.
    package var leftBy: RunID?
    /// Whether that was the purpose of the run, which is then its excuse.
    package var isIntended = false
    /// The repair that is under way or about to start, which delays the report up to the deadline.
    package var attempt: String?
    /// The run of that attempt, if it waits for its approval to start.
    package var askingRun: RunID?
    /// Whether its latest probes were good, so that it may be about to close.
    package var isRecovering = false

    package init(harm: Harm?, since: Instant, headline: String, severity: Severity) {
        (self.harm, self.since, self.headline, self.severity) = (harm, since, headline, severity)
    }
}

/// The words for a page that come from the records of the nodes and from the triggers.
package struct OutageDetails {
    /// The reason that no trigger has fired.
    package enum Inaction {
        /// A trigger's condition is true, and its hold time has not passed.
        case pending(String)
        /// The triggers wait for a node to be stable.
        case waiting(String)
        case unhandled(String)
    }

    /// The nodes by their health, as sentences without the last period.
    package var troubles = ""
    /// The hold that has left a node down.
    package var lapse: String?
    package var isLeftByRun = false
    /// The lost service, with its counts.
    package var loss: String?
    package var cause: String?
    let inaction: Inaction

    package init(_ inaction: Inaction) {
        self.inaction = inaction
    }
}
