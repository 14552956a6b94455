// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The state of MirrorMaker 2, as the target cluster shows it.
///
/// `nil` always means unknown.
package struct MirrorReport: Hashable, Sendable {
    package enum State: String, Hashable, Sendable {
        case current
        /// MirrorMaker runs, but no recent heartbeat has arrived from the source.
        case stalled
        /// MirrorMaker writes no heartbeats at all.
        case stopped
        /// No heartbeat was ever copied from the source.
        case absent
    }

    package var answered: Bool?
    package var state: State?
    package var lagSeconds: Int64?
    package var lagRecords: Int64?
    /// Unix milliseconds.
    package var lastHeartbeat: Int64?
    package var heartbeatAgeSeconds: Int64?
    package var worstCaseSeconds: Int64?
    package var recordsPerSecond: Double?
    package var recordsAtRisk: Int64?
    package var topics: Int?
    package var groups: Int?
    package var activeGroups: Int?
    package var pendingGroups: Int?
    package var checkpointAgeSeconds: Int64?
    package var consumerLagSeconds: Int64?
    package var problems: [String] = []
    /// The reasons of those problems that are failed requests.
    package var failures: [KafkaProblem.Reason] = []

    mutating func note(_ problem: KafkaProblem) {
        if !self.problems.contains("\(problem)") { self.problems.append("\(problem)") }
        self.failures.append(problem.reason)
    }
}

/// Reads heartbeats, mirrored partitions and checkpoints from the target cluster.
package struct MirrorProbe: Sendable {
    /// The most milliseconds that a heartbeat may be ahead of this machine's clock.
    private static let skewLimit: Int64 = 5_000
    /// The periods before the last heartbeat, in seconds, of which the one with the highest write rate counts.
    private static let ratePeriods: [Int64] = [5, 60]

    let target: KafkaProbe
    let flow: MirrorFlow
    private let staleAfter: Duration
    /// A broker of the source cluster, and the target's alias, if the lag in records is wanted.
    package var source: (probe: KafkaProbe, targetAlias: String)?

    package init(_ target: KafkaProbe, flow: MirrorFlow, staleAfter: Duration) {
        self.target = target
        self.flow = flow
        self.staleAfter = staleAfter
    }

    package func ask(using prober: SocketProber) async -> MirrorReport {
        let start = ContinuousClock.now
        let client = KafkaClient(self.target, by: start + self.target.timeout, using: prober)
        var report = MirrorReport()
        func now() -> Int64 { self.target.now + Int64((ContinuousClock.now - start) / .milliseconds(1)) }
        do throws(KafkaProblem) {
            try await client.connect()
            report.answered = true
            try await self.takeHeartbeats(client, now: now, into: &report)
        } catch {
            if report.answered == nil, error.reason == .connection(.refused) { report.answered = false }
            report.note(error)
        }
        guard let heartbeat = report.lastHeartbeat else { return report }
        // Each part leaves only its own fields unknown. The source comes last, because it may not answer.
        var ends: [TopicPartition: Int64]?
        do throws(KafkaProblem) {
            let found = try await self.mirroredEnds(client)
            ends = found
            report.topics = Set(found.keys.map(\.topic)).count
            try await self.takeExposure(found, since: heartbeat, client, now: now(), into: &report)
        } catch {
            report.note(error)
        }
        do throws(KafkaProblem) {
            try await self.takeGroups(client, now: now, into: &report)
        } catch {
            report.note(error)
        }
        if report.state == .current, let ends, let source = self.source {
            do throws(KafkaProblem) {
                let (records, age) = try await self.lag(of: Array(ends.keys), behind: source, client, prober, now: now)
                report.lagRecords = records
                report.lagSeconds = max(report.lagSeconds ?? 0, Self.seconds(age))
            } catch {
                report.problems.append("the lag in records is unknown: \(error)")
            }
        }
        return report
    }

    /// Converts milliseconds, and rounds up so that an age is never understated.
    private static func seconds(_ milliseconds: Int64) -> Int64 {
        milliseconds <= 0 ? 0 : (milliseconds - 1) / 1_000 + 1
    }

    // MARK: Heartbeats

    private func takeHeartbeats(
        _ client: KafkaClient,
        now: () -> Int64,
        into report: inout MirrorReport
    ) async throws(KafkaProblem) {
        let alias = self.flow.sourceAlias
        guard let copied = try await client.newestHeartbeat(in: self.flow.copiedHeartbeats, where: { _ in true })
        else {
            report.state = .absent
            report.problems.append(
                "the topic '\(self.flow.copiedHeartbeats)' has no heartbeats; check 'source_alias', and that "
                    + "MirrorMaker writes heartbeats to \(alias) and copies them"
            )
            return
        }
        let age = now() - max(copied.timestamp, 0)
        guard age >= -Self.skewLimit else {
            let text =
                "it is \(Self.seconds(-age))s in the future; synchronize the clocks of MirrorMaker and this machine"
            throw client.problem(.unexpected(text), "the last heartbeat")
        }
        let seconds = Self.seconds(age)
        report.lastHeartbeat = max(copied.timestamp, 0)
        report.heartbeatAgeSeconds = seconds
        guard .milliseconds(age) > self.staleAfter else {
            (report.state, report.lagSeconds) = (.current, seconds)
            return
        }
        report.problems.append("the lag is unknown: the last heartbeat from \(alias) is \(seconds)s old")
        // MirrorMaker also writes heartbeats straight to the target, and these continue without the source.
        let oldest = now() - Int64(self.staleAfter / .milliseconds(1))
        let direct = try await client.newestHeartbeat(in: MirrorFlow.heartbeats) {
            $0.source == alias || $0.timestamp < oldest
        }
        report.state = direct.map { $0.timestamp >= oldest } == true ? .stalled : .stopped
    }

    // MARK: Mirrored partitions

    /// Returns the end offset of every mirrored partition on the target.
    private func mirroredEnds(_ client: KafkaClient) async throws(KafkaProblem) -> [TopicPartition: Int64] {
        var names = self.flow.topics.map(self.flow.nameOnTarget)
        if names.isEmpty {
            names = try await client.allTopics().map(\.name).filter { self.flow.nameOnSource($0) != nil }
        }
        let partitions = try await client.partitions(of: names)
        if let missing = Set(names).subtracting(partitions.map(\.topic)).min() {
            throw client.problem(.unexpected("it does not exist, so it is not mirrored"), "the topic '\(missing)'")
        }
        guard !partitions.isEmpty else {
            throw client.problem(.unexpected("there are none; check the probe's 'policy'"), "mirrored topics")
        }
        return try await client.offsets(of: partitions, at: ListOffsetsRequest.latest).mapValues(\.offset)
    }

    /// Estimates the records written since the last heartbeat, and finds the partition that may be furthest behind.
    private func takeExposure(
        _ ends: [TopicPartition: Int64],
        since heartbeat: Int64,
        _ client: KafkaClient,
        now: Int64,
        into report: inout MirrorReport
    ) async throws(KafkaProblem) {
        let age = report.heartbeatAgeSeconds ?? 0
        let after = try await client.countOffsets(from: heartbeat, to: ends).values.reduce(0, +)
        var rate = 0.0
        for period in Self.ratePeriods {
            let count = try await client.countOffsets(from: max(heartbeat - 1_000 * period, 0), to: ends).values.reduce(
                0,
                +
            )
            rate = max(rate, (count - after) / Double(period))
        }
        report.recordsPerSecond = (rate * 100).rounded(.up) / 100
        // An idle source looks the same as a mirror whose tasks have failed.
        report.recordsAtRisk = rate > 0 ? Int64(exactly: (rate * Double(age + 1)).rounded(.up)) : nil
        let newest = try await client.offsets(of: Array(ends.keys), at: ListOffsetsRequest.newest)
        let oldest = newest.values.map(\.timestamp).filter { $0 >= 0 }.min() ?? now
        report.worstCaseSeconds = max(age, Self.seconds(now - oldest))
    }

    // MARK: Consumer groups

    private func takeGroups(
        _ client: KafkaClient,
        now: () -> Int64,
        into report: inout MirrorReport
    ) async throws(KafkaProblem) {
        let checkpoints = try await MirrorCheckpoints(of: self.flow, client)
        report.groups = checkpoints.groups.count { !$0.value.isEmpty }
        report.checkpointAgeSeconds = checkpoints.newest.map { Self.seconds(now() - max($0, 0)) }
        let groups = try await GroupTranslator(checkpoints, client).translate(applying: false)
        if let failed = groups.first(where: { $0.outcome == .failed }) {
            report.problems.append("the group '\(failed.group)': \(failed.problem ?? "")")
            return
        }
        report.activeGroups = groups.count { $0.isActive == true }
        report.pendingGroups = groups.count { $0.outcome != .unchanged }
        var oldest: [TopicPartition: Int64] = [:]
        for row in groups.flatMap(\.partitions) {
            let partition = TopicPartition(topic: row.topic, partition: row.partition)
            oldest[partition] = min(oldest[partition] ?? .max, max(row.old ?? 0, row.translated))
        }
        report.consumerLagSeconds = Self.seconds(try await client.lag(behind: oldest, now: now()).1)
    }
}

extension KafkaClient {
    func newestHeartbeat(
        in topic: String,
        where isWanted: (MirrorHeartbeat) -> Bool
    ) async throws(KafkaProblem) -> MirrorHeartbeat? {
        // MirrorMaker writes only to the first partition of its own topics.
        guard let partition = try await self.partitions(of: [topic]).first else { return nil }
        var found: MirrorHeartbeat?
        try await self.readFromEnd(partition) { record throws(KafkaWireError) in
            if let heartbeat = try MirrorHeartbeat(record), isWanted(heartbeat) { found = heartbeat }
            return found != nil
        }
        return found
    }
}
