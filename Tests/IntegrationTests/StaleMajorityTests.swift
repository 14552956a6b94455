// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Two ZooKeeper members return with older disks, and the disk of the third cannot be read.
    @Suite(.lab) struct StaleMajorityTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        @Test func `a later run asks, because the daemon has stored what was committed`() async throws {
            let (files, stale) = (FileManager.default, ["zk2", "zk3"])
            for host in stale {
                try files.copyItem(atPath: self.lab.path("data", on: host), toPath: self.lab.path("older", on: host))
            }
            let written = try await self.lab.zooKeeperShell(on: "zk1", "create /newest")
            try #require(written.contains("Created /newest"), "\(written)")
            let changes = ["monitoring: { ": "monitoring: { monitors: [kafka_cluster], "]
            let options = ["--config", try self.lab.configuration("assessed", replacing: changes)]
            let daemon = try Running(["serve", "builtin:zookeeper_quorum_loss"] + options)
            try await waitUntil("the stored position") { try await self.hasStoredPosition() }
            daemon.signal(SIGTERM)
            _ = try await daemon.end()

            try await self.lab.service("zookeeper", "stop", on: ["zk1"] + stale)
            for host in ["zk1"] + stale {
                try files.moveItem(atPath: self.lab.path("data", on: host), toPath: self.lab.path("newer", on: host))
            }
            for host in stale {
                try files.moveItem(atPath: self.lab.path("older", on: host), toPath: self.lab.path("data", on: host))
            }
            let ledger = self.lab.ledger
            let engine = try Running(["run", "builtin:zookeeper_quorum_loss"] + options)
            try await engine.says("selfheal approve ")
            let question = engine.complaint.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(question.contains("the quorum had committed zxid") && question.contains("may still be on zk1"))
            let run = String(try #require(question.firstMatch(of: /selfheal approve (\S+)/)).1)
            try #require(try await Selfheal.run(["deny", run, "allow_election", "--as", "dana"] + options).status == 0)
            #expect(try await engine.end().status != 0 && self.lab.ledger == ledger)
        }

        private func hasStoredPosition() async throws -> Bool {
            let query = "SELECT value FROM setting WHERE key LIKE 'quorum/%'"
            let script =
                "import sqlite3, sys; print(sqlite3.connect(sys.argv[1], uri=True).execute(sys.argv[2]).fetchall())"
            let words = [
                "python3", "-c", script, "file:\(self.lab.directory)/store-assessed/selfheal.db?mode=ro", query,
            ]
            return try await Running(words, program: "/usr/bin/env").end().output.contains("zxid")
        }
    }
}
