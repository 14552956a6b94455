// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import KafkaAssessment
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Runs the scripts of `kraft_log` and `kafka_storage` on directories that Kafka 3.9 has written.
///
/// The expected epochs and offsets are those that `kafka-dump-log` prints.
@Suite struct RecordedDiskTests {
    private static let archive = "\(Selfheal.repository)/Tests/Fixtures/kafka-3.9/disks.tar.gz"
    private static let log = "__cluster_metadata-0"
    private static let first = "\(Self.log)/00000000000000000000.log"

    private static let disks: [(String, MetadataLog)] = [
        ("formatted", .empty), ("standalone", .empty), ("alone", .empty),
        ("standalone-started", .copy(epoch: 1, offset: 23)), ("stale", .copy(epoch: 5, offset: 14)),
        ("intact", .copy(epoch: 9, offset: 121)), ("snapshot", .copy(epoch: 9, offset: 123)),
        ("broker-started", .copy(epoch: 5, offset: 12)), ("broker", .copy(epoch: 9, offset: 49)),
    ]

    @Test func `each disk has the last record that Kafka reports, with or without lost+found`() async throws {
        for (disk, expected) in Self.disks {
            #expect(try await Self.read(disk) == expected, "\(disk)")
            #expect(try await Self.read(disk, after: "mkdir \(disk)/lost+found") == expected, "\(disk)")
        }
    }

    @Test func `the settings of a profile change no reading`() async throws {
        let profile = ["QUOTING_STYLE=c", "CDPATH=.", "POSIXLY_CORRECT=1"]
        #expect(try await Self.read("intact", as: profile) == .copy(epoch: 9, offset: 121))
    }

    // The last batch has 72 bytes, of which 61 are its header.
    @Test(arguments: [1, 11, 12, 60, 71, 72])
    func `a record that is cut short is ignored`(missing: Int) async throws {
        let log = try await Self.read("intact", after: "truncate -s -\(missing) intact/\(Self.first)")
        #expect(log == .copy(epoch: 9, offset: 120))
    }

    @Test(arguments: [":", "head -c 10 $old", "head -c 70 $old"])
    func `a new segment without a complete record is skipped`(content: String) async throws {
        let change = "old=intact/\(Self.first); \(content) >intact/\(Self.log)/00000000000000000122.log"
        #expect(try await Self.read("intact", after: change) == .copy(epoch: 9, offset: 121))
    }

    @Test func `a snapshot counts when no segment has a record`() async throws {
        let log = try await Self.read("snapshot", after: ": >snapshot/\(Self.log)/00000000000000000095.log")
        #expect(log == .copy(epoch: 9, offset: 110))
    }

    @Test func `a long segment is read from the middle of a batch`() async throws {
        let change = "for i in $(seq 300); do cat stale/\(Self.first); done | cat - intact/\(Self.first) >long"
        let log = try await Self.read("intact", after: "\(change); mv long intact/\(Self.first)")
        #expect(log == .copy(epoch: 9, offset: 121))
    }

    @Test func `a damaged log or a wrong directory is unknown, never empty`() async throws {
        let segment = "intact/\(Self.first)"
        let rows: [(disk: String, change: String, says: String)] = [
            ("absent", ":", "absent"), ("intact/meta.properties", ":", "meta.properties"),
            (".", ":", "at another level"), ("intact/\(Self.log)", ":", "at another level"),
            ("new", "mkdir new", "disk is mounted"), ("new", "mkdir -p new/lost+found", "disk is mounted"),
            ("new", "mkdir -p new/.orders-0", "has partitions but no metadata log"),
            ("broker", "rm -r broker/\(Self.log)", "has partitions but no metadata log"),
            ("intact", "rm \(segment); mkdir \(segment)", "cannot read"),
            ("intact", "truncate -s 30 \(segment)", "has had records"),
            ("intact", "head -c 4096 /dev/zero >\(segment)", "no record can be read"),
            ("intact", "printf damage | dd of=\(segment) bs=1 seek=70 conv=notrunc", "has a corrupt record"),
            ("snapshot", "cd snapshot/\(Self.log); rm *.checkpoint; truncate -s 0 *.log", "has had records"),
        ]
        for row in rows {
            let log = try await Self.read(row.disk, after: row.change)
            #expect(log.facts.problemText.contains(row.says), "\(row): \(log)")
        }
    }

    @Test func `a read error is not mistaken for a shorter log`() async throws {
        let tail = #"tail() { head -c 2000 "$3"; echo 'Input/output error' >&2; return 1; }"#
        #expect(try await Self.read("intact", defining: tail).facts.problemText.contains("Input/output error"))
    }

    @Test(.enabled(if: getuid() == 0 && FileManager.default.isExecutableFile(atPath: "/usr/bin/setpriv")))
    func `a log that the user may not read is unknown`() async throws {
        let user = ["/usr/bin/setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        #expect(try await Self.read("intact", after: "chmod 755 .", as: user) == .copy(epoch: 9, offset: 121))
        for (mode, name) in [(700, ""), (711, ""), (744, ""), (711, Self.log), (744, Self.log), (600, Self.first)] {
            let log = try await Self.read("intact", after: "chmod 755 .; chmod \(mode) intact/\(name)", as: user)
            #expect(!log.facts.problemText.isEmpty, "'\(name)' with mode \(mode): \(log)")
        }
    }

    @Test func `a broker's directory lists only the partitions that have had records`() async throws {
        let change = """
            mkdir broker/lost+found broker/retained-0
            cp -r broker/orders-0 broker/.hidden-0
            : >broker/retained-0/00000000000000000050.log
            """
        try await Self.withDisks(after: change) { root in
            for (disk, partitions) in [
                ("broker", [Self.log, "orders-0", "retained-0", ".hidden-0"]), ("broker-started", [Self.log]),
            ] {
                let script = ToolSite.script(LogDirectory.script)
                let outcome = try await Self.run(["sh", "-c", script, "kafka-storage", disk, "all"], in: root)
                let line = try #require(outcome.output.split(separator: "\n").first)
                let directory = LogDirectory(disk, line: line)
                #expect(directory.partitions == partitions)
                #expect(directory.content(nodeID: 4, clusterID: "q1Sh-9_ISia_zwGINzRvyQ") == .own)
            }
        }
    }

    @Test func `a broker's logs end with their last whole batches, however long those are`() async throws {
        let first = "00000000000000000000.log"
        let change = """
            cd broker
            for copy in cut zeros long .hidden; do cp -r orders-0 "$copy-0"; done
            cp -r orders-0 gone-0.1a2b-delete
            cp -r orders-0 buried-0
            head -c 3000000 /dev/zero >>buried-0/\(first)
            truncate -s -1 cut-0/\(first)
            head -c 100000 /dev/zero >>zeros-0/\(first)
            cp ../intact/\(Self.first) long-0/\(first)
            mv unused-0/\(first) unused-0/00000000000000000050.log
            """
        try await Self.withDisks(after: change) { root in
            let server = try await TestServer(options: [], home: root)
            defer { withExtendedLifetime(server) {} }
            var node = try Self.node(on: server)
            node.labels["log_dirs"] = "\(root)/broker"
            let (prober, client) = (try SocketProber(), try SSHClient())
            let inventory = Inventory(clusterName: "practice", clusterID: "", nodes: [node], services: [])
            let logs = await LiveProbeRunner(prober: prober, client: client)
                .replicaLogs(of: nil, on: node, in: inventory, .minutes(5))
            await client.shutDown()
            await prober.shutdown()
            let ends: [String: Int64] = [
                "orders-0": 3, "cut-0": 0, "zeros-0": 3, "long-0": 122, ".hidden-0": 3, "unused-0": 50,
            ]
            #expect(logs?.filter(\.value.isEndKnown).mapValues(\.end) == ends)
            #expect(logs?["buried-0"]?.isEndKnown == false)
            #expect(logs?["orders-0"]?.checkpoint == 3 && logs?["orders-0"]?.topicID?.count == 22)
        }
    }

    @Test func `the probe reports the log through a real sshd`() async throws {
        try await Self.withDisks(after: ":") { root in
            let server = try await TestServer(options: [], home: root)
            defer { withExtendedLifetime(server) {} }
            var node = try Self.node(on: server)
            for (disk, expected) in Self.disks {
                node.labels["metadata_dir"] = "\(root)/\(disk)"
                let facts = try await ProbeFixture.healthCheck(.generic(ProbeCall(.kraftLog, [:])), at: node)
                #expect(MetadataLog(facts) == expected && facts.problemText.isEmpty, "\(disk): \(facts)")
            }
            for (path, says) in [("\(root)/absent", "cannot be read"), ("", "is not configured")] {
                node.labels["metadata_dir"] = path
                let facts = try await ProbeFixture.healthCheck(.generic(ProbeCall(.kraftLog, [:])), at: node)
                #expect(facts["data"] == nil && facts.problemText.contains(says), "\(facts)")
            }
        }
    }

    // MARK: Running

    private static func node(on server: TestServer) throws -> Node {
        var node = ProbeFixture.node()
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(server.port),
            user: NSUserName(),
            hostKeys: [try server.hostKey().description],
            identityFile: server.file("user").path
        )
        return node
    }

    /// Reads one disk of a new copy; a failed script gives an unknown log with its error output.
    private static func read(
        _ disk: String,
        after change: String = ":",
        defining functions: String = "",
        as user: [String] = []
    ) async throws -> MetadataLog {
        var log = MetadataLog.unknown("")
        try await Self.withDisks(after: change) { root in
            let script = ToolSite.script(functions + "\n" + MetadataLogListing.script)
            let outcome = try await Self.run(user + ["sh", "-c", script, "kraft-log", disk], in: root)
            let listing = outcome.status == 0 ? MetadataLogListing(outcome.output) : nil
            log = listing?.log(in: disk) ?? .unknown(outcome.complaint)
        }
        return log
    }

    /// Unpacks the disks into a temporary directory, and changes them with a shell command.
    private static func withDisks(after change: String, _ body: (_ root: String) async throws -> Void) async throws {
        try await ProbeFixture.inDirectory { root in
            let outcome = try await Self.run(["sh", "-ec", #"tar -xzf "$0"; \#(change)"#, Self.archive], in: root)
            try #require(outcome.status == 0, "\(outcome)")
            try await body(root)
        }
    }

    private static func run(_ words: [String], in directory: String) async throws -> TestProcess.Outcome {
        try await TestProcess("/usr/bin/env", words, directory: directory, output: .captured).end()
    }
}
