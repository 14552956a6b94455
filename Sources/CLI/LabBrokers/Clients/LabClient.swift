// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// A minimal blocking Kafka client for the lab's mirror, producer and consumer.
package final class LabClient {
    package typealias Failure = BrokerRegistry.Refusal

    /// The most bytes of a response.
    private static let responseLimit = 32 << 20

    package let bootstrap: KafkaListenerAddress
    private let name: String
    private let timeoutSeconds: Int
    private var connections: [KafkaListenerAddress: Int32] = [:]
    private var brokers: [Int32: KafkaListenerAddress] = [:]
    /// The leader of each partition, by topic, as of the last ``refresh()``.
    package private(set) var leaders: [String: [Int32: Int32]] = [:]

    package static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

    package init(_ bootstrap: KafkaListenerAddress, name: String = "lab-client", timeoutSeconds: Int = 2) {
        self.bootstrap = bootstrap
        self.name = name
        self.timeoutSeconds = timeoutSeconds
    }

    deinit {
        for descriptor in self.connections.values { close(descriptor) }
    }

    // MARK: Metadata

    /// Reads the brokers and topics, from another known broker if the bootstrap server fails.
    package func refresh() throws(Failure) {
        var request = KafkaBytes()
        request.add(count: -1)
        var answer: KafkaRequestReader
        do {
            answer = try self.send(3, 1, request, to: self.bootstrap)
        } catch {
            guard let other = self.brokers.values.filter({ $0 != self.bootstrap }).randomElement() else { throw error }
            answer = try self.send(3, 1, request, to: other)
        }
        (self.brokers, self.leaders) = ([:], [:])
        for _ in 0..<answer.boundedCount() {
            let id = answer.number(Int32.self)
            self.brokers[id] = answer.address()
            _ = answer.text()
        }
        answer.skip(4)
        for _ in 0..<answer.boundedCount() {
            answer.skip(2)
            let topic = answer.text() ?? ""
            answer.skip(1)
            for _ in 0..<answer.boundedCount() {
                answer.skip(2)
                let (index, leader) = (answer.number(Int32.self), answer.number(Int32.self))
                self.leaders[topic, default: [:]][index] = leader
                for _ in 0..<2 { answer.skip(4 * answer.boundedCount()) }
            }
        }
    }

    /// Creates a topic unless the last metadata lists it.
    package func ensureTopic(_ topic: String, partitions: Int = 1) throws(Failure) {
        guard self.leaders[topic] == nil else { return }
        try self.refresh()
        var request = KafkaBytes()
        request.add(count: 1)
        request.add(text: topic)
        request.add(Int32(partitions))
        request.add(Int16(min(3, self.brokers.count)))
        request.add(Int32(0), Int32(0), Int32(5_000))
        request.add(UInt8(0))
        var answer = try self.send(19, 2, request, to: self.anyBroker)
        answer.skip(8)
        _ = answer.text()
        let error = answer.number(Int16.self)
        // 36 is TOPIC_ALREADY_EXISTS.
        try Self.check(error == 36 ? 0 : error, "create \(topic)")
        try self.refresh()
    }

    private var anyBroker: KafkaListenerAddress { self.brokers.min { $0.key < $1.key }?.value ?? self.bootstrap }

    private func leader(_ topic: String, _ partition: Int32) throws(Failure) -> KafkaListenerAddress {
        if self.leaders[topic] == nil { try self.refresh() }
        guard let leader = self.leaders[topic]?[partition].flatMap({ self.brokers[$0] }) else {
            throw Failure(description: "\(topic)-\(partition) has no leader")
        }
        return leader
    }

    // MARK: Records

    /// Writes records with `acks=all`, and returns the offset of the first.
    @discardableResult
    package func produce(_ records: [StoredRecord], to topic: String, _ partition: Int32 = 0) throws(Failure) -> Int64 {
        var records = records
        if !records.isEmpty { records[0].offset = 0 }
        let batch = LabRecordBatch.encode(records)
        var request = KafkaBytes()
        request.add(Int16(-1), Int16(-1))
        request.add(Int32(5_000))
        request.add(topic, partition)
        request.add(count: batch.count)
        request.add(raw: batch)
        var answer = try self.send(0, 3, request, to: self.leader(topic, partition))
        try Self.check(answer.partitionError(), "write to \(topic)")
        return answer.number(Int64.self)
    }

    /// Returns some records from an offset; none at the end of the partition.
    package func fetch(_ topic: String, _ partition: Int32 = 0, from offset: Int64) throws(Failure) -> [StoredRecord] {
        var request = KafkaBytes()
        request.add(Int32(-1), Int32(0), Int32(0), Int32(1 << 19))
        request.add(Int8(0))
        request.add(topic, partition)
        request.add(offset)
        request.add(Int32(1 << 19))
        var answer = try self.send(1, 4, request, to: self.leader(topic, partition))
        answer.skip(4)
        try Self.check(answer.partitionError(), "read \(topic)-\(partition)")
        answer.skip(16)
        answer.skip(16 * answer.boundedCount())
        guard let records = LabRecordBatch.decode(answer.bytes(answer.count())) else {
            throw Failure(description: "\(topic)-\(partition) has a damaged or compressed batch")
        }
        return records.filter { $0.offset >= offset }
    }

    /// Returns the offset of the next record.
    package func end(of topic: String, _ partition: Int32) throws(Failure) -> Int64 {
        var request = KafkaBytes()
        request.add(Int32(-1))
        request.add(topic, partition)
        request.add(Int64(-1))
        var answer = try self.send(2, 1, request, to: self.leader(topic, partition))
        try Self.check(answer.partitionError(), "find the end of \(topic)-\(partition)")
        answer.skip(8)
        return answer.number(Int64.self)
    }

    /// Returns all records of a partition.
    package func records(of topic: String, _ partition: Int32 = 0) throws(Failure) -> [StoredRecord] {
        var all: [StoredRecord] = []
        while case let records = try self.fetch(topic, partition, from: (all.last?.offset ?? -1) + 1), !records.isEmpty
        {
            all += records
        }
        return all
    }

    // MARK: Groups

    package func groups() throws(Failure) -> [String] {
        var groups: Set<String> = []
        for broker in self.brokers.values {
            var answer = try self.send(16, 0, KafkaBytes(), to: broker)
            try Self.check(answer.number(Int16.self), "list groups")
            for _ in 0..<answer.boundedCount() {
                let name = answer.text() ?? ""
                if answer.text() != "connect" { groups.insert(name) }
            }
        }
        return groups.sorted()
    }

    package func committed(by group: String) throws(Failure) -> [String: [Int32: Int64]] {
        var request = KafkaBytes()
        request.add(text: group)
        request.add(count: -1)
        var answer = try self.send(9, 2, request, to: self.coordinator(of: group))
        var offsets: [String: [Int32: Int64]] = [:]
        for _ in 0..<answer.boundedCount() {
            let topic = answer.text() ?? ""
            for _ in 0..<answer.boundedCount() {
                let (index, offset) = (answer.number(Int32.self), answer.number(Int64.self))
                offsets[topic, default: [:]][index] = offset
                _ = answer.text()
                answer.skip(2)
            }
        }
        try Self.check(answer.number(Int16.self), "read the offsets of \(group)")
        return offsets
    }

    package func commit(_ offset: Int64, of topic: String, _ partition: Int32 = 0, for group: String) throws(Failure) {
        var request = KafkaBytes()
        request.add(text: group)
        request.add(Int32(-1))
        request.add(text: "")
        request.add(Int64(-1))
        request.add(topic, partition)
        request.add(offset)
        request.add(text: "")
        var answer = try self.send(8, 2, request, to: self.coordinator(of: group))
        try Self.check(answer.partitionError(), "commit for \(group)")
    }

    private func coordinator(of group: String) throws(Failure) -> KafkaListenerAddress {
        var request = KafkaBytes()
        request.add(text: group)
        request.add(Int8(0))
        var answer = try self.send(10, 1, request, to: self.anyBroker)
        answer.skip(4)
        try Self.check(answer.number(Int16.self), "find the coordinator of \(group)")
        _ = answer.text()
        answer.skip(4)
        return answer.address()
    }

    // MARK: Connections

    private static func check(_ error: Int16, _ action: String) throws(Failure) {
        guard error == 0 else { throw Failure(description: "cannot \(action): Kafka error \(error)") }
    }

    private func send(
        _ api: Int16,
        _ version: Int16,
        _ body: KafkaBytes,
        to broker: KafkaListenerAddress
    ) throws(Failure) -> KafkaRequestReader {
        var request = KafkaBytes()
        request.add(api, version)
        request.add(Int32(1))
        request.add(text: self.name)
        request.add(raw: body.bytes)
        var known = self.connections.removeValue(forKey: broker)
        // A broker closes a connection that has been idle.
        var byte: UInt8 = 0
        if let idle = known, recv(idle, &byte, 1, Int32(MSG_PEEK | MSG_DONTWAIT)) == 0 {
            close(idle)
            known = nil
        }
        let descriptor = known ?? socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        KafkaListener.setTimeout(of: descriptor, seconds: self.timeoutSeconds)
        guard known != nil || broker.withAddress({ connect(descriptor, $0, $1) }) == 0,
            KafkaListener.write(request.frame, to: descriptor),
            let length = KafkaListener.read(4, from: descriptor)?.reduce(0, { $0 << 8 | Int($1) }),
            length <= Self.responseLimit, let bytes = KafkaListener.read(length, from: descriptor)
        else {
            close(descriptor)
            throw Failure(description: "\(broker.text) does not answer")
        }
        self.connections[broker] = descriptor
        return KafkaRequestReader(bytes.dropFirst(4), isFlexible: false)
    }
}

extension KafkaListenerAddress {
    package var text: String { "\(self.host):\(self.port)" }

    /// Parses `ADDRESS:PORT`.
    package init?(_ text: some StringProtocol) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]) else {
            return nil
        }
        self.init(host: String(text[..<colon]), port: port)
    }
}

extension KafkaBytes {
    /// Begins a list of one topic with one partition.
    fileprivate mutating func add(_ topic: String, _ partition: Int32) {
        self.add(count: 1)
        self.add(text: topic)
        self.add(count: 1)
        self.add(partition)
    }
}

extension KafkaRequestReader {
    /// Reads a list of one topic with one partition, up to the partition's error code.
    fileprivate mutating func partitionError() -> Int16 {
        self.skip(4)
        _ = self.text()
        self.skip(8)
        return self.isAtEnd ? -1 : self.number(Int16.self)
    }

    fileprivate mutating func address() -> KafkaListenerAddress {
        KafkaListenerAddress(host: self.text() ?? "", port: UInt16(truncatingIfNeeded: self.number(Int32.self)))
    }
}
