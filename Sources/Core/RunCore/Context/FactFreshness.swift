// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Keeps what we asked and what we did apart: a fact is only as young as the question, and our own commands make it old at once.
///
/// ```
///     question ──────────────── answer          shows nothing of the command
///               command asked for … ended
/// ```
///
/// Time alone does not tell: two events may have the same moment. So changes are counted, and a question remembers the count.
struct FactFreshness: Hashable, Sendable {
    struct Question: Hashable, Sendable {
        let at: Instant
        fileprivate let changes: Int
    }

    /// One target of one step.
    struct Lane: Hashable, Comparable, Sendable {
        let step: StepKey
        let target: NodeName?

        static func < (left: Lane, right: Lane) -> Bool {
            (left.step.text, left.target?.text ?? "") < (right.step.text, right.target?.text ?? "")
        }
    }

    enum Standing: Hashable, Sendable {
        /// Its command is being decided, was sent, is being proved, or is in doubt.
        case underWay
        /// Waits until it is the only one.
        case queued
    }

    private var changes = 0
    /// What the count was when the last act was asked for.
    private var changesAtLastAct = 0
    /// Questions without an answer.
    private var open = PendingProbes()
    private var underWay = Lanes()
    private var queued = Lanes()
    private var wasFreed = false

    // MARK: Questions

    mutating func change() {
        self.changes += 1
    }

    mutating func act() {
        self.changesAtLastAct = self.changes
        self.change()
    }

    /// Whether the act that was asked for last rested on less than it could know.
    func hadChangedAtLastAct(since question: Question) -> Bool {
        question.changes < self.changesAtLastAct
    }

    mutating func ask(_ request: RequestID, at moment: Instant) {
        self.open.add(request, self.question(at: moment))
    }

    func question(at moment: Instant) -> Question {
        Question(at: moment, changes: self.changes)
    }

    /// The question that is answered now.
    mutating func close(_ request: RequestID, orAt moment: Instant) -> Question {
        self.open.take(request) ?? self.question(at: moment)
    }

    func hasChanged(since question: Question) -> Bool {
        question.changes != self.changes
    }

    // MARK: Turns

    func isAlone(_ lane: Lane) -> Bool {
        switch self.underWay.count {
        case 0: true
        case 1: self.underWay.contains(lane)
        default: false
        }
    }

    /// The first of those under way by name, so that a reason reads the same in every replay.
    var actUnderWay: Lane? {
        self.underWay.min()
    }

    mutating func place(_ lane: Lane, _ standing: Standing?) {
        if standing == .underWay {
            self.underWay.insert(lane)
        } else if self.underWay.remove(lane) {
            self.wasFreed = true
        }
        if standing == .queued {
            self.queued.insert(lane)
        } else {
            _ = self.queued.remove(lane)
        }
    }

    mutating func hasFreeTurn() -> Bool {
        defer { self.wasFreed = false }
        return self.wasFreed && !self.queued.isEmpty
    }
}

/// Questions by their numbers, which only grow.
private struct PendingProbes: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        let request: RequestID
        let question: FactFreshness.Question
    }

    private var entries: [Entry] = []

    mutating func add(_ request: RequestID, _ question: FactFreshness.Question) {
        let place = self.place(of: request)
        if place < self.entries.count, self.entries[place].request == request {
            self.entries[place] = Entry(request: request, question: question)
        } else {
            self.entries.insert(Entry(request: request, question: question), at: place)
        }
    }

    mutating func take(_ request: RequestID) -> FactFreshness.Question? {
        let place = self.place(of: request)
        guard place < self.entries.count, self.entries[place].request == request else {
            return nil
        }
        return self.entries.remove(at: place).question
    }

    /// Where it stands, or would stand.
    private func place(of request: RequestID) -> Int {
        var (low, high) = (0, self.entries.count)
        while low < high {
            let middle = (low + high) / 2
            if self.entries[middle].request < request {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }
}

/// A set of lanes, of which there is one at most as a rule: that one is not hashed.
private struct Lanes: Hashable, Sendable {
    private var first: FactFreshness.Lane?
    private var others: Set<FactFreshness.Lane> = []

    var isEmpty: Bool {
        self.first == nil
    }

    var count: Int {
        self.first == nil ? 0 : self.others.count + 1
    }

    func contains(_ lane: FactFreshness.Lane) -> Bool {
        self.first == lane || !self.others.isEmpty && self.others.contains(lane)
    }

    func min() -> FactFreshness.Lane? {
        self.first.map { first in self.others.min().map { Swift.min(first, $0) } ?? first }
    }

    mutating func insert(_ lane: FactFreshness.Lane) {
        if self.first == nil {
            self.first = lane
        } else if self.first != lane {
            self.others.insert(lane)
        }
    }

    /// - Returns: whether it was there.
    mutating func remove(_ lane: FactFreshness.Lane) -> Bool {
        guard self.first == lane else {
            return !self.others.isEmpty && self.others.remove(lane) != nil
        }
        self.first = self.others.popFirst()
        return true
    }

    /// Which of them is not hashed makes no difference.
    static func == (left: Self, right: Self) -> Bool {
        left.count == right.count && left.all == right.all
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.count)
    }

    private var all: Set<FactFreshness.Lane> {
        self.first.map { self.others.union([$0]) } ?? []
    }
}
