// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import KafkaSurvey
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

struct KafkaProjectTests {
    private static func server(
        _ id: Int,
        _ address: String,
        _ settings: [String: String]?
    ) throws -> ClusterSurvey.Server {
        ClusterSurvey.Server(
            id: id,
            address: try #require(HostAndPort(address)),
            settings: settings.map { ServerSettings($0) }
        )
    }

    /// Returns the project, and its cluster as the configuration reader sees it.
    private static func project(_ survey: ClusterSurvey) throws -> (KafkaProject, Inventory) {
        let project = try KafkaProject(survey, connectWorkers: [], user: "ada")
        let document = YAMLDocument.parse(
            SourceFile(path: "kafka.yaml", text: project.files[1].text),
            features: .configuration
        )
        let loaded = SelfhealConfiguration.load(document, environment: ["HOME": "/home"], baseDirectory: ".")
        return (project, try #require(loaded.configuration).inventory)
    }

    @Test(arguments: [
        "a\"\nwatch: null #", "${HOME}", "$${HOME}", "${\u{301}HOME}", "${{ 1 + 1 }}", "${file:secret}",
        "a\u{2028}--- b", "*a", "null", "\u{1B}[2J\\\u{FFFF}",
    ])
    func `text from the cluster stays text`(text: String) throws {
        var told = try Self.server(1, "a:9092", ["log.dirs": "/\(text)"])
        told.rack = text
        var silent = try Self.server(2, "b:9092", nil)
        silent.problem = text
        var survey = ClusterSurvey(clusterID: text, isKRaft: true, brokers: [told, silent])
        survey.canary = .off(reason: text)
        let (project, inventory) = try Self.project(survey)
        #expect(project.canary.state.utf8.allSatisfy { (0x20...0x7E).contains($0) })
        #expect(inventory.clusterID == text && inventory["kafka1"]?.rack == text)
        #expect(inventory["kafka1"]?.labels == ["log_dirs": "/\(text)"])
        #expect(project.gaps.count == 1 && project.gaps[0].utf8.allSatisfy { (0x20...0x7E).contains($0) })
    }

    @Test(arguments: ["transactions", "replication"])
    func `a runbook that the brokers cannot support is left out, with the reason`(query: String) throws {
        var survey = ClusterSurvey(
            clusterID: "c",
            isKRaft: false,
            brokers: [try Self.server(1, "a:9092", ["log.dir": "/d"])]
        )
        survey.unsupported = [query: "too old"]
        let (project, _) = try Self.project(survey)
        #expect(project.gaps.count == 1 && project.gaps[0].contains("too old"))
        #expect(!project.files[1].text.contains("builtin:abort_hanging_transaction"))
        #expect(project.files[1].text.contains("builtin:rolling_restart_kafka") == (query == "transactions"))
    }

    @Test(arguments: [true, false])
    func `the brokers have the canary only if the survey turned it on`(isOn: Bool) throws {
        var survey = ClusterSurvey(
            clusterID: "c",
            isKRaft: false,
            brokers: [try Self.server(1, "a:9092", ["log.dir": "/d"])]
        )
        survey.canary = isOn ? .on(topic: "selfheal-canary", createsTopic: true) : .off(reason: "no rights")
        let (_, inventory) = try Self.project(survey)
        let methods = inventory["kafka1"]?.scheduledMonitors.map(\.probe.method) ?? []
        #expect(methods.contains("kafka_canary") == isOn && methods.contains("kafka_storage"))
    }

    @Test func `zookeeper's address list is read as Kafka reads it`() {
        let found = ServerSettings(["zookeeper.connect": "zk1, [::1]:2281,zk3:2182/a/b"]).zooKeeper
        #expect(
            found?.servers.map { "\($0.host) \($0.port)" } == ["zk1 2181", "::1 2281", "zk3 2182"]
                && found?.chroot == "/a/b"
        )
        #expect(ServerSettings(["zookeeper.connect": "zk1:2181/"]).zooKeeper?.chroot == nil)
        // A list without one of its members would make the quorum seem smaller.
        #expect(ServerSettings(["zookeeper.connect": "zk1:2181,zk 2:2181"]).zooKeeper == nil)
        #expect(ServerSettings(["controller.quorum.voters": "1@a:9093,b:9093"]).voters.isEmpty)
    }

    @Test func `a combined node that is down stays in the quorum, and another broker that is down is named`() throws {
        var survey = ClusterSurvey(
            clusterID: "c",
            isKRaft: true,
            brokers: [try Self.server(1, "a:9094", ["log.dir": "/d"])]
        )
        survey.absentBrokers = [2, 7]
        survey.controllers = try [(1, "a"), (2, "b"), (3, "c")].map { try Self.server($0, "\($1):9093", nil) }
        let (project, inventory) = try Self.project(survey)
        #expect(inventory.nodes.map(\.name) == ["controller3", "kafka1", "kafka2"])
        #expect(inventory["kafka2"]?.ports == ["broker": 9094, "controller": 9093])
        #expect(project.files[1].text.contains("id: 2 }  # guess: port"))
        #expect(project.gaps.contains { $0.hasPrefix("the address of broker 7") })
        #expect(project.files[0].text.contains("controller3: { services: { kafka_controller:"))
    }

    @Test(arguments: [
        ("C:PLAINTEXT", "  controllers: {}\n"), ("C:SSL", "  controllers: { tls: { ca_file: \"/ca.pem\" } }\n"),
        ("C:SASL_SSL", ""),
    ])
    func `controllers get the part of the access settings that their listener uses`(map: String, line: String) throws {
        let broker = try Self.server(
            1,
            "a:9092",
            ["controller.listener.names": "c", "listener.security.protocol.map": "CC:SSL, \(map)"]
        )
        let access = KafkaAccess(
            encryption: .init(authorities: "/ca.pem"),
            login: .init(.plain, user: "me", password: .variable("P"))
        )
        let (project, _) = try Self.project(
            ClusterSurvey(clusterID: "c", isKRaft: true, brokers: [broker], access: access)
        )
        #expect(project.files[0].text.contains("  sasl: { mechanism: PLAIN, user: me, password: \"${P}\" }\n\(line)\n"))
    }
}
