// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation
internal import Glibc
internal import ProbeZooKeeper

extension LabCluster {
    /// Repairs all injected faults, in an order that preserves the data.
    ///
    /// This is a plain reset for tests and exercises, not a runbook. Frozen processes are resumed, and members with
    /// data start first. The others are then wiped and started one by one. If all members have lost the data, healing
    /// times out with an error that says so.
    @discardableResult
    package func heal(
        within limit: Duration = .seconds(120),
        at moment: Date = Date()
    ) async throws(LabError) -> Break {
        var acts = try await self.thaw()
        let down = self.members.filter { self.process(.zookeeper, on: $0.name)?.state ?? .down == .down }
        let (holders, others) = try await self.split(down)
        try await self.require(.zookeeper, "start", on: holders)
        acts += holders.map { "started \($0.name)" }
        // Members with data must join the election before any empty member can.
        try await self.waitUntilAnswering(self.members.filter { !others.contains($0) }, within: limit)
        for (index, member) in others.enumerated() {
            // The remaining files are useless: corrupt snapshots, or those from a start as an empty member.
            acts.append(try self.disk(of: member).wipe())
            try self.markNewDisk(of: member)
            try await self.require(.zookeeper, "start", on: member.name)
            acts.append("started \(member.name) to copy the others' data")
            // While the empty members are a minority, every quorum includes a member with data. Further empty members
            // must wait until a quorum has formed.
            if self.members.count - others.count + index + 1 >= self.record.majority {
                try await self.waitUntilAnswering([member], serving: true, within: limit)
            }
        }
        let services = self.record.hosts.map { HostService(service: .sshd, host: $0.name) } + self.record.kafkaServices
        acts += try await self.keepStarted(services, within: self.record.setup.isReal ? limit * 2 : limit)
        let entry = Break(at: moment, mode: "heal", hosts: [], acts: acts)
        try LabRecord.update(in: self.layout) { $0.breaks.append(entry) }
        return entry
    }

    /// Starts the services that are down, and waits until the lab is healthy.
    ///
    /// A broker exits if it finds no quorum, or if its old ZooKeeper session has not expired. It is then started again.
    private func keepStarted(
        _ services: [HostService],
        within limit: Duration
    ) async throws(LabError) -> [String] {
        var acts: [String] = []
        var nextStart = ContinuousClock.now
        try await Waiting.until("the lab is healthy", within: limit, every: self.checkInterval) {
            () async -> Waiting.Attempt in
            do throws(LabError) {
                if ContinuousClock.now >= nextStart {
                    for unit in services where self.isDown(unit) {
                        try await self.require(unit.service, "start", on: unit.host)
                        let act = "started \(unit.service.rawValue) on \(unit.host)"
                        acts += acts.contains(act) ? [] : [act]
                    }
                    nextStart = .now + .seconds(2)
                }
            } catch {
                return .notYet(error.message)
            }
            return await self.health()
        }
        return acts
    }

    /// Wakes every frozen process of the lab.
    private func thaw() async throws(LabError) -> [String] {
        try await Blocking.run { () throws(LabError) in
            var acts: [String] = []
            for host in self.record.hosts {
                let directory = self.layout.host(host.name)
                let known = directory.recordedProcesses
                let frozen = ProcessTable.read()
                    .ofLab(self.layout, host: host.name, known: known)
                    .filter(\.isFrozen)
                    .map(\.identity)
                if let listener = self.process(.sshd, on: host.name), frozen.contains(listener) {
                    try self.replaceListener(listener, of: directory, leaving: frozen)
                }
                for process in frozen {
                    process.send(SIGCONT)
                }
                if !frozen.isEmpty {
                    acts.append("resumed \(frozen.count) processes of \(host.name)")
                }
            }
            return acts
        }
    }

    /// Stops an SSH server whose listen queue was filled by a network cut, so that it is restarted.
    ///
    /// Each abandoned connection in the queue would cost it a fork. Its existing logins survive it, and are recorded
    /// because nothing else would identify them as part of the lab.
    private func replaceListener(
        _ listener: ProcessIdentity,
        of directory: HostLayout,
        leaving frozen: [ProcessIdentity]
    ) throws(LabError) {
        let orphans = Set(directory.recordedProcesses + frozen).filter { $0 != listener && $0.state != .down }
        let lines = orphans.sorted { $0.pid < $1.pid }.map(\.line)
        try Files.replace(directory.orphans, with: Array(lines.joined().utf8))
        listener.send(SIGKILL)
        guard listener.waitUntilGone(until: .now + Self.signalTimeout) else {
            throw LabError(.leftovers, "the SSH server (pid \(listener.pid)) could not be killed")
        }
    }

    /// Separates the members whose files are usable from those that must get the data from others.
    private func split(
        _ hosts: [LabRecord.Host]
    ) async throws(LabError) -> (holders: [LabRecord.Host], others: [LabRecord.Host]) {
        var holders: [LabRecord.Host] = []
        var others: [LabRecord.Host] = []
        for host in hosts {
            switch try await self.disk(of: host).inspect().verdict {
            case .intact: holders.append(host)
            case .lost, .damaged: others.append(host)
            case .unknown(let reason):
                throw LabError(.file, "the state of the disk of \(host.name) is unknown: \(reason)")
            }
        }
        return (holders, others)
    }

    /// Allows a member with autocreate disabled to create its database once.
    private func markNewDisk(of member: LabRecord.Host) throws(LabError) {
        guard self.record.createsMissingDatabase == false else {
            return
        }
        try Files.write("\(self.disk(of: member).logDir)/initialize", "")
    }

    /// Waits until each member answers, even without a quorum, or with `serving` until it serves.
    func waitUntilAnswering(
        _ hosts: [LabRecord.Host],
        serving: Bool = false,
        within limit: Duration
    ) async throws(LabError) {
        for host in hosts {
            try await Waiting.until("\(host.name) responds", within: limit) { () async -> Waiting.Attempt in
                let answer = await self.client(of: host).ask()
                return answer.isServing || (answer == .notServing && !serving) ? .done : .notYet(answer.description)
            }
        }
    }

    package func waitUntilHealthy(within limit: Duration) async throws(LabError) {
        try await Waiting.until("the lab is healthy", within: limit, every: self.checkInterval) {
            await self.health()
        }
    }

    private var checkInterval: Duration { self.record.setup.isReal ? Self.kafkaInterval : Waiting.interval }

    private func health() async -> Waiting.Attempt {
        do throws(LabError) {
            let status = try await self.status(includingDisks: false)
            return status.isHealthy ? .done : .notYet(status.sentence)
        } catch {
            return .notYet(error.message)
        }
    }
}
