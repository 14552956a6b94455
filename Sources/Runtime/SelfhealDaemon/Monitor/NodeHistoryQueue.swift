// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Synchronization

/// The events of the nodes that wait to be stored, by bucket.
final class NodeHistoryQueue: Sendable {
    struct Entry: Sendable {
        let node: NodeName
        let event: NodeHistory.Event
        let at: Instant
    }

    private struct State {
        var entries: [Int: [Entry]] = [:]
        var held: [NodeName: Hold] = [:]
        var period: ObservedPeriod?
    }

    /// The number of events of one bucket that outlast a failed write; the oldest are dropped.
    private static let retryLimit = 2_000

    private let state = Mutex(State())

    /// The time for which this daemon has been monitoring, as far as its events are stored.
    var period: ObservedPeriod? {
        get { self.state.withLock { $0.period } }
        set { self.state.withLock { $0.period = newValue } }
    }

    func add(_ event: NodeHistory.Event, of node: NodeName, at moment: Instant) {
        let entry = Entry(node: node, event: event, at: moment)
        self.state.withLock { $0.entries[NodeHistoryBucket.number(of: node), default: []].append(entry) }
    }

    /// Adds a run to the nodes that its parameters name.
    func add(_ run: RunID, with parameters: [String: Fact], in inventory: Inventory, at moment: Instant) {
        for value in parameters.values {
            let names: [String] = if case .strings(let list) = value { list } else { [value.text] }
            for node in names.map({ NodeName($0) }) where inventory[node] != nil {
                self.add(.run(run), of: node, at: moment)
            }
        }
    }

    /// Adds the differences to the previous holds; calls must not overlap.
    func add(_ holds: [Hold], at moment: Instant) {
        var active: [NodeName: Hold] = [:]
        for var hold in holds where hold.isActive(at: moment) {
            let nodes = hold.nodes
            hold.nodes = []
            // An operator's hold comes before that of a run.
            for node in nodes where active[node] == nil || hold.run == nil {
                active[node] = hold
            }
        }
        let before = self.state.withLock { [active] state in
            defer { state.held = active }
            return state.held
        }
        for node in Set(before.keys).union(active.keys) where before[node] != active[node] {
            self.add(.hold(active[node]), of: node, at: moment)
        }
    }

    /// Removes the events, and returns them with the nodes that are held after them.
    func take() -> (entries: [Int: [Entry]], held: Set<NodeName>) {
        self.state.withLock { state in
            defer { state.entries = [:] }
            return (state.entries, Set(state.held.keys))
        }
    }

    /// Takes back events that could not be stored.
    func putBack(_ entries: [Entry], in bucket: Int) {
        self.state.withLock { state in
            let all = entries + (state.entries[bucket] ?? [])
            state.entries[bucket] = Array(all.suffix(Self.retryLimit))
        }
    }
}
