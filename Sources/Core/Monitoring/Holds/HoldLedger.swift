// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// The holds of one store, and the rules by which operators and runs change them.
package struct HoldLedger: Hashable, Sendable {
    /// The reason that an operator's request changes nothing.
    package struct Refusal: Error, Hashable, Sendable {
        package let text: String
    }

    /// The limits on stored holds, which must fit in one value of the store.
    package static let holdLimit = 200
    package static let nodeLimit = 10_000

    /// The holds of operators and of ended runs, oldest first.
    package private(set) var stored: [Hold]
    /// The holds of unfinished runs, which follow from their journals.
    private var running: [RunID: Hold] = [:]

    package init(stored: [Hold] = []) {
        self.stored = stored
    }

    /// Returns the holds that have an effect, oldest first; an active hold hides a lapsed one on the same node.
    package func holds(at moment: Instant) -> [Hold] {
        let running = self.running.sorted { $0.key < $1.key }.map(\.value)
        let active = self.stored.filter { $0.isActive(at: moment) } + running
        let lapsed = self.stored.filter { !$0.isActive(at: moment) }.map { hold in
            var hold = hold
            hold.nodes = active.reduce(hold.nodes) { $0.subtracting($1.nodes) }
            return hold
        }
        return (active + lapsed.filter { !$0.nodes.isEmpty }).sorted { $0.since < $1.since }
    }

    // MARK: Operators

    /// Places an operator's hold, which replaces their own earlier one and any that has lapsed.
    package mutating func place(_ hold: Hold) throws(Refusal) {
        let now = hold.since
        for other in self.stored where other.by != hold.by && other.isActive(at: now) {
            let shared = other.nodes.intersection(hold.nodes).min()
            if shared != nil || hold.runbook != nil && (other.runbook, other.cluster) == (hold.runbook, hold.cluster) {
                throw Refusal(text: "\(other.text(for: shared, at: now)); end that maintenance first")
            }
        }
        var stored = self.stored(without: hold.nodes) + [hold]
        stored.removeAll { other in
            let isReplaced = other != hold && (other.runbook, other.cluster) == (hold.runbook, hold.cluster)
            return other.runbook != nil && (isReplaced || !other.isActive(at: now))
        }
        guard Self.fits(stored) else {
            throw Refusal(
                text: "the limit is \(Self.holdLimit) holds on \(Self.nodeLimit) nodes; see 'selfheal maintenance list'"
            )
        }
        self.stored = stored
    }

    /// Releases nodes from the holds of operators and of ended runs, and returns what has ended.
    package mutating func release(_ nodes: Set<NodeName>, at moment: Instant) throws(Refusal) -> [Hold] {
        let ended = self.holds(at: moment).compactMap { hold -> Hold? in
            var hold = hold
            hold.nodes.formIntersection(nodes)
            return hold.nodes.isEmpty ? nil : hold
        }
        guard let first = ended.first else {
            throw Refusal(text: "there is no hold on \(nodes.sorted().abbreviatedList)")
        }
        if let run = first.run, ended.allSatisfy({ $0.until == nil }) {
            throw Refusal(
                text: "\(first.text(at: moment)); wait for its end, or cancel it with 'selfheal cancel \(run)'"
            )
        }
        self.stored = self.stored(without: nodes)
        return ended.filter { $0.until != nil }
    }

    /// Ends the silence of a runbook in one cluster, or all its silences for `nil`, and returns what has ended.
    package mutating func release(runbook: String, in cluster: String?, at moment: Instant) throws(Refusal) -> [Hold] {
        let ended = self.stored.filter {
            $0.runbook == runbook && $0.isActive(at: moment) && (cluster == nil || $0.cluster == cluster)
        }
        guard !ended.isEmpty else {
            throw Refusal(text: "'\(runbook)' is not silenced\(cluster.map { " in cluster \($0) alone" } ?? "")")
        }
        self.stored.removeAll(where: ended.contains)
        return ended
    }

    /// Removes the lapsed holds from nodes that are back in service.
    package mutating func forgetLapsedHolds(on nodes: Set<NodeName>, at moment: Instant) {
        self.stored = self.stored(without: nodes) { !$0.isActive(at: moment) }
    }

    // MARK: Runs

    /// Whether this event of a run, or one of its effects, changes the holds.
    package func isAffected(by event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) -> Bool {
        if case .started = event, binding.retry != nil {
            return true
        }
        return effects.contains { effect in
            switch effect {
            case .note(.tookDown), .note(.returned): true
            case .finish: self.running[binding.run] != nil
            default: false
            }
        }
    }

    /// Follows a run, which holds a node from taking it down until it has started it again.
    package mutating func follow(_ event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) {
        if case .started = event, let earlier = binding.retry?.run {
            // The lapsed hold stays stored, so that the takeover can be derived again after a crash.
            for hold in self.stored where hold.run == earlier {
                self.hold(hold.nodes, for: binding, at: event.moment)
            }
        }
        for effect in effects {
            switch effect {
            case .note(.tookDown(let node, _)): self.hold([node], for: binding, at: event.moment)
            case .note(.returned(let node)):
                if let earlier = binding.retry?.run {
                    self.stored = self.stored(without: [node]) { $0.run == earlier }
                }
                self.running[binding.run]?.nodes.remove(node)
                if self.running[binding.run]?.nodes.isEmpty == true {
                    self.running[binding.run] = nil
                }
            case .finish: self.lapse(binding.run, at: event.moment)
            default: break
            }
        }
    }

    /// Ends the hold of a run that will start no more nodes.
    package mutating func lapse(_ run: RunID, at moment: Instant) {
        guard var hold = self.running.removeValue(forKey: run) else {
            return
        }
        hold.until = moment
        self.stored = self.stored(without: hold.nodes) { $0.run != nil } + [hold]
        while !Self.fits(self.stored), let oldest = self.stored.firstIndex(where: { !$0.isActive(at: moment) }) {
            self.stored.remove(at: oldest)
        }
    }

    private mutating func hold(_ nodes: Set<NodeName>, for binding: RunBinding, at moment: Instant) {
        var hold = Hold(nodes: [], by: binding.requestedBy, reason: binding.plan.runbook, since: moment, until: nil)
        hold.run = binding.run
        self.running[binding.run, default: hold].nodes.formUnion(nodes)
    }

    private func stored(without nodes: Set<NodeName>, where isChosen: (Hold) -> Bool = { _ in true }) -> [Hold] {
        self.stored.compactMap { hold in
            var hold = hold
            hold.nodes.subtract(isChosen(hold) ? nodes : [])
            return hold.nodes.isEmpty && hold.runbook == nil ? nil : hold
        }
    }

    private static func fits(_ holds: [Hold]) -> Bool {
        holds.count <= self.holdLimit && holds.reduce(0) { $0 + $1.nodes.count } <= self.nodeLimit
    }
}
