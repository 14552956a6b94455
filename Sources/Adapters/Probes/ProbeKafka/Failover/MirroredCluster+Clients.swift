// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import Probes
import RunVocabulary

/// Reads what the clients of a cluster depend on.
extension MirroredCluster {
    /// Returns the reason that most partitions of the applications refuse writes, and whether their leaders answer.
    package func outage(_ direction: Direction) async -> (reason: String, isReadable: Bool)? {
        let topics = self.topics.values.filter { direction.isOwnTopic($0.name) }
        let answering = await self.answeringBrokers()
        let count = topics.reduce(0) { $0 + $1.partitions.count }
        let led = topics.map { ($0.name, $0.partitions.filter { answering.contains($0.leader) }) }
        let reduced = led.filter { $1.contains { $0.inSync < $0.replicas } }.map(\.0)
        let minimums = (try? await self.settings(["min.insync.replicas"], of: reduced)) ?? [:]
        let writable = led.reduce(0) { sum, topic in
            let minimum = minimums[topic.0]?.values.first.flatMap { Int32($0) } ?? 1
            return sum + topic.1.count { $0.inSync >= min(minimum, $0.replicas) }
        }
        guard writable * 2 < count else {
            return nil
        }
        let reason =
            "\(count - writable) of its \(count.counted("partition")) have no leader that answers, or too few in-sync replicas"
        return (reason, led.reduce(0) { $0 + $1.1.count } == count)
    }

    /// Returns the advertised ports of each broker, without those of its listeners for controllers and replication.
    package func clientPorts() async throws(KafkaProblem) -> [String: [Int]] {
        let internalKeys = ["controller.listener.names", "inter.broker.listener.name", "control.plane.listener.name"]
        var ports: [String: [Int]] = [:]
        for broker in self.client.brokers {
            let request = DescribeConfigsRequest(
                resources: [.broker(broker.id)],
                keys: ["advertised.listeners", "listeners", "security.inter.broker.protocol"] + internalKeys
            )
            let answer = try await self.client.ask(request, at: self.client.endpoint(of: broker)).first
            try self.client.check(answer?.error ?? .none, "the settings of broker \(broker.id)")
            func entries(_ key: String) -> [String] {
                (answer?.values[key] ?? "").split { $0 == "," || $0.isWhitespace }.map { $0.uppercased() }
            }
            let byProtocol =
                entries("inter.broker.listener.name").isEmpty ? entries("security.inter.broker.protocol") : []
            let (advertised, excluded) = (entries("advertised.listeners"), internalKeys.flatMap(entries) + byProtocol)
            ports["\(broker.id)"] = (advertised.isEmpty ? entries("listeners") : advertised).compactMap { listener in
                let parts = listener.split(separator: ":")
                return excluded.contains { $0 == parts.first ?? "" }
                    ? nil : parts.last.flatMap { UInt16($0) }.map { Int($0) }
            }
        }
        return ports
    }

    func access() async throws(KafkaProblem) -> ClientAccess {
        var access = ClientAccess()
        if let acls = try await self.askIfKnown(DescribeACLsRequest()), acls.error != .securityDisabled {
            try self.client.check(acls.error, DescribeACLsRequest.api.name)
            access.rules = acls.rules
        }
        if let users = try await self.askIfKnown(DescribeUsersRequest()), users.error != .unsupportedVersion {
            try self.client.check(users.error, DescribeUsersRequest.api.name)
            access.users = Set(users.users)
        }
        return access
    }

    /// Returns `nil` if the broker does not have this request.
    private func askIfKnown<Request: KafkaRequest>(_ request: Request) async throws(KafkaProblem) -> Request.Reply? {
        try await self.client.supports(Request.api) ? self.client.ask(request, at: self.client.probe.endpoint) : nil
    }

    /// Returns the topics that have got records since they had these contents.
    package func topicsWritten(since contents: Contents) async throws(KafkaProblem) -> Set<String> {
        let ends = try await self.offsets(of: self.partitions(of: contents.topics.keys), at: ListOffsetsRequest.latest)
        var grown: [TopicPartition: Range<Int64>] = [:]
        for (partition, end) in ends {
            let before = contents.topics[partition.topic]?.ends.dropFirst(Int(partition.partition)).first ?? 0
            grown[partition] = end > before ? before..<end : nil
        }
        return Set(await self.client.countRecords(in: grown).filter { $0.value > 0 }.keys.map(\.topic))
    }
}
