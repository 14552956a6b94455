// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The responses of a recorded run, indexed so that they can be requested in another order.
///
/// A response applies only if the same commands were sent before it. For example, a server's answer after it was
/// started says nothing about a run that does not start it.
struct RecordedResponses {
    /// A request and its target.
    enum Key: Hashable {
        case healthCheck(NodeName)
        case question(ProbeRequest.Question, NodeName?)
        case command(Action.Command, Action.Setting, NodeName?)
    }

    /// The commands sent so far, with their counts.
    typealias History = [Key: Int]

    struct Answer {
        enum Content {
            case facts([String: Fact])
            case report(CommandReport, limit: Milliseconds)
        }

        let history: History
        /// Since the run's start.
        let requestedAt: Milliseconds
        let took: Milliseconds
        let record: Int
        let content: Content
    }

    struct RecordedVote {
        let delay: Milliseconds
        let vote: Vote
        let record: Int
    }

    private(set) var answers: [Key: [Answer]] = [:]
    /// The votes of every opened gate, by step.
    private(set) var ballots: [StepKey: [RecordedVote]] = [:]
    /// How long each gate was open.
    ///
    /// Any later votes are unknown.
    private(set) var openTimes: [StepKey: Milliseconds] = [:]
    /// The last delivery result of each channel.
    private(set) var deliveries: [String: Delivery] = [:]
    /// The unsolicited operator events, with their times.
    private(set) var words: [(at: Milliseconds, record: Int, event: RunEvent)] = []

    private struct Asked {
        let keys: [Key]
        let history: History
        let at: Instant
        var limit = Milliseconds.zero
    }

    init(_ recording: Recording) throws(ReplayError) {
        var machine = recording.newMachine
        var history: History = [:]
        var questions: [RequestID: Asked] = [:]
        var acts: [EffectID: Asked] = [:]
        var gates: [StepKey: Instant] = [:]
        var inquired: Set<EffectID> = []
        for (index, event) in recording.events.enumerated() {
            let effects = try machine.handle(event)
            let since = { (moment: Instant) in moment.elapsed(since: recording.start) }
            switch event {
            case .observed(let request, let reports, let at), .probed(let request, let reports, let at):
                guard let asked = questions.removeValue(forKey: request) else {
                    break
                }
                for (key, report) in zip(asked.keys, reports) {
                    let answer = Answer(
                        history: asked.history,
                        requestedAt: since(asked.at),
                        took: at.elapsed(since: asked.at),
                        record: index + 1,
                        content: .facts(report.facts)
                    )
                    self.answers[key, default: []].append(answer)
                }
            case .ended(let effect, let report, let at):
                guard let asked = acts.removeValue(forKey: effect), let key = asked.keys.first else {
                    break
                }
                guard !(report.wasNeverSent && inquired.contains(effect)) else {
                    // The engine exited before sending it and it is sent again, so do not count it.
                    history[key, default: 1] -= 1
                    history = history.filter { $0.value > 0 }
                    break
                }
                let answer = Answer(
                    history: asked.history,
                    requestedAt: since(asked.at),
                    took: at.elapsed(since: asked.at),
                    record: index + 1,
                    content: .report(report, limit: asked.limit)
                )
                self.answers[key, default: []].append(answer)
            case .voted(let step, let vote, let at):
                let delay = gates[step].map { at.elapsed(since: $0) } ?? .zero
                self.ballots[step, default: []].append(RecordedVote(delay: delay, vote: vote, record: index + 1))
            case .notified(_, let deliveries, _):
                for delivery in deliveries {
                    self.deliveries[delivery.channel] = delivery
                }
            case .cancelRequested(_, _, let at), .settled(_, _, let at), .triggerCleared(_, let at),
                .undoRequested(_, _, let at), .pauseRequested(_, let at), .continued(_, let at):
                self.words.append((since(at), index + 1, event))
            case .started, .refused, .resumed, .began, .clockReached, .forecasted, .abandoned: break
            }
            for effect in effects {
                switch effect {
                case .observe(let request, _), .probe(let request, _):
                    questions[request] = Asked(keys: effect.keys, history: history, at: event.moment)
                case .act(let act):
                    acts[act.effect] = Asked(keys: effect.keys, history: history, at: event.moment, limit: act.timeout)
                    history.add(effect.keys)
                case .openGate(let gate):
                    gates[gate.step] = gates[gate.step] ?? event.moment
                    self.ballots[gate.step] = self.ballots[gate.step] ?? []
                case .inquire(let act): inquired.insert(act.effect)
                case .closeGate(let step): self.openTimes[step] = gates[step].map { event.moment.elapsed(since: $0) }
                case .stop, .notify, .note, .finish: break
                }
            }
        }
        let end = recording.events.last?.moment ?? recording.start
        for (step, opened) in gates where self.openTimes[step] == nil {
            self.openTimes[step] = end.elapsed(since: opened)
        }
    }

    /// Looks up the response to a request at this time and after these commands.
    ///
    /// It returns the next recorded response from then on, or else the last earlier one if that is still fresh.
    func answer(to key: Key, after history: History, at moment: Milliseconds, fresh: Milliseconds) -> Found {
        guard let all = self.answers[key] else {
            return .missing("the recorded run did not do this")
        }
        let fitting = all.filter { $0.history == history }
        guard let last = fitting.last else {
            return .missing("the recorded run did this only after other commands had been sent")
        }
        if let next = fitting.first(where: { $0.requestedAt >= moment }) {
            return .found(next)
        }
        let age = Milliseconds(moment.count - last.requestedAt.count)
        guard case .facts = last.content, age <= fresh else {
            return .missing("the recorded run last did this at T+\(last.requestedAt)")
        }
        return .found(last)
    }

    enum Found {
        case found(Answer)
        case missing(String)
    }
}

extension RecordedResponses.History {
    mutating func add(_ keys: [RecordedResponses.Key]) {
        for key in keys {
            self[key, default: 0] += 1
        }
    }
}

extension RunEffect {
    /// The lookup keys of its responses, one for each target.
    var keys: [RecordedResponses.Key] {
        switch self {
        case .observe(_, let nodes): nodes.map { .healthCheck($0) }
        case .probe(_, let order):
            order.targets.isEmpty
                ? [.question(order.question, nil)] : order.targets.map { .question(order.question(for: $0), $0) }
        case .act(let act), .inquire(let act): [.command(act.command, act.setting, act.target)]
        case .stop, .openGate, .closeGate, .notify, .note, .finish: []
        }
    }
}
