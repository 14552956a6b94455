// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One record in the lab.
package struct StoredRecord: Hashable, Sendable {
    package var offset: Int64 = 0
    /// Unix milliseconds.
    package var time: Int64
    package var key: [UInt8]
    package var value: [UInt8]

    package init(time: Int64, key: [UInt8] = [], value: [UInt8]) {
        self.time = time
        self.key = key
        self.value = value
    }
}

/// Uncompressed record batches, implemented independently of the probe's.
enum LabRecordBatch {
    /// The bytes before the first record.
    static let headerSize = 61

    /// Encodes records with consecutive offsets, starting at the offset of the first.
    static func encode(_ records: [StoredRecord]) -> [UInt8] {
        guard let first = records.first else { return [] }
        var tail = KafkaBytes()
        tail.add(Int16(0))
        tail.add(Int32(records.count - 1))
        tail.add(first.time, records.map(\.time).max() ?? first.time, Int64(-1))
        tail.add(Int16(-1))
        tail.add(Int32(-1), Int32(records.count))
        for (index, record) in records.enumerated() {
            var fields = KafkaBytes()
            fields.add(UInt8(0))
            fields.add(zigzag: record.time &- first.time)
            fields.add(zigzag: Int64(index))
            for bytes in [record.key, record.value] {
                fields.add(zigzag: Int64(bytes.count))
                fields.add(raw: bytes)
            }
            fields.add(zigzag: 0)
            tail.add(zigzag: Int64(fields.bytes.count))
            tail.add(raw: fields.bytes)
        }
        var batch = KafkaBytes()
        batch.add(first.offset)
        batch.add(Int32(tail.bytes.count + 9), Int32(0))
        batch.add(Int8(2))
        batch.add(self.checksum(tail.bytes))
        return batch.bytes + tail.bytes
    }

    /// Returns `nil` if a batch is damaged or compressed.
    static func decode(_ bytes: [UInt8]) -> [StoredRecord]? {
        var stream = KafkaRequestReader(bytes, isFlexible: false)
        var records: [StoredRecord] = []
        while !stream.isAtEnd {
            let base = stream.number(Int64.self)
            let body = stream.bytes(stream.count())
            var batch = KafkaRequestReader(body, isFlexible: false)
            batch.skip(5)
            guard body.count >= self.headerSize - 12, batch.number(UInt32.self) == self.checksum(body.dropFirst(9)),
                batch.number(Int16.self) == 0
            else {
                return nil
            }
            batch.skip(4)
            let time = batch.number(Int64.self)
            batch.skip(26)
            while !batch.isAtEnd {
                var fields = KafkaRequestReader(batch.sizedBytes(), isFlexible: false)
                fields.skip(1)
                let (delay, delta) = (fields.zigzag(), fields.zigzag())
                var record = StoredRecord(time: time &+ delay, key: fields.sizedBytes(), value: fields.sizedBytes())
                record.offset = base &+ delta
                records.append(record)
            }
        }
        return records
    }

    /// Computes CRC-32C bit by bit.
    private static func checksum(_ bytes: some Sequence<UInt8>) -> UInt32 {
        var sum = UInt32.max
        for byte in bytes {
            sum ^= UInt32(byte)
            var bit = 0
            while bit < 8 {
                sum = sum & 1 == 1 ? (sum >> 1) ^ 0x82F6_3B78 : sum >> 1
                bit += 1
            }
        }
        return ~sum
    }
}

extension KafkaBytes {
    fileprivate mutating func add(zigzag value: Int64) {
        var rest = UInt64(bitPattern: (value << 1) ^ (value >> 63))
        while rest > 0x7F {
            self.add(UInt8(rest & 0x7F) | 0x80)
            rest >>= 7
        }
        self.add(UInt8(rest))
    }
}

extension KafkaRequestReader {
    fileprivate mutating func zigzag() -> Int64 {
        var value: UInt64 = 0
        for group in 0..<10 {
            let byte = self.number(UInt8.self)
            value |= UInt64(byte & 0x7F) << (7 * group)
            if byte < 0x80 { break }
        }
        return value & 1 == 0 ? Int64(value >> 1) : ~Int64(value >> 1)
    }

    fileprivate mutating func sizedBytes() -> [UInt8] {
        self.bytes(Int(self.zigzag()))
    }
}
