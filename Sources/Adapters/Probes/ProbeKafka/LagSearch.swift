// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Finds the timestamp of a group's oldest unread record, using only offset-by-time queries.
///
/// The log can return the first record at or after a time, but we need the first record at or after an *offset*. The
/// search therefore bisects the age, alternating with a step just past the newest record known to be read, which skips
/// an empty gap at once. Record contents are never fetched. The search assumes that records are in timestamp order, as
/// they are with broker timestamps. With producer timestamps the result is only as accurate as those.
struct LagSearch: Hashable, Sendable {
    /// The precision: one second, or 1/64 of the age.
    private static let granularity: Int64 = 1_000
    private static let fraction: Int64 = 64

    enum Result: Hashable, Sendable {
        /// Milliseconds.
        case age(Int64)
        /// There is no record at all.
        case nothingUnread
        /// Only an upper bound is known.
        ///
        /// Unread records in the same millisecond as a read one cannot be distinguished from transaction markers, which
        /// are never read.
        case unclear(most: Int64)
    }

    /// The first offset that was not read.
    let offset: Int64
    let now: Int64
    /// The timestamp of a record that was read, or `nil` until one is known.
    private(set) var read: Int64?
    /// No record at or after this time was read.
    private(set) var unread: Int64
    /// The time of the oldest record known to be unread.
    private(set) var oldestUnread: Int64?
    private(set) var result: Result?
    private var isStepNext = false

    init(offset: Int64, now: Int64) {
        self.offset = offset
        self.now = now
        // A producer's clock may be ahead of ours.
        self.unread = now &+ 86_400_000
    }

    /// The next timestamp to query, or `nil` once there is a result.
    var question: Int64? {
        guard self.result == nil else { return nil }
        guard let read = self.read else { return 0 }
        if self.isStepNext { return read &+ 1 }
        guard read < self.now &- 2 else { return read &+ max(1, (self.unread &- read) / 2) }
        let young = max(1, self.now &- self.unread)
        let old = max(young, self.now &- read)
        // Use the geometric mean, because the possible ages span many orders of magnitude.
        let middle = Int64((Double(young) * Double(old)).squareRoot())
        return min(max(self.now &- middle, read &+ 1), self.unread &- 1)
    }

    /// Records the answer to `question`: the first record at or after that time, or `nil` if there is none.
    mutating func take(_ record: (offset: Int64, timestamp: Int64)?) {
        guard let asked = self.question else { return }
        self.isStepNext = self.read != nil && !self.isStepNext
        if let record, record.offset < self.offset {
            // Always advance at least to the queried time, so that the search terminates.
            self.read = max(self.read ?? 0, record.timestamp, asked)
        } else {
            if let record { self.oldestUnread = record.timestamp }
            if record?.offset == self.offset || self.read == nil {
                // The first query covers the whole log, so this is its oldest record.
                self.result = self.oldestUnread.map { .age(max(0, self.now &- $0)) } ?? .nothingUnread
                return
            }
            self.unread = asked
        }
        self.conclude()
    }

    private mutating func conclude() {
        guard let read = self.read else { return }
        // The oldest unread record was written between these two times, or in the same millisecond as the earlier one.
        let age = max(0, self.now &- read)
        let least = self.oldestUnread.map { max(0, self.now &- $0) } ?? 0
        if age &- least <= max(Self.granularity, age / Self.fraction), self.oldestUnread != nil {
            self.result = .age(age)
        } else if read &+ 1 >= self.unread {
            self.result = .unclear(most: age)
        }
    }

    /// The current upper bound on the age.
    var upperBound: Int64? { self.read.map { max(0, self.now &- $0) } }
}
