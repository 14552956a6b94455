// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The changes of one node's health, its holds and its runs, oldest first.
package struct NodeHistory: Hashable, Sendable, Codable {
    /// Something that has happened to a node.
    package enum Event: Hashable, Sendable {
        /// The health is `nil` once the node is no longer monitored.
        case health(HealthModel.Health?, reason: String)
        /// The node's active hold, or `nil` if it has none.
        indirect case hold(Hold?)
        case run(RunID)
    }

    package struct Change: Hashable, Sendable, Codable {
        package let at: Instant
        /// `nil` while the node is not monitored.
        package let health: String?
        package let reason: String?

        private enum CodingKeys: String, CodingKey {
            case at = "at"
            case health = "health"
            case reason = "reason"
        }
    }

    package struct HeldTime: Hashable, Sendable, Codable {
        package let since: Instant
        /// The end or the expiry; `nil` while a run holds the node.
        package var until: Instant?
        package let by: PersonName
        package let run: RunID?
        package let reason: String

        private enum CodingKeys: String, CodingKey {
            case since = "since"
            case until = "until"
            case by = "by"
            case run = "run"
            case reason = "reason"
        }
    }

    package struct RunMark: Hashable, Sendable, Codable {
        package let at: Instant
        package let run: RunID

        private enum CodingKeys: String, CodingKey {
            case at = "at"
            case run = "run"
        }
    }

    /// A time in which a daemon saw one health.
    package struct Span: Hashable, Sendable {
        package let since: Instant
        package let until: Instant
        package let health: String
        package let reason: String?
    }

    package static let lifetime = Milliseconds.minutes(7 * 24 * 60)
    /// The number of changes that are kept; holds and runs each have a quarter of it.
    package static let changeLimit = 200
    private static let reasonLimit = 120

    package private(set) var changes: [Change] = []
    package private(set) var holds: [HeldTime] = []
    package private(set) var runs: [RunMark] = []
    /// The time before which entries are missing because there were too many.
    package private(set) var cutAt: Instant?

    package init() {}

    /// Whether nothing is left that a page could show.
    var isEmpty: Bool {
        self.changes.allSatisfy { $0.health == nil } && self.holds.isEmpty && self.runs.isEmpty
    }

    /// Adds an event, unless it repeats what is known.
    package mutating func record(_ event: Event, at moment: Instant) {
        switch event {
        case .health(let health, let reason):
            guard health?.rawValue != self.changes.last?.health else {
                return
            }
            // The next daemon's clock may be behind.
            let time = max(moment, self.changes.last?.at ?? moment)
            let text = reason.isEmpty ? nil : Self.shortened(reason)
            self.changes.append(Change(at: time, health: health?.rawValue, reason: text))
        case .hold(let hold): self.record(hold: hold, at: moment)
        case .run(let run):
            if !self.runs.contains(where: { $0.run == run }) {
                self.runs.append(RunMark(at: moment, run: run))
            }
        }
    }

    private mutating func record(hold: Hold?, at moment: Instant) {
        if let last = self.holds.last, last.until.map({ $0 > moment }) ?? true {
            let isSame = hold.map { $0.by == last.by && $0.run == last.run && Self.shortened($0.reason) == last.reason }
            guard isSame != true else {
                self.holds[self.holds.count - 1].until = hold?.until
                return
            }
            self.holds[self.holds.count - 1].until = max(moment, last.since)
        }
        guard let hold else {
            return
        }
        // A run's hold begins with its first node, and gains the others later.
        let since = hold.run == nil ? max(hold.since, self.holds.last?.until ?? hold.since) : moment
        self.holds.append(
            HeldTime(since: since, until: hold.until, by: hold.by, run: hold.run, reason: Self.shortened(hold.reason))
        )
    }

    /// Drops the entries that ended more than ``lifetime`` ago, and the oldest ones beyond the limit.
    package mutating func trim(at moment: Instant, limit: Int = NodeHistory.changeLimit) {
        let isOld = { (time: Instant) in time + Self.lifetime < moment }
        // The last old change still applies.
        self.changes.removeFirst(self.changes.lastIndex { isOld($0.at) } ?? 0)
        self.holds.removeAll { $0.until.map(isOld) ?? false }
        self.runs.removeAll { isOld($0.at) }
        let cuts: [Instant?] = [
            self.cutAt, Self.cut(&self.changes, to: limit)?.at, Self.cut(&self.holds, to: limit / 4)?.since,
            Self.cut(&self.runs, to: limit / 4)?.at,
        ]
        self.cutAt = cuts.compactMap { $0 }.filter { !isOld($0) }.max()
    }

    /// Returns the health within the periods in which a daemon was monitoring, oldest first.
    package func spans(within periods: [ObservedPeriod]) -> [Span] {
        periods.flatMap { period in
            self.changes.indices.compactMap { index -> Span? in
                let change = self.changes[index]
                let end = index + 1 < self.changes.count ? self.changes[index + 1].at : period.until
                let (since, until) = (max(change.at, period.since), min(end, period.until))
                guard let health = change.health, since < until else {
                    return nil
                }
                return Span(since: since, until: until, health: health, reason: change.reason)
            }
        }
    }

    /// Keeps the newest entries, and returns the first of them if any was dropped.
    private static func cut<Entry>(_ entries: inout [Entry], to limit: Int) -> Entry? {
        guard entries.count > max(limit, 1) else {
            return nil
        }
        entries.removeFirst(entries.count - max(limit, 1))
        return entries.first
    }

    private static func shortened(_ text: String) -> String {
        let line = text.printable
        return line.utf8.count <= self.reasonLimit
            ? line : String(decoding: line.utf8.prefix(self.reasonLimit), as: UTF8.self) + "…"
    }

    private enum CodingKeys: String, CodingKey {
        case changes = "changes"
        case holds = "holds"
        case runs = "runs"
        case cutAt = "cut_at"
    }
}
