// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Derives the spans of one run from its events and their effects.
///
/// It reads no clock, so a stored journal gives the same spans as the live run.
struct SpanBuilder: Sendable {
    private typealias Attribute = Span.Attribute

    private struct Step {
        var span: Span
        let parent: StepKey?
        let label: StepLabel?
    }

    private struct Command {
        var span: Span
        let action: Action
    }

    private struct Probe {
        let step: StepKey?
        let start: Instant
        /// `nil` if each node is probed with its own monitors.
        let method: String?
    }

    private let trace: TraceContext
    private let binding: RunBinding
    private var root: Span?
    private var steps: [StepKey: Step] = [:]
    /// The running steps inside each step, and inside the run for `nil`.
    private var children: [StepKey?: Set<StepKey>] = [:]
    private var commands: [EffectID: Command] = [:]
    private var gates: [StepKey: Span] = [:]
    private var probes: [RequestID: Probe] = [:]
    private var eventCount = 0
    /// The step that the current event is about, until a step starts or ends.
    private var subject: StepKey?
    /// The step that the previous effect started.
    private var justEntered: StepKey?
    private var finished: [Span] = []

    init(of binding: RunBinding) {
        self.binding = binding
        self.trace = TraceContext(of: binding.run)
    }

    /// Removes and returns the spans that have ended.
    mutating func takeFinished() -> [Span] {
        defer { self.finished = [] }
        return self.finished
    }

    mutating func add(_ event: RunEvent) {
        self.eventCount += 1
        (self.subject, self.justEntered) = (nil, nil)
        let at = event.moment
        switch event {
        case .started, .refused: self.startRun(at: at)
        case .resumed: self.root?.add(event: "resumed", at: at)
        case .forecasted, .abandoned: break
        case .triggerCleared: self.root?.add(event: "trigger_resolved", at: at)
        case .pauseRequested: self.root?.add(event: "pause_requested", at: at)
        case .continued: self.root?.add(event: "continued", at: at)
        case .cancelRequested(let person, _, _), .undoRequested(let person, _, _):
            self.root?.add(event: "cancel_requested", at: at, [Attribute("user.name", person.text)])
        case .observed(let request, let reports, _), .probed(let request, let reports, _):
            self.endProbe(request, reports, at: at)
        case .ended(let effect, let report, _): self.endCommand(effect, report.ending, at: at)
        case .voted(let step, let vote, _):
            let attributes = [
                Attribute("user.name", vote.person.text), Attribute("selfheal.decision", vote.decision.rawValue),
            ]
            self.gates[step]?.add(event: "vote", at: at, attributes)
        case .settled(let step, let settlement, _):
            let attributes = [
                Attribute("user.name", settlement.by.text),
                Attribute("selfheal.decision", settlement.happened ? "happened" : "did_not_happen"),
            ]
            self.steps[step]?.span.add(event: "settled", at: at, attributes)
        case .began, .notified, .clockReached: break
        }
    }

    mutating func add(_ effect: RunEffect, at moment: Instant) {
        let entered = self.justEntered.take()
        switch effect {
        case .note(.entered(let step, let verb, let label)): self.startStep(step, verb: verb, label: label, at: moment)
        case .note(.left(let step, let outcome, _)): self.endStep(step, outcome, at: moment)
        case .act(let action): self.startCommand(action, id: self.trace.spanID(of: action.effect), at: moment)
        case .inquire(let action) where self.commands[action.effect] == nil:
            // The command's own span has ended in doubt.
            self.startCommand(action, id: self.trace.spanID("inquiry \(self.eventCount) \(action.effect)"), at: moment)
        case .probe(let request, let order):
            let step = entered ?? self.subject ?? self.innermostStep
            self.probes[request] = Probe(step: step, start: moment, method: order.question.method)
        case .observe(let request, _):
            self.probes[request] = Probe(
                step: entered ?? self.subject ?? self.innermostStep,
                start: moment,
                method: nil
            )
        case .openGate(let gate) where self.gates[gate.step] == nil: self.startGate(gate, at: moment)
        case .finish(let outcome, _): self.endRun(outcome, at: moment)
        case .inquire, .openGate, .closeGate, .stop, .notify, .note: break
        }
    }

    private func spanID(of step: StepKey?) -> [UInt8] {
        self.trace.spanID(step.map { "step \($0)" } ?? "run")
    }

    private func span(
        _ name: String,
        id: [UInt8],
        under step: StepKey?,
        at moment: Instant,
        _ attributes: [Attribute]
    ) -> Span {
        Span(name, id: id, parentID: self.spanID(of: step), in: self.trace, at: moment, attributes)
    }

    // MARK: The run

    private mutating func startRun(at moment: Instant) {
        let runbook = self.binding.plan.runbook
        let attributes = [
            Attribute("selfheal.run", self.binding.run.text), Attribute("selfheal.runbook", runbook),
            Attribute("selfheal.cluster", self.binding.inventory.clusterName),
            Attribute("user.name", self.binding.requestedBy.text),
        ]
        self.root = Span(
            "run \(runbook)",
            id: self.spanID(of: nil),
            parentID: [],
            in: self.trace,
            at: moment,
            attributes
        )
    }

    private mutating func endRun(_ outcome: RunOutcome, at moment: Instant) {
        for step in self.steps.keys.sorted() {
            self.endStep(step, .cancelled, at: moment)
        }
        for effect in self.commands.keys.sorted() {
            self.endCommand(effect, .inDoubt(reason: ""), at: moment)
        }
        if let root = self.root.take() {
            let isFailure = outcome == .failed || outcome == .escalated
            self.finished.append(root.ended(at: moment, outcome: outcome.rawValue, isFailure: isFailure))
        }
    }

    // MARK: Steps and approvals

    private mutating func startStep(_ key: StepKey, verb: String, label: StepLabel?, at moment: Instant) {
        let parent = self.parent(of: key)
        let attributes = [Attribute("selfheal.step", key.text), Attribute("selfheal.verb", verb)]
        let span = self.span("step \(key.stepName)", id: self.spanID(of: key), under: parent, at: moment, attributes)
        self.steps[key] = Step(span: span, parent: parent, label: label)
        self.children[parent, default: []].insert(key)
        // A pause is followed by no effect of its own, so the next one may belong to another branch.
        (self.subject, self.justEntered) = (nil, verb == "pause" ? nil : key)
    }

    private mutating func endStep(_ key: StepKey, _ outcome: Outcome, at moment: Instant) {
        guard let step = self.steps.removeValue(forKey: key) else {
            return
        }
        self.children[step.parent]?.remove(key)
        self.children[key] = nil
        self.subject = nil
        let isExpected = step.label?.isExpectedTimeout(outcome) == true
        let isFailure = ![.succeeded, .skipped, .cancelled].contains(outcome) && !isExpected
        for span in [self.gates.removeValue(forKey: key), step.span].compactMap({ $0 }) {
            self.finished.append(span.ended(at: moment, outcome: outcome.rawValue, isFailure: isFailure))
        }
    }

    /// Returns the running step whose key is the longest prefix of this one, such as `roll` for `roll[2]/restart`.
    private func parent(of key: StepKey) -> StepKey? {
        key.withoutCleanup.withoutUndo.enclosing.map(\.withoutTurn).last { self.steps[$0] != nil }
    }

    /// The innermost step that contains all running steps.
    ///
    /// A probe request does not name its step, so among parallel steps it can only be attributed to this one.
    private var innermostStep: StepKey? {
        var step: StepKey?
        while let inner = self.children[step], inner.count == 1 {
            step = inner.first
        }
        return step
    }

    private mutating func startGate(_ gate: Gate, at moment: Instant) {
        let attributes = [
            Attribute("selfheal.approvers", gate.from.map(\.text).joined(separator: ",")),
            Attribute("selfheal.approvals_needed", gate.needed),
        ]
        let id = self.trace.spanID("approval \(gate.step)")
        self.gates[gate.step] = self.span(
            gate.kind == .approval ? "approval" : "question",
            id: id,
            under: gate.step,
            at: moment,
            attributes
        )
    }

    // MARK: Commands and requests

    private mutating func startCommand(_ action: Action, id: [UInt8], at moment: Instant) {
        let attributes = [
            Attribute("node.id", action.target?.text ?? "engine"),
            Attribute("recovery.action", action.effectClass.rawValue), Attribute("selfheal.attempt", action.attempt),
        ]
        let name = action.effectClass.isMutating ? "recover_node" : "query_node"
        var span = self.span(name, id: id, under: action.step, at: moment, attributes)
        span.isClient = action.target != nil
        if case .request(let request) = action.command {
            span.isClient = true
            span.attributes.append(Attribute("http.request.method", request.method))
            if let url = WebURL(request.url) {
                span.attributes += [Attribute("server.address", url.host), Attribute("server.port", Int(url.port))]
            }
        }
        self.commands[action.effect] = Command(span: span, action: action)
    }

    private mutating func endCommand(_ effect: EffectID, _ ending: CommandReport.Ending, at moment: Instant) {
        guard var command = self.commands.removeValue(forKey: effect) else {
            return
        }
        self.subject = command.action.step
        let outcome: String
        switch (ending, command.action.command) {
        case (.exited(status: 0), .request): outcome = "no_response"
        case (.exited(let status), .request(let request)):
            command.span.attributes.append(Attribute("http.response.status_code", status))
            outcome = request.expected.contains { $0.contains(status) } ? "succeeded" : "failed"
        case (.exited(let status), _):
            command.span.attributes.append(Attribute("process.exit.code", status))
            outcome = command.action.isDone(with: status) ? "succeeded" : "failed"
        case (.signalled, _): outcome = "failed"
        case (.timedOut, _): outcome = "timed_out"
        case (.stopped, _): outcome = "cancelled"
        case (.notSent, _): outcome = "not_sent"
        case (.inDoubt, _): outcome = "in_doubt"
        }
        let isFailure = outcome != "succeeded" && outcome != "cancelled"
        self.finished.append(command.span.ended(at: moment, outcome: outcome, isFailure: isFailure))
    }

    // MARK: Probes

    private mutating func endProbe(_ request: RequestID, _ reports: [ProbeReport], at moment: Instant) {
        guard let probe = self.probes.removeValue(forKey: request) else {
            return
        }
        self.subject = probe.step
        for (index, report) in reports.enumerated() {
            let monitors = report.target.flatMap { self.binding.inventory[$0] }?.allMonitors ?? []
            let attributes = [
                Attribute("node.id", report.target?.text ?? "engine"),
                Attribute("monitoring.method", probe.method ?? monitors.map(\.probe.method).joined(separator: ",")),
            ]
            let id = self.trace.spanID("probe \(request.number) \(index)")
            var span = self.span("monitor_node", id: id, under: probe.step, at: probe.start, attributes)
            span.isClient = true
            let outcome = report.outcome
            self.finished.append(span.ended(at: moment, outcome: outcome, isFailure: outcome != "answered"))
        }
    }
}

extension ProbeReport {
    fileprivate var outcome: String {
        if case .bool(let isAnswered) = self.facts["answered"] {
            return isAnswered ? "answered" : "refused"
        }
        return self.facts.keys.contains { $0 != "problem" } && [nil, .string("")].contains(self.facts["problem"])
            ? "answered" : "unknown"
    }
}

extension ProbeRequest.Question {
    /// The probe kind's name, as in the daemon's metrics.
    fileprivate var method: String {
        switch self {
        case .tcp: "socket"
        case .http: "http"
        case .zookeeper: "zookeeper"
        case .kafka: "kafka"
        case .ssh: "ssh"
        case .generic(let call): call.descriptor.name
        }
    }
}
