// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The requests that Selfheal sends.
///
/// Only the canary, the failover and `selfheal kafka` change anything. Other probes only authenticate and read.
package enum KafkaAPI: Int16, CaseIterable, Hashable, Sendable {
    case produce = 0
    case fetch = 1
    case listOffsets = 2
    case metadata = 3
    case offsetCommit = 8
    case offsetFetch = 9
    case findCoordinator = 10
    case listGroups = 16
    case saslHandshake = 17
    case apiVersions = 18
    case createTopics = 19
    case offsetForLeaderEpoch = 23
    case describeACLs = 29
    case describeConfigs = 32
    case describeLogDirs = 35
    case saslAuthenticate = 36
    case listPartitionReassignments = 46
    case describeUserScramCredentials = 50
    case describeQuorum = 55
    case describeCluster = 60
    case describeProducers = 61
    case describeTransactions = 65
    case listTransactions = 66
    case describeTopicPartitions = 75
    case describeShareGroupOffsets = 90

    /// The supported versions.
    var versions: ClosedRange<Int16> {
        switch self {
        case .produce: 3...3
        case .fetch: 4...4
        // Earlier versions need the rights of a broker.
        case .offsetForLeaderEpoch: 3...4
        case .offsetCommit, .createTopics: 2...4
        case .findCoordinator: 1...2
        case .listOffsets: 1...7
        case .metadata: 1...12
        case .offsetFetch: 2...7
        case .listGroups: 0...4
        // In version 0 the following SASL messages are not framed as Kafka requests.
        case .saslHandshake: 1...1
        case .saslAuthenticate: 0...2
        case .apiVersions: 0...4
        case .describeConfigs: 0...4
        case .describeACLs: 1...1
        case .describeUserScramCredentials: 0...0
        case .listPartitionReassignments: 0...0
        case .describeQuorum: 0...2
        case .describeCluster: 0...1
        case .describeLogDirs: 1...4
        case .describeProducers, .describeTransactions, .listTransactions, .describeTopicPartitions: 0...0
        // Version 0 lacks the lag.
        case .describeShareGroupOffsets: 1...1
        }
    }

    var firstFlexibleVersion: Int16 {
        switch self {
        case .listOffsets, .offsetFetch: 6
        case .metadata: 9
        case .listGroups, .apiVersions: 3
        case .describeConfigs, .offsetForLeaderEpoch: 4
        case .saslHandshake, .produce, .fetch, .offsetCommit, .findCoordinator, .createTopics: .max
        case .saslAuthenticate, .describeLogDirs, .describeACLs: 2
        case .describeUserScramCredentials: 0
        case .describeProducers, .describeTransactions, .listTransactions: 0
        case .listPartitionReassignments, .describeQuorum, .describeCluster: 0
        case .describeTopicPartitions, .describeShareGroupOffsets: 0
        }
    }

    /// The name for messages.
    var name: String {
        switch self {
        case .produce: "Produce"
        case .fetch: "Fetch"
        case .offsetCommit: "OffsetCommit"
        case .findCoordinator: "FindCoordinator"
        case .createTopics: "CreateTopics"
        case .listOffsets: "ListOffsets"
        case .offsetForLeaderEpoch: "OffsetForLeaderEpoch"
        case .metadata: "Metadata"
        case .offsetFetch: "OffsetFetch"
        case .listGroups: "ListGroups"
        case .saslHandshake: "SaslHandshake"
        case .saslAuthenticate: "SaslAuthenticate"
        case .apiVersions: "ApiVersions"
        case .describeConfigs: "DescribeConfigs"
        case .describeACLs: "DescribeAcls"
        case .describeUserScramCredentials: "DescribeUserScramCredentials"
        case .listPartitionReassignments: "ListPartitionReassignments"
        case .describeQuorum: "DescribeQuorum"
        case .describeCluster: "DescribeCluster"
        case .describeLogDirs: "DescribeLogDirs"
        case .describeProducers: "DescribeProducers"
        case .describeTransactions: "DescribeTransactions"
        case .listTransactions: "ListTransactions"
        case .describeTopicPartitions: "DescribeTopicPartitions"
        case .describeShareGroupOffsets: "DescribeShareGroupOffsets"
        }
    }
}

/// A request that can encode itself and decode its response in each supported version.
protocol KafkaRequest: Sendable {
    associatedtype Reply: Sendable

    static var api: KafkaAPI { get }
    /// The maximum response size in bytes.
    static var replyLimit: Int { get }

    func write(to writer: inout KafkaWriter, version: Int16)
    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply
    /// Whether the broker has announced a delay instead of answering; most requests are answered in spite of a quota.
    func mustRepeat(after reply: Reply) -> Bool
}

extension KafkaRequest {
    static var replyLimit: Int { 4 << 20 }

    func mustRepeat(after reply: Reply) -> Bool { false }

    /// The request with its header and length, as it goes over the wire.
    func frame(version: Int16, correlation: Int32, client: String) -> [UInt8] {
        let isFlexible = version >= Self.api.firstFlexibleVersion
        // The client id uses the old encoding even in flexible headers.
        var head = KafkaWriter()
        head.write(Self.api.rawValue)
        head.write(version)
        head.write(correlation)
        head.write(client)
        if isFlexible { head.writeUnsigned(0) }
        var body = KafkaWriter(isFlexible: isFlexible)
        self.write(to: &body, version: version)
        var length = KafkaWriter()
        length.write(Int32(head.bytes.count + body.bytes.count))
        return length.bytes + head.bytes + body.bytes
    }

    /// Reads an answer without its length: the correlation id, which must be the request's, then the body to its last byte.
    func response(
        in frame: [UInt8],
        version: Int16,
        correlation: Int32
    ) throws(KafkaWireError) -> (reply: Reply, throttleTime: Duration) {
        let isFlexible = version >= Self.api.firstFlexibleVersion
        var head = KafkaReader(frame, isFlexible: isFlexible)
        let number = try head.readInt32()
        guard number == correlation else {
            throw KafkaWireError(message: "an answer to request \(number) instead of \(correlation)")
        }
        // ApiVersions responses always use the old header, because the client does not know the version yet.
        if Self.api != .apiVersions { try head.skipTags() }
        let reply = try self.read(from: &head, version: version)
        guard head.remaining == 0 else { throw KafkaWireError(message: "\(head.remaining) bytes too many") }
        return (reply, head.throttleTime)
    }
}
