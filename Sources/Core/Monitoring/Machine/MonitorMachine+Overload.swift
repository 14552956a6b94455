// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Reports the probes that the daemon could not send as its own problem, because they say nothing about their nodes.
extension MonitorMachine {
    /// A period in which the daemon has had no socket, thread or time for some probes.
    struct Overload: Hashable, Sendable {
        let since: Instant
        var latest: Instant
    }

    static let overloadProblem = "overload"

    /// Records a probe that was not sent, and pages once that has gone on for `report_after`.
    mutating func observeOverload(_ failure: ProbeFailure) {
        let since = self.overload?.since ?? self.now
        self.overload = Overload(since: since, latest: self.now)
        let name = self.ownName(Self.overloadProblem)
        guard !self.isPassive, since + self.settings.reportAfter <= self.now,
            self.problems.open[Problem.Key(.daemon, name)] == nil
        else {
            return
        }
        self.problems.raise(
            name,
            .critical,
            "Selfheal is overloaded and cannot send all probes, so it may miss a failure (\(failure.words.printable)). "
                + "Raise 'monitoring.interval', or give it more resources; see 'selfheal capacity'."
        )
    }

    /// Ends the period once every probe has been sent for a few intervals.
    mutating func reviewOverload() {
        guard let overload = self.overload, overload.latest + self.settings.staleAfter <= self.now else {
            return
        }
        self.overload = nil
        self.problems.clear(self.ownName(Self.overloadProblem), "Selfheal sends all probes again.")
    }
}
