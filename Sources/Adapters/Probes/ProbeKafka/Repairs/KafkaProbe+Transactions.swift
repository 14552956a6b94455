// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Finds hanging transactions.
///
/// A broker without open transactions costs two ListOffsets. The coordinators are asked only about idle transactions.
extension KafkaProbe {
    private static let transactionTopic = "__transaction_state"

    /// The hanging transactions of the partitions that this broker leads; `nil` if its id is unknown.
    func hangingTransactions(_ crossCheck: MetadataCrossCheck) async -> Result<[String], KafkaProblem>? {
        guard let own = crossCheck.own else {
            return nil
        }
        let led = crossCheck.view.partitions { $0.leader == own }
        do throws(KafkaProblem) {
            let idle = try await self.openTransactions(in: led, at: own, crossCheck).filter { $0.isIdle(now: self.now) }
            guard !idle.isEmpty else {
                return .success([])
            }
            let coordinated = try await self.transactions(of: Set(idle.map(\.producer)).sorted(), crossCheck)
            let after = try await self.openTransactions(in: Set(idle.map(\.partition)), at: own, crossCheck)
            let hanging = OpenTransaction.hanging(before: idle, coordinated: coordinated, after: after, now: self.now)
            return .success(hanging.map(\.text))
        } catch {
            return .failure(error)
        }
    }

    private func openTransactions(
        in partitions: Set<TopicPartition>,
        at leader: Int32,
        _ crossCheck: MetadataCrossCheck
    ) async throws(KafkaProblem) -> [OpenTransaction] {
        guard !partitions.isEmpty else {
            return []
        }
        // DescribeProducers waits for the log's lock, which a write to a hanging disk holds.
        let result = await self.ask(broker: leader, crossCheck, held: .describeProducers) {
            _,
            connection throws(KafkaProblem) -> [OpenTransaction] in
            guard connection.offers(.describeProducers) else {
                throw connection.problem(.noCommonVersion, KafkaAPI.describeProducers.name)
            }
            let unstable = try await Self.unstable(partitions, over: &connection)
            guard !unstable.isEmpty else {
                return []
            }
            let reply = try await connection.ask(DescribeProducersRequest(partitions: unstable))
            // A partition may have left the broker since the metadata was read.
            let errors = reply.errors.filter { ![.notLeaderOrFollower, .unknownTopicOrPartition].contains($0.value) }
            if let first = errors.min(by: { $0.key < $1.key }) {
                throw connection.problem(.refused(first.value), "producers of \(first.key.text)")
            }
            return reply.open
        }
        return try result.get()
    }

    /// The partitions whose last stable offset is not known to have reached the high watermark.
    private static func unstable(
        _ partitions: Set<TopicPartition>,
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [TopicPartition] {
        var request = ListOffsetsRequest(
            Dictionary(uniqueKeysWithValues: partitions.map { ($0, ListOffsetsRequest.latest) })
        )
        // In this order, records that arrive between the two requests do not look like a transaction.
        var ends: [TopicPartition: Int64] = [:]
        for answer in try await connection.ask(request) where answer.error == .none {
            ends[answer.partition] = answer.offset
        }
        request.reach = .stable
        var unstable = partitions
        for answer in try await connection.ask(request) {
            let isStable = answer.error == .none && answer.offset >= ends[answer.partition] ?? .max
            if isStable || answer.error == .notLeaderOrFollower { unstable.remove(answer.partition) }
        }
        return Array(unstable)
    }

    /// The transactions of some producers.
    ///
    /// Every coordinator must answer, because any of them may have one.
    private func transactions(
        of producers: [Int64],
        _ crossCheck: MetadataCrossCheck
    ) async throws(KafkaProblem) -> [CoordinatedTransaction] {
        let action = KafkaAPI.listTransactions.name
        let shards = crossCheck.view.topics.first { $0.name == Self.transactionTopic }?.partitions ?? []
        guard !shards.contains(where: \.isOffline) else {
            throw KafkaProblem(reason: .refused(.coordinatorNotAvailable), peer: Self.transactionTopic, action: action)
        }
        let results = await self.ask(each: crossCheck.view.ids, crossCheck) {
            _,
            connection throws(KafkaProblem) -> [CoordinatedTransaction] in
            let listed = try await connection.ask(ListTransactionsRequest(producers: producers))
            guard listed.error == .none else { throw connection.problem(.refused(listed.error), action) }
            // Kafka leaves out the ids that the user may not describe, which would make their transactions seem to hang.
            let check = try await connection.ask(DescribeTransactionsRequest(ids: [Self.accessCheckName]))
            guard check.first?.error != .transactionalIDAuthorizationFailed else {
                throw connection.problem(.forbidden("transactional ids"), action)
            }
            guard !listed.ids.isEmpty else {
                return []
            }
            let answers = try await connection.ask(DescribeTransactionsRequest(ids: listed.ids))
            if let failed = answers.first(where: { ![.none, .transactionalIDNotFound].contains($0.error) }) {
                throw connection.problem(.refused(failed.error), KafkaAPI.describeTransactions.name)
            }
            return answers.filter { $0.error == .none }.map(\.transaction)
        }
        return Array(try results.replies().values.joined())
    }
}
