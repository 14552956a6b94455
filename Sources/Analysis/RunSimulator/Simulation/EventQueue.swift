// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The future events, ordered by time and then by insertion.
///
/// It is a binary heap whose sequence numbers make the order total, so simulations are deterministic. The events are
/// stored separately, so that the heap moves only small entries.
package struct EventQueue<Event: Sendable>: Sendable {
    private struct Entry: Sendable {
        let moment: Instant
        let sequence: Int
        /// The event's index in `events`.
        let slot: Int

        func isBefore(_ other: Entry) -> Bool {
            self.moment == other.moment ? self.sequence < other.sequence : self.moment < other.moment
        }
    }

    private var heap: [Entry] = []
    private var events: [Event?] = []
    private var freeSlots: [Int] = []
    private var lastSequence = 0

    package init() {}

    package var nextMoment: Instant? {
        self.heap.first?.moment
    }

    package var isEmpty: Bool {
        self.heap.isEmpty
    }

    package mutating func add(_ event: Event, at moment: Instant) {
        self.lastSequence += 1
        let slot: Int
        if let free = self.freeSlots.popLast() {
            slot = free
            self.events[slot] = event
        } else {
            slot = self.events.count
            self.events.append(event)
        }
        let entry = Entry(moment: moment, sequence: self.lastSequence, slot: slot)
        self.heap.append(entry)
        var place = self.heap.count - 1
        while place > 0 {
            let parent = (place - 1) / 2
            guard entry.isBefore(self.heap[parent]) else {
                break
            }
            self.heap[place] = self.heap[parent]
            place = parent
        }
        self.heap[place] = entry
    }

    package mutating func take() -> (moment: Instant, event: Event)? {
        guard let first = self.heap.first, let event = self.events[first.slot].take() else {
            return nil
        }
        self.freeSlots.append(first.slot)
        let last = self.heap.removeLast()
        if !self.heap.isEmpty {
            self.sink(last)
        }
        return (first.moment, event)
    }

    /// Removes the matching events and keeps the order of the rest.
    package mutating func removeAll(where isGone: (Event) -> Bool) {
        var left: [Entry] = []
        for entry in self.heap {
            if self.events[entry.slot].map(isGone) ?? true {
                self.events[entry.slot] = nil
                self.freeSlots.append(entry.slot)
            } else {
                left.append(entry)
            }
        }
        // A sorted array is a heap.
        self.heap = left.sorted { $0.isBefore($1) }
    }

    /// The moment of the first event that is `wanted`.
    package func nextMoment(where wanted: (Event) -> Bool) -> Instant? {
        self.heap.filter { self.events[$0.slot].map(wanted) ?? false }.map(\.moment).min()
    }

    /// Puts an entry at the root and sifts it down.
    private mutating func sink(_ entry: Entry) {
        var place = 0
        while true {
            let left = 2 * place + 1
            guard left < self.heap.count else {
                break
            }
            let right = left + 1
            let child = right < self.heap.count && self.heap[right].isBefore(self.heap[left]) ? right : left
            guard self.heap[child].isBefore(entry) else {
                break
            }
            self.heap[place] = self.heap[child]
            place = child
        }
        self.heap[place] = entry
    }
}
