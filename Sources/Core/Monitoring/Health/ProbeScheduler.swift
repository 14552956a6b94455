// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// One look at a node by one of its monitors.
struct Look: Hashable, Sendable {
    let node: NodeName
    let monitor: String
}

/// Says which node is looked at next, and by which of its monitors.
///
/// The first looks are spread over one interval, so that the later ones are, too: a thousand nodes are never asked at the same moment. A node
/// that has not answered is not asked the same again before it has, and no more than `width` looks are under way at once; those whose time
/// has come wait in line.
struct ProbeScheduler: Hashable, Sendable {
    /// What is known of a node: its place among all, and the numbers of its looks.
    private struct Entry: Hashable, Sendable {
        let place: Int
        var looks: [Int] = []
    }

    let nodes: [NodeName]
    private let entries: [NodeName: Entry]
    private let looks: [Look]
    private let width: Int
    /// Over which time the first looks are spread.
    private let spread: Milliseconds
    /// One for each interval that there is, the shortest first.
    private var lanes: [Lane]
    /// Which looks are under way, by their numbers.
    private var isUnderWay: [Bool]
    private var underWay = 0
    /// The looks that are made out of their turn; nothing as long as nobody was in a hurry.
    private var hurried: [Int]?

    init(_ inventory: Inventory, _ settings: MonitorSettings) {
        var looks: [Look] = []
        var paces: [Milliseconds: [Int]] = [:]
        var nodes: [NodeName] = []
        var entries: [NodeName: Entry] = [:]
        for node in inventory.nodes where !node.allMonitors.isEmpty {
            var entry = Entry(place: nodes.count)
            for monitor in node.allMonitors {
                entry.looks.append(looks.count)
                paces[settings.interval(of: monitor), default: []].append(looks.count)
                looks.append(Look(node: node.name, monitor: monitor.name))
            }
            nodes.append(node.name)
            entries[node.name] = entry
        }
        self.nodes = nodes
        self.entries = entries
        self.looks = looks
        self.isUnderWay = Array(repeating: false, count: looks.count)
        self.width = settings.width
        self.spread = settings.every
        self.lanes = paces.sorted { $0.key < $1.key }.map { Lane(looks: $0.value, every: $0.key) }
    }

    /// The same for other nodes, or at another pace; whoever was asked and has not answered is waited for.
    func adjusted(to inventory: Inventory, _ settings: MonitorSettings, at moment: Instant) -> Self {
        var schedule = Self(inventory, settings)
        guard !schedule.isLike(self) else {
            return self
        }
        for (number, look) in self.looks.enumerated() where self.isUnderWay[number] {
            if let number = schedule.number(of: look.node, by: look.monitor) {
                schedule.isUnderWay[number] = true
                schedule.underWay += 1
            }
        }
        schedule.begin(at: moment)
        return schedule
    }

    private func isLike(_ other: Self) -> Bool {
        self.width == other.width && self.spread == other.spread && self.looks == other.looks
            && self.lanes.count == other.lanes.count
            && zip(self.lanes, other.lanes).allSatisfy { $0.every == $1.every && $0.looks == $1.looks }
    }

    mutating func begin(at moment: Instant) {
        for index in self.lanes.indices {
            self.lanes[index].begin(at: moment, over: min(self.spread, self.lanes[index].every))
        }
    }

    /// Has the nodes of which nothing is known looked at at once, and once; their turns stay as they are.
    mutating func hurry(_ health: HealthModel) {
        self.hurried =
            self.hurried ?? self.looks.indices.reversed().filter { health.health(of: self.looks[$0].node) == nil }
    }

    /// The lane whose turn comes first.
    private var nextLane: Int? {
        var found: (index: Int, at: Instant)?
        for index in self.lanes.indices {
            if let at = self.lanes[index].wakeAt, found.map({ at < $0.at }) ?? true {
                found = (index, at)
            }
        }
        return found?.index
    }

    var wakeAt: Instant? {
        // With the line full, the next answer is what there is to wait for.
        self.underWay >= self.width ? nil : self.nextLane.flatMap { self.lanes[$0].wakeAt }
    }

    private func number(of node: NodeName, by monitor: String) -> Int? {
        self.entries[node]?.looks.first { self.looks[$0].monitor == monitor }
    }

    /// Takes note of an answer.
    ///
    /// - Returns: the place of the node among ``nodes``; nothing for one that nobody looks at any more.
    mutating func answered(_ node: NodeName, by monitor: String) -> Int? {
        guard let entry = self.entries[node] else {
            return nil
        }
        for number in entry.looks where self.isUnderWay[number] && self.looks[number].monitor == monitor {
            self.isUnderWay[number] = false
            self.underWay -= 1
        }
        return entry.place
    }

    /// Asks for the looks whose turn has come.
    ///
    /// Whoever is late by a whole interval does not catch up: the looks are spread anew.
    mutating func addDueLooks(to effects: inout [MonitorEffect], at moment: Instant) {
        guard self.underWay < self.width else {
            return
        }
        for index in self.lanes.indices {
            if let late = self.lanes[index].wakeAt, late + self.lanes[index].every <= moment {
                self.lanes[index].begin(at: moment, over: self.lanes[index].every)
            }
        }
        while self.underWay < self.width, let index = self.nextLane,
            let number = self.lanes[index].next(at: moment) ?? self.hurried?.popLast()
        {
            if !self.isUnderWay[number] {
                self.isUnderWay[number] = true
                self.underWay += 1
                effects.append(.look(self.looks[number].node, by: self.looks[number].monitor))
            }
        }
    }
}

/// Looks at one pace.
private struct Lane: Hashable, Sendable {
    private struct Turn: Hashable, Sendable {
        let look: Int
        var at: Instant
    }

    /// By their numbers.
    let looks: [Int]
    let every: Milliseconds
    /// In the order of their moments: all have the same interval, so whoever had a turn goes to the end.
    private var turns: [Turn] = []
    private var next = 0
    /// Looks that would be closer together than this share a moment: to wake for each of them costs as much as to look.
    private static let grain: Int64 = 50

    init(looks: [Int], every: Milliseconds) {
        self.looks = looks
        self.every = every
    }

    /// The first turn has whoever was next: with less time than there is to do, the last ones in the list would never be looked at otherwise.
    mutating func begin(at moment: Instant, over spread: Milliseconds) {
        let first = self.turns.isEmpty ? 0 : self.turns[self.next].look
        let count = max(1, self.looks.count)
        let grain = spread.count / Int64(count) < Self.grain ? min(Self.grain, max(1, spread.count)) : 1
        self.turns = self.looks.indices.map { place in
            let after = spread.count * Int64(place) / Int64(count)
            return Turn(look: (first + place) % count, at: moment + Milliseconds(after / grain * grain))
        }
        self.next = 0
    }

    var wakeAt: Instant? {
        self.turns.isEmpty ? nil : self.turns[self.next].at
    }

    /// The look whose turn has come, which goes to the end.
    mutating func next(at moment: Instant) -> Int? {
        guard let turn = self.wakeAt, turn <= moment else {
            return nil
        }
        let look = self.looks[self.turns[self.next].look]
        self.turns[self.next].at = turn + self.every
        self.next = (self.next + 1) % self.turns.count
        return look
    }
}
