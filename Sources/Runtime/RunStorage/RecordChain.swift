// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Verifies a run's records in order, and finds the first corrupt one.
package struct RecordChain {
    /// The expected end of the chain, from the run's own row.
    private let head: (run: String, sequence: Int64, checksum: UInt64)
    private var sequence: Int64
    private var checksum: UInt64

    /// Positions the chain right before the record numbered `first`.
    ///
    /// `end` is the checksum in the run's row, and `stored` returns that of a record.
    package init(of run: RunSummary, end: Int64, from first: Int64, stored: (Int64) throws -> Int64?) throws {
        self.head = (run.id, run.recordCount, UInt64(bitPattern: end))
        self.sequence = min(first - 1, run.recordCount)
        self.checksum = RecordChecksum.start(of: run)
        if self.sequence > 0 {
            guard let stored = try stored(self.sequence) else {
                throw StoreError.corrupt(run: run.id, sequence: self.sequence, "the record is missing")
            }
            self.checksum = UInt64(bitPattern: stored)
        }
    }

    package mutating func check(_ record: JournalRecord, checksum stored: Int64, ofDecisions: Int64?) throws(StoreError)
    {
        let due = self.sequence + 1
        guard record.sequence == due else {
            throw StoreError.corrupt(run: self.head.run, sequence: due, "the record is missing")
        }
        let checksum = RecordChecksum.next(after: self.checksum, record)
        guard checksum == UInt64(bitPattern: stored) else {
            throw StoreError.corrupt(
                run: self.head.run,
                sequence: due,
                "its checksum does not match; this record or an earlier one was modified"
            )
        }
        let expected = record.decisions.map { RecordChecksum.ofDecisions($0, after: checksum) }
        guard expected == ofDecisions.map(UInt64.init(bitPattern:)) else {
            throw .corrupt(run: self.head.run, sequence: due, "the checksum of its decisions does not match")
        }
        self.sequence = due
        self.checksum = checksum
    }

    /// Throws if records are missing after the last one read.
    package func requireEnd() throws(StoreError) {
        guard self.sequence >= self.head.sequence else {
            throw .corrupt(run: self.head.run, sequence: self.sequence + 1, "the record is missing")
        }
        guard self.sequence == self.head.sequence, self.checksum == self.head.checksum else {
            throw .corrupt(
                run: self.head.run,
                sequence: self.sequence,
                "the run's stored checksum does not match its last record"
            )
        }
    }
}

extension [JournalRecord] {
    /// Returns an error unless the records follow `last` without a gap.
    package func gap(after last: Int64, of run: String) -> StoreError? {
        for (due, record) in zip((last + 1)..., self) where record.sequence != due {
            return .sequenceConflict(run: run, expected: due, found: record.sequence)
        }
        return nil
    }
}
