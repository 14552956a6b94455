// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Tracks whether facts predate the run's own commands.
///
/// A fact is as old as its probe request, and a command of the run invalidates it immediately.
///
/// ```
///     question ──────────────── answer          shows nothing of the command
///               command asked for … ended
/// ```
///
/// Timestamps are not enough, because two events may have the same time. Changes are therefore counted, and each
/// request records the count.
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

    enum Status: Hashable, Sendable {
        /// The lane's command is being decided, has been sent, is being verified, or is in doubt.
        case inProgress
        /// The lane waits until no other is in progress.
        case queued
    }

    private var changes = 0
    /// The value of `changes` when the last action was requested.
    private var changesAtLastAct = 0
    /// The unanswered probe requests.
    private var open = PendingProbes()
    private var inProgress = Lanes()
    private var queued = Lanes()
    private var wasFreed = false

    // MARK: Probe requests

    mutating func change() {
        self.changes += 1
    }

    mutating func act() {
        self.changesAtLastAct = self.changes
        self.change()
    }

    /// Whether the cluster changed between this probe request and the last action, so that the action used stale facts.
    func hadChangedAtLastAct(since question: Question) -> Bool {
        question.changes < self.changesAtLastAct
    }

    mutating func ask(_ request: RequestID, at moment: Instant) {
        self.open.add(request, self.question(at: moment))
    }

    func question(at moment: Instant) -> Question {
        Question(at: moment, changes: self.changes)
    }

    /// Removes and returns the request that has just been answered.
    mutating func close(_ request: RequestID, orAt moment: Instant) -> Question {
        self.open.take(request) ?? self.question(at: moment)
    }

    func hasChanged(since question: Question) -> Bool {
        question.changes != self.changes
    }

    // MARK: Turns

    func isAlone(_ lane: Lane) -> Bool {
        switch self.inProgress.count {
        case 0: true
        case 1: self.inProgress.contains(lane)
        default: false
        }
    }

    /// The first lane in progress by name, so that reasons are identical in every replay.
    var actionInProgress: Lane? {
        self.inProgress.min()
    }

    mutating func place(_ lane: Lane, _ status: Status?) {
        if status == .inProgress {
            self.inProgress.insert(lane)
        } else if self.inProgress.remove(lane) {
            self.wasFreed = true
        }
        if status == .queued {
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

/// The open requests, sorted by their increasing ids.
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

    /// Returns the request's index, or its insertion point.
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

/// A set of lanes.
///
/// It usually has at most one element, which is stored without hashing.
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

    /// Removes a lane, and returns whether it was present.
    mutating func remove(_ lane: FactFreshness.Lane) -> Bool {
        guard self.first == lane else {
            return !self.others.isEmpty && self.others.remove(lane) != nil
        }
        self.first = self.others.popFirst()
        return true
    }

    /// Compares the sets regardless of which element is stored inline.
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
