// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import ProbeKafka
import RunPlan
import RunVocabulary

/// Performs the operations of `selfheal failover`, each of which is safe to repeat.
extension FailoverSite {
    /// Fails unless the holder has the lock.
    package func checkLock() async throws(FailoverProblem) {
        try await self.coordinator.token(of: self.holder())
    }

    private func holder() throws(FailoverProblem) -> String {
        guard let holder = self.context.holder else {
            throw FailoverProblem("give the holder of the lock with --holder; 'selfheal failover status' shows it")
        }
        return holder
    }

    /// Returns a line for each thing that was done.
    package func perform(_ command: FailoverCommand) async throws(FailoverProblem) -> [String] {
        let holder = try self.holder()
        switch command {
        case .lock(let active):
            try await self.coordinator.lock(for: holder, whileActive: active)
            return ["\(holder) holds the failover lock"]
        case .unlock:
            try await self.coordinator.unlock(for: holder)
            let other = try? await self.coordinator.read("lock")
            return ["the failover lock is \(other.map { "held by \($0.value.printable)" } ?? "free")"]
        case .record(let active):
            _ = try self.brokers(of: active)
            try await self.coordinator.write("active", as: holder) {
                ["datacenter": .string(active), "run": .string(holder), "token": .int($0)]
            }
            return ["\(active) is recorded as active"]
        case .switchClients(let clients, let target, let share):
            let servers = try self.brokers(of: target).map { "\($0.host):\($0.ports["broker"] ?? 0)" }.joined(
                separator: ","
            )
            try await self.coordinator.write(clients, as: holder) {
                [
                    "bootstrap_servers": .string(servers), "datacenter": .string(target), "run": .string(holder),
                    "share": .int(Int64(share)), "token": .int($0),
                ]
            }
            return ["the key \(clients) names \(target) for \(share)% of them"]
        case .handOver(let source, let target):
            return try await self.explaining("\(target) was not prepared") {
                try await self.handOver(Direction(from: source, to: target, self.settings), as: holder)
            }
        case .positionMirror(let source, let target):
            return try await self.explaining("the mirror into \(target) was not positioned") {
                try await self.positionMirror(Direction(from: source, to: target, self.settings), as: holder)
            }
        }
    }

    private func handOver(_ direction: Direction, as holder: String) async throws -> [String] {
        let token = try await self.coordinator.token(of: holder)
        let earlier = try await self.coordinator.handover(to: direction.target)
        guard earlier?.token != token else {
            return ["\(direction.target) has already been prepared"]
        }
        let source = try? await self.connect(to: direction.source)
        let target = try await self.connect(to: direction.target)
        let handover = try await self.coordinator.handover(to: direction.source)
        let (before, stored, live) = try await self.observe(source, target, direction, since: handover)
        let measurement = live ?? stored
        let readiness = Readiness(direction, before, measurement, at: self.now)
        let created = try await target.createTopics(readiness.topics, like: measurement, direction)
        let offsets = try await target.setOffsets(of: readiness.groups, direction)
        // Once clients may have written to the target, new end offsets would keep their records from being copied back.
        let named = try await [
            self.coordinator.datacenter(in: "consumers"), self.coordinator.datacenter(in: "producers"),
        ]
        guard earlier == nil || !named.contains(direction.target) else {
            return created + offsets.lines + ["kept the end offsets of an earlier attempt, which has switched clients"]
        }
        let consuming = readiness.consumingGroups
        var record = Handover(
            at: self.now,
            token: token,
            ends: try await target.state(asTargetOf: direction).topics.mapValues { $0.ends.map { $0 ?? -1 } },
            topics: readiness.topics.sorted(),
            groups: Dictionary(
                uniqueKeysWithValues: offsets.progress.map { name, progress in
                    (name, Handover.Group(progress: progress, wasConsuming: consuming.contains(name)))
                }
            ),
            expectsWrites: measurement?.recordsPerSecond ?? 0 >= Self.busyRate
        )
        record.shareGroups = measurement?.shareGroups
        try await self.store(record, of: direction.target, as: holder)
        return created + offsets.lines + ["recorded the end offsets of \(record.ends.count.counted("topic"))"]
    }

    /// The records per second from which producers are expected to write soon after the switch.
    private static let busyRate = 0.1

    private func store(_ handover: Handover, of cluster: String, as holder: String) async throws {
        let json = try JSONEncoding.encode(handover)
        try await self.coordinator.write(Coordinator.handoverKey(cluster), as: holder) { _ in json }
    }

    private func positionMirror(_ direction: Direction, as holder: String) async throws -> [String] {
        try await self.coordinator.token(of: holder)
        let continues = "the mirror into \(direction.target) continues where it stopped"
        guard var handover = try await self.coordinator.handover(to: direction.source) else {
            guard self.settings.keepsNames else { return [continues] }
            throw FailoverProblem("the coordinator has no record of the offsets at which \(direction.source) took over")
        }
        // The mirror may have run since an earlier attempt, and would then copy the same records again.
        guard handover.uncopied == nil else { return [continues] }
        let (source, target) = try await (self.connect(to: direction.source), self.connect(to: direction.target))
        let uncopied = try await self.uncopied(from: target, to: source, direction.reversed, handover)
        var lines = [uncopied.text(of: direction.target), continues]
        if self.settings.keepsNames {
            // A topic that the target lacks must be copied whole.
            handover.ends = handover.ends.filter { [known = target.topicNames] in known.contains($0.key) }
            let offsets = handover.mirrorOffsets(alias: direction.sourceAlias)
            if !offsets.isEmpty, try await !self.positionConnector(at: offsets, direction) {
                try await target.storeMirrorOffsets(offsets, direction)
            }
            lines[1] =
                "the mirror into \(direction.target) skips the records that \(direction.source) had at its handover"
        }
        handover.uncopied = uncopied
        try await self.store(handover, of: direction.source, as: holder)
        return lines
    }
}
