// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Tracks the health of each node, with hysteresis.
///
/// The first probe result sets the health directly. After that, it takes `downAfter` consecutive results to mark a node
/// down, and `upAfter` to mark it up again. An unknown result takes effect at once, because it permits no action.
///
/// Each monitor of a node is tracked separately. The node is down if any monitor finds it down. It is up if one finds
/// it up and no required monitor is unknown. Otherwise it is unknown.
package struct HealthModel: Hashable, Sendable {
    package enum Health: String, Hashable, Sendable, CaseIterable {
        case up = "up"
        case down = "down"
        case unknown = "unknown"

        /// The value for expressions.
        ///
        /// Unknown health is `nil`, never a string that could be compared.
        package var fact: Fact? {
            self == .unknown ? nil : .string(self.rawValue)
        }

        fileprivate var place: Int {
            switch self {
            case .up: 0
            case .down: 1
            case .unknown: 2
            }
        }

        package var text: String {
            switch self {
            case .up: "is up"
            case .down: "is down"
            case .unknown: "has unknown health"
            }
        }
    }

    private struct Opinion: Hashable, Sendable {
        /// The name of the monitor.
        let monitor: String
        var health = Health.unknown
        var candidate = Health.unknown
        /// The number of consecutive probes with the same result.
        var streak = 0
        var isFirst = true

        mutating func see(_ seen: Health, probesNeeded: Int) {
            self.streak = seen == self.candidate ? self.streak + 1 : 1
            self.candidate = seen
            if self.isFirst || self.streak >= probesNeeded {
                self.health = seen
            }
            self.isFirst = false
        }
    }

    private struct Status: Hashable, Sendable {
        /// `nil` until there are enough probe results.
        var health: Health?
        var opinions: [Opinion] = []
    }

    private var downAfter: Int
    private var upAfter: Int
    private var standings: [NodeName: Status] = [:]
    /// The number of nodes with each health, in case order.
    private var counts = Health.allCases.map { _ in 0 }

    package init(downAfter: Int, upAfter: Int) {
        self.downAfter = downAfter
        self.upAfter = upAfter
    }

    /// Applies new thresholds, and discards the state of all nodes that are not in `nodes`.
    mutating func adjust(downAfter: Int, upAfter: Int, to nodes: Set<NodeName>) {
        self.downAfter = downAfter
        self.upAfter = upAfter
        self.standings = self.standings.filter { nodes.contains($0.key) }
        self.counts = Health.allCases.map { health in self.standings.values.count { $0.health == health } }
    }

    /// Returns `nil` for a node that has not been probed.
    package func health(of node: NodeName) -> Health? {
        self.standings[node]?.health
    }

    /// Whether the latest result of every monitor was up, although the hysteresis may not have changed the health yet.
    func wasLastSeenUp(_ node: NodeName) -> Bool {
        self.standings[node]?.opinions.allSatisfy { $0.candidate == .up } ?? false
    }

    /// The number of nodes that have been probed.
    package var seen: Int {
        self.counts.reduce(0, +)
    }

    /// Returns the number of probed nodes with this health.
    package func count(_ health: Health) -> Int {
        self.counts[health.place]
    }

    /// Records a probe result from one monitor.
    ///
    /// If the node has several monitors, `monitors` lists all of them.
    ///
    /// - Returns: The node's health, and the same value again if this result changed it. A first result of up is not a
    ///   change.
    package mutating func see(
        _ node: NodeName,
        _ facts: [String: Fact],
        by monitor: String = "",
        among monitors: [NodeMonitor] = []
    ) -> (health: Health?, change: Health?) {
        let seen = Self.health(in: facts)
        let probesNeeded = self.probesNeeded(to: seen)
        // Update in place: most results change nothing, and a copy would dominate the cost.
        let (before, after) = Self.change(&self.standings[node, default: Status()], monitor, monitors) { opinion in
            opinion.see(seen, probesNeeded: probesNeeded)
        }
        self.recount(from: before, to: after)
        let hasChanged = after != before && !(before == nil && after == .up)
        return (after, hasChanged ? after : nil)
    }

    private static func change(
        _ status: inout Status,
        _ monitor: String,
        _ monitors: [NodeMonitor],
        _ body: (inout Opinion) -> Void
    ) -> (before: Health?, after: Health?) {
        let before = status.health
        if status.opinions.count > 1 || status.opinions.first?.monitor != monitor {
            status.opinions.removeAll { opinion in
                opinion.monitor != monitor && !monitors.contains { $0.name == opinion.monitor }
            }
        }
        if let index = status.opinions.firstIndex(where: { $0.monitor == monitor }) {
            body(&status.opinions[index])
        } else {
            var opinion = Opinion(monitor: monitor)
            body(&opinion)
            status.opinions.append(opinion)
        }
        status.health = self.health(status, monitors)
        return (before, status.health)
    }

    /// Combines the monitors' results.
    ///
    /// The previous health stays until every required monitor has reported.
    private static func health(_ status: Status, _ monitors: [NodeMonitor]) -> Health? {
        guard monitors.count > 1 else {
            return status.opinions.last?.health
        }
        if status.opinions.contains(where: { $0.health == .down }) {
            return .down
        }
        let needed = monitors.filter { !$0.isOptional }.map { monitor in
            status.opinions.first { $0.monitor == monitor.name }?.health
        }
        guard !needed.contains(nil) else {
            // No monitor reports the node down any more, but not all monitors have reported.
            return status.health == .down ? .unknown : status.health
        }
        let isSeen = !needed.contains(.unknown) && status.opinions.contains { $0.health == .up }
        return isSeen ? .up : .unknown
    }

    private func probesNeeded(to seen: Health) -> Int {
        switch seen {
        case .down: self.downAfter
        case .up: self.upAfter
        case .unknown: 1
        }
    }

    private mutating func recount(from before: Health?, to after: Health?) {
        guard before != after else {
            return
        }
        if let before {
            self.counts[before.place] -= 1
        }
        if let after {
            self.counts[after.place] += 1
        }
    }

    /// Describes the reason for a node's health, or returns an empty string if it is serving.
    ///
    /// A node that answers but is not serving has no `problem` fact.
    package static func reason(in facts: [String: Fact]) -> String {
        if case .string(let problem) = facts["problem"], !problem.isEmpty {
            return problem
        }
        guard facts["serving"] != .bool(true) else {
            return ""
        }
        let mode = if case .string(let mode) = facts["mode"], !mode.isEmpty { ", mode \(mode)" } else { "" }
        switch facts["answered"] {
        case .bool(true):
            return facts["serving"] == nil
                ? "it responds but does not report whether it is serving\(mode)"
                : "it responds but is not serving\(mode)"
        case .bool(false): return "connection refused"
        default:
            return facts["serving"] == nil ? "it does not report whether it is serving" : "it is not serving\(mode)"
        }
    }

    package static func health(in facts: [String: Fact]) -> Health {
        switch facts["serving"] {
        case .bool(true): .up
        case .bool(false): .down
        default: .unknown
        }
    }
}
