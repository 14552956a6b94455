// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The hints about an incomplete configuration work when they are followed.
@Suite struct MissingSectionTests {
    private static let cluster = """
        cluster: { kafka_brokers: [{ name: k1, host: localhost }], zookeeper_nodes: [{ name: zk1, host: localhost }] }

        """

    @Test(arguments: ["check", "serve"])
    func `one pasted block completes a first configuration`(command: String) async throws {
        let text = Self.cluster + "recovery: { actions: [restart_service] }\n"
        let project = try Project(["selfheal.yaml": text])
        let first = try await command == "check" ? project.run("config", "check") : project.run("serve")
        let shown = command == "check" ? first.output : first.complaint
        let start = try #require(shown.firstRange(of: "# Add this"), "\(first)").lowerBound
        let second = try await Project(["selfheal.yaml": text + shown[start...]]).run("config", "check")
        #expect(first.status != 0 && second.status == 0, "\(second)")
    }

    @Test(arguments: ["cascade_failure_detection: { enabled: true }", "zookeeper: { quorum_loss_detection: true }"])
    func `the hint about a runbook names one that exists`(section: String) async throws {
        let text = Self.cluster + "recovery: { \(section) }\n"
        let first = try await Project(["selfheal.yaml": text]).run("config", "check")
        let hint = try #require(first.output.firstMatch(of: /add '(watch: .*)'/), "\(first)").output.1
        let second = try await Project(["selfheal.yaml": text + hint]).run("config", "check")
        #expect(second.output.contains("# Add this") && !second.output.contains("cannot be read"), "\(second)")
    }
}
