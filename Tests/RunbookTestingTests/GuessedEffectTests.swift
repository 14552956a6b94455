// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunTestSupport
import RunVocabulary
import RunbookTesting
import Testing

/// Tests that a simulation judges units and paths by the configuration, and not by those that it invents.
@Suite struct GuessedEffectTests {
    @Test(arguments: [
        ("systemctl stop confluent-zk", true, false), ("systemctl stop exporter", true, true),
        ("find /srv/logs -delete", true, true), ("find /srv/zk -delete", true, false),
        ("systemctl stop confluent-zk", false, false), ("find /srv/zk -delete", false, false),
    ])
    func `a job on all voters succeeds only if it is known to spare them`(
        script: String,
        isConfigured: Bool,
        succeeds: Bool
    ) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: job
            targets: { voters: { role: zookeeper } }
            steps: [{ id: job, run: { targets: voters, script: '\(script)', effect: changes } }]
            """
        )
        let nodes = (1...3).map { number in
            var node = Node(name: NodeName("zk\(number)"), host: "zk\(number)", roles: ["zookeeper"])
            (node.dataDir, node.ports) = ("/srv/zk", ["client": 2181])
            return node
        }
        let service = Service(name: "zookeeper", commands: ["stop": ["systemctl", "stop", "confluent-zk"]])
        let inventory = Inventory(clusterName: "lab", clusterID: "", nodes: nodes, services: [service])
        var scenario = try #require(
            DefaultScenario(for: plan, given: [:], configured: isConfigured ? inventory : nil).read().scenario
        )
        scenario.faults = []
        let result = try #require(Simulation.run(plan, in: scenario, seed: 1).result)
        #expect((result.outcome == .succeeded) == succeeds, "\(result.verdict)")
    }
}
