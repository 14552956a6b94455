// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes
import RunVocabulary

/// The throttles and the progress of reassignments.
extension KafkaProbe {
    private static let throttleKeys = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"]

    private static let replicaKeys = [
        "leader.replication.throttled.replicas", "follower.replication.throttled.replicas",
    ]
    /// The most bytes of a plan, which is passed to a command in one variable.
    private static let planLimit = 96 << 10

    /// Names one partition of each topic with throttled replicas, whose throttles `--verify` then removes.
    func throttlePlan(
        among topics: [String],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> String {
        let settings = try await self.settings(Self.replicaKeys, of: topics, over: &connection)
        let entries = settings.filter { $0.value.values.contains { !$0.isEmpty } }.keys.sorted().map { topic -> JSON in
            ["topic": .string(topic), "partition": .int(0), "replicas": .array([])]
        }
        var size = 0
        let fitting = entries.prefix { entry in
            size += entry.text.utf8.count + 1
            return size <= Self.planLimit
        }
        return (["version": .int(1), "partitions": .array(Array(fitting))] as JSON).text
    }

    /// Whether this broker has a throttle of its own; `nil` without an id.
    ///
    /// A broker answers from memory about its own settings, also in ZooKeeper mode.
    func isThrottled(
        _ id: Int32?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> Result<Bool, KafkaProblem>? {
        guard let id else {
            return nil
        }
        let action = "settings of broker \(id)"
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: deadline, using: prober)
            guard connection.version(of: .describeConfigs) ?? 0 >= 1 else {
                throw connection.problem(.noCommonVersion, action)
            }
            let request = DescribeConfigsRequest(resources: [.broker(id)], keys: Self.throttleKeys)
            guard let answer = try await connection.ask(request).first else {
                throw connection.problem(.malformed("the broker is missing"), action)
            }
            guard answer.error == .none else { throw connection.problem(.refused(answer.error), action) }
            return .success(!answer.ownDynamicKeys.isEmpty)
        } catch {
            return .failure(error)
        }
    }

    /// The bytes by which the replicas that are being added, and are not in sync yet, are smaller than their leaders.
    func backlogs(
        of adding: [TopicPartition: [Int32]],
        _ crossCheck: MetadataCrossCheck
    ) async -> Result<[TopicPartition: Int64], KafkaProblem> {
        let action = KafkaAPI.describeLogDirs.name
        var copies: [(name: TopicPartition, leader: Int32, target: Int32)] = []
        var wanted: [Int32: Set<TopicPartition>] = [:]
        for (name, partition) in crossCheck.view.sortedPartitions(where: \.isUnderReplicated) {
            for target in adding[name] ?? [] where !partition.inSyncIDs.contains(target) {
                guard !partition.isOffline else {
                    return .failure(
                        KafkaProblem(reason: .refused(.leaderNotAvailable), peer: name.text, action: action)
                    )
                }
                copies.append((name, partition.leader, target))
                wanted[partition.leader, default: []].insert(name)
                wanted[target, default: []].insert(name)
            }
        }
        let results = await self.ask(each: Set(wanted.keys), crossCheck, held: .describeLogDirs) {
            [wanted] id, connection throws(KafkaProblem) -> [TopicPartition: Int64] in
            let reply = try await connection.ask(DescribeLogDirsRequest(partitions: Array(wanted[id] ?? [])))
            guard reply.error == .none else { throw connection.problem(.refused(reply.error), action) }
            return reply.sizes
        }
        do throws(KafkaProblem) {
            let sizes = try results.replies()
            var backlogs = adding.mapValues { _ in Int64(0) }
            for copy in copies {
                guard let whole = sizes[copy.leader]?[copy.name] else {
                    let reason = KafkaProblem.Reason.unexpected("it reports no size of \(copy.name.text)")
                    throw KafkaProblem(reason: reason, peer: "broker \(copy.leader)", action: action)
                }
                // A target lists a replica only after it has created the log.
                let missing = max(0, whole - (sizes[copy.target]?[copy.name] ?? 0))
                let earlier = backlogs[copy.name] ?? 0
                backlogs[copy.name] = earlier + min(missing, .max - earlier)
            }
            return .success(backlogs)
        } catch {
            return .failure(error)
        }
    }
}
