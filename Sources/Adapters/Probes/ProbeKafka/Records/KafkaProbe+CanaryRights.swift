// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// Whether the user may do what a canary does with its topic.
package enum CanaryRights: Hashable, Sendable {
    case granted(createsTopic: Bool)
    /// The names of the ACL operations that the user lacks.
    case missing([String])
    /// The broker does not report a user's rights, as before Kafka 2.3.
    case unreported
}

/// Determines the rights on a canary's topic, and changes nothing in the cluster.
extension KafkaProbe {
    /// The operations on records, with their codes in Kafka's `AclOperation`.
    private static let recordOperations: [(name: String, code: Int32)] = [("Write", 4), ("Read", 3)]
    /// The first version of Metadata that reports rights.
    private static let rightsVersion: Int16 = 8

    /// Fails if the broker does not answer, or if the topic could not be created for another reason than a right.
    package func canaryRights(on topic: String, using prober: SocketProber) async throws(KafkaProblem) -> CanaryRights {
        let deadline = ContinuousClock.now + self.timeout
        var connection = try await self.open(self.endpoint, by: deadline, using: prober)
        // An older broker is not asked, because before version 4 a request for a topic creates it.
        guard connection.version(of: .metadata) ?? 0 >= Self.rightsVersion else {
            return .unreported
        }
        let isKRaft = connection.hasControllerQuorum
        let reply = try await connection.ask(MetadataRequest(topics: .named([topic]), asksForRights: true))
        // Kafka also reports the rights on a missing topic. A user who may not describe a topic has neither of them.
        guard let found = reply.topics.first, let rights = found.error == .topicAuthorizationFailed ? 0 : found.rights
        else {
            return .unreported
        }
        let missing = Self.recordOperations.filter { (rights >> $0.code) & 1 == 0 }
        guard missing.isEmpty else {
            return .missing(missing.map { $0.name })
        }
        guard found.error == .unknownTopicOrPartition else {
            return .granted(createsTopic: false)
        }
        let action = "validate the new topic '\(topic)'"
        if !isKRaft, await self.zooKeeperQuorum() == false {
            throw connection.problem(.needsZooKeeper, action)
        }
        // The topic's rights omit Create on the whole cluster, and the cluster's policy for new topics.
        let controller = reply.brokers.first { $0.id == reply.controller }.flatMap(self.locate) ?? self.endpoint
        var link = try await self.open(controller, by: deadline, using: prober)
        var answer = KafkaErrorCode.policyViolation
        for setsMinimum in [true, false] where answer == .policyViolation {
            var request = KafkaCanary.creation(of: topic, brokerCount: reply.brokers.count, setsMinimum: setsMinimum)
            request.validatesOnly = true
            answer = try await link.ask(request)
        }
        if answer == .topicAuthorizationFailed || answer == .clusterAuthorizationFailed {
            return .missing(["Create"])
        }
        guard answer == .none || answer == .topicAlreadyExists else {
            throw link.problem(.refused(answer), action)
        }
        return .granted(createsTopic: answer == .none)
    }
}
