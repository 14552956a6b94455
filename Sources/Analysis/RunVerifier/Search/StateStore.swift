// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A compact key, without references, that identifies a search state.
public protocol StateKey: Hashable, BitwiseCopyable, Sendable {
    /// A hash that uses all 64 bits.
    var spread: UInt64 { get }
    /// An arbitrary key for empty slots.
    static var blank: Self { get }
}

/// Mixes a word so that each input bit affects all output bits.
@inlinable public func spreadBits(_ word: UInt64) -> UInt64 {
    var word = word
    word = (word ^ (word >> 32)) &* 0xd6e8_feb8_6659_fd93
    word = (word ^ (word >> 32)) &* 0xd6e8_feb8_6659_fd93
    return word ^ (word >> 32)
}

/// The visited states of a search, each with a link to its parent.
///
/// It uses open addressing with linear probing, and is at most two thirds full. Keys are stored inline, so most lookups
/// cost one memory access, which dominates search time. They are stored again in insertion order, with their parents. A
/// state is a key and the price at which it was reached, and a key can appear several times with incomparable prices.
///
/// It is public because the compiler does not specialize `package` generics across modules, which would make the
/// benchmark four times slower.
public struct StateStore<Key: StateKey>: Sendable {
    @usableFromInline struct Entry: BitwiseCopyable, Sendable {
        @usableFromInline let key: Key
        /// The parent state.
        ///
        /// An initial state is its own parent.
        @usableFromInline let parent: UInt32
        @usableFromInline let price: UInt16
        /// Which of the parent's choices led here.
        @usableFromInline let choice: UInt16

        @inlinable init(key: Key, parent: UInt32, price: UInt16, choice: UInt16) {
            self.key = key
            self.parent = parent
            self.price = price
            self.choice = choice
        }
    }

    @usableFromInline struct Slot: BitwiseCopyable, Sendable {
        @usableFromInline let key: Key
        @usableFromInline let price: UInt16
        @usableFromInline let isTaken: Bool

        @inlinable init(key: Key, price: UInt16, isTaken: Bool) {
            self.key = key
            self.price = price
            self.isTaken = isTaken
        }

        @inlinable static var free: Self {
            Self(key: .blank, price: 0, isTaken: false)
        }
    }

    @usableFromInline var entries: ContiguousArray<Entry> = []
    @usableFromInline var table: ContiguousArray<Slot>
    @usableFromInline var mask: Int
    @usableFromInline var warmth: UInt16 = 0

    /// The maximum number of choices of one state.
    package static var choiceLimit: Int { Int(UInt16.max) }
    /// The maximum number of states.
    package static var stateLimit: Int { Int(UInt32.max) - 1 }

    @inlinable public init() {
        self.mask = (1 << 10) - 1
        self.table = ContiguousArray(repeating: .free, count: 1 << 10)
    }

    @inlinable public var count: Int {
        self.entries.count
    }

    @inlinable public func key(at index: Int) -> Key {
        self.entries[index].key
    }

    @inlinable public func price(at index: Int) -> UInt16 {
        self.entries[index].price
    }

    @inlinable public func origin(of index: Int) -> (parent: Int, choice: Int) {
        (Int(self.entries[index].parent), Int(self.entries[index].choice))
    }

    /// The memory per state in bytes, including the table's free slots.
    package var bytesPerState: Int {
        guard !self.entries.isEmpty else {
            return 0
        }
        let bytes = self.entries.count * MemoryLayout<Entry>.stride + self.table.count * MemoryLayout<Slot>.stride
        return bytes / self.entries.count
    }

    /// Whether the key is present at a price that `fits` accepts.
    @inlinable public func contains(_ key: Key, where fits: (_ price: UInt16) -> Bool) -> Bool {
        var slot = Int(truncatingIfNeeded: key.spread) & self.mask
        while self.table[slot].isTaken {
            if self.table[slot].key == key, fits(self.table[slot].price) {
                return true
            }
            slot = (slot + 1) & self.mask
        }
        return false
    }

    /// Prefetches a key's slot before it is added.
    ///
    /// Prefetches are independent and overlap, whereas insertions do not.
    @inlinable public mutating func prefetch(_ key: Key) {
        self.warmth ^= self.table[Int(truncatingIfNeeded: key.spread) & self.mask].price
    }

    /// Adds a state unless it is already present at an equal or better price.
    ///
    /// - Returns: Its index, or `nil` if it is covered.
    @inlinable public mutating func add(
        _ key: Key,
        price: UInt16,
        parent: Int?,
        choice: Int,
        isCovered: (_ old: UInt16, _ new: UInt16) -> Bool
    ) -> Int? {
        var slot = Int(truncatingIfNeeded: key.spread) & self.mask
        while self.table[slot].isTaken {
            if self.table[slot].key == key, isCovered(self.table[slot].price, price) {
                return nil
            }
            slot = (slot + 1) & self.mask
        }
        let index = self.entries.count
        self.table[slot] = Slot(key: key, price: price, isTaken: true)
        self.entries.append(
            Entry(key: key, parent: UInt32(parent ?? index), price: price, choice: UInt16(choice))
        )
        if self.entries.count * 3 >= self.table.count * 2 {
            self.grow()
        }
        return index
    }

    @inlinable mutating func grow() {
        let old = self.table
        self.mask = self.mask * 2 + 1
        self.table = ContiguousArray(repeating: .free, count: self.mask + 1)
        for taken in old where taken.isTaken {
            var slot = Int(truncatingIfNeeded: taken.key.spread) & self.mask
            while self.table[slot].isTaken {
                slot = (slot + 1) & self.mask
            }
            self.table[slot] = taken
        }
    }
}
