// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// How a path leaves a step list.
enum ListEnding: Equatable {
    case end
    case fail
    case finish(RunOutcome)

    var outcome: RunOutcome {
        switch self {
        case .end: .succeeded
        case .fail: .failed
        case .finish(let outcome): outcome
        }
    }
}

extension [PlanState] {
    /// Carries a rule's history along every route from `start`, and returns the histories that leave the list.
    ///
    /// `advance` returns the histories after a step has ended with an outcome, or none to leave that path out. Each step
    /// is visited once for each distinct history.
    @discardableResult
    func walk<History: Equatable>(
        from start: Destination = .state(0),
        with history: History,
        advance: (_ index: Int, Outcome, History) -> [History]
    ) -> [(ending: ListEnding, history: History)] {
        var seen: [Int: [History]] = [:]
        var endings: [(ending: ListEnding, history: History)] = []
        var open: [(Destination, History)] = [(self.isEmpty ? .end : start, history)]
        while let (next, history) = open.popLast() {
            switch next {
            case .end: endings.append((.end, history))
            case .fail: endings.append((.fail, history))
            case .state(let index) where seen[index]?.contains(history) == true: break
            case .state(let index):
                seen[index, default: []].append(history)
                if case .finish(let outcome, _) = self[index].action {
                    endings.append((.finish(outcome), history))
                }
                for (outcome, next) in self[index].exits {
                    open += advance(index, outcome, history).map { (next, $0) }
                }
            }
        }
        return endings
    }
}

extension PlanState {
    /// Each outcome with its destination, and the successes last.
    fileprivate var exits: [(Outcome, Destination)] {
        if case .finish = self.action, self.when == nil {
            return []
        }
        let outcomes: [Outcome] = [.failed, .timedOut, .refused] + (self.when == nil ? [] : [.skipped])
        var exits = outcomes.map { ($0, self.routes.destination(of: $0)) }
        if let next = self.routes.inDoubt {
            exits.append((.inDoubt, next))
        }
        if case .choose(let action) = self.action, let next = action.ifUnknown {
            exits.append((.refused, next))
        }
        return exits + self.nextOnSuccess.map { (.succeeded, $0) }
    }
}
