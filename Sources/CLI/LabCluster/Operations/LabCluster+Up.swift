// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Glibc

extension LabCluster {
    /// Builds a lab and returns once it serves its znodes.
    ///
    /// On failure or cancellation, everything that was started is removed. `progress` receives one line for each
    /// milestone.
    package static func up(
        _ options: LabOptions,
        progress: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws(LabError) -> LabCluster {
        try options.validate()
        var options = options
        if let setup = options.kafka, let home = setup.home {
            options.kafka?.home = try KafkaDistribution.check(home, for: setup.mode)
            // Up to eight JVMs start at once.
            options.startTimeout *= 2
        }
        let programs = try options.programs.resolved(needsZooKeeper: options.kafka?.mode ?? .zookeeper == .zookeeper)
        let layout = Layout(directory: options.directory)
        try layout.claim()
        do throws(LabError) {
            return try await Self.build(options, programs: programs, layout: layout, progress: progress)
        } catch {
            // The reason for the failure matters more than a failure to clean up after it.
            _ = try? await Self.down(directory: options.directory)
            throw error
        }
    }

    private static func build(
        _ options: LabOptions,
        programs: Programs,
        layout: Layout,
        progress: @escaping @Sendable (String) -> Void
    ) async throws(LabError) -> LabCluster {
        var record = try Self.plan(options)
        progress("hosts on 127.0.\(record.network).x, files in \(layout.directory)")
        let texts = HostConfiguration(layout: layout, options: options, programs: programs, record: record)
        try texts.writeHosts()
        try await texts.writeKafka()
        try Files.write(
            layout.serviceCommand,
            ServiceCommand.text(layout: layout, programs: programs, hasRealKafka: record.setup.isReal),
            mode: 0o700
        )
        let cluster = try LabCluster(layout: layout, record: record)

        record = try await cluster.startHosts(programs)
        let keyed = HostConfiguration(layout: layout, options: options, programs: programs, record: record)
        try Files.write(layout.knownHosts, keyed.knownHosts)
        try Files.write(layout.sshConfiguration, keyed.sshClient)
        let tree = record.expectedTree
        if !record.members.isEmpty {
            progress("started \(record.members.count) ZooKeepers and \(record.hosts.count) sshd")
            try await cluster.waitUntilAnswering(cluster.members, serving: true, within: options.startTimeout)
            let leader = try await cluster.write(tree, within: options.startTimeout)
            progress("\(leader.name) is the leader; wrote \(tree.count) znodes")
        }
        // A broker exits if it starts without a quorum, so the brokers start last.
        try await cluster.startKafka(within: options.startTimeout, progress: progress)
        record.znodeCount = tree.count
        record.treeDigest = tree.digest
        try record.write(to: layout)
        let engine = EngineConfiguration(layout: layout, record: record, unixUser: UnixUser.current.name)
        try Files.write(layout.configuration, engine.text)
        progress("started \(record.brokers.count) brokers; the configuration is \(layout.configuration)")
        // A write completes once a majority has it. Wait for the other members too, or a fault injected right away
        // could leave a survivor without the last znodes.
        let complete = try LabCluster(layout: layout, record: record)
        try await complete.waitUntilHealthy(within: options.startTimeout)
        return complete
    }

    private static func plan(_ options: LabOptions) throws(LabError) -> LabRecord {
        let network = try LoopbackNetwork.choose(
            for: options.directory,
            members: options.members,
            brokers: options.brokers,
            hasKafkaSetup: options.kafka != nil,
            ports: options.ports
        )
        let setup = options.kafka ?? KafkaSetup()
        let controllers = (1...3).map { number in
            let address = LoopbackNetwork.controllerAddress(number, network: network)
            return LabRecord.Host(name: "controller\(number)", number: 10 + number, address: address)
        }
        let client = LabRecord.Host(
            name: LabRecord.clientName,
            number: 1,
            address: LoopbackNetwork.clientAddress(network: network)
        )
        return LabRecord(
            createdAt: Date(),
            clusterID: setup.isReal
                ? ZnodeTree.kafkaClusterID(seed: options.seed) : ZnodeTree.clusterID(seed: options.seed),
            seed: options.seed,
            network: network,
            ports: options.ports,
            loginUser: UnixUser.current.name,
            separatesLogs: options.separatesLogs,
            createsMissingDatabase: options.createsMissingDatabase,
            members: (1...options.members).prefix(setup.mode == .zookeeper ? options.members : 0).map { number in
                let address = LoopbackNetwork.memberAddress(number, network: network)
                return LabRecord.Host(name: "zk\(number)", number: number, address: address)
            },
            brokers: (0..<options.brokers).map { index in
                let address = LoopbackNetwork.brokerAddress(index + 1, network: network)
                return LabRecord.Host(name: "kafka\(index + 1)", number: index + 1, address: address)
            },
            znodeCount: 0,
            treeDigest: "",
            kafka: options.kafka,
            controllerHosts: setup.mode == .kraft ? controllers : nil,
            client: setup.isReal ? client : nil
        )
    }

    /// Starts ZooKeeper and the SSH servers, and returns the record with the public host keys.
    ///
    /// Starting the JVMs is the slow part, so everything else runs concurrently with it.
    private func startHosts(_ programs: Programs) async throws(LabError) -> LabRecord {
        async let zooKeepers: Void = self.require(.zookeeper, "start", on: self.record.members)
        do {
            let record = try await self.startSSH(programs)
            try await zooKeepers
            return record
        } catch {
            throw (error as? LabError) ?? LabError(.couldNotStart, "\(error)")
        }
    }

    /// Makes all keys, starts all SSH servers, and returns the record with the public host keys.
    private func startSSH(_ programs: Programs) async throws(LabError) -> LabRecord {
        if UnixUser.current.isRoot {
            // This is sshd's privilege separation directory, which Debian normally creates at boot.
            mkdir("/run/sshd", 0o755)
        }
        let keys =
            self.record.hosts.map { (self.layout.host($0.name).hostKey, $0.name) }
            + [(self.layout.identity, "selfheal-lab")]
        try await Concurrently.forEach(keys) { (path, comment) async throws(LabError) in
            try await ChildProcess.succeed(
                [programs.sshKeygen, "-q", "-t", "ed25519", "-N", "", "-C", comment, "-f", path],
                doing: "generating the key '\(path)'"
            )
        }
        var record = self.record
        record.members = try record.members.map { (host) throws(LabError) in try self.withKey(host) }
        record.brokers = try record.brokers.map { (host) throws(LabError) in try self.withKey(host) }
        record.controllerHosts = try record.controllerHosts?.map { (host) throws(LabError) in
            try self.withKey(host)
        }
        record.client = try record.client.map { (host) throws(LabError) in try self.withKey(host) }
        try await self.require(.sshd, "start", on: record.hosts)
        return record
    }

    private func withKey(_ host: LabRecord.Host) throws(LabError) -> LabRecord.Host {
        let path = self.layout.host(host.name).hostKey + ".pub"
        let words = (Files.readText(path) ?? "").split(whereSeparator: \.isWhitespace)
        guard words.count >= 2 else {
            throw LabError(.file, "'\(path)' contains no key")
        }
        var host = host
        host.hostKey = "\(words[0]) \(words[1])"
        return host
    }

    /// Writes the znodes through the leader, and returns that leader.
    ///
    /// On a busy machine the leader may change meanwhile. The znodes that already exist are then kept.
    private func write(
        _ tree: ZnodeTree,
        within limit: Duration
    ) async throws(LabError) -> LabRecord.Host {
        var leader: LabRecord.Host?
        try await Waiting.until("a leader accepts the znodes", within: limit) { () async -> Waiting.Attempt in
            leader = await self.leader()
            guard let leader else {
                return .notYet("no member is the leader; their logs are in \(self.layout.hosts)/*/log")
            }
            do throws(LabError) {
                try await self.client(of: leader).write(tree)
                return .done
            } catch {
                return .notYet(error.message)
            }
        }
        guard let leader else {
            throw LabError(.timedOut, "no member is the leader")
        }
        return leader
    }
}

extension HostConfiguration {
    /// Creates each host's directories and all files that need no key.
    fileprivate func writeHosts() throws(LabError) {
        try Files.makeDirectory(self.layout.hosts)
        try Files.makeDirectory(self.layout.serviceDirectory)
        for host in self.record.hosts {
            let directory = self.layout.host(host.name)
            try Files.makeDirectory(directory.directory)
            for path in directory.all {
                try Files.makeDirectory(path)
            }
            try Files.write(directory.sshdConfiguration, self.sshd(for: host))
            try Files.write(directory.daemon(.sshd), self.sshdDaemon(for: host))
        }
        for member in self.record.members {
            let directory = self.layout.host(member.name)
            let logs = self.record.separatesLogs ? directory.separateLogs : directory.data
            try Files.makeDirectory(logs)
            try Files.write("\(directory.data)/myid", "\(member.number)\n")
            if self.options.createsMissingDatabase == false {
                // This marker lets the members of a new ensemble start once with an empty disk.
                try Files.write("\(logs)/initialize", "")
            }
            try Files.write(directory.zooKeeperConfiguration, self.zooKeeper(for: member))
            try Files.write(directory.loggingConfiguration, self.logging(for: member))
            try Files.write(directory.daemon(.zookeeper), self.zooKeeperDaemon(for: member))
        }
    }

    /// Makes the log directories, and the files that start the Kafka servers or their stand-ins.
    fileprivate func writeKafka() async throws(LabError) {
        if let setup = self.record.kafka {
            try Files.write(self.layout.loginCommand, HostLogin.script(layout: self.layout), mode: 0o700)
            try Files.write(
                "\(self.layout.serviceDirectory)/systemctl",
                HostLogin.systemctl(layout: self.layout),
                mode: 0o700
            )
            for broker in self.record.brokers {
                for path in setup.logPaths.map({ "\(self.layout.host(broker.name).directory)/\($0)" }) {
                    try Files.makeDirectory(path)
                    if let size = setup.diskSize {
                        try await LogDisks.mount(path, mebibytes: size)
                    }
                }
            }
        }
        if let home = self.record.setup.home {
            try KafkaConfiguration(layout: self.layout, record: self.record, home: home, java: self.programs.java)
                .write()
        } else {
            try StandInConfiguration(layout: self.layout, record: self.record, command: self.options.standInCommand)
                .write()
        }
    }
}
