// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// A ZooKeeper member that was wiped and has started once has a snapshot, but is not a copy of the data.
    @Suite(.lab) struct EmptyMemberTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        private var options: [String] { ["--config", self.lab.configuration] }

        private var recovery: [String] {
            let parameters = [
                "--param", "stop_brokers=never", "--param", "backup_folder=\(self.lab.directory)/backups",
            ]
            return ["run", "builtin:zookeeper_quorum_loss"] + parameters + self.options
        }

        // Both accidents are one story, because each further lab costs three more JVMs.
        @Test func `the recovery starts nothing without the newest copy, and then rebuilds from it`() async throws {
            // zk1 misses the last write.
            try await self.lab.service("zookeeper", "stop", on: ["zk1"])
            try await self.lab.probe(["zk2", "zk3"]) { results in
                let isServing = results.allSatisfy { $0["serving"] as? Bool == true }
                return isServing && results.contains { $0["mode"] as? String == "leader" }
            }
            let written = try await self.lab.zooKeeperShell(on: "zk3", "create /newest")
            try #require(written.contains("Created /newest"), "\(written)")

            try await self.expectNoStartWhileUnreadable()
            try await self.expectRebuild()
        }

        /// Hides the only disk with the last write, while the stale zk1 and the empty zk2 could form a quorum.
        private func expectNoStartWhileUnreadable() async throws {
            try await self.wipeAndStartOnce(["zk2"])
            let (mounted, unmounted) = (self.lab.path("data", on: "zk3"), self.lab.path("unmounted", on: "zk3"))
            try FileManager.default.moveItem(atPath: mounted, toPath: unmounted)
            try await self.lab.service("zookeeper", "start", on: ["zk2"])
            try await self.lab.probe(["zk2"]) { $0[0]["answered"] as? Bool == true }

            let ledger = self.lab.ledger
            let refused = try await Selfheal.run(self.recovery)
            #expect(refused.status != 0 && "\(refused)".contains("No action taken"), "\(refused)")
            try #require(self.lab.ledger == ledger, "\(refused)")
            try FileManager.default.moveItem(atPath: unmounted, toPath: mounted)
        }

        /// Leaves zk3 with the only copy, beside a majority that has only the files of a first start.
        private func expectRebuild() async throws {
            try await self.wipeAndStartOnce(["zk1", "zk2"])
            let ledger = self.lab.ledger
            let engine = try Running(self.recovery)
            try await engine.says("selfheal approve ")
            #expect(self.lab.ledger == ledger)
            let run = String(try #require(engine.complaint.firstMatch(of: /selfheal approve (\S+)/)).1)
            for person in ["dana", "lin"] {
                let vote = try await Selfheal.run(["approve", run, "allow_rebuild", "--as", person] + self.options)
                try #require(vote.status == 0, "\(vote)")
            }
            let end = try await engine.end()
            try #require(end.status == 0, "\(end)")
            let commands = Array(self.lab.ledger.dropFirst(ledger.count))
            #expect(commands.first == "zk3 zookeeper start" && commands.count == 3, "\(commands)")
            let tree = try await self.lab.zooKeeperShell(on: "zk1", "ls /")
            #expect(tree.contains("brokers") && tree.contains("newest"), "\(tree)")
        }

        private func wipeAndStartOnce(_ hosts: [String]) async throws {
            let members = hosts.flatMap { ["--member", $0] }
            let fault = try await Selfheal.run(
                ["lab", "break", "wiped-and-started", "--folder", self.lab.directory] + members
            )
            try #require(fault.status == 0, "\(fault)")
            for host in hosts {
                let snapshot = self.lab.path("data/version-2/snapshot.0", on: host)
                try #require(FileManager.default.fileExists(atPath: snapshot))
            }
        }
    }
}
