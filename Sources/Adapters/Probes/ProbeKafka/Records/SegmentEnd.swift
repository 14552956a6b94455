// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The last complete record in the end of a log segment.
package enum SegmentEnd: Hashable, Sendable {
    /// A batch that a crash has cut short may follow it; Kafka drops that one at its next start.
    case record(epoch: Int64, offset: Int64)
    case noRecord
    /// A broken batch is followed by valid ones, which Kafka would drop too.
    case corrupt

    /// The positions of the fields in a batch's header.
    private enum Field {
        static let baseOffset = 0..<8
        static let length = 8..<12
        static let epoch = 12..<16
        static let magic = 16
        static let checksum = 17..<21
        static let lastOffsetDelta = 23..<27
        static let end = 61
    }

    /// The most bytes that are checksummed in the search for the start of a batch.
    private static let searchBudget = 16 << 20

    /// Reads the last bytes of a segment, which may begin in the middle of a batch unless it `isWhole`.
    package init(of bytes: [UInt8], isWhole: Bool) {
        self = .noRecord
        var (position, budget, hasGap) = (0, Self.searchBudget, false)
        while position + Field.end <= bytes.count, budget > 0 {
            guard let batch = Self.batch(in: bytes, at: position, budget: &budget) else {
                hasGap = isWhole || self != .noRecord
                position += 1
                continue
            }
            guard !hasGap else {
                self = .corrupt
                return
            }
            (self, position) = (batch.end, batch.next)
        }
    }

    private static func batch(in bytes: [UInt8], at start: Int, budget: inout Int) -> (end: Self, next: Int)? {
        func number(_ field: Range<Int>) -> Int64 {
            bytes[(start + field.lowerBound)..<(start + field.upperBound)].reduce(0) { $0 << 8 | Int64($1) }
        }
        guard bytes[start + Field.magic] == 2 else { return nil }
        let next = start + Field.length.upperBound + Int(number(Field.length))
        guard next >= start + Field.end, next <= bytes.count else { return nil }
        budget -= next - start
        let checksum = RecordBatch.checksum(bytes[(start + Field.checksum.upperBound)..<next])
        guard Int64(checksum) == number(Field.checksum) else { return nil }
        let offset = number(Field.baseOffset) &+ number(Field.lastOffsetDelta)
        return (.record(epoch: number(Field.epoch), offset: offset), next)
    }
}
