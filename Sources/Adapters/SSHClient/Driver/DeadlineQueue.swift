// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An object with a wake-up time that can change.
protocol Sleeper: AnyObject {
    /// The wake-up time, or `nil`.
    ///
    /// The queue reads it again before waking the object.
    var wakeAt: BootTime? { get }

    func wake(now: BootTime)
}

/// A binary heap of wake-up times.
///
/// Entries are not removed when a wake-up time changes. The sleeper's own `wakeAt` is authoritative, and stale entries
/// are dropped when they come due. ``rebuild(from:)`` keeps them from accumulating.
struct DeadlineQueue {
    typealias SleeperID = UInt64

    private struct Entry {
        let moment: BootTime
        let sleeper: SleeperID
    }

    private var heap: [Entry] = []

    var earliest: BootTime? { self.heap.first?.moment }
    var count: Int { self.heap.count }

    mutating func insert(_ sleeper: SleeperID, at moment: BootTime) {
        self.heap.append(Entry(moment: moment, sleeper: sleeper))
        var child = self.heap.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            guard self.heap[child].moment < self.heap[parent].moment else { break }
            self.heap.swapAt(child, parent)
            child = parent
        }
    }

    /// Removes and returns the earliest entry if it is due.
    mutating func popDue(now: BootTime) -> SleeperID? {
        guard let first = self.heap.first, first.moment <= now else { return nil }
        let last = self.heap.removeLast()
        if !self.heap.isEmpty {
            self.heap[0] = last
            self.sink()
        }
        return first.sleeper
    }

    mutating func rebuild(from entries: some Sequence<(SleeperID, BootTime)>) {
        self.heap.removeAll(keepingCapacity: true)
        for (sleeper, moment) in entries {
            self.insert(sleeper, at: moment)
        }
    }

    private mutating func sink() {
        var parent = 0
        while true {
            let left = 2 * parent + 1
            guard left < self.heap.count else { return }
            let right = left + 1
            let isRightEarlier = right < self.heap.count && self.heap[right].moment < self.heap[left].moment
            let child = isRightEarlier ? right : left
            guard self.heap[child].moment < self.heap[parent].moment else { return }
            self.heap.swapAt(child, parent)
            parent = child
        }
    }
}
