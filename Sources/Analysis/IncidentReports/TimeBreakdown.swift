// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunReports
import RunVocabulary

/// Assigns every millisecond of a run to one activity, so that the parts add up to its duration.
struct TimeBreakdown {
    enum Activity: String, CaseIterable {
        case starting = "starting"
        case approval = "approval"
        case answer = "answer"
        case commands = "commands"
        case checks = "checks"
        case pauses = "pauses"
        case notifications = "notifications"
        case inDoubt = "in_doubt"
        case interrupted = "interrupted"

        var title: String {
            switch self {
            case .starting: "Starting, and waiting for locks"
            case .approval: "Waiting for approval"
            case .answer: "Waiting for manual steps and decisions"
            case .commands: "Commands and requests"
            case .checks: "Probes, waits and retry delays"
            case .pauses: "Pauses"
            case .notifications: "Notifications"
            case .inDoubt: "Waiting for an operator to settle a command"
            case .interrupted: "Interrupted, from the last record to the resumption"
            }
        }
    }

    private var totals: [Activity: Int64] = [:]
    /// The time of the run's end, or of its last record.
    private(set) var end: Instant

    /// The activities that took any time, longest first.
    var parts: [(activity: Activity, length: Milliseconds)] {
        self.totals.filter { $0.value > 0 }.sorted { ($1.value, $0.key.rawValue) < ($0.value, $1.key.rawValue) }
            .map { ($0.key, Milliseconds($0.value)) }
    }

    init(_ entries: [JournalEntry], requestedAt: Instant) {
        self.end = requestedAt
        var state = State()
        for entry in entries where !state.hasEnded {
            var activity = state.activity
            if case .resumed = entry.event, activity != .approval, activity != .inDoubt {
                activity = .interrupted
            }
            self.totals[activity, default: 0] += entry.event.moment.elapsed(since: self.end).count
            self.end = max(self.end, entry.event.moment)
            state.apply(entry)
        }
    }

    private struct State {
        var hasEnded = false
        private var hasStarted = false
        private var commands: Set<EffectID> = []
        private var doubts: Set<StepKey> = []
        private var questions: Set<StepKey> = []
        private var verbs: [StepKey: String] = [:]

        /// The activity of the run; of several at once, the first in this order counts.
        var activity: Activity {
            let verbs = self.verbs.values
            let candidates: [(Bool, Activity)] = [
                (!self.hasStarted, .starting), (!self.commands.isEmpty, .commands), (!self.doubts.isEmpty, .inDoubt),
                (verbs.contains("approve"), .approval), (!self.questions.isEmpty, .answer),
                (verbs.contains("pause"), .pauses),
                (verbs.contains("notify"), .notifications),
            ]
            return candidates.first { $0.0 }?.1 ?? .checks
        }

        mutating func apply(_ entry: JournalEntry) {
            self.hasStarted = true
            switch entry.event {
            case .ended(let effect, _, _): self.commands.remove(effect)
            case .settled(let step, _, _): self.doubts.remove(step)
            default: break
            }
            for effect in entry.effects {
                switch effect {
                case .act(let action): self.commands.insert(action.effect)
                case .openGate(let gate) where gate.kind != .approval: self.questions.insert(gate.step)
                case .closeGate(let step): self.questions.remove(step)
                case .note(.entered(let step, let verb, _)): self.verbs[step] = verb
                case .note(.inDoubt(let step, _, _)): self.doubts.insert(step)
                case .note(.left(let step, _, _)):
                    self.verbs[step] = nil
                    self.doubts.remove(step)
                case .finish: self.hasEnded = true
                default: break
                }
            }
        }
    }
}
