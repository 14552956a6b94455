// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// How far a group has read one partition.
struct GroupPosition: Hashable, Sendable {
    var group: String
    /// Every record before this offset has been read.
    var offset: Int64
    /// The records that a share group has left, since it may also have finished some after `offset`.
    var unread: Int64?
}

/// Measures consumer group lag.
extension KafkaProbe {
    private static let groupLimit = 1_000
    private static let partitionLimit = 50_000
    /// The number of leaders that are queried concurrently.
    private static let width = 16

    /// The groups' committed offsets on one leader's partitions.
    typealias Commits = [TopicPartition: [GroupPosition]]

    /// Returns a report that has only the lag fields and their problems.
    func lag(by deadline: ContinuousClock.Instant, using prober: SocketProber) async -> KafkaReport {
        var report = KafkaReport()
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: deadline, using: prober)
            try await self.takeLag(over: &connection, by: deadline, using: prober, into: &report)
        } catch {
            report.note(error)
        }
        return report
    }

    private func takeLag(
        over connection: inout KafkaConnection,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        into report: inout KafkaReport
    ) async throws(KafkaProblem) {
        let commits = try await self.commits(over: &connection)
        // Kafka leaves out the groups and topics that the user may not describe.
        if let problem = await self.missingTopicRights(over: &connection) { throw problem }
        let check = try? await connection.ask(OffsetFetchRequest(group: Self.accessCheckName))
        guard check?.error != .groupAuthorizationFailed else {
            throw connection.problem(.forbidden("groups"), KafkaAPI.listGroups.name)
        }
        guard !commits.isEmpty else {
            report.lagSeconds = 0
            report.lagMessages = 0
            report.lagGroup = ""
            return
        }
        let shares = try await self.shares(of: commits, over: &connection)
        let asked = await self.askLeaders(shares, by: deadline, using: prober)
        var sum: Int64 = 0
        var worst = LeaderLag.Worst(age: 0, group: "")
        var unclear: Int64 = 0
        var areTimesKnown = true
        for answer in asked {
            let lag = try answer.get()
            sum &+= lag.messages
            unclear = max(unclear, lag.ambiguousUpperBound)
            if lag.worst.age > worst.age || worst.group.isEmpty { worst = lag.worst }
            if let problem = lag.timeProblem {
                areTimesKnown = false
                report.note(problem)
            }
        }
        report.lagMessages = sum
        guard areTimesKnown else { return }
        guard unclear <= worst.age else {
            let text =
                "unread records cannot be distinguished from transaction markers; they may be "
                + "\(unclear / 1_000) seconds old"
            report.problems.append(text)
            return
        }
        report.lagSeconds = worst.age / 1_000
        report.lagGroup = worst.group
    }

    // MARK: Committed offsets

    func commits(over connection: inout KafkaConnection) async throws(KafkaProblem) -> Commits {
        let listed = try await connection.ask(ListGroupsRequest())
        guard listed.error == .none else {
            throw connection.problem(.refused(listed.error), KafkaAPI.listGroups.name)
        }
        let groups = listed.groups.filter(\.mayConsume)
        guard groups.count <= Self.groupLimit else {
            let text = "\(groups.count) groups on one broker; the limit is \(Self.groupLimit)"
            throw connection.problem(.tooLarge(text), KafkaAPI.listGroups.name)
        }
        var commits: Commits = [:]
        var count = 0
        for group in groups {
            let positions = try await Self.positions(of: group, over: &connection)
            count += positions.count
            guard count <= Self.partitionLimit else {
                let text = "more than \(Self.partitionLimit) committed offsets on one broker"
                throw connection.problem(.tooLarge(text), "offsets of the group '\(group.id)'")
            }
            for (partition, position) in positions {
                commits[partition, default: []].append(position)
            }
        }
        return commits
    }

    private static func positions(
        of group: ListGroupsRequest.Group,
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [TopicPartition: GroupPosition] {
        let action = "offsets of the group '\(group.id)'"
        if group.isShareGroup {
            guard connection.offers(.describeShareGroupOffsets) else {
                throw connection.problem(.unexpected("Kafka reports the lag of a share group only from 4.2"), action)
            }
            let reply = try await connection.ask(ShareGroupOffsetsRequest(group: group.id))
            guard reply.error == .none else { throw connection.problem(.refused(reply.error), action) }
            return reply.positions
        }
        let fetched = try await connection.ask(OffsetFetchRequest(group: group.id))
        for error in [fetched.error, fetched.partitionError] where error != .none {
            throw connection.problem(.refused(error), action)
        }
        return fetched.committed.mapValues { GroupPosition(group: group.id, offset: $0) }
    }

    /// Groups the commits by partition leader.
    private func shares(
        of commits: Commits,
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [(broker: KafkaBroker, commits: Commits)] {
        let names = Set(commits.keys.map(\.topic)).sorted()
        let metadata = try await connection.ask(MetadataRequest(topics: .named(names)))
        let brokers = Dictionary(metadata.brokers.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        var shares: [Int32: Commits] = [:]
        for topic in metadata.topics {
            // A group may remember a topic that was deleted.
            if topic.error == .unknownTopicOrPartition { continue }
            guard topic.error == .none else {
                throw connection.problem(.refused(topic.error), "the leaders of '\(topic.name)'")
            }
            for partition in topic.partitions {
                let key = TopicPartition(topic: topic.name, partition: partition.index)
                guard let committed = commits[key] else { continue }
                guard brokers[partition.leader] != nil else {
                    throw connection.problem(.refused(.leaderNotAvailable), "\(topic.name)-\(partition.index)")
                }
                shares[partition.leader, default: [:]][key] = committed
            }
        }
        return shares.sorted { $0.key < $1.key }.compactMap { id, commits in
            brokers[id].map { ($0, commits) }
        }
    }

    // MARK: Leaders

    private func askLeaders(
        _ shares: [(broker: KafkaBroker, commits: Commits)],
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> [Result<LeaderLag, KafkaProblem>] {
        await withTaskGroup(of: Result<LeaderLag, KafkaProblem>.self) { group in
            var answers: [Result<LeaderLag, KafkaProblem>] = []
            for (index, share) in shares.enumerated() {
                if index >= Self.width, let answer = await group.next() { answers.append(answer) }
                group.addTask {
                    do throws(KafkaProblem) {
                        return .success(try await self.ask(share.broker, share.commits, by: deadline, using: prober))
                    } catch {
                        return .failure(error)
                    }
                }
            }
            for await answer in group { answers.append(answer) }
            return answers
        }
    }

    private func ask(
        _ broker: KafkaBroker,
        _ commits: Commits,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async throws(KafkaProblem) -> LeaderLag {
        guard let endpoint = self.locate(broker) else {
            let text = "its address '\(broker.host)' with the port \(broker.port) cannot be used"
            throw KafkaProblem(reason: .unexpected(text), peer: "broker \(broker.id)", action: "connect")
        }
        // A search by time reads the disk on a request handler thread.
        let result = await self.send(SlowRequest(api: .listOffsets), to: endpoint, by: deadline, using: prober) {
            connection throws(KafkaProblem) in
            try await LeaderLag(of: commits, now: self.now, over: &connection)
        }
        return try result.get()
    }
}

/// The lag of groups on the partitions of one leader.
struct LeaderLag: Sendable {
    struct Worst: Hashable, Sendable {
        /// Milliseconds.
        var age: Int64
        var group: String
    }

    /// The maximum number of queries to one leader.
    ///
    /// Bisecting a hundred years down to a millisecond takes 42.
    private static let rounds = 100

    private(set) var messages: Int64 = 0
    private(set) var worst = Worst(age: 0, group: "")
    /// The reason that the ages are unknown although the message counts are known.
    private(set) var timeProblem: KafkaProblem?
    private var searches: [TopicPartition: (search: LagSearch, group: String)] = [:]

    init(
        of commits: [TopicPartition: [GroupPosition]],
        now: Int64,
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) {
        let latest = try await Self.offsets(commits.mapValues { _ in ListOffsetsRequest.latest }, over: &connection)
        let earliest = try await Self.offsets(commits.mapValues { _ in ListOffsetsRequest.earliest }, over: &connection)
        for (partition, committed) in commits {
            guard let end = latest[partition]?.offset, let start = earliest[partition]?.offset else { continue }
            // The group with the lowest offset has the oldest unread record on this partition.
            var last: (group: String, offset: Int64)?
            for commit in committed {
                // Deleted records no longer count as lag, and a group beyond the end of the log has none.
                let offset = max(commit.offset, start, commit.unread.map { end &- $0 } ?? start)
                guard offset < end else { continue }
                self.messages &+= end &- offset
                if last.map({ offset < $0.offset }) ?? true { last = (commit.group, offset) }
            }
            if let last {
                self.searches[partition] = (LagSearch(offset: last.offset, now: now), last.group)
            }
        }
        do throws(KafkaProblem) {
            try await self.search(over: &connection)
        } catch {
            self.timeProblem = error
        }
    }

    private mutating func search(over connection: inout KafkaConnection) async throws(KafkaProblem) {
        for _ in 0..<Self.rounds {
            self.settle()
            let questions = self.searches.compactMapValues(\.search.question)
            guard !questions.isEmpty else { break }
            let answers = try await Self.offsets(questions, over: &connection)
            for (partition, answer) in answers {
                // If no record is that recent, Kafka omits both numbers, and other implementations omit only the time.
                let isNone = answer.offset < 0 || answer.timestamp < 0
                self.searches[partition]?.search.take(isNone ? nil : (answer.offset, answer.timestamp))
            }
        }
        guard self.searches.isEmpty else {
            throw connection.problem(
                .malformed("the search for record timestamps did not finish after \(Self.rounds) requests"),
                KafkaAPI.listOffsets.name
            )
        }
    }

    /// The upper bound on the lag of the partitions whose age is ambiguous.
    private(set) var ambiguousUpperBound: Int64 = 0

    /// Records the finished searches, and drops those that cannot exceed the worst lag so far.
    private mutating func settle() {
        for (partition, (search, group)) in self.searches {
            switch search.result {
            case .age(let age):
                if age > self.worst.age || self.worst.group.isEmpty { self.worst = Worst(age: age, group: group) }
                self.searches[partition] = nil
            case .nothingUnread: self.searches[partition] = nil
            case .unclear(let most):
                self.ambiguousUpperBound = max(self.ambiguousUpperBound, most)
                self.searches[partition] = nil
            case nil: break
            }
        }
        for (partition, (search, _)) in self.searches {
            if let bound = search.upperBound, !self.worst.group.isEmpty, bound <= self.worst.age {
                self.searches[partition] = nil
            }
        }
    }

    static func offsets(
        _ moments: [TopicPartition: Int64],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [TopicPartition: ListOffsetsRequest.Answer] {
        let answers = try await connection.ask(ListOffsetsRequest(moments))
        var found: [TopicPartition: ListOffsetsRequest.Answer] = [:]
        for answer in answers {
            guard answer.error == .none else {
                let name = "\(answer.partition.topic)-\(answer.partition.partition)"
                throw connection.problem(.refused(answer.error), "offsets of \(name)")
            }
            found[answer.partition] = answer
        }
        guard Set(found.keys) == Set(moments.keys) else {
            throw connection.problem(
                .malformed("it contains other partitions than were requested"),
                KafkaAPI.listOffsets.name
            )
        }
        return found
    }
}
