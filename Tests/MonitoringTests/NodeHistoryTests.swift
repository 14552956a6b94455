// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Testing

@Suite struct NodeHistoryTests {
    private static let week: Int64 = 7 * 24 * 60

    private static func minute(_ count: Int64) -> Instant {
        Instant(milliseconds: count * 60_000)
    }

    private static func period(_ since: Int64, _ until: Int64) -> ObservedPeriod {
        ObservedPeriod(since: self.minute(since), until: self.minute(until))
    }

    private static func spans(_ history: NodeHistory, _ periods: ObservedPeriod...) -> [String] {
        history.spans(within: periods).map {
            "\($0.health) \($0.since.milliseconds / 60_000)-\($0.until.milliseconds / 60_000)"
        }
    }

    @Test func `only changes are kept, and a time without a daemon or a monitor is a gap`() {
        var history = NodeHistory()
        let seen: [(Int64, HealthModel.Health?)] = [(0, .up), (5, .up), (10, .down), (30, .down), (40, nil), (50, .up)]
        for (minute, health) in seen {
            history.record(.health(health, reason: ""), at: Self.minute(minute))
        }
        #expect(history.changes.count == 4)
        #expect(
            Self.spans(history, Self.period(1, 20), Self.period(30, 60))
                == ["up 1-10", "down 10-20", "down 30-40", "up 50-60"]
        )
    }

    @Test func `a flapping node keeps its newest changes and says so, until they age`() {
        var history = NodeHistory()
        for minute in Int64(0)..<1_000 {
            history.record(.health(minute % 2 == 0 ? .down : .up, reason: ""), at: Self.minute(minute))
            history.record(.run(RunID("run-\(minute)")), at: Self.minute(minute))
        }
        history.trim(at: Self.minute(1_000))
        #expect(history.changes.count == 200 && history.runs.count == 50 && history.cutAt == Self.minute(950))
        #expect(Self.spans(history, Self.period(0, 1_000)).first == "down 800-801")
        history.trim(at: Self.minute(1_000 + Self.week))
        #expect(history.changes.map(\.health) == ["up"] && history.runs.isEmpty && history.cutAt == nil)
    }

    @Test func `a hold is recorded once across a restart, and ends when it is released`() {
        let hold = Hold(nodes: [], by: "ada", reason: "disk", since: Self.minute(1), until: Self.minute(60))
        var history = NodeHistory()
        history.record(.hold(hold), at: Self.minute(1))
        history.record(.hold(hold), at: Self.minute(10))
        #expect(history.holds.map(\.until) == [Self.minute(60)])
        history.record(.hold(nil), at: Self.minute(20))
        history.record(.hold(nil), at: Self.minute(30))
        #expect(history.holds.map(\.until) == [Self.minute(20)])
    }

    @Test func `a removed node leaves its bucket after a week`() {
        var bucket = NodeHistoryBucket()
        bucket["web1"].record(.health(.up, reason: ""), at: Self.minute(0))
        bucket.reconcile(monitored: [], held: [], at: Self.minute(10))
        bucket.trim(at: Self.minute(Self.week))
        #expect(Self.spans(bucket["web1"], Self.period(0, 20)) == ["up 0-10"])
        bucket.trim(at: Self.minute(Self.week + 11))
        #expect(bucket == NodeHistoryBucket())
    }

    @Test func `a full bucket fits into one stored value`() throws {
        var bucket = NodeHistoryBucket()
        let reason = String(repeating: "\"", count: 130)
        for node in (0..<20).map({ NodeName("web\($0)") }) {
            var history = NodeHistory()
            for minute in Int64(0)..<110 {
                history.record(.health(minute % 2 == 0 ? .down : .unknown, reason: reason), at: Self.minute(minute))
            }
            bucket[node] = history
        }
        bucket.trim(at: Self.minute(110))
        #expect(bucket["web0"].changes.count == 100)
        #expect(try JSONEncoding.encode(bucket).text.utf8.count < 700_000)
    }

    @Test func `the bucket of a node never changes`() {
        #expect(NodeHistoryBucket.number(of: "web1") == 180)
    }

    @Test func `a period replaces its earlier version, and old ones are dropped`() {
        let periods = [Self.period(0, 5), Self.period(20, 35), Self.period(30, 40)]
        let latest = Self.period(30, Self.week + 10)
        #expect(latest.appended(to: periods) == [Self.period(20, 30), latest])
    }

    @Test func `a quorum counts held, unknown and unlisted voters apart`() {
        let nodes = (1...4).map { Node(name: NodeName("zk\($0)"), host: "zk", roles: ["zookeeper"]) }
        let counts = QuorumCount.all(
            in: Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: []),
            health: ["zk1": .up, "zk2": .up, "zk3": .down],
            held: ["zk2", "zk3"]
        ) { _ in [NodeReading(facts: ["quorum_size": .int(5)], at: Self.minute(0))] }
        #expect(counts.map { [$0.up, $0.held, $0.down, $0.unknown, $0.needed] } == [[1, 1, 1, 2, 3]])
    }
}
