// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import ProbeKafka
import RunPlan
import RunVocabulary

/// Performs the operations of `selfheal failover`, each of which is safe to repeat.
extension FailoverSite {
    /// The same site, for which a brief outage of the coordinator does not end a move halfway.
    var patient: FailoverSite {
        var site = self
        site.patience = .seconds(20)
        return site
    }

    /// Fails unless the holder has the lock.
    package func checkLock() async throws(FailoverProblem) {
        try await self.patient.coordinator.token(of: self.holder())
    }

    private func holder() throws(FailoverProblem) -> String {
        guard let holder = self.context.holder else {
            throw FailoverProblem("give the holder of the lock with --holder; 'selfheal failover status' shows it")
        }
        return holder
    }

    /// Returns a line for each thing that was done.
    package func perform(_ command: FailoverCommand) async throws(FailoverProblem) -> [String] {
        if case .closeUncopied = command {
            return try await self.perform(command, as: "")
        }
        return try await self.patient.perform(command, as: self.holder())
    }

    private func perform(_ command: FailoverCommand, as holder: String) async throws(FailoverProblem) -> [String] {
        switch command {
        case .closeUncopied(let cluster):
            _ = try self.brokers(of: cluster)
            let texts = try await self.leftBehind(on: cluster).map { "closed: \($0.uncopied.text(of: cluster))" }
            try await self.coordinator.set(Coordinator.key("uncopied", of: cluster), to: nil)
            return texts.isEmpty
                ? [
                    "nothing to close for \(cluster); the records that a failover has left can be closed after its failback"
                ] : texts
        case .recordSuccess(let active):
            let time = self.now.milliseconds
            try await self.coordinator.write(Self.switchoverKey, as: holder) {
                ["at": .int(time), "datacenter": .string(active), "run": .string(holder), "token": .int($0)]
            }
            return ["the move to \(active) is recorded as a success"]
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
            let servers = try self.bootstrapServers(of: target)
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
        // A source that half answers must not use up the time of the command.
        var brief = self
        brief.timeout = min(self.timeout, .seconds(45))
        var source = try? await brief.connect(to: direction.source)
        if await source?.outage(direction)?.isReadable == false {
            source = nil
        }
        let target = try await self.connect(to: direction.target)
        let handover = try await self.coordinator.handover(to: direction.source)
        let (before, stored, live) = try await self.observe(
            source,
            target,
            direction,
            since: handover,
            isInterrupted: true,
            passive: .opened
        )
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
            expectsWrites: measurement?.busyTopics.isEmpty == false
        )
        record.wasMirrorSilent = before.isMirrorSilent(at: self.now, self.settings)
        record.shareGroups = measurement?.shareGroups
        (record.source, record.isSourceFinal) = (measurement.map(Contents.init), live != nil)
        (record.busyTopics, record.isMirrored) = (measurement?.busyTopics, false)
        try await self.store(record, of: direction.target, as: holder)
        return created + offsets.lines + ["recorded the end offsets of \(record.ends.count.counted("topic"))"]
    }

    private func store(_ handover: Handover, of cluster: String, as holder: String) async throws {
        let json = try JSONEncoding.encode(handover)
        try await self.coordinator.write(Coordinator.key("handover", of: cluster), as: holder) { _ in json }
    }

    private func positionMirror(_ direction: Direction, as holder: String) async throws -> [String] {
        let token = try await self.coordinator.token(of: holder)
        let continues = "the mirror into \(direction.target) continues where it stopped"
        let isPrimary = direction.source == self.settings.primary
        guard var handover = try await self.coordinator.handover(to: direction.source) else {
            let active = try await self.active()
            guard self.settings.keepsNames, !isPrimary || active != nil else { return [continues] }
            throw FailoverProblem("the coordinator has no record of the offsets at which \(direction.source) took over")
        }
        let isMirrored = handover.uncopied != nil && handover.isMirrored ?? isPrimary
        let (source, target) = try await (self.connect(to: direction.source), self.connect(to: direction.target))
        let remains = try await self.remains(of: target, after: direction.reversed, in: source, handover)
        if isMirrored, !self.settings.keepsNames || remains.rebuilt.riskWhileMirrored == nil {
            return [continues]
        }
        if let risk = remains.rebuilt.risk {
            throw FailoverProblem(risk.text)
        }
        var lines = [(handover.uncopied ?? remains.uncopied).text(of: direction.target)] + remains.rebuilt.notes
        if self.settings.keepsNames {
            let whole = remains.rebuilt.empty
            // The mirror may have run since an earlier attempt, and would then copy the same records again.
            var positioned = handover
            positioned.ends = handover.ends.filter { handover.uncopied == nil || whole.contains($0.key) }
            let offsets = positioned.mirrorOffsets(alias: direction.sourceAlias, whole: whole)
            if !offsets.isEmpty, try await !self.positionConnector(at: offsets, direction) {
                try await target.storeMirrorOffsets(offsets, direction)
            }
            handover.ends = handover.ends.filter { !whole.contains($0.key) }
            lines.append("the mirror into \(direction.target) skips the records that both clusters had at the handover")
        } else {
            lines.append(continues)
        }
        if handover.uncopied == nil, !remains.uncopied.ranges.isEmpty {
            let earlier = try await self.leftBehind(on: direction.target).filter { $0.at != handover.at }
            let json = try JSONEncoding.encode(
                Array((earlier + [LeftBehind(at: handover.at, remains.uncopied)]).suffix(LeftBehind.limit))
            )
            try await self.coordinator.write(Coordinator.key("uncopied", of: direction.target), as: holder) { _ in json
            }
        }
        (handover.uncopied, handover.source) = (handover.uncopied ?? remains.uncopied, remains.contents)
        // Only a planned move positions the mirror under the lock of its own handover.
        (handover.isSourceFinal, handover.isMirrored) = (false, isMirrored || handover.token == token)
        try await self.store(handover, of: direction.source, as: holder)
        return lines
    }
}
