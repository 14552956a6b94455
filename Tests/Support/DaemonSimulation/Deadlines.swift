// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary
import WatchSettings

/// Checks that every outage without a planned hold is over or paged by its deadline.
///
/// It knows only the true outages, the holds, when the daemon ran, and what the pager got.
struct Deadlines {
    private static let deadline = Milliseconds.minutes(10)
    /// The time for the probes to see an outage and for the daemon to store it.
    private static let detection = Milliseconds.seconds(70)
    /// The time for detection, for the probes after a hold, and for retries of the pager.
    private static let slack = Milliseconds.minutes(3)

    /// The nodes that are under a planned hold.
    private var planned: Set<NodeName> = []
    /// The latest time at which each node was under a planned hold.
    private(set) var excusedAt: [NodeName: Instant] = [:]
    /// The periods without a daemon.
    private var gaps: [Range<Instant>] = []

    mutating func daemonStarted(after stop: Instant?, at now: Instant) {
        self.gaps.append((stop ?? now)..<now)
    }

    /// Takes the holds; that of a run is planned unless its node could be seen to be down before.
    mutating func follow(_ holds: [Hold], _ truth: Truth, at now: Instant) {
        var nodes = holds.filter { $0.isActive(at: now) }.flatMap { hold in
            hold.nodes.map(Site.original).filter { node in
                hold.run == nil || truth.failedSince(node).map { hold.since <= self.seen($0) + Self.detection } ?? true
            }
        }
        nodes += truth.window?.contains(now) == true ? Site.nodes : []
        for node in self.planned.union(nodes) {
            self.excusedAt[node] = now
        }
        self.planned = Set(nodes)
    }

    /// Returns the time from which one daemon has run for long enough to see what began at a moment.
    private func seen(_ moment: Instant) -> Instant {
        self.gaps.reduce(moment) { $1.lowerBound < $0 + Self.detection ? max($0, $1.upperBound) : $0 }
    }

    /// Returns a serving node that has refused its monitor for longer than the deadline.
    func overdueBlindness(_ truth: Truth, at now: Instant) -> NodeName? {
        Site.nodes.first { node in
            guard let since = truth.blindSince[node], truth.failure(of: node) == nil else { return false }
            let start = [truth.endedAt[node.text], self.excusedAt[node]].compactMap { $0 }.reduce(since, max)
            return self.seen(start) + Self.deadline + Self.slack <= now
                && self.seen(now - Self.detection) + Self.detection <= now
        }
    }

    /// Returns a node that should have been paged by now, with the rule.
    func overdue(_ truth: Truth, _ pager: Pager, at now: Instant) -> (node: NodeName, rule: String)? {
        guard self.seen(now - Self.detection) + Self.detection <= now else {
            return nil
        }
        let starts = Site.nodes.reduce(into: [NodeName: Instant]()) { starts, node in
            starts[node] = truth.failedSince(node).map { self.seen(max($0, self.excusedAt[node] ?? $0)) }
        }
        let pages = pager.open.values.joined().filter { $0.isCritical && !$0.isAboutBlindness }
        for node in Site.nodes {
            guard let start = starts[node], !pages.contains(where: { $0.text.contains(node.text) }) else {
                continue
            }
            if start + Self.deadline + Self.slack <= now {
                return (node, "its deadline has passed")
            }
            let role = Site.nodes.filter { $0.text.dropLast() == node.text.dropLast() }.map { starts[$0] ?? now }
            if role.allSatisfy({ $0 + Site.settings.reportAfter + Self.slack <= now }),
                !pages.contains(where: \.isAboutConnectivity)
            {
                return (node, "no node of its role is serving")
            }
        }
        return nil
    }
}

extension Instant {
    fileprivate static func - (moment: Self, span: Milliseconds) -> Self {
        Instant(milliseconds: moment.milliseconds - span.count)
    }
}
