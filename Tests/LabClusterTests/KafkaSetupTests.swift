// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import LabCluster

/// Tests the options, files and calculations of a lab with real brokers, without starting anything.
@Suite struct KafkaSetupTests {
    private static func refusal(_ change: (inout LabOptions, inout KafkaSetup) -> Void) async -> String {
        var options = Lab.options
        var setup = KafkaSetup()
        options.brokers = 3
        change(&options, &setup)
        options.kafka = setup
        let error = await #expect(throws: LabError.self) { try await LabCluster.up(options) }
        #expect(error?.code == .badOption)
        #expect(!Files.exists(options.directory))
        return error?.message ?? ""
    }

    @Test func `options that cannot work are refused before anything is created`() async {
        #expect(await Self.refusal { $1.minISR = 4 } == "--min-isr must be 1, 2 or 3, not 4")
        #expect(await Self.refusal { $1.logDirectories = 0 } == "--log-dirs must be between 1 and 4, not 0")
        #expect(await Self.refusal { $1.hasSASL = true }.hasSuffix("add --kafka DIR"))
        #expect(await Self.refusal { $1.diskSize = 1 }.contains("between 16 and 1024 MiB"))
        #expect(await Self.refusal { options, _ in options.brokers = 2 }.contains("at least 3"))
        #expect(await Self.refusal { ($0.brokers, $1.mode) = (5, .combined) }.hasSuffix("remove --brokers"))
        #expect(await Self.refusal { ($0.members, $1.mode) = (5, .kraft) }.hasSuffix("remove --members"))
    }

    @Test func `a directory that is not a usable distribution is refused with the reason`() async throws {
        let home = Lab.newDirectory
        defer { try? Files.remove(home) }
        func reason() async -> String { await Self.refusal { $1.home = home } }
        #expect(await reason().hasPrefix("'\(home)' is not an unpacked Kafka distribution: No such file or directory"))
        try Files.write(home, "an archive")
        #expect(await reason().contains("it is not a directory"))
        try Files.remove(home)
        for path in [home, "\(home)/bin", "\(home)/libs"] {
            try Files.makeDirectory(path)
        }
        #expect(await reason().contains("bin/kafka-server-start.sh is missing"))
        for name in ["server-start", "run-class", "storage", "topics", "verifiable-producer", "console-consumer"] {
            try Files.write("\(home)/bin/kafka-\(name).sh", "", mode: 0o700)
        }
        #expect(await reason().contains("source release"))
        try Files.write("\(home)/libs/kafka_2.13-4.0.0.jar", "")
        #expect(await reason().contains("is Kafka 4, which does not support ZooKeeper"))
        #expect(try KafkaDistribution.check("\(home)/bin/..", for: .kraft) == home)
    }

    @Test func `a combined node listens on its own address only, and knows nothing of ZooKeeper`() throws {
        var record = TextTests.record
        var setup = KafkaSetup()
        (setup.mode, setup.home, setup.hasSASL, setup.logDirectories, setup.minISR) = (.combined, "/opt/k", true, 2, 3)
        record.kafka = setup
        record.members = []
        let layout = Layout(directory: "/tmp/lab")
        let server = KafkaConfiguration(layout: layout, record: record, home: "/opt/k", java: "/usr/bin/java")
            .server(record.brokers[0], isBroker: true)
        let lines = server.split(separator: "\n")
        #expect(
            lines.contains(
                "listeners=PLAINTEXT://127.0.7.11:9092,SASL_PLAINTEXT://127.0.7.11:9094,CONTROLLER://127.0.7.11:9093"
            )
        )
        #expect(lines.contains("process.roles=broker,controller") && lines.contains("min.insync.replicas=3"))
        #expect(lines.contains("log.dirs=/tmp/lab/hosts/kafka1/data/1,/tmp/lab/hosts/kafka1/data/2"))
        let engine = EngineConfiguration(layout: layout, record: record, unixUser: "ada").text
        #expect(engine.contains("port: 9094, controller_port: 9093") && engine.contains("command_config: "))
        #expect(!(server + engine).lowercased().contains("zookeeper"))
    }

    @Test func `the record of a lab from the first release is read`() throws {
        let layout = Layout(directory: Lab.newDirectory)
        try layout.claim()
        defer { try? Files.remove(layout.directory) }
        let text = """
            { "breaks": [], "clusterID": "CUaKB7RtgCgo-KiE_H9Yxa", "createdAt": "2026-12-26T03:42:08Z", "format": 1,
              "brokers": [{ "address": "127.0.223.11", "hostKey": "ssh-ed25519 AAAA", "name": "kafka1", "number": 1 }],
              "members": [{ "address": "127.0.223.1", "hostKey": "ssh-ed25519 AAAA", "name": "zk1", "number": 1 }],
              "loginUser": "root", "network": 223, "seed": 15185234330150364138, "separatesLogs": false,
              "ports": { "admin": 8080, "broker": 9092, "client": 2181, "election": 3888, "quorum": 2888, "ssh": 2222 },
              "treeDigest": "5311f4aa503decb1", "znodeCount": 50 }
            """
        try Files.write(layout.record, text)
        let record = try LabRecord.read(from: layout)
        #expect(record.hosts.map(\.name) == ["zk1", "kafka1"])
        #expect(record.kafka == nil && record.expectedTree.count == 50)
    }

    // MARK: Acknowledged records

    private static let producerLog = """
        {"timestamp":900,"name":"startup_complete"}
        {"timestamp":1000,"name":"producer_send_success","key":"0","value":"0","offset":0,"topic":"orders","partition":0}
        {"timestamp":1500,"name":"producer_send_success","key":"1","value":"1","offset":0,"topic":"orders","partition":1}
        [2026-01-01 00:00:02,000] WARN Connection to node 2 could not be established
        {"timestamp":3000,"name":"producer_send_error","key":"2","value":"2","topic":"orders","exception":"Timeout"}
        {"timestamp":6500,"name":"producer_send_success","key":"3","value":"3","offset":1,"topic":"orders","partition":0}
        {"timestamp":6600,"name":"producer_send_success","key":"4","value":"4","offs
        """

    @Test func `records that are read back are not lost, and long pauses are summed`() {
        var audit = WriteAudit(producerLog: Self.producerLog)
        for line in ["Partition:0\tOffset:0\t0", "a warning", "Partition:0\tOffset:1\t3"] {
            audit.read(line)
        }
        #expect(!audit.isComplete)
        audit.read("Partition:1\tOffset:0\t1")
        #expect(audit.isComplete)
        #expect(audit.result(from: nil, to: 7_000).text == "3 records acknowledged, 0 lost\n5 s without writes")
        #expect(
            audit.result(from: 4_500, to: 9_500) == WriteAudit.Result(acknowledged: 1, lost: 0, secondsWithoutWrites: 5)
        )
    }

    @Test func `a record is lost if its offset is missing or holds another value`() {
        var audit = WriteAudit(producerLog: Self.producerLog)
        audit.read("Partition:0\tOffset:0\t0")
        audit.read("Partition:0\tOffset:1\t9")
        #expect(audit.result(from: 6_000, to: 7_000).lost == 2)
    }
}
