// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// `selfheal init --kafka`, against stand-in and scripted brokers.
    @Suite struct KafkaInitTests {
        private let project: Project

        init() throws {
            self.project = try Project([:])
        }

        private func initialize(_ words: String...) async throws -> Selfheal.Outcome {
            try await Selfheal.run(["init", self.project.directory] + words)
        }

        private func text(_ name: String) throws -> String {
            try String(contentsOfFile: "\(self.project.directory)/\(name)", encoding: .utf8)
        }

        private func expectValid() async throws {
            let check = try await self.project.run("config", "check")
            #expect(check.status == 0, "\(check)")
        }

        @Test func `a KRaft lab becomes a valid project whose nodes answer`() async throws {
            let lab = SharedLab(directory: "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))")
            let up = try await Selfheal.run(["lab", "up", "--mode", "kraft", "--folder", lab.directory])
            try #require(up.status == 0, "\(up)")
            var failure: (any Error)?
            do {
                let known = try String(contentsOfFile: lab.configuration, encoding: .utf8)
                let first = try #require(known.firstMatch(of: /name: kafka1, host: ([0-9.]+), port: (\d+)/))
                let made = try await self.initialize("--kafka", "\(first.1):\(first.2)")
                #expect(
                    made.status == 0 && made.complaint.contains("found: KRaft, 3 brokers, 3 controllers"),
                    "\(made)"
                )
                #expect(
                    !made.complaint.contains("could not be read") && made.complaint.contains("scan-keys"),
                    "\(made)"
                )
                let probe = try await self.project.run(
                    "probe",
                    "kafka",
                    "role:kafka_broker",
                    "role:kraft_controller",
                    "--format",
                    "json"
                )
                #expect(
                    probe.output.filter { $0 != " " }.components(separatedBy: #""serving":true"#).count == 7,
                    "\(probe)"
                )
            } catch {
                failure = error
            }
            _ = try await Selfheal.run(["lab", "down", "--folder", lab.directory])
            try failure.map { throw $0 }
            let cluster = try self.text("kafka.yaml")
            #expect(
                cluster.contains("log_dirs: \"\(lab.directory)/")
                    && cluster.contains("metadata_dir: \"\(lab.directory)/")
            )
            #expect(
                cluster.contains("builtin:kraft_quorum_loss") && !cluster.contains("zookeeper")
                    && !cluster.contains("connect")
            )
            try await self.expectValid()

            let own =
                "{ name: disk, roles: [kafka_broker], kafka_storage: {}, symptoms: { disk_ful: result.used_percent > 90 } }"
            let misspelled = cluster.replacing("[kafka_cluster]", with: "[kafka_cluster, \(own)]")
            _ = try Selfheal.write(misspelled, "kafka.yaml", in: self.project.directory)
            let check = try await self.project.run("config", "check")
            #expect("\(check)".contains("the symptom 'disk_full', but the monitors report 'disk_ful'"), "\(check)")
        }

        @Test func `members and the chroot come from the brokers, and directories from conf`() async throws {
            let conf =
                "clientPort=1\ndataDir=/zk/version-2\ndataLogDir=/zk/version-2\nserverId=5\nserver.5=a:1:2\nserver.6=b:1:2\n"
            let members = try [conf, "conf is not executed because it is not in the whitelist.\n"].map { answer in
                try ScriptedServer { connection, _ in
                    if connection.bytes(4) != nil { connection.send(answer) }
                }
            }
            defer { for member in members { member.stop() } }
            let (closed, worker) = (try ClosedPort(), try ClosedPort())
            let servers = (members.map(\.port) + [closed.port]).map { "127.0.0.1:\($0)" }.joined(separator: ",")
            var scene = ScriptedCluster(alive: [1, 2], controller: 1)
            scene.topics["orders"] = [.init(leader: 1, replicas: [1, 2, 3], inSync: [1, 2])]
            for id in scene.alive {
                scene.serverSettings[id] = ["zookeeper.connect": "\(servers)/kafka", "log.dirs": "/a, /b"]
            }
            let stage = try ScriptedBroker(scene, brokers: [1, 2])
            defer { stage.stop() }
            let made = try await self.initialize(
                "--kafka",
                "127.0.0.1:\(stage.port(2))",
                "--connect",
                "127.0.0.1:\(worker.port)"
            )
            withExtendedLifetime((closed, worker)) {}
            try #require(made.status == 0, "\(made)")
            let (site, cluster) = (try self.text("selfheal.yaml"), try self.text("kafka.yaml"))
            for part in [
                "zookeeper_chroot: \"/kafka\"", "port: \(members[0].port), id: 5, data_dir: \"/zk\" }",
                "id: 1, rack: r1, labels: { log_dirs: \"/a,/b\" }",
                "port: \(worker.port), roles: [kafka_connect]", "builtin:zookeeper_quorum_loss",
                "builtin:restart_connect_tasks",
            ] {
                #expect(cluster.contains(part), "\(part) in \(cluster)")
            }
            for gap in ["the address of broker 3", "the id and the directories of zk2: 'conf' is not in"] {
                #expect(made.complaint.contains("  - \(gap)") && cluster.contains("# - \(gap)"), "\(made)")
            }
            #expect(made.complaint.contains("canary: off: broker 3 is down"), "\(made)")
            #expect(made.complaint.contains("  - data_dir of zk2, zk3") && site.contains("# - data_dir of zk2, zk3"))
            try await self.expectValid()
        }

        @Test func `a dynamic quorum comes from DescribeQuorum, and a second run changes nothing`() async throws {
            var scene = ScriptedCluster(alive: [1], controller: 1)
            scene.voters = [(1, 0)]
            let stage = try ScriptedBroker(scene, brokers: [1])
            defer { stage.stop() }
            let made = try await self.initialize("--kafka", "127.0.0.1:\(stage.port(1))")
            #expect(
                made.complaint.contains("combined mode") && made.complaint.contains("log.dirs of kafka1"),
                "\(made)"
            )
            let cluster = try self.text("kafka.yaml")
            #expect(cluster.contains("controller_port: 9093, id: 1") && !cluster.contains("quorum_loss"))
            try await self.expectValid()

            try FileManager.default.removeItem(atPath: "\(self.project.directory)/selfheal.yaml")
            let again = try await self.initialize("--kafka", "127.0.0.1:\(stage.port(1))")
            #expect(again.status == 1 && again.complaint.contains("kafka.yaml"), "\(again)")
            #expect(try FileManager.default.contentsOfDirectory(atPath: self.project.directory) == ["kafka.yaml"])
        }

        @Test(arguments: [
            ([], Int32(1), "connection refused"), (["--connect", "worker"], 2, "HOST:PORT"),
            (["--ssh-user", "me"], 2, "--ssh-key"),
            (["--ssh-user", "me", "--ssh-key", "key", "--ssh-port", "0"], 2, "1 to 65535"),
            (["--ssh-user", "me", "--ssh-key", "key", "--sudo-password-env", "p@ss"], 2, "not its value"),
            (["--sasl", "GSSAPI"], 2, "must be one of"), (["--sasl", "PLAIN", "--user", "me"], 2, "--password-env"),
            (["--sasl", "PLAIN", "--user", "me", "--password-env", "p@ss"], 2, "not its value"),
            (["--sasl", "PLAIN", "--user", "me", "--password-env", "NOT_SET_HERE"], 1, "'NOT_SET_HERE' is not set"),
        ])
        func `nothing is written without a readable cluster`(
            options: [String],
            status: Int32,
            reason: String
        ) async throws {
            let closed = try ClosedPort()
            defer { withExtendedLifetime(closed) {} }
            let made = try await Selfheal.run(
                ["init", self.project.directory, "--kafka", "127.0.0.1:\(closed.port)"] + options
            )
            #expect(made.status == status && made.complaint.contains(reason), "\(made)")
            #expect(!FileManager.default.fileExists(atPath: self.project.directory))
        }
    }
}
