// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import RunbookYAML
import Testing

@testable import RunbookTesting

/// Tests the checks that a runbook must pass before it may start automatically.
@Suite struct TrialRunTests {
    private static let inventory: Inventory = {
        let names = [("zk", "zookeeper"), ("kafka", "kafka_broker"), ("app", "consumer")]
        let nodes = names.flatMap { name, role in
            (1...3).map { Node(name: NodeName("\(name)\($0)"), host: "\(name)\($0)", roles: [role]) }
        }
        return Inventory(clusterName: "c", clusterID: "", nodes: nodes, services: [])
    }()

    private static func plan(_ steps: String, head: String = "") throws -> Plan {
        let text = """
            runbook: tried
            title: A runbook
            severity: warning
            owner: us
            targets: { ensemble: { role: zookeeper }, brokers: { role: kafka_broker }, apps: { role: consumer } }
            \(head)
            steps:
            \(steps)

            """
        let file = SourceFile(path: "tried.yaml", text: text)
        let checked = CheckedRunbook(YAMLDocument.parse(file))
        return try #require(checked.plan, "\(checked.diagnostics)")
    }

    @Test func `a runbook that recovers a failed node may start automatically`() throws {
        let plan = try Self.plan(
            """
              - id: start
                run: { targets: "brokers.filter(b, !b.serving)", service: kafka, do: start }
                timeout: 2m
                when: brokers.exists(b, !b.serving)
            """,
            head: "parameters: { what: { type: string } }"
        )
        #expect(TrialRun.objection(to: plan, in: Self.inventory) == nil)
    }

    @Test func `a runbook that waits forever may not start automatically`() throws {
        let plan = try Self.plan(
            """
              - id: wait
                wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: "result.mode == 'observer'", every: 1m }
                timeout: 2d
            """
        )
        let objection = try #require(TrialRun.objection(to: plan, in: Self.inventory))
        #expect(objection.contains("with a healthy cluster did not finish"))
    }

    @Test func `a runbook that loses data may not start automatically`() throws {
        let plan = try Self.plan(
            """
              - id: stop
                run: { targets: ensemble, service: zookeeper, do: stop }
                timeout: 1m
              - id: wipe  # selfheal: allow RB0425 because the trial must find it too
                run: { targets: ensemble, command: [rm, -rf, /data], effect: wipes }
                timeout: 1m
              - id: start
                run: { targets: ensemble, service: zookeeper, do: start }
                timeout: 1m
              - id: settle
                pause: 1m
            """
        )
        let objection = try #require(TrialRun.objection(to: plan, in: Self.inventory))
        #expect(objection.contains("caused harm"))
    }
}
