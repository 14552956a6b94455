// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Synchronization

/// Calls `body` with each number below `count`, in parallel on the available cores.
package typealias ParallelRunner = @Sendable (_ count: Int, _ body: @Sendable (Int) -> Void) -> Void

/// Explores every state of the plan and the cluster within the assumptions, fewest faults first.
///
/// ```
///     states with the fewest faults and steps ──▶ each shard expands its own ──▶ successors are exchanged ──┐
///               ▲───────────────────────────────────────────────────────────────────────────────────────────┘
/// ```
///
/// States are partitioned by run state into a fixed number of shards (``SearchShard``), regardless of the number of
/// cores. The findings and their order therefore do not depend on thread timing.
struct Explorer: Sendable {
    struct Violation: Sendable {
        var property: Property
        var text: String
        /// The state before the last move, and that move's index.
        var state: Int
        var choice: Int
        /// The cost of the counterexample, by faults and then by length.
        ///
        /// Lower is better.
        var weight: SearchQueue.Layer
    }

    /// The reason that the search ended.
    enum Ending: Sendable {
        case complete
        case stateLimit
        case memoryLimit
    }

    private final class RunStateTable: Sendable {
        let part: Mutex<SearchShard>

        init(_ part: SearchShard) {
            self.part = Mutex(part)
        }
    }

    static let partCount = 2
    /// The minimum number of states for which a second core pays off.
    private static let minStatesForParallelism = 32

    let setting: SearchSetting
    private(set) var parts: [SearchShard]
    private(set) var ending = Ending.complete

    init(_ binding: RunBinding, _ assumptions: Assumptions, deadlinePolicy: DeadlinePolicy) {
        let setting = SearchSetting(binding, assumptions, deadlinePolicy: deadlinePolicy)
        self.setting = setting
        self.parts = (0..<Self.partCount).map { SearchShard(setting, number: $0, of: Self.partCount) }
    }

    /// Explores all states, calling `shouldContinue` periodically to check the memory limit.
    ///
    /// `onViolation` gets the first violation of each property after the layer that found it, with the search so far.
    mutating func explore(
        from clusterStates: [AbstractCluster],
        with runner: @escaping ParallelRunner,
        while shouldContinue: @escaping @Sendable (Int) -> Bool,
        onViolation: ((Violation, Explorer) -> Void)? = nil
    ) {
        var reported: Set<Property> = []
        let runState = self.setting.firstRunState
        let stateTables = self.parts.map { RunStateTable($0) }
        // Release the references, so that the shards are mutated in place.
        self.parts = []
        for stateTable in stateTables {
            stateTable.part.withLock { $0.begin(with: runState, in: clusterStates) }
        }
        let limit = self.setting.assumptions.stateLimit
        while let layer = stateTables.compactMap({ $0.part.withLock { $0.queue.next } }).min() {
            guard stateTables.reduce(0, { $0 + $1.part.withLock { $0.store.count } }) <= limit else {
                self.ending = .stateLimit
                break
            }
            let waiting = stateTables.reduce(0) { $0 + $1.part.withLock { $0.queue.waiting(at: layer) } }
            let helpers: ParallelRunner = waiting < Self.minStatesForParallelism ? Self.alone : runner
            helpers(stateTables.count) { number in
                stateTables[number].part.withLock { $0.expand(layer, while: shouldContinue) }
            }
            let mail = stateTables.indices.map { receiver in
                stateTables.map { sender in sender.part.withLock { $0.mail.takeMail(for: receiver) } }
            }
            helpers(stateTables.count) { number in
                stateTables[number].part.withLock { part in
                    for (sender, letters) in mail[number].enumerated() {
                        part.receive(letters, from: sender, depth: layer.depth + 1)
                    }
                }
            }
            let endings = stateTables.map { $0.part.withLock { $0.ending } }
            self.ending = endings.first { $0 != .complete } ?? .complete
            guard self.ending == .complete else {
                break
            }
            if let onViolation,
                stateTables.contains(where: { $0.part.withLock { !reported.isSuperset(of: $0.violations.keys) } })
            {
                var snapshot = self
                snapshot.parts = stateTables.map { $0.part.withLock { $0 } }
                for violation in snapshot.violations where reported.insert(violation.property).inserted {
                    onViolation(violation, snapshot)
                }
            }
        }
        self.parts = stateTables.map { $0.part.withLock { $0 } }
    }

    static let alone: ParallelRunner = { count, body in
        for number in 0..<count {
            body(number)
        }
    }

    // MARK: Trace reconstruction

    private func find(_ state: Int) -> (part: Int, index: Int) {
        (state % Self.partCount, state / Self.partCount)
    }

    /// Returns the state from which this one was first reached, and the choice taken.
    ///
    /// An initial state is its own parent.
    func origin(of state: Int) -> (parent: Int, choice: Int) {
        let place = self.find(state)
        return self.parts[place.part].store.origin(of: place.index)
    }

    /// Returns a state's moves in the search's order.
    func moves(of state: Int) -> [(move: Move, budget: FaultBudget)] {
        let place = self.find(state)
        var part = self.parts[place.part]
        part.fill(from: part.store.key(at: place.index), part.store.price(at: place.index))
        return part.choices.map { ($0.move, FaultBudget(packed: $0.price)) }
    }

    func clusterState(of state: Int) -> AbstractCluster {
        let place = self.find(state)
        let part = self.parts[place.part]
        return part.clusterStates[part.store.key(at: place.index).clusterState]
    }

    /// Reduces a cluster state to the part that is relevant in this search state.
    func settled(_ clusterState: AbstractCluster, at state: Int) -> AbstractCluster {
        let place = self.find(state)
        let part = self.parts[place.part]
        let runState = part.store.key(at: place.index).runState
        return part.clusterStates.settled(clusterState, part.places[Int(runState)].keeping)
    }

    func fingerprint(of state: Int) -> StateFingerprint {
        let place = self.find(state)
        let part = self.parts[place.part]
        return self.setting.fingerprint(of: part.runStates[Int(part.store.key(at: place.index).runState)])
    }

    var violations: [Violation] {
        var best: [Property: Violation] = [:]
        for violation in self.parts.flatMap(\.violations.values) {
            let known = best[violation.property]
            if known.map({ (violation.weight, violation.state) < ($0.weight, $0.state) }) ?? true {
                best[violation.property] = violation
            }
        }
        return Array(best.values)
    }

    /// All state numbers, in order.
    var states: [Int] {
        self.parts.flatMap { part in (0..<part.store.count).map { $0 * Self.partCount + part.number } }
    }
}
