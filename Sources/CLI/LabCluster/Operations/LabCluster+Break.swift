// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation
internal import Glibc
internal import ProbeZooKeeper

extension LabCluster {
    /// The time allowed for a process to exit after a kill, or to freeze after a stop signal.
    static let signalTimeout: Duration = .seconds(30)
    /// The time allowed for an emptied member to start.
    private static let emptyStartTimeout: Duration = .seconds(120)

    /// Injects one fault and records it with the timestamp `moment`.
    ///
    /// Breaking a broken host is allowed: killing a dead process does nothing and is recorded as such. If no members
    /// (or brokers, for ``BreakMode/broker``) are named, those with the highest numbers are chosen, or the leader for
    /// ``BreakMode/hang``.
    @discardableResult
    package func breakNow(
        _ mode: BreakMode,
        members names: [String]? = nil,
        at moment: Date = Date()
    ) async throws(LabError) -> Break {
        let victims = try await self.victims(of: mode, named: names)
        var acts: [String] = []
        switch mode {
        case .member, .quorum:
            acts = try await self.kill(victims, self.record.voterService)
        case .broker, .cascade:
            acts = try await self.kill(victims, .kafka)
        case .consumer:
            acts = try await self.kill(victims, .consumer)
        case .data:
            acts = try await self.kill(victims)
            acts += try self.wipe(victims)
        case .blackout:
            acts = try await self.kill(self.members)
            acts += try self.wipe(victims)
        case .wipedAndStarted:
            // Any other running member would give an emptied one its data, or form a quorum with it.
            acts = try await self.kill(self.members)
            acts += try self.wipe(victims)
            for victim in victims {
                acts += try await self.startOnce(victim)
            }
        case .cut:
            acts = try await Concurrently.map(victims) { (host) async throws(LabError) in
                try await Blocking.run { () throws(LabError) in
                    try NetworkCut(layout: self.layout, record: self.record, host: host).make()
                }
            }
        case .hang:
            acts = try await self.freeze(victims)
        case .disk:
            acts = try await self.kill(victims)
            for victim in victims {
                acts.append(try self.disk(of: victim).corruptSnapshots())
            }
        case .tornLog:
            acts = try await self.kill(victims)
            for victim in victims {
                acts.append(try self.disk(of: victim).tearNewestLog())
            }
        }
        let entry = Break(at: moment, mode: mode.rawValue, hosts: victims.map(\.name), acts: acts)
        try LabRecord.update(in: self.layout) { $0.breaks.append(entry) }
        return entry
    }

    private func victims(
        of mode: BreakMode,
        named names: [String]?
    ) async throws(LabError) -> [LabRecord.Host] {
        guard !mode.needsZooKeeper || !self.members.isEmpty else {
            throw LabError(
                .badOption,
                "'\(mode.rawValue)' damages ZooKeeper's files, and this lab runs KRaft; use member, quorum, cut or hang"
            )
        }
        if mode == .consumer {
            guard let client = self.record.client else {
                throw LabError(.badOption, "only a lab with real brokers (--kafka DIR) has a consumer")
            }
            return [client]
        }
        let isForBrokers = mode == .broker || mode == .cascade
        let hosts = isForBrokers ? self.record.brokers : self.record.voters
        guard !hosts.isEmpty else {
            throw LabError(
                .badOption,
                "this lab has no brokers; start one with 'selfheal lab up --brokers 3'"
            )
        }
        if let names {
            guard !names.isEmpty else {
                throw LabError(
                    .badOption,
                    "name at least one member to break, or omit the option to choose automatically"
                )
            }
            var victims: [LabRecord.Host] = []
            for name in names {
                // A broker can also be frozen or cut off, if it is named.
                let broker = mode == .hang || mode == .cut ? self.brokers.first { $0.name == name } : nil
                let victim: LabRecord.Host
                if let broker {
                    victim = broker
                } else {
                    victim = try self.host(name, among: hosts, called: isForBrokers ? "broker" : "member")
                }
                if !victims.contains(victim) {
                    victims.append(victim)
                }
            }
            return victims
        }
        if mode == .hang, let leader = await self.leader() {
            return [leader]
        }
        return Array(hosts.suffix(mode.victims(of: hosts.count)))
    }

    func leader() async -> LabRecord.Host? {
        for member in self.members where await self.client(of: member).ask().mode == .leader {
            return member
        }
        for host in self.record.controllers
        where await KafkaClient(address: host.address, port: self.ports.controller).leads() == true {
            return host
        }
        return nil
    }

    private func kill(
        _ hosts: [LabRecord.Host],
        _ service: Service = .zookeeper
    ) async throws(LabError) -> [String] {
        try await Concurrently.map(hosts) { (host) async throws(LabError) in
            guard let process = self.process(service, on: host.name), process.state != .down else {
                return "\(host.name) was already down"
            }
            return try await Blocking.run { () throws(LabError) in
                process.send(SIGKILL)
                guard process.waitUntilGone(until: .now + Self.signalTimeout) else {
                    throw LabError(.leftovers, "\(host.name) (pid \(process.pid)) could not be killed")
                }
                return "killed \(host.name) (pid \(process.pid))"
            }
        }
    }

    private func freeze(_ hosts: [LabRecord.Host]) async throws(LabError) -> [String] {
        try await Concurrently.map(hosts) { (host) async throws(LabError) in
            let service = self.brokers.contains(host) ? .kafka : self.record.voterService
            guard let process = self.process(service, on: host.name), process.state != .down else {
                return "\(host.name) was already down"
            }
            return try await Blocking.run { () throws(LabError) in
                process.send(SIGSTOP)
                guard process.waitUntilFrozen(until: .now + Self.signalTimeout) else {
                    throw LabError(.timedOut, "\(host.name) (pid \(process.pid)) could not be frozen")
                }
                return "froze \(host.name) (pid \(process.pid))"
            }
        }
    }

    /// Starts a member as a service manager would, and kills it once it has written its first files.
    private func startOnce(_ host: LabRecord.Host) async throws(LabError) -> [String] {
        try await self.require(.zookeeper, "start", on: host.name)
        // ZooKeeper writes the empty snapshot and the epochs before it answers.
        try await self.waitUntilAnswering([host], within: Self.emptyStartTimeout)
        let killed = try await self.kill([host])
        return ["started \(host.name) without a quorum"] + killed
    }

    private func wipe(_ hosts: [LabRecord.Host]) throws(LabError) -> [String] {
        var acts: [String] = []
        for host in hosts {
            acts.append(try self.disk(of: host).wipe())
        }
        return acts
    }

    func disk(of host: LabRecord.Host) -> MemberDisk {
        let directory = self.layout.host(host.name)
        return MemberDisk(
            name: host.name,
            dataDir: directory.data,
            logDir: self.record.separatesLogs ? directory.separateLogs : directory.data
        )
    }
}
