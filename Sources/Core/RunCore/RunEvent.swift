// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunPlan
package import RunVocabulary

/// An input to a run.
///
/// Every event is durable before it is handled, and the same events in the same order produce the same state and
/// effects. Time, votes and probe results reach the machine only as events.
package enum RunEvent: Hashable, Sendable {
    case started(at: Instant)
    /// The run did not start, because a prerequisite was unavailable.
    case refused(reason: String, at: Instant)
    /// An engine resumed the run after the previous engine exited.
    case resumed(at: Instant)
    /// Facts about nodes, asked for with ``RunEffect/observe(_:nodes:)``.
    case observed(RequestID, reports: [ProbeReport], at: Instant)
    case probed(RequestID, reports: [ProbeReport], at: Instant)
    /// The command is about to be sent; durable before its first byte leaves.
    case began(EffectID, at: Instant)
    case ended(EffectID, CommandReport, at: Instant)
    case voted(StepKey, Vote, at: Instant)
    case notified(NoticeID, deliveries: [Delivery], at: Instant)
    case clockReached(at: Instant)
    case cancelRequested(by: PersonName, because: String, at: Instant)
    /// An operator cancelled the run, and asked that its completed steps be undone.
    case undoRequested(by: PersonName, because: String, at: Instant)
    indirect case pauseRequested(Pause, at: Instant)
    indirect case continued(Continuation, at: Instant)
    /// An operator resolved a command in doubt.
    case settled(StepKey, Settlement, at: Instant)
    /// The run's trigger has resolved.
    ///
    /// The run continues, and the event is shown to operators.
    case triggerCleared(what: String, at: Instant)
    /// The engine made this ``GateForecast`` for a gate that has just opened; it changes no decision.
    ///
    /// The `answers` are those to the probes of its ``GateDryRun`` in their order, or `nil` if they were not kept.
    case forecasted(StepKey, text: String, answers: [[ProbeReport]]?, at: Instant)
    /// An engine has ended the run, because today's rules cannot continue it; see ``Abandonment``.
    case abandoned(reason: String, at: Instant)

    package var moment: Instant {
        switch self {
        case .started(let at), .refused(_, let at), .resumed(let at), .observed(_, _, let at), .probed(_, _, let at),
            .began(_, let at),
            .ended(_, _, let at), .voted(_, _, let at), .notified(_, _, let at), .clockReached(let at),
            .cancelRequested(_, _, let at), .settled(_, _, let at), .forecasted(_, _, _, let at),
            .triggerCleared(_, let at), .undoRequested(_, _, let at), .pauseRequested(_, let at), .continued(_, let at),
            .abandoned(_, let at):
            at
        }
    }

    /// The command that this event begins or ends, if any.
    var effect: EffectID? {
        switch self {
        case .began(let effect, _), .ended(let effect, _, _): effect
        case .started, .refused, .resumed, .observed, .probed, .voted, .notified, .clockReached, .cancelRequested,
            .settled,
            .undoRequested, .pauseRequested, .continued, .triggerCleared, .forecasted, .abandoned:
            nil
        }
    }
}

package struct Vote: Hashable, Sendable {
    package enum Decision: String, Hashable, Sendable {
        case granted = "granted"
        case denied = "denied"
        /// The answers at a manual step.
        case done = "done"
        case cannotDo = "cannot_do"
        /// The answers after a failure.
        case retry = "retry"
        case skip = "skip"
        case abort = "abort"
    }

    package var person: PersonName
    /// The voter's roles at the time of the vote.
    package var roles: [String]
    package var decision: Decision
    /// The digest that the voter saw.
    ///
    /// A vote for another digest does not count.
    package var digest: String
    package var comment: String
    /// The texts of the gate's inputs, by name.
    package var inputs: [String: String]
    /// The earlier approvers who were no longer eligible when this vote was cast, and whose approvals stop counting.
    package var voided: [PersonName] = []

    package init(
        person: PersonName,
        roles: [String],
        decision: Decision,
        digest: String,
        comment: String,
        inputs: [String: String] = [:]
    ) {
        self.inputs = inputs
        self.person = person
        self.roles = roles
        self.decision = decision
        self.digest = digest
        self.comment = comment
    }
}

package struct Settlement: Hashable, Sendable {
    package var target: NodeName?
    package var happened: Bool
    package var by: PersonName
    package var because: String

    package init(target: NodeName?, happened: Bool, by: PersonName, because: String) {
        self.target = target
        self.happened = happened
        self.by = by
        self.because = because
    }
}

/// Identifies one notice of one run.
///
/// A resend uses the same id, so that receivers can deduplicate it.
package struct NoticeID: Name {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }

    /// Whether this is the request that approvers get when a gate opens, and not the notice of a `notify` step.
    ///
    /// No step waits for such a notice. Its result is journaled only if a delivery had a problem.
    package var isApprovalRequest: Bool {
        self.text.hasSuffix("-gate")
    }
}

package struct Delivery: Hashable, Sendable {
    package var channel: String
    /// `nil` if it was delivered.
    package var failure: String?
    /// The recipients that were refused although the channel delivered to others.
    package var warning: String?
    /// The reason that it was left out on purpose.
    package var omission: String?

    package init(channel: String, failure: String?, warning: String? = nil, omission: String? = nil) {
        self.omission = omission
        self.channel = channel
        self.failure = failure
        self.warning = warning
    }

    /// The failure or the warning, or `nil` if every recipient got the notice.
    package var problem: String? {
        self.failure ?? self.warning
    }
}
