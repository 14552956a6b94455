// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// An effect that the driver executes for a run.
///
/// Effects are derived from events and are never journaled. After a crash, replay and a `resumed` event restore the
/// pending ones.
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

/// A fully resolved probe request.
package struct ProbeRequest: Hashable, Sendable {
    package enum Question: Hashable, Sendable {
        case tcp(port: String)
        case http(url: String?, port: String?, path: String)
        case zookeeper([ZooKeeperProbeSpec])
        case kafka([KafkaProbeSpec])
        case ssh([String])
        case generic(ProbeCall<String>)
    }

    /// The probe of all targets, or of the first one if it depends on the target.
    package var question: Question
    /// The probe of each target; empty unless it depends on the target.
    var questionsByTarget: [NodeName: Question] = [:]
    /// Empty if the engine itself probes.
    package var targets: [NodeName]
    /// The timeout for each target.
    package var timeout: Milliseconds
    /// Overrides the targets' default `become`.
    package var become: BecomeChoice?
    /// The number of bytes kept of each text, or `nil` for the default.
    package var outputLimit: Int?
    /// The `uses` of an `ssh` probe's step.
    package var tools: KafkaTools?

    package init(question: Question, targets: [NodeName], timeout: Milliseconds) {
        self.question = question
        self.targets = targets
        self.timeout = timeout
    }

    package func question(for target: NodeName) -> Question {
        self.questionsByTarget[target] ?? self.question
    }
}

/// One attempt of one command.
package struct Action: Hashable, Sendable {
    package enum Command: Hashable, Sendable {
        case arguments([String])
        case script(text: String, environment: [Variable])
        /// Sent by the engine itself.
        case request(Request)
    }

    package struct Variable: Hashable, Sendable {
        package enum Piece: Hashable, Sendable {
            case literal(String)
            /// A secret, which is resolved only when the action is sent.
            case secret(name: String)
        }

        package var name: String
        /// The displayable value, with `<secret>` in place of each secret.
        package var value: String
        /// Empty if there is no secret, in which case `value` is sent.
        package var pieces: [Piece]

        package init(name: String, value: String, pieces: [Piece] = []) {
            self.name = name
            self.value = value
            self.pieces = pieces
        }
    }

    package struct Request: Hashable, Sendable {
        package var method: String
        package var url: String
        package var headers: [Variable]
        package var body: Variable?
        package var expected: [ClosedRange<Int>]

        package init(
            method: String,
            url: String,
            headers: [Variable],
            body: Variable?,
            expected: [ClosedRange<Int>]
        ) {
            self.method = method
            self.url = url
            self.headers = headers
            self.body = body
            self.expected = expected
        }
    }

    package var effect: EffectID
    package var step: StepKey
    /// `nil` for the engine's own machine.
    package var target: NodeName?
    /// The number, starting at one.
    package var attempt: Int
    package var command: Command
    /// A short description, such as `start zookeeper`.
    package var summary: String
    package var effectClass: EffectClass
    package var repeating: RepeatPolicy
    package var timeout: Milliseconds
    package var setting: Setting
    /// The number of bytes kept of each stream.
    package var outputLimit: Int
    /// The exit statuses that mean success, or `nil` for zero alone; a request has its own statuses.
    package var expected: [ClosedRange<Int>]?
    /// Whether secrets were substituted into it, which happens only when it is sent.
    package var holdsSecrets = false
    /// The time at which the machine requested it, which is a lower bound on its start.
    package var requestedAt: Instant
    /// Whether its effect applies to every node on the target's machine.
    package var affectsMachine = false
    /// The nodes that a local command or a request is known to be about.
    package var subjects: [NodeName] = []
    /// The nodes that it takes out of service, and those that it puts back.
    package var traffic = Traffic()
    /// Set if it is the first change after a delay, and something must still be true for it.
    package var premises: Premises?

    package init(
        effect: EffectID,
        step: StepKey,
        target: NodeName?,
        attempt: Int,
        command: Command,
        summary: String,
        effectClass: EffectClass,
        repeating: RepeatPolicy,
        timeout: Milliseconds,
        setting: Setting = Setting(),
        outputLimit: Int = CommandReport.outputLimit,
        expected: [ClosedRange<Int>]? = nil,
        requestedAt: Instant
    ) {
        self.setting = setting
        self.outputLimit = outputLimit
        self.requestedAt = requestedAt
        self.expected = expected
        self.effect = effect
        self.step = step
        self.target = target
        self.attempt = attempt
        self.command = command
        self.summary = summary
        self.effectClass = effectClass
        self.repeating = repeating
        self.timeout = timeout
    }
}

/// A question for people: an approval request, a manual step, or the choice after a failure.
package struct Gate: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case approval = "approval"
        case manualStep = "manual_step"
        case failure = "failure"
    }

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
}

package struct Notice: Hashable, Sendable {
    /// The longest that a delivery takes: 30 seconds of attempts and 2 minutes of waiting for a rate limit.
    package static let maxDeliveryTime = Milliseconds.seconds(150)

    package var id: NoticeID
    package var step: StepKey?
    package var channels: [String]
    package var severity: Severity
    package var message: String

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
    /// The run ends with nodes stopped, or with steps that were not reversed.
    indirect case leftBehind(Leftovers)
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
