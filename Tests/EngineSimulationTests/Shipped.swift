// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import RunbookYAML
import Testing

@testable import RunSimulator

/// The shipped runbooks, each with a shipped scenario.
enum Shipped {
    static let stages = [
        "broker_disk_full": "disk_full_reserve", "cascade_failure": "cascade",
        "consumer_lag": "consumers_stuck", "kraft_quorum_loss": "controllers_down",
        "restart_service": "member_down",
        "rolling_restart_kafka": "roll_brokers", "rolling_restart_zookeeper": "roll",
        "under_replicated_partitions": "broker_lags", "zookeeper_member_lost": "member_wiped",
        "zookeeper_quorum_loss": "quorum_data_lost", "zookeeper_hosts_lost": "hosts_lost",
        "zookeeper_fence_retired": "retired_hosts_return",
    ]

    /// All runbook names, or those in `SELFHEAL_RUNBOOKS=restart_service,consumer_lag` to split a long sweep.
    static var names: [String] {
        let wanted = ProcessInfo.processInfo.environment["SELFHEAL_RUNBOOKS"]?.split(separator: ",").map(String.init)
        return self.stages.keys.sorted().filter { wanted?.contains($0) ?? true }
    }

    private static let repository = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    static func stage(_ name: String) throws -> EngineScenario {
        let scenarioName = try #require(self.stages[name])
        let path = "runbooks/\(name).yaml"
        let plan = try #require(CheckedRunbook(path: path, text: self.text(path)).plan)
        return try self.stage(plan, self.text("examples/scenarios/\(scenarioName).yaml"))
    }

    static func stage(_ plan: Plan, _ scenarioText: String) throws -> EngineScenario {
        let document = YAMLDocument.parse(SourceFile(path: "scenario.yaml", text: scenarioText))
        let root = try #require(document.root)
        let scenario = try #require(ScenarioReader.read(root).scenario)
        let parameters = try #require(SimulationParameters.resolve(plan, scenario, given: [:]).parameters)
        let rehearsed = try #require(Simulation.run(plan, in: scenario, seed: 1).result)
        return EngineScenario(
            plan: plan,
            scenario: scenario,
            start: try #require(rehearsed.startedAt),
            parameters: parameters
        )
    }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: self.repository.appending(path: path), encoding: .utf8)
    }
}
