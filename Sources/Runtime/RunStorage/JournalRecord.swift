// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One stored event of a run.
///
/// The store does not interpret `body` or `decisions`. It only guarantees that records are returned in their original order and with
/// their original bytes.
package struct JournalRecord: Hashable, Sendable {
    /// The run's identifier, as text.
    package var run: String
    /// The position within the run: 1 for the first record, and no gaps.
    package var sequence: Int64
    /// The time of the event, in Unix milliseconds.
    package var at: Int64
    /// The name of the event's kind.
    package var kind: String
    /// JSON text in UTF-8.
    package var body: [UInt8]
    /// The decisions that the event caused, as UTF-8 text that may be empty, or `nil` if none are stored.
    package var decisions: [UInt8]?

    package init(run: String, sequence: Int64, at: Int64, kind: String, body: [UInt8], decisions: [UInt8]? = nil) {
        self.run = run
        self.sequence = sequence
        self.at = at
        self.kind = kind
        self.body = body
        self.decisions = decisions
    }

    /// The size that counts towards the ``JournalLimits``.
    package var byteCount: Int {
        self.body.count + (self.decisions?.count ?? 0)
    }
}

/// The journal's size limits.
package enum JournalLimits {
    /// Bytes in one record's body, which has room for two streams of 16 MiB in which every byte needs a JSON escape.
    ///
    /// The same limit applies to a record's decisions, and to all decisions that one call adds to a run.
    package static let bodyBytes = 200 << 20
    /// Bytes in a run's identifier.
    package static let identifierBytes = 128
    /// Bytes in a record's kind.
    package static let kindBytes = 64
    /// Records that one call may append; larger batches are refused.
    package static let recordsPerAppend = 1_000
    /// Bytes in the bodies and decisions of one call with several records; larger batches are refused.
    package static let bytesPerAppend = 16 << 20
    /// Records in one transaction.
    ///
    /// The rest wait for the next.
    package static let recordsPerTransaction = 1_000
    /// Bytes that share one transaction, unless a single call has more.
    package static let bytesPerTransaction = 16 << 20
    /// Calls queued for the writer.
    ///
    /// Further callers wait before submitting their work.
    package static let pendingCalls = 10_000
    /// The maximum time in milliseconds that a flush with new alerts waits for their answers.
    package static let answerMilliseconds = 20
    /// Records per read.
    ///
    /// A reader continues from where it stopped.
    package static let recordsPerRead = 10_000
    /// Bytes in bodies and decisions after which a read stops early.
    package static let bytesPerRead = 64 << 20
    package static let runsPerListing = 10_000
    /// Bytes in a plan, and in a runbook's source text.
    package static let planBytes = 16 << 20
    /// Bytes in a run's parameters, in an alert, and in a setting's value.
    package static let valueBytes = 1 << 20
    /// Runs whose last position is remembered; beyond that it is read from the store again.
    package static let cachedRuns = 2_000
    /// Seconds that a statement waits for a foreign process that holds the database.
    package static let busySeconds = 5.0
    /// Pages in the write-ahead log that trigger a checkpoint.
    package static let checkpointPages = 1_000
}
