// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import RunVocabulary
import Testing

/// Checks what is concluded about the cluster that clients have left, and about the one that they would move to.
@Suite struct ReturnTests {
    private static func direction(_ settings: [String: String] = ["mirror_policy": "identity"]) throws -> Direction {
        Direction(from: "east", to: "west", try FailoverSettings(settings, primary: "east", secondary: "west"))
    }

    private static func second(_ count: Int64) -> Instant { Instant(milliseconds: count * 1_000) }

    private static func east(
        _ ends: [String: Int64],
        cluster: String = "a",
        topicID: String = "t",
        at second: Int64 = 0
    ) -> Measurement {
        var measurement = Measurement(at: self.second(second))
        measurement.clusterID = cluster
        measurement.topics = ends.mapValues { end in
            var topic = Measurement.Topic(
                partitions: [.init(end: end, position: end, missing: 0, copyEnd: end)],
                replicas: 1,
                isMirrored: true
            )
            topic.id = topicID
            return topic
        }
        return measurement
    }

    private static func handover(source: Measurement?) -> Handover {
        var handover = Handover(
            at: self.second(0),
            token: 1,
            ends: ["orders": [100], "payments": [0]],
            topics: ["orders", "payments"],
            groups: [:],
            expectsWrites: true
        )
        handover.source = source.map(Contents.init)
        return handover
    }

    @Test func `a rebuilt topic is copied whole if it is empty, and refused otherwise`() throws {
        func verdict(_ now: Measurement, recorded: Bool = true) throws -> String {
            let handover = Self.handover(source: recorded ? Self.east(["orders": 100]) : nil)
            let found = RebuiltTopics(now, since: handover, try Self.direction())
            #expect((found.risk != nil) == !found.different.isEmpty)
            let kinds = [("empty", found.empty), ("different", found.different), ("unknown", found.unknown)]
            return kinds.filter { !$1.isEmpty }.map(\.0).joined()
        }
        #expect(try verdict(Self.east(["orders": 130])) == "")
        #expect(try verdict(Self.east(["orders": 0], cluster: "b")) == "empty" && verdict(Self.east([:])) == "empty")
        #expect(try verdict(Self.east(["orders": 130], cluster: "b")) == "different")
        #expect(try verdict(Self.east(["orders": 130], topicID: "u")) == "different")
        #expect(try verdict(Self.east(["orders": 99])) == "different")
        #expect(try verdict(Self.east(["orders": 130]), recorded: false) == "unknown")
        var shorter = Self.east(["orders": 20])
        shorter.topics["orders"]?.partitions[0].sync = Measurement.Sync(source: 99, target: 99)
        #expect(try verdict(shorter, recorded: false) == "different")
    }

    @Test func `the records of a rebuilt topic are not called copied`() throws {
        let now = Self.east(["orders": 0], cluster: "b")
        let rebuilt = RebuiltTopics(now, since: Self.handover(source: nil), try Self.direction())
        #expect(Uncopied(now, rebuilt).text(of: "east").contains("It is unknown how much was copied of orders"))
    }

    @Test(arguments: ["default", "identity"])
    func `records that consumers will read are not to be exported`(policy: String) throws {
        let direction = try Self.direction(["mirror_policy": policy])
        var now = Self.east(["orders": 130])
        now.topics["orders"]?.partitions = [.init(end: 130, position: 100, missing: 30, copyEnd: 100)]
        let uncopied = Uncopied(now, RebuiltTopics(now, since: Self.handover(source: now), direction))
        let advice = uncopied.advice(for: "east", at: "east1:9092", direction.settings)
        #expect(advice.contains("--offset 100 --max-messages 30") == (policy == "identity"))
        #expect(advice.contains("do not produce them again") == (policy == "default"))
    }

    /// A round has the new records of the passive topic, and the offsets that the mirror has copied.
    @Test(
        arguments: [
            ([(5, nil)], true), ([(0, nil)], false), ([(50, 50), (50, 50)], false),
            ([(60, 0), (0, 0)], true), ([(55, 50), (50, 50), (50, 50)], false), ([(55, 50), (55, 50)], true),
            ([(60, 0), (0, -1), (0, 0)], false),
        ] as [([(Int64, Int64?)], Bool)]
    )
    func `a client's writes are told from the mirror's, also when it repeats records`(
        rounds: [(Int64, Int64?)],
        isReported: Bool
    ) {
        var topic = PassiveTopic(ends: [0])
        for (index, (records, copied)) in rounds.enumerated() {
            var next = PassiveTopic(ends: [topic.ends[0] + records])
            let copying = copied.map { PassiveTopic.Copying(copied: max($0, 0), hasRepeated: $0 < 0, wasIdle: $0 <= 0) }
            next.follow(topic, records: records, copying, at: Self.second(Int64(index)))
            topic = next
        }
        #expect((topic.writtenAt != nil) == isReported)
        var later = PassiveTopic(ends: topic.ends)
        later.follow(topic, records: 0, nil, at: Self.second(700))
        #expect(later.writtenAt == nil)
    }

    @Test func `a topic that was busy before an outage must get records again`() {
        var busy = Self.east(["orders": 700, "payments": 700, "rare": 101], at: 60)
        busy.follow(Self.east(["orders": 100, "payments": 100, "rare": 100]))
        var returned = Self.east(["orders": 700, "payments": 700, "rare": 101], at: 3_600)
        returned.keepActivity(of: busy)
        var handover = Self.handover(source: nil)
        handover.busyTopics = returned.busyTopics
        #expect(handover.busyTopics == ["orders", "payments"])

        var target = TargetState()
        target.topics = ["orders": 101, "payments": 0].mapValues {
            TargetState.Topic(ends: [$0], replicas: 1, inSync: 1)
        }
        let takeover = Takeover(since: handover, target, blocked: [], groups: [:])
        #expect(!takeover.hasResumed && takeover.text.contains("producers have not resumed: payments."))
    }

    @Test func `users and ACLs that the target lacks are named`() throws {
        typealias Rule = ClientAccess.Rule
        let source = ClientAccess(
            rules: [
                Rule("User:shop", may: .write, .topic, "orders"), Rule("User:pay", may: .write, .topic, "pay-eu"),
                Rule("User:mirror", may: .read, .topic, "*"), Rule("User:shop", may: .read, .group, "billing"),
            ],
            users: ["shop", "pay", "mirror"]
        )
        let target = ClientAccess(
            rules: [
                Rule("User:shop", may: .read, .topic, "orders"),
                Rule("User:pay", may: .all, .topic, "pay-", isPrefix: true),
                Rule("User:*", may: .read, .group, "*"),
            ],
            users: ["shop"]
        )
        let direction = try Self.direction(["ignored_users": "mirror"])
        #expect(source.gaps(in: target, direction) == ["the user pay", "Write for User:shop on the topic orders"])
        #expect(source.gaps(in: ClientAccess(), direction).isEmpty)
    }

    @Test(arguments: [["mirror_policy": "default"], ["mirror_policy": "identity"]])
    func `another number of partitions is a risk`(settings: [String: String]) throws {
        var target = TargetState()
        target.topics["orders"] = TargetState.Topic(ends: [0, 0], replicas: 1, inSync: 1)
        let risks = Readiness(try Self.direction(settings), target, Self.east(["orders": 5]), at: Self.second(0)).risks
        #expect(risks.first { $0.kind == .partitionCounts }?.subjects == ["orders (2, not 1)"])
    }
}
