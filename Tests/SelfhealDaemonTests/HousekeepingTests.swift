// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import ServerFixtures
import Testing

@testable import SelfhealDaemon

/// Tests the daemon's background work: probing with several monitors, and pruning old runs.
@Suite(.serialized) struct HousekeepingTests {
    /// Returns a run that ended in 1970, or one that never ended.
    private static func run(_ id: String, hasEnded: Bool) -> RunRow {
        RunRow(
            summary: RunSummary(
                id: id,
                runbook: "old",
                title: "Old",
                planDigest: "sha256:00",
                requestedBy: "ada",
                createdAt: 1_000,
                parameters: "{}",
                locks: [],
                state: hasEnded ? "ended" : "stopped",
                outcome: hasEnded ? "succeeded" : nil,
                updatedAt: 1_000
            ),
            plan: Array("{}".utf8),
            source: "runbook: old\n"
        )
    }

    @Test func `old runs are pruned at startup, and that is logged`() async throws {
        let directory = try Service.directory()
        let store = try SQLiteStore.open(directory: "\(directory)/store", mode: .engine)
        for number in 1...3 {
            try await store.createRun(Self.run("old-\(number)", hasEnded: number != 2))
        }
        await store.close()
        let service = try await Service(directory, watch: "\nretention: { age: 7d }")
        #expect(try await service.logs("forgotten") == "pruned 2 runs according to 'retention': older than 7d")
        try await service.stop()
        let left = try SQLiteStore.open(directory: "\(directory)/store", mode: .readOnly)
        #expect(try await left.runs(.latest(10)).map(\.id) == ["old-2"])
        await left.close()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `an invalid change is logged once`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        service.change { throw Service.EventNotLogged(description: "it is wrong") }
        #expect(try await service.logs("configuration_kept").contains("run 'selfheal config check'"))
        _ = try await service.logs("notice")
        service.change { (try Service.configuration(directory), [try Service.runbook(directory)]) }
        _ = try await service.logs("configuration")
        let lines = service.lines.filter { $0.message.contains("the previous one stays in use") }
        #expect(lines.map(\.event) == ["configuration_kept", "notice"])
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `every monitor probes, and the one that reports down is named`() async throws {
        let server = try ScriptedServer { connection, _ in
            guard connection.request() != nil else {
                return
            }
            connection.answer("503 Busy", body: "lag")
        }
        defer { server.stop() }
        let directory = try Service.directory()
        let service = try await Service(directory)
        service.change {
            var configuration = try Service.configuration(directory)
            configuration.inventory.nodes[0].ports = ["broker": Int(server.port)]
            configuration.inventory.nodes[0].monitors = [
                NodeMonitor(name: "socket", probe: .tcp(port: "broker")),
                NodeMonitor(
                    name: "page",
                    probe: .http(HTTPProbeSpec(url: nil, port: "broker", path: nil)),
                    every: .seconds(2),
                    timeout: .seconds(1)
                ),
            ]
            return (configuration, [try Service.runbook(directory)])
        }
        // The node was refused before and is now down for another reason. The metrics cover both monitors.
        let metrics = try await Service.wait("has looked both ways") {
            let text = try await RawClient.get(port: service.port, "/metrics").text
            let isAnswered = ["socket", "page"].allSatisfy { method in
                text.contains("method=\"\(method)\",le=\"+Inf\"} ")
                    && !text.contains("method=\"\(method)\",le=\"+Inf\"} 0")
            }
            return isAnswered ? text : nil
        }
        #expect(metrics.contains("kafka_healing_active_monitors 2"))
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }
}
