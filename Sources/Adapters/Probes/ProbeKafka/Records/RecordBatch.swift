// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One record of a partition.
struct KafkaRecord: Hashable, Sendable {
    var offset: Int64
    /// Unix milliseconds.
    var timestamp: Int64
    var key: [UInt8]?
    var value: [UInt8]?
}

/// A record batch in the format of Kafka 0.11 and later.
struct RecordBatch: Sendable {
    private static let magic: Int8 = 2
    /// The bytes of the base offset and the length, which the length does not count.
    private static let prefixSize = 12
    private static let codecs: [Int16: String] = [1: "gzip", 2: "snappy", 3: "lz4", 4: "zstd"]

    var firstOffset: Int64
    var lastOffset: Int64
    var producer: Int64
    var isTransactional: Bool
    /// Whether the batch marks the end of a transaction.
    var isControl: Bool
    /// The name of the compression codec, or `nil` if there is none.
    var codec: String?
    /// Empty for compressed batches and control batches.
    var records: [KafkaRecord] = []

    var offsets: Range<Int64> {
        self.firstOffset..<max(self.firstOffset, self.lastOffset &+ 1)
    }

    /// Reads the complete batches; a broker may cut the last one short.
    static func batches(in bytes: [UInt8]) throws(KafkaWireError) -> [RecordBatch] {
        var reader = KafkaReader(bytes)
        var batches: [RecordBatch] = []
        while reader.remaining >= self.prefixSize {
            let base = try reader.readInt64()
            let length = Int(try reader.readInt32())
            guard length <= reader.remaining else { break }
            batches.append(try RecordBatch(try reader.read(length), base: base))
        }
        return batches
    }

    private init(_ bytes: [UInt8], base: Int64) throws(KafkaWireError) {
        var reader = KafkaReader(bytes)
        _ = try reader.readInt32()  // leader epoch
        guard try reader.readInt8() == Self.magic else {
            throw KafkaWireError(message: "records in the format of Kafka 0.10 or earlier")
        }
        let checksum = UInt32(bitPattern: try reader.readInt32())
        guard checksum == Self.checksum(bytes.suffix(reader.remaining)) else {
            throw KafkaWireError(message: "the record batch at offset \(base) has a wrong checksum")
        }
        let attributes = try reader.readInt16()
        self.codec = attributes & 7 == 0 ? nil : Self.codecs[attributes & 7] ?? "codec \(attributes & 7)"
        self.isTransactional = attributes & 0x10 != 0
        self.isControl = attributes & 0x20 != 0
        self.firstOffset = base
        self.lastOffset = base &+ Int64(try reader.readInt32())
        let (firstTime, lastTime) = (try reader.readInt64(), try reader.readInt64())
        self.producer = try reader.readInt64()
        try reader.skip(6)  // producer epoch and sequence number
        guard self.codec == nil, !self.isControl else { return }
        let hasAppendTime = attributes & 8 != 0
        for _ in 0..<(try reader.readCount(ofAtLeast: 7) ?? 0) {
            var fields = KafkaReader(try Self.field(from: &reader) ?? [])
            _ = try fields.readInt8()  // attributes
            let time = firstTime &+ (try fields.readSigned())
            self.records.append(
                KafkaRecord(
                    offset: base &+ (try fields.readSigned()),
                    timestamp: hasAppendTime ? lastTime : time,
                    key: try Self.field(from: &fields),
                    value: try Self.field(from: &fields)
                )
            )
        }
    }

    private static func field(from reader: inout KafkaReader) throws(KafkaWireError) -> [UInt8]? {
        let length = try reader.readSigned()
        return length == -1 ? nil : try reader.read(Int(clamping: length))
    }

    /// Encodes an uncompressed batch of one record.
    static func encode(key: [UInt8], value: [UInt8], timestamp: Int64) -> [UInt8] {
        var record = KafkaWriter()
        record.write(raw: [0, 0, 0])  // attributes, time delta and offset delta
        for field in [key, value] {
            record.writeUnsigned(2 * field.count)
            record.write(raw: field)
        }
        record.writeUnsigned(0)  // headers
        var checked = KafkaWriter()
        checked.write(Int16(0))  // attributes
        checked.write(Int32(0))  // last offset delta
        checked.write(timestamp)
        checked.write(timestamp)
        checked.write(Int64(-1))  // no producer id, epoch or sequence number
        checked.write(Int16(-1))
        checked.write(Int32(-1))
        checked.write(Int32(1))
        checked.writeUnsigned(2 * record.bytes.count)
        checked.write(raw: record.bytes)
        var body = KafkaWriter()
        body.write(Int32(-1))  // leader epoch
        body.write(self.magic)
        body.write(self.checksum(checked.bytes[...]))
        body.write(raw: checked.bytes)
        var batch = KafkaWriter()
        batch.write(Int64(0))
        batch.write(bytes: body.bytes)
        return batch.bytes
    }

    private static let checksumTable: [UInt32] = (0..<256).map { (byte: UInt32) in
        (0..<8).reduce(byte) { sum, _ in sum & 1 == 1 ? (sum >> 1) ^ 0x82F6_3B78 : sum >> 1 }
    }

    /// Computes CRC-32C.
    static func checksum(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        let table = self.checksumTable
        var sum = UInt32.max
        for byte in bytes { sum = table[Int(UInt8(truncatingIfNeeded: sum) ^ byte)] ^ (sum >> 8) }
        return ~sum
    }
}
