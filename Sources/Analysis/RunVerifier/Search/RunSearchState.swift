// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The run's part of a search state: its machine and its pending requests.
///
/// Answers refer to requests by their index in ``asks``, so the same answer applies to two runs with different request
/// ids.
struct RunSearchState: Sendable {
    /// A pending request of the run.
    enum PendingRequest: Hashable, Sendable {
        indirect case visibility(RequestID, ProbeRequest)
        case observe(RequestID, [NodeName])
        /// An action that is decided but has no *began* record yet.
        indirect case act(Action)
        indirect case running(Action, isStopping: Bool)
        /// An action that began before an engine crash.
        ///
        /// If it had ended in doubt, the model has already fixed whether it took effect, although the run does not
        /// know.
        indirect case inquiry(Action, isStopping: Bool, hasHappened: Bool?)
        indirect case gate(Gate)
        indirect case notice(Notice)
    }

    /// An input for the run.
    enum Event: Hashable, Sendable {
        case started
        case resumed
        case cancelled
        case triggerResolved
        case answer(Int, [ProbeReport])
        case began(Int)
        /// A command ended.
        ///
        /// `hasHappened` is kept in the search state, because an in-doubt report does not contain it.
        case ended(Int, CommandReport, hasHappened: Bool)
        case granted(Int, inputs: [String: String])
        case denied(Int)
        case answered(Int, Vote.Decision)
        case notified(Int, isDelivered: Bool)
        case timer
        case limit(Int)
        case deadline(Int)
        case settled(Int, happened: Bool)
        /// These two continue the deferred event.
        case guessed(Bool?)
        case nodesUp
    }

    private(set) var machine: RunMachine
    private(set) var asks: [PendingRequest] = []
    private(set) var memory: PropertyMonitor
    private var mistakes = MistakeMonitor()
    private var guesses = Guesses()
    private(set) var deferred: DeferredEvent?
    private(set) var now = Instant(milliseconds: 0)
    /// The effects of the last event, for traces and properties.
    private var effects: [RunEffect] = []
    private(set) var findings: [Finding] = []
    private(set) var hasBegun = false
    /// The true outcomes of the actions that ended in doubt, kept while the run may still query them.
    private var trueOutcomes: [TrueOutcome] = []
    /// The machine's clocks, cached since the last event.
    private var readClocks: RunMachine.Clocks?

    private struct TrueOutcome: Sendable {
        let act: Action
        let hasHappened: Bool
    }

    init(_ binding: RunBinding, isTerse: Bool = false) {
        self.machine = RunMachine(proving: binding, isTerse: isTerse)
        self.memory = PropertyMonitor()
    }

    /// The run's notes from the last event.
    var notes: [RunNote] {
        self.effects.compactMap { if case .note(let note) = $0 { note } else { nil } }
    }

    var outcome: RunOutcome? {
        self.machine.outcome
    }

    func fingerprint(_ view: PlanRelevance, _ rules: PropertyRules) -> StateFingerprint {
        var fingerprint = self.machine.fingerprint(view)
        guard self.outcome == nil else {
            return fingerprint
        }
        let live = self.machine.ahead(view)
        self.memory.mix(into: &fingerprint, live, rules)
        rules.outages.map { self.mistakes.mix(into: &fingerprint, live, $0) }
        self.guesses.mix(into: &fingerprint, live)
        self.deferred?.mix(into: &fingerprint, view, live)
        for ask in self.asks {
            ask.mix(into: &fingerprint)
        }
        for fate in self.trueOutcomes {
            fate.act.mix(8, fate.hasHappened, into: &fingerprint)
        }
        return fingerprint
    }

    /// The run's pending timers and deadlines.
    var clocks: RunMachine.Clocks {
        self.readClocks ?? self.machine.clocks
    }

    /// Prepares the state to be copied for many events: drops the last event's output and caches the clocks.
    mutating func settle() {
        self.effects = []
        self.findings = []
        self.readClocks = self.machine.clocks
    }

    // MARK: Events

    /// Applies an event, or defers it and returns `nil` if it needs a further choice.
    ///
    /// - Throws: ``ReplayError`` only if the verifier violated the machine's contract.
    @discardableResult
    mutating func handle(_ choice: Event, _ rules: PropertyRules) throws(ReplayError) -> HandledEvent? {
        let event = self.deferred?.event ?? choice
        var script = self.deferred?.script ?? []
        if case .guessed(let truth) = choice {
            script.append(truth)
        }
        let mayEndWait = if case .answer = event { rules.mayDefer || self.mistakes.outages.isWatching } else { false }
        let waits = mayEndWait ? self.machine.waitSubjects : [:]
        guard rules.mayDefer else {
            return HandledEvent(event: try self.apply(event, waits, nil, rules), guesses: nil, script: [])
        }
        (self.deferred, self.effects, self.findings) = (nil, [], [])
        var next = self
        let guesses = rules.guesses ? self.guesses : nil
        let guesser = guesses.map { Guesser($0, script: script, lacksRunData: true) }
        let update = try next.apply(event, waits, guesser, rules)
        if let question = guesser?.open {
            self.deferred = DeferredEvent(event: event, script: script, need: .guess(question))
        } else if choice != .nodesUp, case let nodes = self.nodes(shownBy: next, waits, rules), !nodes.isEmpty {
            self.deferred = DeferredEvent(event: event, script: script, need: .nodesUp(nodes))
        } else {
            self = next
            return HandledEvent(event: update, guesses: guesses, script: script)
        }
        return nil
    }

    /// Returns the nodes that are up according to the waits that succeed on the way to `next`.
    private func nodes(shownBy next: Self, _ waits: [StepKey: WaitSubjects], _ rules: PropertyRules) -> [NodeName] {
        var nodes: [NodeName] = []
        for case .left(let key, .succeeded, _) in waits.isEmpty ? [] : next.notes {
            let restarted = rules.trustsWaits ? rules.outages?.names(self.mistakes.outages.away) ?? [] : []
            nodes += waits[key].map { $0.declared + $0.mentioned.filter(restarted.contains) } ?? []
        }
        return nodes
    }

    private mutating func apply(
        _ event: Event,
        _ waits: [StepKey: WaitSubjects],
        _ guesser: Guesser?,
        _ rules: PropertyRules
    ) throws(ReplayError) -> RunEvent {
        self.findings = []
        let ending: Action? = if case .ended(let index, _, _) = event { Self.act(self.asks[index]) } else { nil }
        self.rememberFate(after: event)
        if case .ended(_, let report, _) = event, report.ending == .timedOut, let act = ending,
            rules.role(of: rules.places.step(act.step))?.isTimed ?? false
        {
            self.now = self.now + act.timeout
        }
        let update = self.update(of: event)
        self.readClocks = nil
        if case .started = event {
            self.hasBegun = true
        }
        let isOpen = ending.map { self.machine.runningSteps.contains($0.step) } ?? false
        rules.outages.map { self.mistakes.take(update, self.machine, $0) }
        let effects = try self.machine.handle(update, guessing: guesser)
        self.guesses = guesser?.guesses ?? self.guesses
        if case .ended(_, let report, _) = event, let act = ending {
            let isIgnored = effects.contains { if case .note(.ignored(.notWaitedFor)) = $0 { true } else { false } }
            self.memory.end(act, report, isWaitedFor: isOpen && !isIgnored, rules)
            if isOpen, !isIgnored, let outages = rules.outages {
                self.mistakes.end(act, report, outages)
            }
        }
        if case .resumed = event {
            // The machine reissues the requests that it still needs, and decides unsent actions again.
            self.withdrawActs(rules) { _ in true }
            self.asks = []
        }
        self.memory.take(update, rules)
        for index in effects.indices {
            if case .note(let note) = effects[index], let outages = rules.outages {
                self.mistakes.take(note, waits, outages)
            }
            self.take(effects[index], rules)
        }
        self.effects = effects
        self.memory.discardIterations(thatAreOverIn: self.machine)
        if !self.trueOutcomes.isEmpty {
            let acts = self.machine.actsInDoubt
            self.trueOutcomes.removeAll { !acts.contains($0.act.effect) }
        }
        return update
    }

    private mutating func rememberFate(after event: Event) {
        guard case .ended(let index, let report, let hasHappened) = event, case .inDoubt = report.ending else {
            return
        }
        let ask = self.asks[index]
        let known: Bool? = if case .inquiry(_, _, let known) = ask { known } else { nil }
        self.trueOutcomes.append(TrueOutcome(act: Self.act(ask), hasHappened: known ?? hasHappened))
    }

    /// Converts the event for the machine, and removes the request that it answers.
    private mutating func update(of event: Event) -> RunEvent {
        switch event {
        case .started: return .started(at: self.now)
        case .resumed: return .resumed(at: self.now)
        case .cancelled: return .cancelRequested(by: "somebody", because: "", at: self.now)
        case .triggerResolved: return .triggerCleared(what: "", at: self.now)
        case .answer(let index, let reports):
            // An observation always comes strictly after the preceding action.
            self.now = self.now + Milliseconds(1)
            return Self.answer(self.asks.remove(at: index), reports, at: self.now)
        case .began(let index):
            guard case .act(let act) = self.asks[index] else {
                preconditionFailure("only what was asked for begins")
            }
            self.asks[index] = .running(act, isStopping: false)
            return .began(act.effect, at: self.now)
        case .ended(let index, let report, _):
            self.now = self.now + .seconds(1)
            let effect = Self.act(self.asks.remove(at: index)).effect
            return .ended(effect, report, at: self.now)
        case .granted(let index, let inputs): return self.vote(at: index, .granted, inputs: inputs)
        case .denied(let index): return self.vote(at: index, .denied)
        case .answered(let index, let decision): return self.vote(at: index, decision)
        case .notified(let index, let isDelivered):
            guard case .notice(let notice) = self.asks.remove(at: index) else {
                preconditionFailure("only notices are delivered")
            }
            let failure = isDelivered ? nil : "not delivered"
            let deliveries = notice.channels.map { Delivery(channel: $0, failure: failure) }
            return .notified(notice.id, deliveries: deliveries, at: self.now)
        case .timer: return self.clock(self.clocks.timers.first)
        case .limit(let index): return self.clock(self.clocks.limits[index])
        case .deadline(let index): return self.clock(self.clocks.deadlines[index].at)
        case .settled(let index, let happened):
            let doubt = self.machine.doubts[index]
            let settlement = Settlement(target: doubt.target, happened: happened, by: "somebody", because: "looked")
            return .settled(doubt.step, settlement, at: self.now)
        case .guessed, .nodesUp: preconditionFailure("no event is deferred")
        }
    }

    private mutating func clock(_ moment: Instant?) -> RunEvent {
        self.now = max(self.now, moment ?? self.now)
        return .clockReached(at: self.now)
    }

    private static func answer(_ ask: PendingRequest, _ reports: [ProbeReport], at moment: Instant) -> RunEvent {
        switch ask {
        case .visibility(let request, _): return .probed(request, reports: reports, at: moment)
        case .observe(let request, _): return .observed(request, reports: reports, at: moment)
        case .act, .running, .inquiry, .gate, .notice: preconditionFailure("only looks are answered by reports")
        }
    }

    private static func act(_ ask: PendingRequest) -> Action {
        switch ask {
        case .act(let act), .running(let act, _), .inquiry(let act, _, _): return act
        case .visibility, .observe, .gate, .notice: preconditionFailure("only acts end")
        }
    }

    /// Returns the inputs that the next approver may give at a pending gate.
    func inputs(at ask: Int, _ oracle: Oracle) -> [[String: String]] {
        if case .gate(let gate) = self.asks[ask] { oracle.inputs(at: gate, in: self.machine) } else { [] }
    }

    /// Casts a vote after half of the gate's timeout, so that facts from before the gate are stale.
    private mutating func vote(at index: Int, _ decision: Vote.Decision, inputs: [String: String] = [:]) -> RunEvent {
        guard case .gate(let gate) = self.asks[index] else {
            preconditionFailure("people are asked at gates")
        }
        let left = gate.deadline.elapsed(since: self.now)
        self.now = self.now + Milliseconds(left.count / 2)
        let earlier = self.machine.openGates.first { $0.gate.step == gate.step }?.grantedBy ?? []
        var person = PersonName("person-\(earlier.count + 1)")
        var roles: [String] = []
        for approver in gate.from {
            switch approver {
            case .role(let role): roles.append(role)
            case .person(let name) where !earlier.contains(name): person = name
            case .person: break
            }
        }
        let vote = Vote(
            person: person,
            roles: roles,
            decision: decision == .granted && gate.kind == .manualStep ? .done : decision,
            digest: gate.digest,
            comment: "",
            inputs: inputs
        )
        return .voted(gate.step, vote, at: self.now)
    }

    // MARK: Effects

    /// Withdraws the matching actions that have no *began* record yet.
    private mutating func withdrawActs(_ rules: PropertyRules, where isMeant: (Action) -> Bool) {
        for case .act(let act) in self.asks where isMeant(act) {
            self.memory.withdraw(act, rules)
            rules.outages.map { self.mistakes.end(act, nil, $0) }
        }
        self.asks.removeAll { if case .act(let act) = $0 { isMeant(act) } else { false } }
    }

    private mutating func take(_ effect: RunEffect, _ rules: PropertyRules) {
        switch effect {
        case .observe(let request, let nodes): self.asks.append(.observe(request, nodes))
        case .probe(let request, let order): self.asks.append(.visibility(request, order))
        case .act(let act):
            self.asks.append(.act(act))
            self.findings += self.memory.decide(act, self.machine, self.guesses, rules)
            if let outages = rules.outages {
                self.findings += self.mistakes.decide(act, self.machine, outages)
            }
        case .inquire(let act):
            let known = self.trueOutcomes.first { $0.act.effect == act.effect }?.hasHappened
            self.asks.append(.inquiry(act, isStopping: false, hasHappened: known))
        case .stop(let effect):
            for (index, ask) in self.asks.enumerated() {
                if case .running(let act, _) = ask, act.effect == effect {
                    self.asks[index] = .running(act, isStopping: true)
                }
                if case .inquiry(let act, _, let known) = ask, act.effect == effect {
                    self.asks[index] = .inquiry(act, isStopping: true, hasHappened: known)
                }
            }
        case .openGate(let gate): self.asks.append(.gate(gate))
        case .closeGate(let step):
            self.asks.removeAll { if case .gate(let gate) = $0 { gate.step == step } else { false } }
        case .notify(let notice):
            self.asks.append(.notice(notice))
            self.memory.notify(notice, rules)
        case .note(let note):
            self.findings += self.memory.take(note, rules)
            if case .targetEnded(let step, let target, .cancelled, _) = note {
                self.withdrawActs(rules) { $0.step == step && $0.target == target }
            }
        case .finish(let outcome, _):
            self.asks.removeAll()
            self.findings += self.memory.finish(outcome, rules)
            self.findings += rules.outages.map { self.mistakes.finish(outcome, self.machine, $0) } ?? []
        }
    }
}

extension RunSearchState.PendingRequest {
    func mix(into fingerprint: inout StateFingerprint) {
        switch self {
        case .visibility(_, let order):
            fingerprint.mix(1)
            for target in order.targets {
                fingerprint.mix(target.text)
            }
            if case .ssh(let words) = order.question {
                for word in words {
                    fingerprint.mix(word)
                }
            }
        case .observe(_, let nodes):
            fingerprint.mix(2)
            for node in nodes {
                fingerprint.mix(node.text)
            }
        case .act(let act): act.mix(3, false, into: &fingerprint)
        case .running(let act, let isStopping): act.mix(4, isStopping, into: &fingerprint)
        case .inquiry(let act, let isStopping, let hasHappened):
            act.mix(5, isStopping, into: &fingerprint)
            fingerprint.mix(hasHappened.map { $0 ? 2 : 1 } ?? 0)
        case .gate(let gate):
            fingerprint.mix(6)
            fingerprint.mix(gate.step.text)
        case .notice(let notice):
            fingerprint.mix(7)
            fingerprint.mix(notice.step?.text ?? "")
        }
    }
}

extension Action {
    fileprivate func mix(_ kind: UInt64, _ isStopping: Bool, into fingerprint: inout StateFingerprint) {
        fingerprint.mix(kind << 1 | (isStopping ? 1 : 0))
        fingerprint.mix(self.step.text)
        fingerprint.mix(self.target?.text ?? "")
    }
}
