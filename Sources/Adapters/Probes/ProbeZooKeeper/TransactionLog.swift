// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result of inspecting one ZooKeeper transaction log.
///
/// A log has a 16-byte header followed by records, each with a checksum, a length, the entry and the letter `B`. It is
/// preallocated with zeros, so its size is meaningless. The checks match those of a starting server: a truncated last
/// record is silently dropped, but a wrong checksum prevents startup.
package struct TransactionLog: Hashable, Sendable {
    package enum End: Hashable, Sendable {
        /// After the last record there are zeros, or nothing.
        case clean
        /// The last record is truncated, and a server continues from the previous one.
        case torn(at: Int)
        /// A server will not start from this.
        case corrupt(at: Int, reason: String)
        /// No record was found in these bytes, so the result is inconclusive.
        case noRecordFound
    }

    package static let headerLength = 16
    private static let magic: [UInt8] = Array("ZKLG".utf8)
    /// Checksum and length.
    private static let prefixLength = 12
    /// Session, request number, zxid, time and type.
    private static let entryHeaderLength = 32
    private static let endMark = UInt8(ascii: "B")
    /// The maximum record size that a server accepts, unless its `jute.maxbuffer` was raised.
    private static let usualEntryLimit = 2 * 0xF_FFFF
    /// The maximum number of bytes to checksum while searching for a record in the middle of a log.
    private static let searchBudget = 64 << 20

    package var recordCount = 0
    package var firstZxid: Zxid?
    /// The zxid of the last complete record with a valid checksum.
    package var lastZxid: Zxid?
    /// The time of that record, in Unix milliseconds.
    package var lastTime: Int64?
    package var end = End.clean

    /// Reads a log from its first byte; bytes that are missing at the end must have been zeros.
    package init(whole bytes: [UInt8]) {
        guard bytes.count >= Self.headerLength else {
            self.end = .corrupt(at: 0, reason: "the header is truncated")
            return
        }
        guard bytes.starts(with: Self.magic) else {
            self.end = .corrupt(at: 0, reason: "the header does not say ZKLG")
            return
        }
        self.readRecords(of: bytes, from: Self.headerLength)
    }

    /// Reads the last part of a log, which may begin in the middle of a record.
    ///
    /// Bytes before the first whole record are skipped, so damage there is not detected.
    package init(lastPart bytes: [UInt8]) {
        guard let start = Self.firstRecord(in: bytes, from: 0) else {
            self.end = .noRecordFound
            return
        }
        self.readRecords(of: bytes, from: start)
    }

    private mutating func readRecords(of bytes: [UInt8], from start: Int) {
        var position = start
        while true {
            switch Self.record(in: bytes, at: position) {
            case .whole(let zxid, let time, let next):
                self.recordCount += 1
                self.firstZxid = self.firstZxid ?? zxid
                (self.lastZxid, self.lastTime) = (zxid, time)
                position = next
            case .none:
                self.end = .clean
                return
            case .cutShort:
                // A server stops reading here and drops what follows; if that is more than a torn end, data is lost.
                let later = Self.firstRecord(in: bytes, from: position + 1)
                self.end =
                    later == nil
                    ? .torn(at: position) : .corrupt(at: position, reason: "a corrupt record is followed by valid ones")
                return
            case .bad(let reason):
                self.end = .corrupt(at: position, reason: reason)
                return
            }
        }
    }

    // MARK: One record

    private enum Record {
        case whole(Zxid, time: Int64, next: Int)
        case none
        case cutShort
        case bad(String)
    }

    private static func record(in bytes: [UInt8], at start: Int) -> Record {
        guard start + self.prefixLength <= bytes.count else {
            return bytes[start...].allSatisfy { $0 == 0 } ? .none : .cutShort
        }
        var reader = JuteReader(bytes[start..<(start + self.prefixLength)])
        guard let checksum = try? reader.readInt64(), let announced = try? reader.readInt32() else { return .cutShort }
        let length = Int(announced)
        if length == 0 { return checksum == 0 ? .none : .cutShort }
        guard length > 0 else { return .bad("a record of \(length) bytes") }
        let entry = start + self.prefixLength
        let mark = entry + length
        guard mark < bytes.count, bytes[mark] == self.endMark else {
            return length > self.usualEntryLimit ? .bad("a record of \(length) bytes") : .cutShort
        }
        guard checksum == Int64(Adler32.of(bytes[entry..<mark])) else { return .bad("a record with a wrong checksum") }
        guard length >= self.entryHeaderLength else { return .bad("a record of \(length) bytes") }
        var header = JuteReader(bytes[(entry + 12)..<(entry + 28)])
        guard let zxid = try? header.readInt64(), let time = try? header.readInt64() else { return .cutShort }
        return .whole(Zxid(zxid), time: time, next: mark + 1)
    }

    // MARK: Finding a record

    /// Returns the first offset of a complete record with a valid checksum.
    ///
    /// The checksum fills only 32 bits of its 64-bit field, the length must lead to a `B`, and the sum must match, so
    /// accidental matches are practically impossible. A client could store a fake record in a znode. That can make an
    /// intact log look damaged, which safely stops the run, but never the reverse.
    private static func firstRecord(in bytes: [UInt8], from start: Int) -> Int? {
        var budget = self.searchBudget
        var position = start
        while position + self.prefixLength + self.entryHeaderLength < bytes.count {
            defer { position += 1 }
            guard bytes[position] == 0, bytes[position + 1] == 0, bytes[position + 2] == 0, bytes[position + 3] == 0
            else { continue }
            let length = bytes[(position + 8)..<(position + 12)].reduce(0) { $0 << 8 | Int($1) }
            guard length >= self.entryHeaderLength, position + self.prefixLength + length < bytes.count,
                bytes[position + self.prefixLength + length] == self.endMark
            else { continue }
            budget -= length
            guard budget > 0 else { return nil }
            if case .whole = self.record(in: bytes, at: position) { return position }
        }
        return nil
    }
}
