// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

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
            /// A secret parameter or a ``SecretOutputName``, which is resolved only when the action is sent.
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
    /// The time for `verify`, and for the target's return to service.
    package var checkTime: Milliseconds
    package var setting: Setting
    /// The number of bytes kept of each stream.
    package var outputLimit: Int
    /// The exit statuses that mean success, or `nil` for zero alone; a request has its own statuses.
    package var expected: [ClosedRange<Int>]?
    /// All declared outputs of a step that makes a secret, and none for any other.
    package var hiddenOutputs: [StepOutput] = []
    /// Whether secrets were substituted into it, which happens only when it is sent.
    package var holdsSecrets = false
    /// The time at which the machine requested it, which is a lower bound on its start.
    package var requestedAt: Instant
    /// Whether its effect applies to every node on the target's machine.
    package var affectsMachine = false
    /// The nodes whose units systemd takes down with those of the command, once the engine has asked.
    package var dependents: [NodeName] = []
    /// The paths that it is known to delete although its step declares no wipe.
    package var deletedPaths: [String] = []
    /// The nodes that an operator lets the run change although they have left the inventory.
    package var acceptedDepartures: Set<NodeName> = []
    /// The risks to data that an approver or an operator has accepted.
    package var acceptedRisks: Set<DataRisk.ID> = []
    /// Whether an operator lets the run take out the last node of a role beside those that are left drained.
    package var acceptsEarlierDrains = false
    /// `nil` unless it starts or restarts something.
    package var consent: Consent?
    /// Whether its step has a `verify`.
    package var hasVerify = false
    /// The nodes that a local command or a request is known to be about.
    package var subjects: [NodeName] = []
    /// The nodes that it takes out of service, and those that it puts back.
    package var traffic = Traffic()
    /// The changes that follow from its step and from each step around it, as long as that step has sent none.
    package var certainChanges: [Set<CertainChange>] = []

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
        (self.timeout, self.checkTime) = (timeout, timeout)
    }
}

extension Action {
    /// Its target, the nodes that it is about, and those that it drains or returns.
    package var namedNodes: Set<NodeName> {
        Set([self.target.map { [$0] } ?? [], self.subjects, self.traffic.drained, self.traffic.returned].joined())
    }

    /// The part that people have had in the run so far.
    package struct Consent: Hashable, Sendable {
        /// Whether the run began on evidence, and no one has approved or continued it since.
        package let isMissing: Bool
        /// Whether the run has waited for a lock that it had yielded, so that its fault may be over.
        package var hasWaitedForLock = false
        /// Whether a run that yields its lock has seen the node down, so that a restart takes nothing out of service.
        package var isNodeDown = false

        package init(isMissing: Bool) {
            self.isMissing = isMissing
        }
    }

    /// The values of a step's `drains` and `returns` for one action.
    package struct Traffic: Hashable, Sendable {
        package var drained: [NodeName]
        package var returned: [NodeName]

        package init(drained: [NodeName] = [], returned: [NodeName] = []) {
            self.drained = drained
            self.returned = returned
        }

        /// Phrases such as `drains web1`.
        package var phrases: [String] {
            [("drains", self.drained), ("returns", self.returned)].filter { !$0.1.isEmpty }.map {
                "\($0.0) \($0.1.abbreviatedList)"
            }
        }
    }
}

extension Action {
    /// A change that a run will make unless it fails.
    package struct CertainChange: Hashable, Sendable {
        package let node: NodeName
        package let effect: EffectClass

        package init(_ node: NodeName, effect: EffectClass) {
            (self.node, self.effect) = (node, effect)
        }
    }
}
