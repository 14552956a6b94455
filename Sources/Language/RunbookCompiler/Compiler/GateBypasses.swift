// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Finds the inherited routes of one list that lead around a gate, to a change or a success that lies behind it.
///
/// The *normal flow* consists of successes and of the branches of conditions. A route may pass through steps of its own
/// before it rejoins that flow. The list's end counts as one more state. Each distinct destination takes linear time.
struct GateBypasses {
    private let routes: [InheritedRoute]
    private let gates: [Int]
    private let end: Int
    /// Whether a state changes something or ends the list well.
    private let isGuarded: [Bool]
    private let successors: [[Int]]
    private let predecessors: [[Int]]
    /// The destinations outside the normal flow, with and without the inherited ones.
    private let failures: [[Int]]
    private let ownFailures: [[Int]]

    init(_ states: [PlanState], _ routes: [InheritedRoute], gates: [Int], changes: [Bool], isMain: Bool) {
        let end = states.count
        func edges(of states: [PlanState], _ destinations: (PlanState) -> [Destination]) -> [[Int]] {
            states.map { destinations($0).compactMap { $0.index(end: end) } } + [[]]
        }
        var own = states
        for route in routes {
            route.remove(from: &own[route.source])
        }
        // A caller continues after a `finish` that ends well, as it does after the last step.
        let successors = edges(of: states) { $0.normalDestinations + ($0.endsWell && !isMain ? [.end] : []) }
        var predecessors = [[Int]](repeating: [], count: end + 1)
        for index in states.indices {
            for next in successors[index] {
                predecessors[next].append(index)
            }
        }
        (self.routes, self.gates, self.end) = (routes, gates, end)
        (self.successors, self.predecessors) = (successors, predecessors)
        self.isGuarded = zip(states, changes).map { $0.endsWell || $1 } + [true]
        self.failures = edges(of: states, \.failureDestinations)
        self.ownFailures = edges(of: own, \.failureDestinations)
    }

    /// Each such route with a gate that it bypasses, in the order of the steps.
    var all: [(route: InheritedRoute, gate: Int)] {
        var found: [Int: Int] = [:]
        for (destination, numbers) in Dictionary(grouping: self.routes.indices, by: { self.routes[$0].destination }) {
            let normal = self.search(from: [0, self.end] + numbers.map { self.routes[$0].source }) {
                self.successors[$0]
            }
            let taken = self.search(from: [destination.index(end: self.end) ?? self.end]) {
                normal[$0] == nil ? self.successors[$0] + self.ownFailures[$0] : []
            }
            for junction in 0...self.end where taken[junction] != nil && normal[junction] != nil {
                let gates = self.bypassedGates(rejoiningAt: junction)
                for number in numbers where found[number] == nil {
                    found[number] = gates[self.routes[number].source]
                }
            }
        }
        return found.sorted { $0.key < $1.key }.map { (self.routes[$0.key], $0.value) }
    }

    /// Returns, for each state, a gate that a jump from it to `junction` would bypass.
    private func bypassedGates(rejoiningAt junction: Int) -> [Int?] {
        let ahead = self.search(from: [junction]) { self.successors[$0] }
        let guarded = ahead.indices.filter { ahead[$0] != nil && self.isGuarded[$0] }
        let leading = self.search(from: guarded) { self.predecessors[$0] }
        // A gate that follows the junction is still asked.
        let gates = self.gates.filter { leading[$0] != nil && ($0 < junction || ahead[$0] == nil) }
        let before = self.search(from: gates) { self.predecessors[$0].filter { $0 != junction } }
        // A branch that was meant to end the run, such as the steps after a denial, has not passed the gate either.
        let joining = self.search(from: [junction]) { self.predecessors[$0] }
        let aside = self.search(from: before.indices.filter { before[$0] != nil }) { index in
            (self.failures[index] + (before[index] == index ? [] : self.successors[index])).filter {
                joining[$0] == nil && ahead[$0] == nil
            }
        }
        return aside.map { $0.flatMap { before[$0] } }
    }

    /// Returns, for each state, one of the `starts` from which it is reachable; a start has itself.
    private func search(from starts: [Int], along next: (Int) -> [Int]) -> [Int?] {
        var origins = [Int?](repeating: nil, count: self.end + 1)
        for start in starts {
            origins[start] = start
        }
        var waiting = starts
        while let index = waiting.popLast() {
            for other in next(index) where origins[other] == nil {
                origins[other] = origins[index]
                waiting.append(other)
            }
        }
        return origins
    }
}

extension Destination {
    fileprivate func index(end: Int) -> Int? {
        switch self {
        case .state(let index): index
        case .end: end
        case .fail: nil
        }
    }
}

extension PlanState {
    /// Whether it is a `finish` with the outcome `succeeded` or `not_needed`.
    var endsWell: Bool {
        if case .finish(let outcome, _) = self.action { outcome == .succeeded || outcome == .notNeeded } else { false }
    }

    var alwaysEndsEarly: Bool {
        if case .finish = self.action { !self.endsWell && self.when == nil } else { false }
    }

    /// The destinations after a success, a skip or a known condition.
    var normalDestinations: [Destination] {
        let skipped = self.when == nil ? [] : [self.routes.succeeded]
        return switch self.action {
        case .choose(let action): action.branches.map(\.next) + [action.otherwise] + skipped
        case .finish: skipped
        default: [self.routes.succeeded]
        }
    }

    /// The destinations after a failure, a doubt or an unknown condition.
    var failureDestinations: [Destination] {
        let refused = self.when == nil ? [] : [self.routes.refused]
        return switch self.action {
        case .choose(let action): [action.ifUnknown ?? self.routes.refused] + refused
        case .finish, .set: refused
        default: [self.routes.failed, self.routes.timedOut, self.routes.refused, self.routes.inDoubt].compactMap { $0 }
        }
    }
}
