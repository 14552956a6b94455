// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import KafkaAssessment
import LabBrokers
import ProbeZooKeeper
import Probes
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// The probes that read the disk of a broker or a ZooKeeper member, through a real sshd.
@Suite struct DiskProbeTests {
    private static let own = "version=1\nnode.id=2\ncluster.id=c1\n"

    /// Serves a home directory with these files; `login` runs before each command.
    private func withHost(
        _ files: [String: String],
        login: String = ":",
        _ body: (Node) async throws -> Void
    )
        async throws
    {
        let home = FileManager.default.temporaryDirectory.appending(path: "selfheal-disk-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: home) }
        for (path, text) in files {
            let file = home.appending(path: path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(text.utf8).write(to: file)
        }
        let server = try await TestServer(
            options: [#"ForceCommand \#(login); sh -c "$SSH_ORIGINAL_COMMAND""#],
            home: home.path
        )
        defer { withExtendedLifetime(server) {} }
        var node = Node(name: "alpha", host: "127.0.0.1", roles: [])
        (node.id, node.dataDir) = (2, home.path)
        node.ports["client"] = Int(server.port)
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(server.port),
            user: NSUserName(),
            hostKeys: [try server.hostKey().description],
            identityFile: server.file("user").path
        )
        try await body(node)
    }

    @Test func `an empty directory is unknown while the disk that fstab has for it is not mounted`() async throws {
        try await self.withHost(["kafka/logs/.keep": "", "kafka2/.keep": ""]) { host in
            let home = host.dataDir ?? ""
            try "# \(home)/kafka2\n/dev/a / ext4 defaults\n/dev/b \(home)/kafka/ ext4 nofail\n"
                .write(toFile: "\(home)/fstab", atomically: true, encoding: .utf8)
            let script =
                "host_paths() { echo \"$1\"; }\n" + LogDirectory.script.replacing("/etc/fstab", with: "\(home)/fstab")
            let words = ["-c", script, "sh", "\(home)/kafka/logs,\(home)/kafka2", ""]
            let lines = try await Running(words, program: "/bin/sh").end().output.split(separator: "\n")
            let contents = lines.map { LogDirectory("logs", line: $0).content(nodeID: 2, clusterID: nil) }
            #expect(contents == [.unknown("is empty, and /etc/fstab has a disk for it that is not mounted"), .empty])
        }
    }

    @Test func `a broker has its data only if every directory has its ids`() async throws {
        let files = [
            "own/meta.properties": Self.own, "old one/meta.properties": "#comment\r\nbroker.id=2\r\n",
            "new/lost+found/file": "", "blank/meta.properties": "", "logs/pay-0/0.log": "", "file": "",
            "broken/meta.properties/file": "", "node/meta.properties": "node.id=21\ncluster.id=c1\n",
            "cluster/meta.properties": "node.id=2\ncluster.id=c2\n",
        ]
        let rows: [(directories: [String], hasData: Bool?, says: String)] = [
            (["own", "old one"], true, "old one has its data, on /"), (["own", "new"], false, "new is empty, on /"),
            (["own", "absent"], nil, "absent does not exist"), (["new", "file"], nil, "file cannot be read"),
            (["broken"], nil, "cannot be read"), (["blank"], nil, "has no node id"),
            (["logs"], nil, "has partitions but no meta.properties"), (["node"], nil, "belongs to node 21"),
            (["own", "cluster"], nil, "belongs to cluster 'c2'"), ([], nil, "set the label 'log_dirs'"),
        ]
        try await self.withHost(files, login: "export QUOTING_STYLE=c BLOCK_SIZE=human-readable") { host in
            for row in rows {
                var node = host
                node.labels["log_dirs"] = row.directories.map { "\(host.dataDir ?? "")/\($0)" }.joined(separator: ", ")
                let facts = try await ProbeFixture.healthCheck(.generic(ProbeCall(.kafkaStorage, [:])), at: node)
                #expect(facts["has_data"] == row.hasData.map(Fact.bool), "\(facts)")
                #expect(facts.problemText.isEmpty == (row.hasData != nil), "\(facts)")
                #expect(facts[row.hasData == nil ? "problem" : "details"]?.text.contains(row.says) == true, "\(facts)")
            }
        }
    }

    /// Calls the body with a runner that remembers directories in the node's home, and with an inventory of the node.
    private func withRunner(for node: Node, _ body: (LiveProbeRunner, Inventory) async throws -> Void) async throws {
        let (prober, client) = (try SocketProber(), try SSHClient())
        let learned = LearnedFacts(storeDirectory: node.dataDir)
        let inventory = Inventory(clusterName: "practice", clusterID: "", nodes: [node], services: [])
        try await body(LiveProbeRunner(prober: prober, client: client, learned: learned), inventory)
        await client.shutDown()
        await prober.shutdown()
    }

    /// A member that has `znodes`, and answers `conf` only if it has something to say.
    private static func member(znodes: Int, conf: String = "") throws -> ScriptedServer {
        let summary = "Zookeeper version: 3.8.0\nZxid: 0x200000000\nMode: follower\nNode count: \(znodes)\n"
        return try ScriptedServer { connection, _ in
            connection.send(connection.bytes(4) == Array("conf".utf8) ? conf : summary)
        }
    }

    @Test func `a member's log directory is learned while it runs, and read after it has stopped`() async throws {
        let files = ["myid": "2", "version-2/snapshot.5.gz": "x", "logs/version-2/log.6": "not a transaction log"]
        try await self.withHost(files) { host in
            let (home, closed) = (host.dataDir ?? "", try ClosedPort())
            let member = try Self.member(
                znodes: 50,
                conf: "dataDir=\(home)/version-2\ndataLogDir=\(home)/logs/version-2\n"
            )
            defer { withExtendedLifetime(closed) { member.stop() } }
            var (running, stopped) = (host, host)
            (running.roles, running.ports["client"]) = (["zookeeper"], Int(member.port))
            stopped.ports["client"] = Int(closed.port)
            try await self.withRunner(for: running) { runner, inventory in
                let unproven = await runner.readDisk(of: stopped, in: inventory, .minutes(1))
                #expect("\(unproven.verdict)".contains("log_dir"), "\(unproven)")
                for node in [running, stopped] {
                    #expect(await runner.readDisk(of: node, in: inventory, .minutes(1)).logNames == ["log.6"])
                }
                #expect(
                    await runner.diskFaults(of: running, in: inventory, .minutes(1)) == [
                        .unconfiguredLogs("\(home)/logs")
                    ]
                )
            }
        }
    }

    @Test func `a first snapshot alone is lost only if the member has never joined, or serves nothing`() async throws {
        let rows: [(epoch: String, znodes: Int, isLost: Bool)] = [("2", 50, false), ("2", 5, true), ("0", 50, true)]
        try await self.withHost(["myid": "2", "version-2/snapshot.0.gz": "x"]) { host in
            for row in rows {
                try Data(row.epoch.utf8).write(to: URL(filePath: "\(host.dataDir ?? "")/version-2/currentEpoch"))
                let member = try Self.member(znodes: row.znodes)
                defer { member.stop() }
                var node = host
                node.ports["client"] = Int(member.port)
                let facts = try await ProbeFixture.healthCheck(.zookeeper([.diskEpoch]), at: node)
                #expect(facts["data"] == (row.isLost ? .string("lost") : nil), "\(row): \(facts)")
            }
        }
    }

    @Test func `a broker's directories are learned while it runs, and are unchecked until then`() async throws {
        try await self.withHost(["own/meta.properties": Self.own, "new/lost+found/file": ""]) { host in
            let path = "\(host.dataDir ?? "")/own"
            let broker = try ScriptedBroker(ScriptedCluster(alive: [2], controller: 2), brokers: [2])
            defer { broker.stop() }
            // DescribeLogDirs, version 1: no throttling, and one directory without an error or a topic.
            let length = [UInt8(path.utf8.count >> 8), UInt8(path.utf8.count & 255)]
            let reply: [[UInt8]] = [[0, 0, 0, 0, 0, 0, 0, 1, 0, 0], length, Array(path.utf8), [0, 0, 0, 0]]
            broker.offer(2, KafkaResponses.offered.merging([35: 1...1]) { $1 })
            broker.trouble(2, 35, .body(reply.flatMap { $0 }))
            var node = host
            (node.roles, node.ports["broker"]) = (["kafka_broker"], Int(broker.port(2)))
            try await self.withRunner(for: node) { runner, inventory in
                var runner = runner
                runner.sharing = .monitor(lifetime: .zero)
                let observer = KafkaObserver(runner: runner, inventory: inventory, nodes: [node], timeout: .minutes(5))
                let server = KafkaObservations.Server(node.name, id: 2, isBroker: true, isVoter: false)
                #expect(await observer.inspectingClosed(server, node).storage == .unchecked)
                await observer.learnDirectories(of: [server])
                #expect(await observer.inspectingClosed(server, node).storage == .own)

                node.labels["log_dirs"] = "\(host.dataDir ?? "")/new"
                let faults = await runner.diskFaults(of: node, in: inventory, .minutes(1))
                #expect("\(faults)".contains("new is empty"), "\(faults)")
            }
        }
    }

    @Test(arguments: [true, false])
    func `an empty in-sync replica shows that its dead leader need not have records`(isInSync: Bool) async throws {
        let broker = try ScriptedBroker(ScriptedCluster(alive: [2], controller: 2), brokers: [2])
        defer { broker.stop() }
        // DescribeLogDirs, version 1: the directory '/' has the partition t-0, with no bytes.
        let reply: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 47, 0, 0, 0, 1, 0, 1, 116, 0, 0, 0, 1]
        broker.offer(2, KafkaResponses.offered.merging([35: 1...1]) { $1 })
        broker.trouble(2, 35, .body(reply + Array(repeating: 0, count: 21)))
        var node = Node(name: "alpha", host: "127.0.0.1", roles: ["kafka_broker"])
        node.ports["broker"] = Int(broker.port(2))
        try await self.withRunner(for: node) { runner, inventory in
            let observer = KafkaObserver(
                runner: runner,
                inventory: inventory,
                nodes: [node, node],
                timeout: .minutes(5)
            )
            runner.kafkaMemory.update(observer.key) { ($0.records.partitions, $0.records.closed) = ([1: ["t-0"]], [1]) }
            var dead = KafkaObservations.Server("dead", id: 1, isBroker: true, isVoter: false)
            (dead.port, dead.lacksRecords) = (.refused, true)
            let live = KafkaObservations.Server(node.name, id: 2, isBroker: true, isVoter: false)
            var observations = KafkaObservations(servers: [dead, live], hasQuorum: true)
            observations.partitions = [.init("t", 0, leader: 1, replicas: [1, 2], inSync: isInSync ? [1, 2] : [1])]
            #expect(await observer.rememberRecords(in: observations) == isInSync)

            // The topic is deleted.
            observations.partitions = [.init("other", 0, leader: 1, replicas: [1, 2], inSync: [1])]
            #expect(await observer.rememberRecords(in: observations) != isInSync)
        }
    }

    @Test func `a failed reading of a member's disk is repeated`() async throws {
        try await self.withHost(["myid": "2"], login: #"! mkdir "$HOME/failed" || exit 1"#) { node in
            let facts = try await ProbeFixture.healthCheck(.zookeeper([.diskEpoch]), at: node)
            #expect(facts["data"] == .string("lost"), "\(facts)")
        }
    }
}
