// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Computes the shortest and longest paths through a list of steps with known durations.
enum DurationBounds {
    /// Returns the duration of the shortest path on which every step succeeds, or `endless` if there is none.
    ///
    /// `exits` holds the time to leave the region from inside each step, and `end` the time after the last step.
    static func shortest(
        _ states: [PlanState],
        _ times: [Milliseconds],
        exits: [Milliseconds],
        end: Milliseconds
    ) -> Milliseconds {
        var shortest = [Milliseconds](repeating: PlanPreview.endless, count: states.count)
        var isSettled = false
        // Each round finalizes at least one more state.
        while !isSettled {
            isSettled = true
            for index in states.indices.reversed() {
                let next = states[index].nextOnSuccess.map { next -> Milliseconds in
                    if case .state(let index) = next { shortest[index] } else { end }
                }
                let time = min(times[index] + (next.min() ?? end), exits[index])
                if time < shortest[index] {
                    shortest[index] = time
                    isSettled = false
                }
            }
        }
        return shortest.first ?? end
    }

    /// Returns the duration of the longest path.
    ///
    /// A region with backward jumps is bounded by the sum of all its visits.
    static func longest(_ states: [PlanState], _ times: [Milliseconds]) -> (Milliseconds, StepName?) {
        guard !states.isEmpty else {
            return (.zero, nil)
        }
        let hasJumpsBack = states.enumerated().contains { index, state in
            state.destinations.contains { $0 <= index }
        }
        guard !hasJumpsBack else {
            let totals = zip(states, times).map { $1 * $0.maxVisits }
            let longest = totals.indices.max { totals[$0] < totals[$1] }
            return (totals.reduce(.zero, +), longest.map { states[$0].step })
        }
        var longest = [Milliseconds](repeating: .zero, count: states.count)
        var dominating = [Int](repeating: 0, count: states.count)
        for index in states.indices.reversed() {
            let next = states[index].destinations.max { longest[$0] < longest[$1] }
            longest[index] = times[index] + (next.map { longest[$0] } ?? .zero)
            dominating[index] = index
            if let next, times[dominating[next]] > times[index] {
                dominating[index] = dominating[next]
            }
        }
        return (longest[0], states[dominating[0]].step)
    }
}

extension Plan {
    /// The variables that are extended with their own value, so that they grow with each visit.
    var growingVariables: Set<String> {
        var reads: [String: Set<String>] = [:]
        var adding: Set<String> = []
        for case .set(let values) in self.states.map(\.state.action) {
            for value in values {
                reads[value.name, default: []].formUnion(value.value.cel.freeNames)
                if value.value.text.contains("+") {
                    adding.insert(value.name)
                }
            }
        }
        func everything(behind name: String) -> Set<String> {
            var found: Set<String> = []
            var waiting = Array(reads[name] ?? [])
            while let next = waiting.popLast() {
                if found.insert(next).inserted {
                    waiting += reads[next] ?? []
                }
            }
            return found
        }
        return Set(
            reads.keys.filter { name in
                let behind = everything(behind: name)
                return behind.contains(name) && !adding.isDisjoint(with: behind)
            }
        )
    }

    /// Whether any step jumps backwards.
    var jumpsBack: Bool {
        self.states.contains { id, state in state.destinations.contains { $0 <= id.index } }
    }
}
