// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// The registrations of stand-in brokers in real ZooKeeper.
    @Suite(.lab) struct KafkaMembershipTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        @Test func `a broker without a registration is cut off, and a missing list is only a note`() async throws {
            let healthy = try await self.assess()
            #expect(healthy == ["member", "member", "member"])

            try await self.lab.zooKeeperShell(on: "zk1", "delete /brokers/ids/2")
            let partitioned = try await self.assess()
            #expect(partitioned == ["member", "no member cut_off", "member"])

            try await self.lab.zooKeeperShell(on: "zk1", "deleteall /brokers/ids")
            let unlisted = try await self.assess()
            #expect(unlisted == ["unknown", "unknown", "unknown"])

            let step = "  - { id: look, probe: { targets: brokers, tcp: { port: broker } } }"
            let runbook = try self.lab.runbook("look", step)
            let changes = [
                "monitoring: { ": "monitoring: { monitors: [kafka_cluster], ",
                "watch: { ": "watch: { manual: [\"\(runbook)\"], ",
            ]
            let configuration = try self.lab.configuration("assessed", replacing: changes)
            let doctor = try await Selfheal.run(["doctor", "--format", "json", "--config", configuration])
            let note = "kafka1, kafka2, kafka3 is not watched, because ZooKeeper has no znode /brokers/ids"
            #expect(doctor.output.contains(note), "\(doctor)")
        }

        /// Returns the membership of each broker, followed by its finding and its repair if it has them.
        private func assess() async throws -> [String] {
            let words = ["probe", "kafka", "kafka1", "kafka2", "kafka3", "--ask", "assessment", "--timeout", "1m"]
            let probe = try await Selfheal.run(words + ["--format", "json", "--config", self.lab.configuration])
            let results = try #require(
                try JSONSerialization.jsonObject(with: Data(probe.output.utf8)) as? [[String: Any]],
                "\(probe)"
            )
            return results.map { (facts: [String: Any]) -> String in
                let isMember = facts["member"] as? Bool
                let membership: String = isMember.map { $0 ? "member" : "no member" } ?? "unknown"
                let others: [String] = ["finding", "repair"].compactMap { facts[$0] as? String }
                return ([membership] + others).filter { !$0.isEmpty }.joined(separator: " ")
            }
        }
    }
}
