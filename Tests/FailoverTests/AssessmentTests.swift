// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import RunVocabulary
import Testing

/// Checks the arithmetic of the loss, and the risks that are derived from a measurement.
@Suite struct AssessmentTests {
    private static func direction(_ settings: [String: String] = [:]) throws -> Direction {
        Direction(from: "east", to: "west", try FailoverSettings(settings, primary: "east", secondary: "west"))
    }

    private static func second(_ count: Int64) -> Instant { Instant(milliseconds: count * 1_000) }

    /// At second 100, orders was 30 records behind, and clients wrote 10 records per second.
    private static var measurement: Measurement {
        var measurement = Measurement(at: self.second(100))
        let partitions = [Measurement.Partition(end: 130, position: 100, missing: 30, copyEnd: 90)]
        measurement.topics["orders"] = Measurement.Topic(partitions: partitions, replicas: 2, isMirrored: true)
        measurement.averageRate = 10
        return measurement
    }

    private static func target(_ ends: [String: Int64]) -> TargetState {
        var state = TargetState()
        state.topics = ends.mapValues { TargetState.Topic(ends: [$0], replicas: 2, inSync: 2) }
        return state
    }

    private static func loss(
        _ measurement: Measurement? = Self.measurement,
        copyEnd: Int64 = 90,
        at second: Int64,
        _ settings: [String: String] = [:]
    ) throws -> Loss {
        Loss(
            measurement,
            isLive: false,
            self.target(["east.orders": copyEnd]),
            try self.direction(settings),
            at: self.second(second)
        )
    }

    @Test(
        arguments: [(90, 30, 200), (100, 20, 200), (120, 0, 200), (170, 0, 150), (900, 0, 0)] as [(Int64, Int64, Int64)]
    )
    func `records that were copied after the measurement are not lost`(
        copyEnd: Int64,
        missing: Int64,
        estimated: Int64
    ) throws {
        let loss = try Self.loss(copyEnd: copyEnd, at: 120)
        #expect(loss.missing == missing && loss.estimated == estimated)
        #expect(
            loss.text.contains("\(missing) records are known to be missing")
                && loss.text.contains("An estimated \(estimated) more")
        )
    }

    @Test func `the on-call engineer may approve only if both numbers together are tolerated`() throws {
        #expect(try Self.loss(at: 120, ["tolerated_loss": "230"]).isTolerated)
        #expect(try !Self.loss(at: 120, ["tolerated_loss": "229"]).isTolerated)
        #expect(try !Self.loss(at: 120, ["tolerated_loss": "230", "peak_write_rate": "11"]).isTolerated)
        let unknown = try Self.loss(nil, at: 120, ["tolerated_loss": "1000000"])
        #expect(!unknown.isTolerated && unknown.missing == nil && unknown.text.contains("an unknown number"))
    }

    @Test func `a measurement stays recent only while the daemon sees the outage without a gap`() throws {
        let settings = ["tolerated_loss": "1000000"]
        var (watched, interrupted) = (Self.measurement, Self.measurement)
        for second in stride(from: 110 as Int64, through: 400, by: 10) {
            watched.noteOutage(at: Self.second(second), try Self.direction().settings)
            if !(150...250).contains(second) {
                interrupted.noteOutage(at: Self.second(second), try Self.direction().settings)
            }
        }
        #expect(try Self.loss(watched, at: 405, settings).isTolerated)
        for stale in [interrupted, Self.measurement] {
            let loss = try Self.loss(stale, at: 405, settings)
            #expect(!loss.isTolerated && loss.text.contains("not recent"))
        }
    }

    @Test func `a topic whose position is unknown needs the role cto`() throws {
        var measurement = Self.measurement
        measurement.topics["orders"]?.isMeasured = false
        let loss = try Self.loss(measurement, at: 101, ["tolerated_loss": "1000000"])
        #expect(!loss.isTolerated && loss.text.contains("Unknown: the lag of orders"))
    }

    @Test func `an approval covers the writes of fence_within, and for on-call no more than is tolerated`() throws {
        let (small, large) = (["fence_within": "10s", "tolerated_loss": "250"], ["fence_within": "10s"])
        #expect(try Self.loss(at: 120, small).allowance == 250)
        #expect(try Self.loss(at: 120, large).allowance == 330)
        #expect(try Self.loss(at: 130, large).isCovered(by: 330) && !Self.loss(at: 131, large).isCovered(by: 330))
        #expect(try !Self.loss(nil, at: 130).isCovered(by: 330) && Self.loss(nil, at: 130).isCovered(by: nil))
    }

    @Test func `the rate follows the end offsets, and an idle source has none`() {
        var next = Self.measurement
        (next.at, next.topics["orders"]!.partitions[0].end) = (Self.second(110), 630)
        next.follow(Self.measurement)
        #expect(next.recordsPerSecond == 50)
        for step in 1...100 as ClosedRange<Int64> {
            let previous = next
            next.at = Self.second(110 + 10 * step)
            next.follow(previous)
        }
        #expect(next.recordsPerSecond == 0)
    }

    @Test func `syncs from an earlier turn do not move the mirror's position`() {
        let sync = Measurement.Sync(source: 40, target: 30)
        #expect(Measurement.Partition.position(sync: sync, copyEnd: 35, floor: nil) == 45)
        #expect(Measurement.Partition.position(sync: sync, copyEnd: 500, floor: 300) == 300)
        #expect(Measurement.Partition.position(sync: sync, copyEnd: 0, floor: nil) == 0)
        #expect(Measurement.Partition.position(sync: nil, copyEnd: 7, floor: nil) == nil)
    }

    @Test func `each kind of risk is found`() throws {
        var (measurement, target) = (Self.measurement, Self.target(["east.orders": 90, "orders": 0]))
        func risks() throws -> [Risk.Kind: Set<String>] {
            let found = Readiness(try Self.direction(), target, measurement, at: Self.second(100)).risks
            return Dictionary(uniqueKeysWithValues: found.map { ($0.kind, $0.subjects) })
        }
        #expect(try risks() == [:])
        measurement.topics["audit"] = measurement.topics["orders"]
        measurement.groups["billing"] = .init(
            topics: ["orders"],
            progress: 5,
            activeAt: nil,
            hasCheckpoints: false
        )
        measurement.lag = .seconds(61)
        measurement.shareGroups = ["workers"]
        (target.heartbeat, target.failedTasks, target.activeGroups) = (
            Self.second(39), ["task-0": "too large"], ["billing", "other"]
        )
        (target.liveBrokers, target.configuredBrokers) = (1, 2)
        #expect(
            try risks() == [
                .unmirroredTopics: ["audit"], .missingTopics: ["audit"], .missingCheckpoints: ["billing"], .lag: [],
                .stoppedMirror: [], .failedTasks: ["task-0"], .activeGroups: ["billing"], .target: [],
                .shareGroups: ["workers"],
            ]
        )
    }

    @Test(arguments: [([:], true), (["pattern_groups": "bill*"], false), (["mirror_policy": "identity"], false)])
    func `a group that may subscribe by name is named under the default policy`(
        settings: [String: String],
        isNamed: Bool
    ) throws {
        var measurement = Self.measurement
        measurement.groups["billing"] = .init(
            topics: ["orders"],
            progress: 5,
            activeAt: nil,
            hasCheckpoints: true
        )
        let notes = Readiness(try Self.direction(settings), TargetState(), measurement, at: Self.second(100)).notes
        #expect(notes.joined().contains("billing") == isNamed)
    }

    /// The group billing reads orders, which gets two records per second.
    private static func backlog(_ unread: Int64, isCompacted: Bool = false) -> Measurement {
        var measurement = self.measurement
        measurement.topics["orders"]?.rate = 2
        measurement.topics["orders"]?.isCompacted = isCompacted
        measurement.groups["billing"] = .init(topics: ["orders"], progress: 5, activeAt: nil, hasCheckpoints: true)
        measurement.groups["billing"]?.unread = unread
        return measurement
    }

    @Test func `an approval accepts a named group up to a minute of further writes`() throws {
        let settings = try Self.direction().settings
        let shown = Skips(Self.backlog(77), settings)
        #expect(shown.lines(withBounds: true).joined().hasSuffix(": billing 77 (you accept up to 197)."))
        #expect(!shown.isCovered(by: "") && Skips(Self.backlog(197), settings).isCovered(by: shown.allowance))
        var other = Self.backlog(1)
        other.groups["search"] = other.groups["billing"]
        for later in [Self.backlog(198), Self.backlog(1, isCompacted: true), other] {
            #expect(!Skips(later, settings).isCovered(by: shown.allowance))
        }
    }

    @Test func `skipped records and incomplete topics count as loss, unless consumers read the copies`() throws {
        func isTolerated(_ measurement: Measurement, _ more: [String: String] = [:]) throws -> Bool {
            try Self.loss(measurement, at: 120, more.merging(["tolerated_loss": "240"]) { $1 }).isTolerated
        }
        #expect(try isTolerated(Self.backlog(10)) && !isTolerated(Self.backlog(11)))
        #expect(try isTolerated(Self.backlog(11), ["pattern_groups": "billing"]))
        #expect(try !isTolerated(Self.backlog(0, isCompacted: true)))
        #expect(try isTolerated(Self.backlog(11, isCompacted: true), ["mirror_policy": "identity"]))
    }

    @Test func `a topic that is written in bursts is not expected to resume`() {
        var measurement = Self.backlog(0)
        #expect(measurement.busyTopics == ["orders"])
        measurement.topics["orders"]?.isBursty = true
        #expect(measurement.busyTopics == [])
    }

    /// A pattern has an `x` for each interval with records, the newest first.
    @Test(arguments: [
        ("xxx", true), ("-xxxx", true), ("x-xxx", true), ("--xxxx", true), ("x---", false), ("-xx--", false),
        ("x--x-", false),
    ])
    func `a stall does not make a steady topic bursty`(pattern: String, isSteady: Bool) {
        var history = WriteHistory()
        for length in 1...pattern.count {
            #expect(history.isSteady == nil)
            history.extend(toTotal: Double(pattern.prefix(length).count { $0 == "x" }))
        }
        #expect(history.isSteady == isSteady)
    }

    @Test func `a failover's approval covers only the skips that it showed, unless the loss was unknown`() throws {
        let shown = try Self.loss(Self.backlog(77), at: 120)
        let (within, beyond) = (try Self.loss(Self.backlog(197), at: 120), try Self.loss(Self.backlog(198), at: 120))
        #expect(within.isCovered(by: shown.allowance, skips: shown.skips.allowance))
        #expect(!beyond.isCovered(by: shown.allowance, skips: shown.skips.allowance))
        #expect(beyond.isCovered(by: shown.allowance) && beyond.isCovered(by: nil, skips: ""))
    }

    @Test(arguments: [true, false]) func `only a mirror that should run needs offset syncs`(shouldRun: Bool) throws {
        var measurement = Self.measurement
        measurement.topics["orders"]?.isMeasured = false
        var readiness = Readiness(try Self.direction(), TargetState(), measurement, at: Self.second(100))
        readiness.expectsCopying = shouldRun
        #expect(readiness.risks.contains { $0.text.contains("no offset sync") } == shouldRun)
    }

    @Test(arguments: [(95, "Clients write to west"), (60, "They have stopped for now.")])
    func `writes to the passive cluster are called over once they have stopped`(last: Int64, words: String) throws {
        var (measurement, topic) = (Self.measurement, PassiveTopic(ends: [5]))
        topic.follow(PassiveTopic(ends: [0]), records: 5, nil, at: measurement.at + .seconds(last - 100))
        measurement.topics["orders"]?.passive = topic
        let risks = Readiness(try Self.direction(), TargetState(), measurement, at: Self.second(100)).risks
        #expect(risks.contains { $0.kind == .passiveWrites && $0.text.contains(words) }, "\(risks)")
    }

    @Test func `a mirror is silent only if that was read, and has returned with its next heartbeat`() throws {
        let settings = try Self.direction().settings
        var target = TargetState()
        (target.heartbeat, target.checkpoints) = (Self.second(40), [:])
        #expect(!target.isMirrorSilent(at: Self.second(101), settings))
        target.isMirrorRead = true
        #expect([100, 101].map { target.isMirrorSilent(at: Self.second($0), settings) } == [false, true])

        var handover = Handover(
            at: Self.second(101),
            token: 1,
            ends: [:],
            topics: [],
            groups: [:],
            expectsWrites: false
        )
        handover.wasMirrorSilent = true
        #expect(!target.hasMirrorReturned(since: handover, at: Self.second(200), settings))
        target.heartbeat = Self.second(199)
        #expect(target.hasMirrorReturned(since: handover, at: Self.second(200), settings))
    }

    @Test func `a takeover needs writes and every group that was consuming`() {
        let groups = ["billing": true, "search": true, "old": false].mapValues {
            Handover.Group(progress: 5, wasConsuming: $0)
        }
        let handover = Handover(
            at: Self.second(0),
            token: 1,
            ends: ["orders": [9]],
            topics: ["orders"],
            groups: groups,
            expectsWrites: true
        )
        let moved = Takeover.Group(progress: 6, hasMembers: false, hasUnreadRecords: true)
        func takeover(end: Int64 = 10, blocked: Set<String> = [], search: Takeover.Group) -> Takeover {
            Takeover(
                since: handover,
                Self.target(["orders": end]),
                blocked: blocked,
                groups: ["billing": moved, "search": search]
            )
        }
        #expect(takeover(search: .init(progress: 5, hasMembers: true, hasUnreadRecords: false)).hasResumed)
        #expect(!takeover(end: 9, search: moved).hasResumed && !takeover(blocked: ["orders"], search: moved).hasResumed)
        let stuck = takeover(search: .init(progress: 5, hasMembers: true, hasUnreadRecords: true))
        #expect(
            !stuck.hasResumed && stuck.text.contains("Groups that have not resumed: search.\nGroups that were idle")
        )
    }

    @Test func `a risk is reported after the delay, again for new subjects, and not cleared while unchecked`() {
        var alarms = RiskAlarms()
        let (one, two) = (Risk(.lag, ["a"], "1"), Risk(.lag, ["a", "b"], "2"))
        let rounds: [([Risk], [Risk.Kind])] = [
            ([one], [.lag]), ([one], [.lag]), ([one], [.lag]), ([], []), ([two], [.lag]), ([], [.lag]),
        ]
        let changes = rounds.enumerated().map {
            alarms.observe($1.0, among: $1.1, at: Self.second(Int64($0)), delay: .seconds(1))
        }
        #expect(changes == [[], [.raise(one)], [], [], [.raise(two)], [.clear(.lag)]])
    }

    @Test(arguments: [
        ("logs-1", true), ("logs", false), ("a.b.c", true), ("a.c", false), ("scratch", true), ("__x", true),
        ("payments-internal", false), ("audit.internal", false), ("mm2-offsets.east.internal", true),
        ("checkpoints.internal", true),
    ])
    func `names are matched with wildcards`(name: String, isIgnored: Bool) throws {
        #expect(try Self.direction(["ignored_topics": " logs-*, a.*.c ,scratch"]).isOwnTopic(name) != isIgnored)
    }

    @Test func `a stored measurement is read back`() throws {
        var measurement = Self.measurement
        measurement.topics["orders"]?.partitions[0].sync = Measurement.Sync(source: 99, target: 89)
        #expect(try JSONDecoding.decode(Measurement.self, from: JSONEncoding.encode(measurement)) == measurement)
    }
}
