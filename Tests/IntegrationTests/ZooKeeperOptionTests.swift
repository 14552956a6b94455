// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Ensembles with a chroot, and with `leaderServes=no`.
    @Suite(.lab) struct ZooKeeperOptionTests {
        private static let members = ["zk1", "zk2", "zk3"]
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        @Test func `the cluster id is read under the chroot, and a missing one names the fix`() async throws {
            let options = ["--config", self.lab.configuration, "--set", "cluster.id=under-kafka"]
            let probe = ["probe", "zookeeper", "zk1", "--ask", "cluster_id"] + options
            let other = try await Selfheal.run(["doctor"] + options)
            #expect(other.status == 1 && other.output.contains("under-kafka"), "\(other)")

            try await self.lab.zooKeeperShell(
                on: "zk1",
                "create /kafka",
                "create /kafka/cluster",
                #"create /kafka/cluster/id {"version":"1","id":"under-kafka"}"#
            )
            let chroot = ["--set", "cluster.zookeeper_chroot=/kafka/"]
            let found = try await Selfheal.run(probe + chroot)
            #expect(found.output.contains("under-kafka") && !found.output.contains("problem"), "\(found)")
            let healthy = try await Selfheal.run(["doctor"] + options + chroot)
            #expect(healthy.status == 0, "\(healthy)")

            let wrong = ["--set", "cluster.zookeeper_chroot=/other"]
            for words in [probe, ["doctor", "--format", "json"] + options] {
                let missing = try await Selfheal.run(words + wrong)
                #expect(missing.output.contains("/other/cluster/id does not exist, but /cluster/id does"), "\(missing)")
                #expect(missing.output.contains("remove cluster.zookeeper_chroot"), "\(missing)")
                #expect(missing.status == (words == probe ? 0 : 1), "\(missing)")
            }
            let relative = try await Selfheal.run(probe + ["--set", "cluster.zookeeper_chroot=kafka"])
            #expect(relative.status == 1 && relative.complaint.contains("zookeeper.connect"), "\(relative)")
        }

        @Test func `a leader that serves no clients is up for monitors, runbooks and the quorum margin`() async throws {
            for member in Self.members {
                try self.lab.edit("etc/zoo.cfg", on: member) { $0 + "leaderServes=no\n" }
            }
            try await self.lab.service("zookeeper", "restart", on: Self.members)
            let results = try await self.lab.waitUntilServing(Self.members)
            let leader = try #require(results.first { $0["mode"] as? String == "leader" }?["target"] as? String)
            let options = ["--config", self.lab.configuration]
            let monitors = try await Selfheal.run(["probe", "monitors", "role:zookeeper"] + options)
            #expect(monitors.status == 0, "\(monitors)")

            // The margin allows this stop only if it counts the leader.
            let follower = try #require(Self.members.first { $0 != leader })
            let stop = try self.lab.runbook(
                "stop_one",
                """
                  - id: stop
                    run: { targets: "ensemble.filter(n, n.name == parameters.node)", service: zookeeper, do: stop }
                """,
                head: "parameters: { node: { type: string } }"
            )
            let first = try await Selfheal.run(["run", stop, "--param", "node=\(follower)"] + options)
            #expect(first.status == 0, "\(first)")
            let second = try await Selfheal.run(["run", stop, "--param", "node=\(leader)"] + options)
            #expect(second.complaint.contains("without \(leader) there would be no quorum"), "\(second)")

            let loss = try await Selfheal.run(["run", "runbooks/zookeeper_quorum_loss.yaml"] + options)
            #expect(loss.status == 0 && "\(loss)".contains("the ensemble has its quorum"), "\(loss)")

            try await self.lab.service("zookeeper", "start", on: [follower])
            try await self.lab.waitUntilServing(Self.members)
            try await self.lab.service("zookeeper", "stop", on: Self.members.filter { $0 != leader })
            let healed = try await Selfheal.run(["run", "runbooks/zookeeper_quorum_loss.yaml"] + options)
            #expect(healed.status == 0 && "\(healed)".contains("Check for one leader"), "\(healed)")
        }
    }
}
