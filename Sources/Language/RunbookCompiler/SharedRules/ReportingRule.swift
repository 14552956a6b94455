// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Decides ``SharedRule/failureIsReported`` for one path.
///
/// The steps of `finally` are not entered or left, because they do not outdate a notification.
package struct ReportingRule: Hashable, Sendable {
    /// How a step bears on an earlier notification, in ascending order.
    package enum Work: Comparable, Sendable {
        case idle
        /// It may send a notification about its own outcome.
        case notifying
        case silent

        package init(_ action: PlanAction) {
            switch action {
            case .notify, .choose, .parallel, .forEach, .set, .finish: self = .idle
            case .approve, .call: self = .notifying
            case .probe, .wait, .run, .request, .confirm, .pause: self = .silent
            }
        }
    }

    /// Whether a notification was sent since the last step that probed or acted.
    package private(set) var isNotified = false

    package init() {}

    package mutating func enter(_ work: Work) {
        self.isNotified = self.isNotified && work == .idle
    }

    package mutating func notify() {
        self.isNotified = true
    }

    package mutating func leave(_ work: Work, as outcome: Outcome) {
        // A notification from another branch during this step was not about this step's failure.
        if work == .silent, outcome != .succeeded, outcome != .skipped, outcome != .cancelled {
            self.isNotified = false
        }
    }

    package func isViolated(byEnding outcome: RunOutcome) -> Bool {
        switch outcome {
        case .failed, .escalated: !self.isNotified
        case .succeeded, .notNeeded, .cancelled: false
        }
    }
}

extension PlanState {
    /// Whether a failure at or after this step needs only the attention of the run's caller.
    fileprivate var isRoutine: Bool {
        switch self.action {
        case .approve, .confirm: false
        case .finish(.escalated, _): self.origin == .implied
        // That a deleted path holds data is only a guess, which RB0402 reports.
        case .run(let run) where run.guess?.withUnits == .changes: self.drains == nil
        default: self.drains == nil && [.reads, .changes].contains(self.action.acting?.effect ?? .reads)
        }
    }
}

extension Plan {
    /// Whether only schedules and the webhooks of jobs start it automatically.
    var isJob: Bool {
        self.triggers.isEmpty && self.alerts?.allSatisfy(\.isJob) == true
    }

    /// The reason that a failed run needs no notification of its own, or `nil` if it needs one.
    package var reportingExemption: String? {
        if self.assumptions?.callerNotifies == true {
            return "the runbook declares that its caller notifies"
        }
        if self.isJob {
            return "the daemon notifies 'watch.channels' if a job fails"
        }
        let isManual = self.triggers.isEmpty && self.alerts == nil
        return isManual && self.regions.allSatisfy { $0.states.allSatisfy(\.isRoutine) }
            ? "the job takes no node out of service, and the operator who starts it sees a failure" : nil
    }
}
