// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The endings of a list of steps that lead straight to a rollback.
///
/// Each runbook and compound step derives them for its lists from those of the list around it. After such an ending, a
/// list runs its undos between its cleanups, so that both keep one reverse order.
struct RollbackCauses: OptionSet, Hashable, Sendable {
    let rawValue: UInt8

    static let failure = Self(rawValue: 1)
    /// The list is stopped from outside.
    static let stop = Self(rawValue: 2)
    /// A `finish` that fails the call of its runbook.
    static let escalation = Self(rawValue: 4)
    static let all: Self = [.failure, .stop, .escalation]

    func includes(_ ending: SequenceMachine.Ending) -> Bool {
        switch ending {
        case .completed: false
        case .finished(let finish): finish.rollsBack || finish.outcome.isEarly && self.contains(.escalation)
        case .failed: self.contains(.failure)
        case .cancelled: self.contains(.stop)
        }
    }

    /// Applies the `finish` of one iteration or branch, which decides for all others.
    mutating func decide(by finish: Finish?) {
        if let finish {
            self = self.includes(.finished(finish)) ? .all : []
        }
    }

    /// Returns the causes for the lists inside a step, given the outcome with which it is being stopped, if any.
    func inside(_ step: PlannedStep, stoppingAs outcome: Outcome?, in plan: Plan) -> Self {
        func rollsBack(after outcome: Outcome) -> Bool {
            switch step.state.routes.destination(of: outcome) {
            case .fail: return self.contains(outcome == .cancelled ? .stop : .failure)
            case .end: return false
            case .state(let index):
                let next = plan[step.id.region].states[index]
                guard case .finish(let ending, _) = next.action, next.when == nil else {
                    return false
                }
                return next.rollsBack == true || ending.isEarly && self.contains(.escalation)
            }
        }
        if let outcome {
            return rollsBack(after: outcome) ? .all : []
        }
        // The step may still time out or end in doubt while its failed list is rolled back.
        let fails =
            rollsBack(after: .failed) && rollsBack(after: .inDoubt)
            && (step.state.deadline == nil || rollsBack(after: .timedOut))
        switch step.state.action {
        case .call: return fails ? .all : []
        case .parallel(let action) where action.join.needed(of: action.branches.count) < action.branches.count:
            return self.intersection(.escalation)
        default: return self.intersection(.escalation).union(fails ? [.failure, .stop] : [])
        }
    }
}

extension RunbookRegions {
    /// Whether its `on_failure` can turn a failure into a success.
    func mayRecover(in plan: Plan) -> Bool {
        (self.onFailure.map { plan[$0].states } ?? []).contains { state in
            plan.holds(in: state) { if case .finish(let outcome, _) = $0.action { !outcome.isEarly } else { false } }
        }
    }
}

extension RunContext {
    /// Whether the current event is an operator's cancel without an undo, which also stops a rollback.
    var stopsRollback: Bool {
        self.isCancelling && !self.isRollingBack
    }
}
