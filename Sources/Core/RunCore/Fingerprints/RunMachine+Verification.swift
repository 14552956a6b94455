// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
package import RunVocabulary

/// Read-only queries for the verifier.
extension RunMachine {
    /// Returns a fingerprint that differs between runs that can behave differently; see ``PlanRelevance``.
    package func fingerprint(_ view: PlanRelevance) -> StateFingerprint {
        var fingerprint = StateFingerprint()
        self.mixState(into: &fingerprint, view)
        return fingerprint
    }

    package var isTriggerResolved: Bool {
        self.knowledge.isTriggerResolved
    }

    /// The run's pending timers and deadlines.
    package struct Clocks: Hashable, Sendable {
        /// The pending timers, earliest first: probes, retries, and the ends of pauses and gates.
        package var timers: [Instant] = []
        /// The timeouts of the waits and `verify` checks that are between two probes.
        package var limits: [Instant] = []
        /// The deadlines of the running steps, outermost first.
        package var deadlines: [Deadline] = []
    }

    package struct Deadline: Hashable, Sendable {
        /// `nil` for the run's own deadline.
        package var step: StepKey?
        package var at: Instant
    }

    package var clocks: Clocks {
        var clocks = Clocks()
        if let deadline = self.openRunDeadline {
            clocks.deadlines.append(Deadline(step: nil, at: deadline))
        }
        self.eachStep { step in
            clocks.timers += step.ownTimers
            clocks.limits += step.limits
            if let deadline = step.calledDeadline {
                clocks.deadlines.append(Deadline(step: step.key, at: deadline))
            }
            if let deadline = step.pendingDeadline {
                clocks.deadlines.append(Deadline(step: step.key, at: deadline))
            }
        }
        clocks.timers = Set(clocks.timers).sorted()
        clocks.limits = Set(clocks.limits).sorted()
        return clocks
    }

    /// The actions whose outcome the run does not know yet.
    package var actsInDoubt: [EffectID] {
        var acts: [EffectID] = []
        self.eachStep { step in
            if case .commanding(let command) = step.phase {
                acts += command.actsInDoubt
            }
        }
        return acts
    }

    /// Returns the `probe` or `wait` step that is waiting for the answer to a probe.
    package func state(awaiting request: RequestID) -> PlanState? {
        var found: PlanState?
        self.eachStep { step in
            switch step.phase {
            case .probing(request, _): found = step.planned.state
            case .watching(let wait) where wait.value.isWaiting(for: request): found = step.planned.state
            default: break
            }
        }
        return found
    }

    /// Returns the step whose probe, wait or `verify` is waiting for the answer to a probe.
    package func step(awaiting request: RequestID) -> StepKey? {
        var found: StepKey?
        self.eachStep { step in
            switch step.phase {
            case .probing(request, _): found = step.key
            case .watching(let wait) where wait.value.isWaiting(for: request): found = step.key
            case .commanding(let command) where command.isVerifying(with: request): found = step.key
            default: break
            }
        }
        return found
    }

    /// The nodes that each running `wait` is about.
    package var waitSubjects: [StepKey: WaitSubjects] {
        var subjects: [StepKey: WaitSubjects] = [:]
        self.eachStep { step in
            if case .watching(let wait) = step.phase {
                subjects[step.key] = wait.value.subjects
            }
        }
        return subjects
    }

    /// Returns a step that is running.
    package func state(ofRunning key: StepKey) -> PlanState? {
        var found: PlanState?
        self.eachStep { step in
            found = step.key == key ? step.planned.state : found
        }
        return found
    }

    package enum Evidence: Hashable, Sendable {
        case holds
        case fails
        case unknown(reason: String)
    }

    /// Evaluates a node condition with the facts that were fresh when the run requested its last action.
    package func evidence(for condition: Expression, guesses: Guesses = Guesses()) -> Evidence {
        let stale = self.knowledge.nodesStaleAtLastAct(for: condition)
        guard stale.isEmpty else {
            let nodes = stale.map(\.text).joined(separator: ", ")
            return .unknown(
                reason: "\(nodes) \(stale.count == 1 ? "was" : "were") not probed after the last change"
            )
        }
        var context = self.knowledge
        context.guesser = Guesser(guesses)
        let verdict = context.verdict(on: condition)
        return context.guesser?.open.map { .unknown(reason: "it never checked '\($0.text)'") } ?? Evidence(verdict)
    }

    /// Evaluates a node condition with the facts in these reports.
    package func verdict(on condition: Expression, seeing reports: [ProbeReport]) -> Evidence {
        var context = self.knowledge
        context.observe(reports)
        return Evidence(context.verdict(on: condition))
    }

    /// Returns a node's facts if they were fresh when the run requested its last action.
    package func freshFacts(of node: NodeName) -> [String: Fact]? {
        self.knowledge.factsAtLastAct(of: node)
    }

    /// The nodes of a selection, once the run has started.
    package func nodes(selectedBy name: String) -> [NodeName] {
        self.knowledge.nodes(selectedBy: name)
    }
}

extension RunMachine.Evidence {
    init(_ verdict: Verdict) {
        switch verdict {
        case .holds: self = .holds
        case .fails: self = .fails
        case .unknown(let reason): self = .unknown(reason: reason)
        }
    }
}

extension StepMachine {
    /// Timers of this step, without those of the steps inside it.
    fileprivate var ownTimers: [Instant] {
        switch self.phase {
        case .paused, .guarding, .preparing, .probing, .notifying, .over: []
        case .watching(let watch): watch.value.wakeAt.map { [$0] } ?? []
        case .commanding(let command): command.wakeUps
        case .asking(let gate): [gate.gate.deadline]
        case .pausing(let until): [until]
        case .looping(let loop): loop.value.restsUntil.map { [$0] } ?? []
        case .branching, .calling: []
        }
    }

    /// Whether the step has evaluated its entry expressions.
    var isWorking: Bool {
        switch self.phase {
        case .paused, .guarding, .preparing, .over: false
        case .probing, .watching, .commanding, .asking, .notifying, .pausing, .looping, .branching, .calling: true
        }
    }

    var calledDeadline: Instant? {
        if case .calling(let call) = self.phase { call.value.openDeadline } else { nil }
    }

    fileprivate var limits: [Instant] {
        switch self.phase {
        case .watching(let watch): watch.value.verifyDeadline.map { [$0] } ?? []
        case .commanding(let command): command.verifyDeadline
        case .paused, .guarding, .preparing, .probing, .notifying, .asking, .pausing, .looping, .branching, .calling,
            .over:
            []
        }
    }

    /// Adds the state to a fingerprint.
    ///
    /// The entry time is omitted, because the verifier lets deadlines pass at any time.
    func mix(
        into fingerprint: inout StateFingerprint,
        _ view: PlanRelevance,
        _ live: PlanRelevance.Live,
        _ context: RunContext
    ) {
        let readLater = live.parts(of: self.planned.state.step)
        fingerprint.mix(self.key.text)
        fingerprint.mix(UInt64(self.state.region.index) << 32 | UInt64(self.state.index))
        fingerprint.mix(self.isStopping)
        switch self.phase {
        case .guarding: fingerprint.mix(1)
        case .preparing: fingerprint.mix(2)
        case .probing(_, let order):
            fingerprint.mix(3)
            fingerprint.mix(order)
        case .watching(let watch):
            fingerprint.mix(4)
            watch.value.mix(into: &fingerprint, live, areResultsRead: readLater.contains(.results))
        case .commanding(let command):
            fingerprint.mix(5)
            command.mix(
                into: &fingerprint,
                live,
                areResultsRead: readLater.contains(.results),
                mayBeUndone: view.undoes && self.planned.state.undo != nil || self.planned.state.cleanup != nil
                    || self.planned.state.asks != nil
            )
            if self.planned.state.retry?.within != nil {
                command.mixAges(into: &fingerprint, at: context.now)
            }
        case .asking(let gate):
            fingerprint.mix(6)
            self.failure?.value.mix(into: &fingerprint, live)
            for person in gate.grantedBy {
                fingerprint.mix(person.text)
            }
            for text in gate.gate.inputs.flatMap(\.type.values) + gate.agreed.map(\.value.text) {
                fingerprint.mix(text)
            }
        case .notifying: fingerprint.mix(7)
        case .pausing: fingerprint.mix(8)
        case .looping(let loop):
            fingerprint.mix(9)
            loop.value.mix(into: &fingerprint, view, live, areItemsRead: readLater.contains(.items), context)
        case .over: fingerprint.mix(10)
        case .paused: fingerprint.mix(13)
        case .branching(let branches):
            fingerprint.mix(11)
            branches.value.mix(into: &fingerprint, view, context)
        case .calling(let call):
            fingerprint.mix(12)
            call.value.mix(into: &fingerprint, view, context)
        }
    }
}
