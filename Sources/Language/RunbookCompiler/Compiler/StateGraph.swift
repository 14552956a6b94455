// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// The control-flow graph of one region.
///
/// Every query takes time linear in the number of edges, because generated runbooks have ten thousand steps.
struct StateGraph {
    /// The destinations of all states, concatenated in state order.
    private var destinations: [Int32] = []
    /// The start of each state's destinations.
    private var starts: [Int32] = [0]

    /// Whether any state leads to itself or to an earlier one, which every cycle requires.
    private(set) var jumpsBack = false
    /// Whether any state is a `choose`.
    private(set) var hasChoice = false

    /// Creates an empty graph.
    init(capacity: Int = 0) {
        self.destinations.reserveCapacity(capacity + capacity / 4)
        self.starts.reserveCapacity(capacity + 1)
    }

    /// Adds the next state with its edges, optionally without its success edge.
    mutating func append(_ state: PlanState, withSuccess: Bool = true) {
        if case .choose = state.action {
            self.hasChoice = true
        }
        self.endState { graph in
            state.eachDestination(withSuccess: withSuccess) { graph.destinations.append(Int32($0)) }
        }
    }

    /// Adds the next state with its edges from another graph of the same states.
    mutating func appendState(of other: StateGraph) {
        let state = self.count
        self.endState { graph in
            graph.destinations += other.destinations[Int(other.starts[state])..<Int(other.starts[state + 1])]
        }
    }

    /// Sorts and deduplicates the edges that `body` adds.
    private mutating func endState(_ body: (inout StateGraph) -> Void) {
        let first = self.destinations.count
        let state = self.count
        body(&self)
        if self.destinations.count > first + 1 {
            let sorted = self.destinations[first...].sorted()
            self.destinations.removeSubrange(first...)
            for destination in sorted where self.destinations.count == first || self.destinations.last != destination {
                self.destinations.append(destination)
            }
        }
        if let least = self.destinations[first...].first, Int(least) <= state {
            self.jumpsBack = true
        }
        self.starts.append(Int32(self.destinations.count))
    }

    var count: Int { self.starts.count - 1 }

    func destinationCount(_ state: Int) -> Int {
        Int(self.starts[state + 1] - self.starts[state])
    }

    func destination(_ state: Int, _ number: Int) -> Int {
        Int(self.destinations[Int(self.starts[state]) + number])
    }

    func leads(from state: Int, to destination: Int) -> Bool {
        (0..<self.destinationCount(state)).contains { self.destination(state, $0) == destination }
    }

    /// Returns the states that are reachable from `start`, including itself.
    func reachable(from start: Int) -> StateSet {
        var reached = StateSet(count: self.count)
        var waiting = [start]
        while let index = waiting.popLast() {
            guard reached.insert(index) else {
                continue
            }
            for number in 0..<self.destinationCount(index) {
                waiting.append(self.destination(index, number))
            }
        }
        return reached
    }

    /// Returns the states that can reach one of `goals`, including the goals.
    func leading(to goals: [Int]) -> StateSet {
        var reversed = [[Int]](repeating: [], count: self.count)
        for index in 0..<self.count {
            for number in 0..<self.destinationCount(index) {
                reversed[self.destination(index, number)].append(index)
            }
        }
        var found = StateSet(count: self.count)
        var waiting = goals
        while let index = waiting.popLast() {
            guard found.insert(index) else {
                continue
            }
            waiting += reversed[index]
        }
        return found
    }

    /// Returns the number of each state's strongly connected component.
    ///
    /// It uses Tarjan's algorithm with an explicit stack, so that a long step list cannot overflow the thread's stack.
    func cycles(leavingOut isLeftOut: (Int) -> Bool = { _ in false }) -> [Int] {
        var search = CycleSearch(count: self.count)
        for start in 0..<self.count where !isLeftOut(start) && !search.hasVisited(start) {
            search.enter(start)
            while let (state, next) = search.top {
                if next < self.destinationCount(state) {
                    search.advance()
                    let destination = self.destination(state, next)
                    if !isLeftOut(destination) {
                        search.follow(destination)
                    }
                } else {
                    search.leave()
                }
            }
        }
        return search.numbers
    }
}

/// A set of a region's states.
struct StateSet {
    private var members: [Bool]

    init(count: Int) {
        self.members = Array(repeating: false, count: count)
    }

    func contains(_ state: Int) -> Bool { self.members[state] }

    /// Inserts a state, and returns whether it was new.
    mutating func insert(_ state: Int) -> Bool {
        defer { self.members[state] = true }
        return !self.members[state]
    }

    var isEverything: Bool { !self.members.contains(false) }

    /// The members, in order.
    var states: [Int] { self.members.indices.filter { self.members[$0] } }
}

private struct CycleSearch {
    private(set) var numbers: [Int]
    private var order: [Int]
    private var lowest: [Int]
    private var open: [Int] = []
    private var isOpen: [Bool]
    private var path: [(state: Int, next: Int)] = []
    private var counter = 0
    private var cycleCount = 0

    init(count: Int) {
        self.numbers = Array(repeating: -1, count: count)
        self.order = Array(repeating: -1, count: count)
        self.lowest = Array(repeating: 0, count: count)
        self.isOpen = Array(repeating: false, count: count)
    }

    /// The current state and the index of its next edge.
    var top: (state: Int, next: Int)? {
        self.path.last
    }

    func hasVisited(_ state: Int) -> Bool {
        self.order[state] >= 0
    }

    mutating func enter(_ state: Int) {
        self.order[state] = self.counter
        self.lowest[state] = self.counter
        self.counter += 1
        self.open.append(state)
        self.isOpen[state] = true
        self.path.append((state, 0))
    }

    mutating func advance() {
        self.path[self.path.count - 1].next += 1
    }

    mutating func follow(_ destination: Int) {
        guard self.hasVisited(destination), let state = self.path.last?.state else {
            self.enter(destination)
            return
        }
        if self.isOpen[destination] {
            self.lowest[state] = min(self.lowest[state], self.order[destination])
        }
    }

    mutating func leave() {
        let state = self.path.removeLast().state
        if let parent = self.path.last?.state {
            self.lowest[parent] = min(self.lowest[parent], self.lowest[state])
        }
        guard self.lowest[state] == self.order[state] else {
            return
        }
        while let member = self.open.popLast() {
            self.isOpen[member] = false
            self.numbers[member] = self.cycleCount
            if member == state {
                break
            }
        }
        self.cycleCount += 1
    }
}
