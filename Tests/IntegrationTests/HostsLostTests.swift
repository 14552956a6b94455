// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// The hosts of zk2 and zk3 fail, the quorum is restored without them, and they return.
    @Suite struct HostsLostTests {
        private static let recovery = "runbooks/zookeeper_hosts_lost.yaml"
        private static let fence = "runbooks/zookeeper_fence_retired.yaml"
        private static let lost = ["zk2", "zk3"]

        @Test func `replacement hosts take over across engine crashes, and both old members stay out`() async throws {
            try await self.withLab(members: 5) { lab in
                // Turn the lab into an ensemble of three and two spare hosts.
                let (old, new) = (["zk1", "zk2", "zk3"], ["zk1", "zk4", "zk5"])
                try await lab.service("zookeeper", "stop", on: old + ["zk4", "zk5"])
                for host in old {
                    try lab.edit("etc/zoo.cfg", on: host) { $0.replacing(/server\.[45]=.*\n/, with: "") }
                }
                for host in ["zk4", "zk5"] {
                    try FileManager.default.removeItem(atPath: lab.path("data/version-2", on: host))
                    try lab.edit("services/zookeeper", on: host) {
                        $0.replacing("'-cp'", with: "-Dzookeeper.db.autocreate=false -cp")
                    }
                }
                // The survivor misses the last write, and is one epoch behind.
                try await lab.service("zookeeper", "start", on: Self.lost)
                try await lab.waitUntilServing(Self.lost)
                try await lab.zooKeeperShell(on: "zk2", "create /missed-by-the-survivor")

                let configuration = try self.configuration(of: lab, members: new, retired: Self.lost)
                let early = try await Selfheal.run("run", Self.recovery, "--config", configuration)
                #expect(early.status == 1 && "\(early)".contains("a retired host answers (zk2, zk3)"), "\(early)")

                try await self.cut(Self.lost, in: lab)
                try await lab.service("zookeeper", "start", on: ["zk1"])
                let ledger = lab.ledger.count
                var (engine, run) = try await self.approvedRecovery(in: lab, configuration)
                let steps = [
                    "Stop the survivors", "Back up each survivor", "Write the new membership",
                    "Start the member with the newest data", "Start as many members",
                ]
                for step in steps {
                    try await engine.says("▶ \(step)")
                    engine.signal(SIGKILL)
                    _ = try await engine.end()
                    engine = try Running(["resume", run, "--config", configuration])
                }
                let end = try await engine.end()
                try #require(end.status == 0, "\(end)")
                #expect(
                    lab.ledger.dropFirst(ledger) == [
                        "zk1 zookeeper stop", "zk1 zookeeper start", "zk4 zookeeper start", "zk5 zookeeper start",
                    ]
                )
                let backup = "\(lab.directory)/backups/zk1-\(run)"
                #expect(try String(contentsOfFile: "\(backup)/zoo.cfg", encoding: .utf8).contains("server.2="))
                #expect(try String(contentsOfFile: "\(backup)/SHA256SUMS", encoding: .utf8).contains("/snapshot."))

                // The old members are a majority of the old ensemble, and elect a leader.
                try await self.reconnect(Self.lost, in: lab)
                let stale = try await lab.waitUntilServing(Self.lost)
                let oldTree = try await lab.zooKeeperShell(on: "zk2", "create /written-to-old", "ls /")
                let newTree = try await lab.zooKeeperShell(on: "zk5", "create /written-to-new", "ls /")
                #expect(oldTree.contains("missed-by-the-survivor, written-to-old, zookeeper]"), "\(oldTree)")
                #expect(newTree.contains("brokers") && newTree.contains("written-to-new, zookeeper]"), "\(newTree)")
                #expect(!newTree.contains("missed-by") && !newTree.contains("written-to-old"), "\(newTree)")
                let current = try await lab.waitUntilServing(new, configuration: configuration)
                #expect(current[0]["mode"] as? String == "leader")
                #expect(try #require(current[0]["epoch"] as? Int) > #require(stale[1]["epoch"] as? Int) + 900)

                try await self.expectFence(of: Self.lost, in: lab, configuration)
                try await lab.waitUntilServing(new, configuration: configuration)
            }
        }

        @Test func `the survivor becomes a smaller ensemble, and one old member stays out`() async throws {
            try await self.withLab(members: 3) { lab in
                // The configuration alone does not allow fencing: these hosts are still part of the quorum.
                let configuration = try self.configuration(of: lab, members: ["zk1"], retired: Self.lost)
                let early = try await Selfheal.run("run", Self.fence, "--config", configuration)
                #expect(early.status == 1 && "\(early)".contains("still lists a retired host"), "\(early)")

                try await self.cut(["zk3"], in: lab)
                try await lab.service("zookeeper", "stop", on: ["zk1", "zk2"])
                let minority = try self.configuration(of: lab, members: ["zk1", "zk2"], retired: ["zk3"])
                let needless = try await Selfheal.run("run", Self.recovery, "--config", minority)
                #expect(needless.status == 1 && "\(needless)".contains("2 of 3 old voters survive"), "\(needless)")

                try await lab.service("zookeeper", "start", on: ["zk2"])
                try await lab.probe(["zk2"]) { $0[0]["answered"] as? Bool == true }
                try await self.cut(["zk2"], in: lab)
                let oldPort = ["--param", "election_port=3888", "--config", configuration]
                let open = try await Selfheal.run(["run", Self.recovery] + oldPort)
                #expect(open.status == 1 && "\(open)".contains("the old ensemble uses port"), "\(open)")

                let end = try await self.approvedRecovery(in: lab, configuration).engine.end()
                try #require(end.status == 0, "\(end)")

                // The old member tries the old election port, on which nothing listens.
                try await self.reconnect(["zk2"], in: lab)
                try await lab.probe(["zk2"]) { results in
                    let log = (try? lab.read("log/server.log", on: "zk2")) ?? ""
                    return log.contains("Cannot open channel to 1") && results[0]["serving"] as? Bool == false
                }
                let tree = try await lab.zooKeeperShell(on: "zk1", "create /written-to-new", "ls /")
                #expect(tree.contains("brokers") && tree.contains("written-to-new, zookeeper]"), "\(tree)")
                let answers = try await lab.probe(["zk2"]) { $0[0]["serving"] as? Bool != nil }
                #expect(answers[0]["serving"] as? Bool == false)

                try await self.expectFence(of: ["zk2"], in: lab, configuration)
                let loss = try await Selfheal.run(
                    "run",
                    "runbooks/zookeeper_quorum_loss.yaml",
                    "--config",
                    configuration
                )
                #expect(loss.status == 0 && "\(loss)".contains("the ensemble has its quorum"), "\(loss)")
            }
        }

        // MARK: Steps

        private func withLab(members: Int, _ body: (SharedLab) async throws -> Void) async throws {
            let lab = SharedLab(directory: "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))")
            let up = try await Selfheal.run(
                "lab",
                "up",
                "--folder",
                lab.directory,
                "--members",
                "\(members)",
                "--brokers",
                "0"
            )
            try #require(up.status == 0, "\(up)")
            do {
                try await body(lab)
            } catch {
                Issue.record(error)
            }
            let down = try await Selfheal.run("lab", "down", "--folder", lab.directory)
            #expect(down.status == 0, "\(down)")
        }

        /// Edits the configuration as the runbook's page describes.
        private func configuration(of lab: SharedLab, members: [String], retired: [String]) throws -> String {
            func entry(_ host: String, _ keys: String) throws -> String {
                try lab.entry(of: host).replacing(#/ id: \d+,/#, with: "")
                    .replacing("name: \(host),", with: "name: \(host), id: \(host.dropFirst(2)), \(keys),")
            }
            let all = (members + retired).sorted()
            let lines =
                try members.map { try entry($0, "labels: { zookeeper_config: \(lab.path("etc/zoo.cfg", on: $0)) }") }
                + ["  nodes:"] + retired.map { try entry($0, "roles: [retired_zookeeper]") }
            return try lab.configuration(
                members.joined(separator: "-"),
                replacing: [all.map(lab.entry).joined(separator: "\n"): lines.joined(separator: "\n")]
            )
        }

        private func cut(_ hosts: [String], in lab: SharedLab) async throws {
            let cut = try await Selfheal.run(
                ["lab", "break", "cut", "--folder", lab.directory] + hosts.flatMap { ["--member", $0] }
            )
            try #require(cut.status == 0, "\(cut)")
        }

        /// Ends the cut, and restarts ZooKeeper as a reboot would.
        ///
        /// `lab heal` would wait for the old ensemble.
        private func reconnect(_ hosts: [String], in lab: SharedLab) async throws {
            try await lab.service("zookeeper", "stop", on: hosts)
            try await lab.service("sshd", "restart", on: hosts)
            for host in hosts {
                try lab.edit("log/server.log", on: host) { _ in "" }
            }
            try await lab.service("zookeeper", "start", on: hosts)
        }

        private func approvedRecovery(
            in lab: SharedLab,
            _ configuration: String
        ) async throws -> (engine: Running, run: String) {
            let options = ["--param", "backup_folder=\(lab.directory)/backups", "--config", configuration]
            let engine = try Running(["run", Self.recovery] + options)
            try await engine.says("selfheal approve ")
            let run = String(try #require(engine.complaint.firstMatch(of: /selfheal approve (\S+)/)).1)
            for person in ["dana", "lin"] {
                let vote = try await Selfheal.run(
                    "approve",
                    run,
                    "confirm_loss",
                    "--as",
                    person,
                    "--config",
                    configuration
                )
                try #require(vote.status == 0, "\(vote)")
            }
            return (engine, run)
        }

        /// Fences the hosts, and checks that ZooKeeper is stopped there and exits when it is started again.
        private func expectFence(of hosts: [String], in lab: SharedLab, _ configuration: String) async throws {
            let fence = try await Selfheal.run("run", Self.fence, "--config", configuration)
            try #require(fence.status == 0, "\(fence)")
            #expect(try await lab.probe(hosts).allSatisfy { $0["answered"] as? Bool == false })
            try await lab.service("zookeeper", "start", on: hosts)
            for host in hosts {
                try await lab.probe([host]) { _ in
                    (try? lab.read("log/server.log", on: host))?.contains("myid file is missing") == true
                }
                #expect(FileManager.default.fileExists(atPath: lab.path("data/version-2/currentEpoch", on: host)))
            }
        }
    }
}
