// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Reads consumer groups, and creates topics.
extension KafkaClient {
    struct ListedGroup {
        var coordinator: KafkaEndpoint
        var hasMembers: Bool
        var isShareGroup: Bool
    }

    /// Repeats a request while a leader or a coordinator is being elected.
    func retrying<Value>(_ body: () async throws(KafkaProblem) -> Value) async throws(KafkaProblem) -> Value {
        var attempts = 0
        while true {
            do throws(KafkaProblem) {
                return try await body()
            } catch {
                guard await self.pause(after: error, attempts: &attempts) else { throw error }
            }
        }
    }

    func committedOffsets(
        of group: String
    ) async throws(KafkaProblem) -> (coordinator: KafkaEndpoint, offsets: [TopicPartition: Int64]) {
        try await self.retrying { () throws(KafkaProblem) in
            let coordinator = try await self.findCoordinator(of: group)
            return (coordinator, try await self.committedOffsets(of: group, at: coordinator))
        }
    }

    func coordinator(of group: String) async throws(KafkaProblem) -> KafkaEndpoint {
        try await self.retrying { () throws(KafkaProblem) in try await self.findCoordinator(of: group) }
    }

    private func findCoordinator(of group: String) async throws(KafkaProblem) -> KafkaEndpoint {
        let found = try await self.ask(FindCoordinatorRequest(group: group), at: self.probe.endpoint)
        try self.check(found.error, KafkaAPI.findCoordinator.name)
        return try self.endpoint(of: found.broker)
    }

    func committedOffsets(
        of group: String,
        at coordinator: KafkaEndpoint
    ) async throws(KafkaProblem) -> [TopicPartition: Int64] {
        let reply = try await self.ask(OffsetFetchRequest(group: group), at: coordinator)
        for error in [reply.error, reply.partitionError] {
            try self.check(error, KafkaAPI.offsetFetch.name, at: coordinator)
        }
        return reply.committed
    }

    func groups(at coordinator: KafkaEndpoint) async throws(KafkaProblem) -> ListGroupsRequest.Reply {
        try await self.retrying { () throws(KafkaProblem) in
            let listing = try await self.ask(ListGroupsRequest(), at: coordinator)
            try self.check(listing.error, KafkaAPI.listGroups.name, at: coordinator)
            return listing
        }
    }

    /// Lists the groups of every kind on all live brokers.
    func consumerGroups() async throws(KafkaProblem) -> [String: ListedGroup] {
        var groups: [String: ListedGroup] = [:]
        for broker in self.brokers {
            let coordinator = try self.endpoint(of: broker)
            let listing = try await self.groups(at: coordinator)
            for group in listing.groups where group.mayConsume {
                groups[group.id] = ListedGroup(
                    coordinator: coordinator,
                    hasMembers: listing.hasMembers(group.id) ?? false,
                    isShareGroup: group.isShareGroup
                )
            }
        }
        return groups
    }

    /// Sends the request to the controller; a topic that exists counts as created.
    func create(_ request: CreateTopicRequest) async throws(KafkaProblem) {
        let controller = self.brokers.first { $0.id == self.controller }.flatMap(self.probe.locate)
        let error = try await self.ask(request, at: controller ?? self.probe.endpoint)
        try self.check(error == .topicAlreadyExists ? .none : error, KafkaAPI.createTopics.name)
    }

    /// Returns the partitions of a new topic, once all have a leader.
    func partitions(ofNew topic: String) async throws(KafkaProblem) -> [TopicPartition] {
        try await self.retrying { () throws(KafkaProblem) in
            let created = try await self.partitions(of: [topic])
            try self.check(created.isEmpty ? .unknownTopicOrPartition : .none, "the topic '\(topic)'")
            for partition in created { _ = try self.leader(of: partition) }
            return created
        }
    }

    /// Lists all topics, and fails if the user may not describe all of them.
    func allTopics() async throws(KafkaProblem) -> [MetadataRequest.Topic] {
        // Kafka leaves out the topics that the user may not describe.
        if try await self.topics(.named([KafkaProbe.accessCheckName])).first?.error == .topicAuthorizationFailed {
            throw self.problem(.forbidden("topics"), KafkaAPI.metadata.name)
        }
        return try await self.topics(.all)
    }
}

extension ListGroupsRequest.Reply {
    /// Returns `nil` if the broker does not report the group's state.
    func hasMembers(_ group: String) -> Bool? {
        self.states[group].map { !["empty", "dead"].contains($0.lowercased()) }
    }
}
