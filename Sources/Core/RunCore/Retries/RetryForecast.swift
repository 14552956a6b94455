// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The decisions of a retry if its readings are those of the earlier run, and its commands and checks succeed.
///
/// They come from a dry run of the retry's own machine, which contacts no host and answers each question with yes.
package struct RetryForecast: Sendable {
    package struct Line: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case skipped
            /// It is skipped if a check passes.
            case checked
            case asked
            /// It is the subject of the question before it.
            case sentIfAgreed
            case sent
            case refused
        }

        package let kind: Kind
        package fileprivate(set) var text: String
        /// The text that follows the step's name, such as ` on web1: restart web`.
        package fileprivate(set) var detail: String
        package let step: StepKey
        fileprivate var question: Question?
        /// The change that it is about, if it is about only one.
        package fileprivate(set) var change: Change?
        fileprivate var state: PlanState?

        /// Replaces the expressions in one of its texts that stand for targets and values which only the retry will know.
        package func folded(_ text: String) -> String {
            let element = "unknown (\(CommandReport.assumedReason))"
            var text = text.replacing(" for \(element) on ", with: " on ").replacing(element, with: "each element")
            if let target = self.change?.action.target, target.isPlaceholder {
                text = text.replacing(" on \(target)", with: " on nodes that are chosen when it runs")
            }
            return self.state?.replacingPlaceholders(in: text, with: "<known later>") ?? text
        }
    }

    package struct Change: Hashable, Sendable {
        package let action: Action
        /// Whether an earlier run has sent it, or tried to.
        package let isRepeat: Bool

        /// The summary with which a line quotes it.
        package var quotation: String { self.action.brief }
    }

    package struct Question: Hashable, Sendable {
        /// A digest of its text, so that an answer covers only what the operator saw.
        package let id: String
        package let text: String
        package let offersSkip: Bool
    }

    struct State: Hashable, Sendable {
        /// The facts with which the earlier run made its choices, by place.
        fileprivate let facts: [String: [ProbeReport]]
        /// The nodes that have such facts now.
        fileprivate var nodes: [NodeName] = []
        fileprivate var lines: [Line] = []
        /// The change that is being decided.
        fileprivate var change: Change?

        var hasQuestion: Bool {
            self.lines.contains { $0.kind == .asked }
        }
    }

    /// Far more than a run on a thousand nodes needs.
    private static let eventLimit = 200_000

    package private(set) var lines: [Line] = []
    /// The first visit of each step that it enters, also of those that change nothing.
    package private(set) var steps: [StepLabel] = []
    /// The paths of the steps of which a visit was not left out by a condition.
    package private(set) var performed: Set<String> = []
    /// Whether a question or a refusal depends on no undecided value.
    package private(set) var willAsk = false
    /// The first such question; the later ones depend on its answer.
    package private(set) var question: Question?
    private var machine: RunMachine
    private var now: Instant
    private var entered: Set<String> = []

    package init(of retry: RunBinding, after plan: RetryPlan) throws(ReplayError) {
        self.machine = RunMachine(dryRunOf: retry)
        self.now = plan.endedAt
        let trace = retry.retry?.trace
        let facts = plan.log.facts.filter {
            trace?.guards[$0.key] != nil || trace?.choices[$0.key] != nil || trace?.readings[$0.key] != nil
        }
        self.machine.updateDryRun { $0.work?.value.progress?.forecast = State(facts: facts) }
        self.machine.assumeChange()
        var inbox: ArraySlice<RunEvent> = [.started(at: self.now)]
        for _ in 0..<Self.eventLimit {
            guard let event = inbox.popFirst() ?? self.machine.wakeAt.map({ .clockReached(at: $0) }) else {
                break
            }
            self.now = max(self.now, event.moment)
            for case .effect(let effect) in try self.machine.handleDryRun(event) {
                inbox += self.answers(to: effect)
            }
        }
        self.collectLines()
    }

    private mutating func answers(to effect: RunEffect) -> [RunEvent] {
        switch effect {
        case .observe(let request, let nodes):
            return [.observed(request, reports: nodes.map(ProbeReport.undecided), at: self.now)]
        case .act(let act):
            return [
                .began(act.effect, at: self.now), .ended(act.effect, self.machine.assumeSuccess(of: act), at: self.now),
            ]
        case .notify(let notice):
            return [
                .notified(
                    notice.id,
                    deliveries: notice.channels.map { Delivery(channel: $0, failure: nil) },
                    at: self.now
                )
            ]
        case .openGate(let gate) where gate.kind != .failure:
            return gate.assumedVotes.map { .voted(gate.step, $0, at: self.now) }
        case .note(.entered(let step, _, let label?)):
            if self.entered.insert(step.path).inserted {
                self.steps.append(label)
            }
            return []
        case .note(.left(let step, let outcome, _)) where outcome != .skipped:
            self.performed.insert(step.path)
            return []
        default: return []
        }
    }

    private mutating func collectLines() {
        let context = self.machine.knowledge
        // A question after a change that may not be sent may not be asked.
        var isCertain = true
        let states = Dictionary(self.steps.map { ($0.key.path, $0.state) }) { first, _ in first }
        for var line in context.progress?.forecast?.lines ?? [] {
            let conditions = self.machine.conditions(of: line.step)
            let isDecided = conditions.isEmpty && !line.text.contains("${{")
            let isQuestion = line.kind == .asked || line.kind == .refused
            if !self.willAsk, isQuestion, isCertain, isDecided {
                (self.willAsk, self.question) = (true, line.question)
            }
            isCertain = isCertain && (isDecided || line.kind == .skipped || line.kind == .checked)
            let proviso = conditions.map { ", \($0.text)" }.joined()
            line.text += proviso
            line.detail += proviso
            line.state = states[line.step.path]
            self.lines.append(line)
        }
        guard self.machine.outcome?.isEarly != false, context.progress?.questions.refusal == nil else {
            return
        }
        // The earlier readings lead to a failure, so only fresh ones can tell what follows.
        let entered = Set((context.work?.value.entered ?? [:]).keys.map(\.stepPath))
        for state in context.plan[Plan.main].states
        where context.plan.changesSomething(in: state)
            && (!entered.contains(state.step.text) || context.failedStep.isWithin(state.step.text))
        {
            let detail = ", if fresh readings lead to it"
            let text = "step '\(state.words)'\(detail)"
            self.lines.append(Line(kind: .sent, text: text, detail: detail, step: StepKey(state.step.text)))
        }
    }
}

extension RunContext {
    var isForecast: Bool {
        self.isDryRun && self.progress?.forecast != nil
    }

    /// Makes a change the subject of the next lines of its step.
    mutating func predictReaching(_ act: Action, in lane: WorkLog.Lane) {
        if self.isForecast {
            let change = RetryForecast.Change(action: act, isRepeat: self.progress?.index(of: lane) != nil)
            self.work?.value.progress?.forecast?.change = change
        }
    }

    mutating func predict(
        _ kind: RetryForecast.Line.Kind,
        _ text: @autoclosure () -> String,
        quoting command: @autoclosure () -> String = "",
        at step: StepKey,
        asking question: RetryForecast.Question? = nil
    ) {
        if self.isForecast {
            let (text, command) = (text(), command())
            let shown = self.namingSteps(in: text, besides: command)
            let place = self.work?.value.place(of: step) ?? step.text
            var detail = ": \(shown)"
            if text.hasPrefix("'\(place)'") {
                let rest = String(text.dropFirst(place.count + 2))
                let elements = StepKey(place).parts.compactMap(\.turn).filter { !rest.hasPrefix(" on \($0):") }
                let iteration = elements.isEmpty ? "" : " for \(elements.joined(separator: ", "))"
                detail = iteration + self.namingSteps(in: rest, besides: command)
            }
            var line = RetryForecast.Line(kind: kind, text: shown, detail: detail, step: step, question: question)
            line.change = (self.progress?.forecast?.change).flatMap { $0.action.step == step ? $0 : nil }
            self.work?.value.progress?.forecast?.lines.append(line)
        }
    }

    /// Gives the nodes the facts that the earlier run saw at this step.
    mutating func predictFacts(at step: StepMachine) {
        guard self.isForecast, let nodes = self.progress?.forecast?.nodes else {
            return
        }
        let reports = self.progress?.forecast?.facts[self.place(of: step)] ?? []
        self.observe(nodes.map(ProbeReport.undecided) + reports)
        self.work?.value.progress?.forecast?.nodes = reports.compactMap(\.target)
    }

    /// Returns the earlier result of a reading, an expected timeout or an undecided branch, and the success of an `ensure`; `nil` in a real run.
    func predictedResult(of step: StepMachine) -> StepCompletion? {
        guard self.isForecast else {
            return nil
        }
        switch step.planned.state.action {
        case .choose(let action) where action.form == .ensure:
            var completion = StepCompletion(.succeeded)
            completion.next = action.branches.first?.next
            return completion
        case .choose(let action) where action.branches.contains { self.decidedValue(of: $0.when) == nil }:
            return self.progress?.trace.choices[self.place(of: step)].map { choice in
                var completion = StepCompletion(.succeeded)
                completion.next = step.planned.state.destinations(after: choice, of: .verb).first
                return completion
            }
        case .wait:
            // The earlier run went on by the timeout's route, and never reached the step that follows a success.
            let (routes, list) = (step.planned.state.routes, self.place(of: step).list)
            let entered = [routes.timedOut, routes.succeeded].map { destination in
                guard case .state(let index) = destination else { return false }
                return self.progress?.entered.contains(list + self.plan[step.state.region].states[index].step.text)
                    == true
            }
            return entered == [true, false] && self.continues(at: routes.timedOut, after: step)
                ? StepCompletion(.timedOut) : nil
        case .probe, .run, .request:
            let reading = step.planned.isMutating ? nil : self.progress?.trace.readings[self.place(of: step).firstVisit]
            return reading.map { self.completion(of: step, with: $0.results) }
        default: return nil
        }
    }
}

extension Gate {
    /// As many votes of eligible people as a preview needs to pass it.
    package var assumedVotes: [Vote] {
        let roles = self.from.compactMap { if case .role(let role) = $0 { role } else { nil } }
        let named = self.from.compactMap { if case .person(let name) = $0 { name } else { nil } }
        // The run may turn down the vote of its requester, so every named person votes.
        let people = roles.isEmpty && !named.isEmpty ? named : (1...self.needed).map { PersonName("approver-\($0)") }
        return people.map {
            Vote(person: $0, roles: roles, decision: self.answers[0], digest: self.digest, comment: "")
        }
    }
}
