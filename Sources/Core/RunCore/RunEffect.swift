// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// An effect that the driver executes for a run.
///
/// Effects are stored with the event that caused them; see ``JournalEntry``. After a crash, a replay and a `resumed`
/// event restore the pending ones.
package enum RunEffect: Hashable, Sendable {
    /// Probe these nodes with their monitors, and reply with `observed`.
    case observe(RequestID, nodes: [NodeName])
    indirect case probe(RequestID, ProbeRequest)
    /// Execute an action, bracketed by `began` and `ended` events.
    indirect case act(Action)
    /// Find the outcome of a command that began before an engine restart, and reply with `ended`.
    indirect case inquire(Action)
    /// Stop the command and its whole session, and reply with the action's `ended`.
    case stop(EffectID)
    indirect case openGate(Gate)
    case closeGate(StepKey)
    indirect case notify(Notice)
    case note(RunNote)
    case finish(RunOutcome, reason: String)
}

/// A question for people: an approval request, a manual step, or the choice after a failure.
package struct Gate: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case approval = "approval"
        case manualStep = "manual_step"
        case failure = "failure"
    }

    /// The first words of the reason with which a denied step ends.
    package static let denialLead = "denied by "

    package var kind = Kind.approval
    /// The decisions that a vote may carry.
    package var answers: [Vote.Decision] = [.granted, .denied]
    package var step: StepKey
    package var title: String
    package var message: String
    /// Empty if any operator may answer.
    package var from: [Approver]
    package var needed: Int
    package var deadline: Instant
    package var channels: [String]
    /// The digest that a vote must quote.
    ///
    /// It covers the binding, the step, the message and the nodes affected after the gate.
    package var digest: String
    /// The values that approvers choose, with the choices that were computed when the gate opened.
    package var inputs: [ApprovalInput] = []
    /// The actions and nodes that the approval covers.
    var touches: [ApprovalScope.Touch]
    /// The end of the message, which lists them.
    var scopeText = ""
    /// The text of its ``GateForecast``, if the engine has made one.
    package var forecast: String?
}

package struct Notice: Hashable, Sendable {
    /// The longest that a delivery takes: 30 seconds of attempts and 2 minutes of waiting for a rate limit.
    package static let maxDeliveryTime = Milliseconds.seconds(150)

    package var id: NoticeID
    package var step: StepKey?
    package var channels: [String]
    package var severity: Severity
    package var message: String
    /// Whether it reports a failure after which every change was undone.
    package var isFullyUndone = false

    package init(id: NoticeID, step: StepKey?, channels: [String], severity: Severity, message: String) {
        self.id = id
        self.step = step
        self.channels = channels
        self.severity = severity
        self.message = message
    }
}

/// An informational note for operators, such as the reason that something was skipped, refused, retried or ignored.
package enum RunNote: Hashable, Sendable {
    indirect case entered(StepKey, verb: String, label: StepLabel?)
    case left(StepKey, Outcome, reason: String?)
    case targetEnded(StepKey, NodeName?, Outcome, reason: String?)
    indirect case retrying(StepKey, NodeName?, attempt: Int, at: Instant, reason: String)
    case waiting(StepKey, NodeName?, reason: String)
    /// Something that an operator should know before this step, although the run goes on.
    case warning(StepKey, String)
    /// A change without a written timeout is still running, which operators must learn.
    indirect case slow(StepKey, reason: String, Severity)
    case halted(StepKey, reason: String)
    case chose(StepKey, branch: String)
    indirect case voteCounted(StepKey, Vote, have: Int, needed: Int)
    case inDoubt(StepKey, NodeName?, reason: String)
    case stopping(reason: String)
    /// A step in `finally` has failed, which needs an operator; the channels are those of the runbook.
    indirect case cleanupStopped(StepKey, reason: String, channels: [String])
    /// The next command takes this node out of service.
    case tookDown(NodeName, StepKey)
    /// The run no longer has this node out of service.
    case returned(NodeName)
    /// The run ends with these results on its nodes.
    indirect case summary(EndingSummary)
    indirect case paused(PauseReport)
    case unpaused
    /// A retry skips a command, an iteration or a call that the earlier run completed.
    indirect case reused(StepKey, NodeName?, reason: String)
    indirect case ignored(Ignored)
}

/// A valid input that changed nothing, such as a repeated vote, a timer that lost a race, or a replayed event.
package enum Ignored: Hashable, Sendable {
    case alreadyEnded
    case notWaitedFor(String)
    case vote(StepKey, PersonName, VoteRefusal)
    case settlement(StepKey, reason: String)
    case earlyClock(Instant)
}
