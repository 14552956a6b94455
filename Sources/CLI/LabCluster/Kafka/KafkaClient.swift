// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import LabBrokers
import SystemIO

/// Asks one Kafka server for its view of the cluster.
///
/// It shares no code with the probe, so the lab can judge the probe. It sends only requests that a server answers from memory.
struct KafkaClient: Sendable {
    let address: String
    let port: UInt16

    private static let timeoutSeconds = 3
    private static let responseLimit = 4 << 20

    /// The broker's metadata, or `nil` if it does not answer.
    func metadata() async -> BrokerMetadata? {
        // Metadata v5 for all topics, without creating any.
        var request = KafkaBytes()
        request.add(count: -1)
        request.add(UInt8(0))
        return await self.call(api: 3, version: 5, request).map(BrokerMetadata.init)
    }

    /// Whether this controller leads the quorum, or `nil` if it does not answer.
    func leads() async -> Bool? {
        // DescribeQuorum v0. The zeros are empty tagged fields.
        var request = KafkaBytes(isFlexible: true)
        request.add(raw: [0])
        request.add(count: 1)
        request.add(text: "__cluster_metadata")
        request.add(count: 1)
        request.add(Int32(0))
        request.add(raw: [0, 0, 0])
        guard let response = await self.call(api: 55, version: 0, request) else {
            return nil
        }
        var words = KafkaRequestReader(response, isFlexible: true)
        words.tags()
        guard words.number(Int16.self) == 0, words.count() == 1, words.text() != nil, words.count() == 1 else {
            return false
        }
        words.skip(4)
        return words.number(Int16.self) == 0
    }

    /// Returns the response after its correlation id.
    private func call(api: Int16, version: Int16, _ body: KafkaBytes) async -> [UInt8]? {
        var message = KafkaBytes()
        message.add(api, version)
        message.add(Int32(1))
        message.add(text: "selfheal-lab")
        message.add(raw: body.bytes)
        let frame = message.frame
        return try? await Blocking.run { self.exchange(frame) }
    }

    private func exchange(_ frame: [UInt8]) -> [UInt8]? {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else {
            return nil
        }
        defer { close(descriptor) }
        var timeout = timeval(tv_sec: Self.timeoutSeconds, tv_usec: 0)
        for option in [SO_SNDTIMEO, SO_RCVTIMEO] {
            setsockopt(descriptor, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
        }
        func receive(_ count: Int) -> [UInt8]? {
            var bytes = [UInt8](repeating: 0, count: count)
            return recv(descriptor, &bytes, count, Int32(MSG_WAITALL)) == count ? bytes : nil
        }
        guard SocketAddress(numeric: self.address, port: self.port)?.connect(descriptor) == 0,
            send(descriptor, frame, frame.count, Int32(MSG_NOSIGNAL)) == frame.count,
            let length = receive(4)?.reduce(0, { $0 << 8 | Int($1) }), (4...Self.responseLimit).contains(length)
        else {
            return nil
        }
        return receive(length).map { Array($0.dropFirst(4)) }
    }
}

/// A summary of one broker's Metadata response.
package struct BrokerMetadata: Hashable, Sendable {
    /// The number of registered brokers.
    package var brokers = 0
    package var topics: [String] = []
    package var partitions = 0
    package var underReplicated = 0
    /// Partitions without a leader.
    package var offline = 0
}

extension BrokerMetadata {
    /// Parses a Metadata v5 response.
    init(_ response: [UInt8]) {
        self.init()
        var words = KafkaRequestReader(response, isFlexible: false)
        /// Reads an array. It ends with the response, whatever its length field says.
        @discardableResult
        func each(_ element: () -> Void) -> Int {
            let count = words.count()
            var read = 0
            while read < count, !words.isAtEnd {
                element()
                read += 1
            }
            return read
        }
        var result = BrokerMetadata()
        words.skip(4)
        result.brokers = each {
            words.skip(4)
            _ = words.text()
            words.skip(4)
            _ = words.text()
        }
        _ = words.text()
        words.skip(4)
        each {
            words.skip(2)
            result.topics.append(words.text() ?? "")
            words.skip(1)
            each {
                words.skip(6)
                let leader = words.number(Int32.self)
                let replicas = each { words.skip(4) }
                let inSync = each { words.skip(4) }
                each { words.skip(4) }
                result.partitions += 1
                result.underReplicated += inSync < replicas ? 1 : 0
                result.offline += leader < 0 ? 1 : 0
            }
        }
        self = result
    }
}
