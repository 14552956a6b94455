// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The wait of a run's first change after an outage, during which its trigger may have resolved unseen.
enum TriggerDoubt: Hashable, Sendable {
    /// The daemon must find the condition true again; the deadline is set once a change waits.
    case condition(deadline: Instant?)
    /// An alert cannot be probed, so its sender gets time to repeat a resolution that was lost.
    case alert(until: Instant)

    private static let senderTime = Milliseconds.seconds(30)
    /// The daemon has this time, and ``intervalCount`` intervals of its slowest monitor.
    private static let daemonTime = Milliseconds.minutes(5)
    private static let intervalCount = 5

    init(_ context: RunContext) {
        self =
            context.binding.triggerFacts == nil
            ? .alert(until: context.now + Self.senderTime) : .condition(deadline: nil)
    }

    var end: Instant? {
        switch self {
        case .condition(let deadline): deadline
        case .alert(let until): until
        }
    }

    func isOver(at now: Instant) -> Bool {
        if let end = self.end { end <= now } else { false }
    }

    mutating func beginWait(_ context: RunContext) {
        guard self.end == nil else {
            return
        }
        let monitors = context.inventory.nodes.flatMap { $0.allMonitors + ($0.symptomMonitors ?? []) }
        let interval = monitors.compactMap { $0.every ?? context.binding.monitorInterval }.max() ?? .zero
        self = .condition(deadline: context.now + Self.daemonTime + interval * Self.intervalCount)
    }
}

extension RunMachine {
    /// The state of a run's need for the daemon to confirm its trigger.
    package enum TriggerConfirmation: Sendable {
        case notNeeded
        case neededLater
        case awaited
    }

    package var triggerConfirmation: TriggerConfirmation {
        guard self.outcome == nil,
            case .condition(let deadline)? = self.knowledge.obligations?.value.premises.doubt
        else {
            return .notNeeded
        }
        return deadline == nil ? .neededLater : .awaited
    }
}
