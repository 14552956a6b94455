// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import ProbeKafka

/// Tests the drain planner, the election report and the rule for hanging transactions.
@Suite struct RepairPlanTests {
    /// A view of one topic; a partition's ISR is its first replica, which leads it if it is alive.
    private static func view(
        alive: [Int32],
        racks: [Int32: String] = [:],
        topic: String = "t",
        _ replicas: [[Int32]]
    ) -> ClusterView {
        let partitions = replicas.enumerated().map { index, ids in
            var partition = MetadataRequest.Partition(
                index: Int32(index),
                error: .none,
                leader: alive.contains(ids[0]) ? ids[0] : -1,
                replicas: Int32(ids.count),
                inSync: 1
            )
            (partition.replicaIDs, partition.inSyncIDs) = (ids, [ids[0]])
            return partition
        }
        return ClusterView(
            MetadataRequest.Reply(
                brokers: alive.map { KafkaBroker(id: $0, host: "h", port: 9_092) },
                clusterID: nil,
                controller: alive[0],
                topics: [MetadataRequest.Topic(name: topic, error: .none, partitions: partitions.reversed())],
                racks: racks
            )
        )
    }

    private static func name(_ index: Int32) -> TopicPartition { TopicPartition(topic: "t", partition: index) }

    // MARK: Draining

    @Test func `replicas go to the least loaded broker and keep their position`() {
        let view = Self.view(alive: [1, 2, 3, 4], [[1, 2], [2, 1], [2, 3], [1, 2]])
        let plan = DrainPlan(draining: 1, in: view, moving: [])
        #expect(plan.obstacles == [])
        #expect(
            plan.json == #"{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[4,2]},"#
                + #"{"topic":"t","partition":1,"replicas":[2,3]},{"topic":"t","partition":3,"replicas":[4,2]}]}"#
        )
    }

    @Test(
        arguments: [
            ([1: "a", 2: "b", 3: "b", 4: "a"], 4), ([1: "a", 2: "b", 3: "b", 4: "c"], 4),
            ([1: "a", 2: "a", 3: "a", 4: "a"], 3), ([1: "a", 2: "b", 3: "b"], nil),
        ] as [([Int32: String], Int32?)]
    )
    func `a move keeps the number of racks`(racks: [Int32: String], target: Int32?) {
        let plan = DrainPlan(
            draining: 1,
            in: Self.view(alive: [1, 2, 3, 4], racks: racks, [[1, 2], [4]]),
            moving: []
        )
        #expect(plan.moves.first?.replicas.first == target)
        #expect(plan.obstacles == (target == nil ? ["t-0: no live broker keeps its number of racks"] : []))
    }

    @Test func `beside a dead replica only the same rack is safe`() {
        let view = Self.view(alive: [1, 3, 4], racks: [1: "a", 3: "b", 4: "a"], [[1, 2], [4]])
        #expect(DrainPlan(draining: 1, in: view, moving: []).moves.map(\.replicas) == [[4, 2]])
    }

    @Test func `partitions that cannot move are named with the reason`() {
        let view = Self.view(alive: [1, 2], [[1, 2], [3, 1], [1], [1]])
        let plan = DrainPlan(draining: 1, in: view, moving: [Self.name(2)])
        #expect(plan.moves.map(\.partition) == [Self.name(3)])
        #expect(
            plan.obstacles == [
                "t-0: every other live broker already has a replica", "t-1: it has no leader to copy from",
                "t-2: it is already being moved",
            ]
        )
    }

    @Test func `a plan is limited in partitions and in bytes`() {
        let replicas = [[Int32]](repeating: [1], count: 1_001)
        #expect(DrainPlan(draining: 1, in: Self.view(alive: [1, 2], replicas), moving: []).moves.count == 1_000)
        let long = Self.view(alive: [1, 2], topic: String(repeating: "x", count: 249), replicas)
        let plan = DrainPlan(draining: 1, in: long, moving: [])
        #expect(plan.moves.count > 300 && plan.json.utf8.count < 100_000 && plan.obstacles.isEmpty)
    }

    // MARK: Elections

    @Test func `the brokers with the last in-sync copies are named`() {
        var view = Self.view(alive: [2, 3], [[1, 3], [4, 3, 5], [2, 3]])
        // The view lists the partitions in reverse.
        (view.topics[0].partitions[0].leader, view.topics[0].partitions[0].offlineReplicas) = (-1, [2])
        view.topics[0].partitions[1].inSyncIDs = []
        let plan = ElectionPlan(view)
        #expect(plan.lastCopyBrokers == [1, 2, 4, 5])
        #expect(
            plan.lastCopies == [
                "t-0: the last in-sync copy is on broker 1 (not alive)",
                "t-1: the last in-sync copy may be on broker 4 (not alive) and broker 5 (not alive)",
                "t-2: the last in-sync copy is on broker 2 (log directory offline)",
            ]
        )
    }

    @Test func `an election covers the offline partitions that have a live replica`() {
        var view = Self.view(alive: [2, 3], [[1, 3, 2], [2, 1], [1], [1, 2]])
        // The view lists the partitions in reverse. The only live replica of t-3 is in a failed directory.
        view.topics[0].partitions[0].offlineReplicas = [1, 2]
        let plan = ElectionPlan(view)
        #expect(plan.candidates == [.init(partition: Self.name(0), replicas: [3, 2])])
        #expect(plan.unrecoverable == [Self.name(2), Self.name(3)])
        #expect(plan.json == #"{"partitions":[{"topic":"t","partition":0}]}"#)
        #expect(ElectionPlan(Self.view(alive: [2], Array(repeating: [1, 2], count: 101))).candidates.count == 100)
    }

    @Test func `the losses name the elected replica, a longer one and the latest commit`() {
        let plan = ElectionPlan(Self.view(alive: [2, 3], [[1, 3, 2]]))
        let name = Self.name(0)
        var ends: [Int32: [TopicPartition: ElectionPlan.LogEnd]] = [3: [name: .init(offset: 40, time: 86_400_000)]]
        #expect(plan.losses(ends: ends, commits: [:], hasAllGroups: true) == nil)

        ends[2] = [name: .init(offset: 41)]
        let commits: [ElectionPlan.Commit] = [.init(group: "z", offset: 50), .init(group: "a", offset: 50)]
        #expect(
            plan.losses(ends: ends, commits: [name: commits], hasAllGroups: true) == [
                "t-0: Kafka would elect broker 3, whose log ends at offset 40 (last record 1970-01-02T00:00:00.000Z); "
                    + "broker 2 has 1 record more, and would lose that; at least 10 records would be lost, because the "
                    + "group 'a' has committed offset 50"
            ]
        )

        ends[3] = [name: .init(offset: 50)]
        #expect(
            plan.losses(ends: ends, commits: [name: commits], hasAllGroups: false) == [
                "t-0: Kafka would elect broker 3, whose log ends at offset 50; no other live replica has more; "
                    + "all later records would be lost, and their number is unknown (not all groups could be read)"
            ]
        )
    }

    // MARK: Transactions

    private static let open = OpenTransaction(partition: name(0), producer: 7, start: 12, lastWrite: 1_000)

    @Test(
        arguments: [
            (7, "Ongoing", 0, false), (7, "PrepareCommit", 0, false), (7, "PrepareAbort", 0, false),
            (7, "Ongoing", 1, true), (7, "CompleteCommit", 0, true), (8, "Ongoing", 0, true),
        ] as [(Int64, String, Int32, Bool)]
    )
    func `a transaction hangs unless a coordinator will end it`(producer: Int64, state: String, at: Int32, hangs: Bool)
    {
        let known = CoordinatedTransaction(producer: producer, state: state, partitions: [Self.name(at)])
        let found = OpenTransaction.hanging(before: [Self.open], coordinated: [known], after: [Self.open], now: 61_000)
        #expect(found.map(\.text) == (hangs ? ["t 0 12"] : []))
    }

    @Test func `a transaction that is recent, ends or is written to does not hang`() {
        var written = Self.open
        written.lastWrite += 1
        for (after, now) in [([Self.open], 60_999), ([], 99_000), ([written], 99_000)] as [([OpenTransaction], Int64)] {
            #expect(OpenTransaction.hanging(before: [Self.open], coordinated: [], after: after, now: now) == [])
        }
    }
}
