// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Gathers the evidence for the losses of an unclean election.
extension KafkaProbe {
    private static let offsetsTopic = "__consumer_offsets"

    func planElection(
        _ view: ClusterView,
        over connection: inout KafkaConnection,
        _ report: inout KafkaReport
    ) async -> ElectionPlan {
        var view = view
        do throws(KafkaProblem) {
            try await view.readEligibleReplicas(over: &connection)
        } catch {
            report.note(error)
        }
        return ElectionPlan(view)
    }

    /// Describes the losses of a plan; `nil` without a plan.
    func losses(of plan: ElectionPlan?, _ crossCheck: MetadataCrossCheck) async -> Result<[String], KafkaProblem>? {
        guard let plan, !plan.candidates.isEmpty else {
            return plan.map { _ in .success([]) }
        }
        async let groups = self.commits(on: Set(plan.candidates.map(\.partition)), crossCheck)
        let brokers = Set(plan.candidates.flatMap(\.replicas))
        let results = await self.ask(each: brokers, crossCheck, held: .listOffsets) {
            id,
            connection throws(KafkaProblem) -> [TopicPartition: ElectionPlan.LogEnd] in
            let partitions = plan.candidates.filter { $0.replicas.contains(id) }.map(\.partition)
            return try await Self.logEnds(of: partitions, over: &connection)
        }
        let (commits, hasAllGroups) = await groups
        do throws(KafkaProblem) {
            guard let losses = plan.losses(ends: try results.replies(), commits: commits, hasAllGroups: hasAllGroups)
            else {
                let reason = KafkaProblem.Reason.malformed("some partitions are missing")
                throw KafkaProblem(reason: reason, peer: "a replica", action: KafkaAPI.listOffsets.name)
            }
            return .success(losses)
        } catch {
            return .failure(error)
        }
    }

    private static func logEnds(
        of partitions: [TopicPartition],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [TopicPartition: ElectionPlan.LogEnd] {
        func request(_ timestamp: Int64) -> ListOffsetsRequest {
            ListOffsetsRequest(Dictionary(partitions.map { ($0, timestamp) }) { first, _ in first }, reach: .local)
        }
        var ends: [TopicPartition: ElectionPlan.LogEnd] = [:]
        for answer in try await connection.ask(request(ListOffsetsRequest.latest)) {
            guard answer.error == .none, answer.offset >= 0 else {
                throw connection.problem(.refused(answer.error), "log end of \(answer.partition.text)")
            }
            ends[answer.partition] = ElectionPlan.LogEnd(offset: answer.offset)
        }
        guard connection.version(of: .listOffsets) ?? 0 >= 7 else {
            return ends
        }
        for answer in try await connection.ask(request(ListOffsetsRequest.newest)) where answer.timestamp >= 0 {
            ends[answer.partition]?.time = answer.timestamp
        }
        return ends
    }

    /// The commits of the groups that can be read, and whether these are all groups.
    private func commits(
        on partitions: Set<TopicPartition>,
        _ crossCheck: MetadataCrossCheck
    ) async -> ([TopicPartition: [ElectionPlan.Commit]], Bool) {
        let results = await self.ask(each: crossCheck.view.ids, crossCheck) {
            _,
            connection throws(KafkaProblem) -> (commits: Commits, isWhole: Bool) in
            let commits = try await self.commits(over: &connection).filter { partitions.contains($0.key) }
            let check = try await connection.ask(OffsetFetchRequest(group: Self.accessCheckName))
            return (commits, check.error != .groupAuthorizationFailed)
        }
        let shards = crossCheck.view.topics.first { $0.name == Self.offsetsTopic }?.partitions ?? []
        var hasAllGroups = !shards.contains(where: \.isOffline)
        var found: [TopicPartition: [ElectionPlan.Commit]] = [:]
        for result in results.values {
            let reply = try? result.get()
            hasAllGroups = hasAllGroups && reply?.isWhole == true
            for (partition, commits) in reply?.commits ?? [:] {
                found[partition, default: []] += commits.map { ElectionPlan.Commit(group: $0.group, offset: $0.offset) }
            }
        }
        return (found, hasAllGroups)
    }
}
