// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// Scripted brokers lose committed records while the daemon is stopped.
@Suite struct LostRecordsTests {
    @Test func `the next daemon pages with the lost range, and an operator closes the problem`() async throws {
        var scene = ScriptedCluster(alive: [1, 2, 3], controller: 1)
        scene.topics["orders"] = [.init(leader: 1, replicas: [1, 2, 3])]
        scene.topics["orders"]?[0].end = 100
        let brokers = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { brokers.stop() }
        let ids: [Int32] = [1, 2, 3]
        for id in ids { brokers.offer(id, KafkaResponses.offered.merging([23: 3...3]) { $1 }) }
        let nodes = ids.map { "{ name: b\($0), host: 127.0.0.1, port: \(brokers.port($0)), id: \($0) }" }
        let project = try Project([
            "selfheal.yaml": """
            cluster: { name: shop, kafka_brokers: [\(nodes.joined(separator: ", "))] }
            store: { folder: store }
            monitoring: { interval: 1s, monitors: [kafka_cluster] }
            notifications: { channels: { pager: { kind: file, path: pages.log, min_severity: critical } } }
            watch: { channels: [pager] }
            """,
            "ending.yaml": """
            runbook: ending
            targets: { brokers: { role: kafka_broker } }
            steps:
              - { id: look, probe: { targets: brokers, kafka: { ask: [assessment] } }, timeout: 1m }
              - finish: { outcome: succeeded, message: "${{ kafka_summary(steps.look.results).faults }}" }
            """,
        ])
        let first = try Running(project.arguments(["serve"]))
        defer { first.signal(SIGKILL) }
        try await waitUntil("the stored position") { try await Self.storedPositions(of: project).contains("[4,0,100]") }
        first.signal(SIGTERM)
        _ = try await first.end()
        #expect(!FileManager.default.fileExists(atPath: "\(project.directory)/pages.log"))

        // Broker 2 says that epoch 4 ends at offset 35 of its log.
        let reply: [UInt8] =
            [0, 0, 0, 0, 0, 0, 0, 1, 0, 6] + Array("orders".utf8)
            + [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 35]
        brokers.trouble(2, 23, .body(reply))
        brokers.change {
            $0.topics["orders"]?[0].leader = 2
            $0.topics["orders"]?[0].leaderEpoch = 6
            $0.topics["orders"]?[0].end = 120
        }
        let second = try Running(project.arguments(["serve"]))
        defer { second.signal(SIGKILL) }
        try await waitUntil("the page") {
            (try? String(contentsOfFile: "\(project.directory)/pages.log", encoding: .utf8))?
                .contains("shop has lost records that Kafka had committed: the offsets 35 to 99 of orders-0.") == true
        }
        let ending = try await project.run("run", "ending.yaml")
        #expect("\(ending)".contains("Committed records are lost"), "\(ending)")
        let status = try await project.run("status").output
        let id = String(try #require(status.firstMatch(of: /selfheal close (\w+)/), "\(status)").1)
        #expect(try await project.run("close", id).status == 0)
    }

    private static func storedPositions(of project: Project) async throws -> String {
        let script =
            "import sqlite3, sys; print(sqlite3.connect(sys.argv[1], uri=True).execute(sys.argv[2]).fetchall())"
        let (store, query) = ("file:\(project.directory)/store/selfheal.db?mode=ro", "SELECT value FROM setting")
        return try await Running(["python3", "-c", script, store, query], program: "/usr/bin/env").end().output
    }
}
