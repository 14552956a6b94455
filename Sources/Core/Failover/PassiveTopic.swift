// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// An application's topic on the passive cluster, which only the mirror may write to.
package struct PassiveTopic: Hashable, Sendable, Codable {
    /// The time for which a write stays a problem.
    package static let memory = Milliseconds.minutes(10)
    /// The time without a write after which its clients are said to have stopped.
    static let quietTime = Milliseconds.seconds(25)

    /// The work of a mirror that writes to the same topic, since the previous measurement.
    package struct Copying: Sendable {
        /// The offsets of the source that it has passed.
        let copied: Int64
        /// Whether it has gone back, as after a restart, and so has written some records twice.
        let hasRepeated: Bool
        /// Whether it had nothing to copy.
        let wasIdle: Bool

        package init(copied: Int64, hasRepeated: Bool, wasIdle: Bool) {
            (self.copied, self.hasRepeated, self.wasIdle) = (copied, hasRepeated, wasIdle)
        }
    }

    /// The end offset of each partition; -1 for one that is offline.
    package let ends: [Int64]
    /// Whether a mirror may be writing to it.
    package let isShared: Bool
    /// The last time at which records of clients were found.
    package private(set) var writtenAt: Instant?
    /// Set if the topic has just got more records than the mirror explains; `true` if the mirror was idle.
    private var surplus: Bool?

    package init(ends: [Int64?], isShared: Bool = false) {
        self.isShared = isShared
        self.ends = ends.map { $0 ?? -1 }
    }

    /// Returns the offsets that each partition has gained.
    package func growth(since previous: PassiveTopic) -> [Int: Range<Int64>] {
        let grown = zip(previous.ends, self.ends).enumerated().filter { $1.0 >= 0 && $1.1 > $1.0 }
        return Dictionary(uniqueKeysWithValues: grown.map { ($0, $1.0..<$1.1) })
    }

    package func offsets(since previous: PassiveTopic) -> Int64 {
        self.growth(since: previous).values.reduce(0) { $0 + Int64($1.count) }
    }

    /// Judges the records of the growth; `copying` is `nil` if no mirror writes to this topic.
    ///
    /// A mirror reports a repetition after it has written it, so a surplus counts only at the next measurement. A busy
    /// mirror also repeats a batch whose acknowledgement was lost, so its surplus must recur.
    package mutating func follow(_ previous: PassiveTopic, records: Int64, _ copying: Copying?, at now: Instant) {
        self.writtenAt = previous.writtenAt.flatMap { now.elapsed(since: $0) < Self.memory ? $0 : nil }
        guard let copying else {
            self.writtenAt = records > 0 ? now : self.writtenAt
            return
        }
        guard !copying.hasRepeated else {
            return
        }
        // Transaction markers are counted as records beyond a limit, which must not look like a client.
        self.surplus = (records - copying.copied) * 100 > records && records > 0 ? copying.wasIdle : nil
        if let wasIdle = previous.surplus, wasIdle || self.surplus != nil {
            self.writtenAt = now
        }
    }

    private enum CodingKeys: String, CodingKey {
        case ends = "ends"
        case isShared = "shared"
        case writtenAt = "written_at"
        case surplus = "surplus"
    }
}
