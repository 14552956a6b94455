// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine
import TestSupport
import Testing

/// Tests a runbook with the configuration's settings applied.
@Suite struct ResolvedPlanTests {
    private static let text = """
        runbook: mend
        parameters: { rounds: { type: int, default: 1 } }
        settings: { settle_time: { type: duration, default: 2m } }
        steps:
          - id: settle
            when: clusters.mirror.id != '' && parameters.rounds > 0
            pause: settings.settle_time

        """

    private func settled(_ rest: String) throws -> (ResolvedPlan, MarkedSource, RunBinding) {
        let source = MarkedSource(path: "selfheal.yaml", "cluster: { nodes: [{ host: a }] }\n\(rest)\n")
        let document = YAMLDocument.parse(source.file, features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        let configuration = try #require(loaded.configuration, "\(loaded.diagnostics)")
        var binding = try PlanFixture.binding(Self.text)
        let plan = ResolvedPlan(binding.plan, by: configuration)
        binding.plan = plan.plan
        binding.inventory = configuration.inventory
        return (plan, source, binding)
    }

    @Test func `a configured value is in the plan, and therefore in the approval`() throws {
        let (given, _, binding) = try self.settled("settings: { settle_time: 5m, other: 1 }")
        #expect(given.diagnostics == [])
        #expect(given.plan.settings?.map(\.value) == [.span(.minutes(5))])
        let (silent, _, other) = try self.settled("")
        #expect(silent.plan.settings?.map(\.value) == [.span(.minutes(2))])
        #expect(given.plan.digest != silent.plan.digest && binding.digest != other.digest)
    }

    @Test func `the configuration can override a parameter's default`() throws {
        let (settled, _, _) = try self.settled("defaults: { mend: { rounds: 3 }, another: { rounds: 4 } }")
        #expect(settled.diagnostics == [])
        #expect(settled.plan.parameters.map(\.defaultValue) == [.int(3)])
    }

    @Test func `a gate without channels gets those of the daemon, also in a loop`() throws {
        let gate = "message: May we?, from: [role:sre], timeout: 15m, on_timeout: refused"
        let plan = try PlanFixture.plan(
            """
            runbook: mend
            steps:
              - { id: own, approve: { \(gate), channels: [team] } }
              - { id: each, for_each: { as: round, in: "[1]" }, steps: [{ id: plain, approve: { \(gate) } }] }
            """
        )
        let text = """
            cluster: { nodes: [{ host: a }] }
            notifications: { channels: { oncall: { kind: file, path: a }, team: { kind: file, path: b } } }
            watch: { channels: [oncall] }
            """
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        let channels = ResolvedPlan(plan, by: try #require(loaded.configuration)).plan.states.compactMap {
            if case .approve(let gate) = $0.state.action { gate.channels } else { nil }
        }
        #expect(channels == [["team"], ["oncall"]])
    }

    @Test func `a trigger waits for the configured default of the parameter that it names`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: mend
            parameters:
              detection_threshold: { type: duration, default: 5m }
              isolated_for: { type: duration, default: 0s }
            targets: { brokers: { role: kafka_broker } }
            triggers:
              - condition: brokers.all(n, n.health == 'down')
                for: parameters.detection_threshold
                parameters: { isolated_for: parameters.detection_threshold }
              - { condition: "brokers.exists(n, n.health == 'down')", for: 1m }
            steps:
              - id: settle
                pause: parameters.detection_threshold - parameters.isolated_for

            """
        )
        let text = "cluster: { nodes: [{ host: a }] }\ndefaults: { mend: { detection_threshold: 10m } }\n"
        let document = YAMLDocument.parse(MarkedSource(path: "selfheal.yaml", text).file, features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        let resolved = ResolvedPlan(plan, by: try #require(loaded.configuration))
        let defaults = Dictionary(uniqueKeysWithValues: resolved.plan.parameters.map { ($0.name, $0.defaultValue) })
        let times = resolved.plan.triggers.map {
            TriggerEvaluator(
                trigger: $0,
                of: resolved.plan,
                parameters: defaults.compactMapValues { $0 },
                inventory: Inventory(clusterName: "c", clusterID: "", nodes: [], services: []),
                staleAfter: .minutes(1)
            ).trigger.holdsFor
        }
        #expect(times == [.minutes(10), .minutes(1)])
    }

    @Test(arguments: [
        (132, "mend: { rounds: ❶many❶ }"), (132, "mend: { ❶round❶: 3 }"), (133, "❶mendd❶: { rounds: 3 }"),
    ])
    func `a default that matches no parameter is reported at its position`(code: Int, text: String) throws {
        let (settled, source, _) = try self.settled("defaults: { \(text) }")
        #expect(settled.diagnostics.map { Int($0.code.number) } == [code])
        #expect(settled.diagnostics.first?.span == source["❶"])
    }

    @Test func `a value of the wrong type is reported at its position`() throws {
        let (settled, source, _) = try self.settled("settings: { settle_time: ❶soon❶ }")
        #expect(settled.diagnostics.map(\.code.number) == [132])
        #expect(settled.diagnostics.first?.span == source["❶"])
        #expect(settled.diagnostics.first?.help?.contains("a duration such as 30s") == true)
        #expect(settled.diagnostics.hasErrors)
    }

    @Test func `a misspelled name is reported, and another runbook's name is not`() throws {
        let (settled, source, _) = try self.settled("settings: { ❶setle_time❶: 5m, folder: /x }")
        #expect(settled.diagnostics.map(\.code.number) == [133])
        #expect(settled.diagnostics.first?.span == source["❶"])
        #expect(settled.diagnostics.first?.typo?.meant == "settle_time")
        #expect(!settled.diagnostics.hasErrors)
    }

    @Test func `an unknown cluster is reported`() throws {
        let mismatches = { (binding: RunBinding) in
            Preflight(PlanPreview(of: binding), of: binding, people: [], channels: []).mismatches
        }
        let without = mismatches(try self.settled("clusters: { west: { id: a } }").2)
        #expect(without.map(\.message) == ["the configuration has no cluster 'mirror'"])
        #expect(without.first?.help.contains("west") == true)
        #expect(without.first?.place?.line == 6)
        #expect(mismatches(try self.settled("clusters: { mirror: { id: a } }").2) == [])
    }

    @Test func `a called runbook gets its configured defaults`() throws {
        let caller = "runbook: outer\nsteps: [{ id: a, call: { runbook: mend.yaml } }]"
        let plan = try PlanFixture.plan(caller, calling: ["mend.yaml": Self.text])
        let text = "cluster: { nodes: [{ host: a }] }\ndefaults: { mend: { rounds: 4 } }\n"
        let document = YAMLDocument.parse(MarkedSource(path: "selfheal.yaml", text).file, features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        let resolved = ResolvedPlan(plan, by: try #require(loaded.configuration))
        let parameters = resolved.plan.states.flatMap { _, state -> [PlanParameter] in
            if case .call(let call) = state.action { call.parameters } else { [] }
        }
        #expect(resolved.diagnostics == [])
        #expect(parameters.map(\.defaultValue) == [.int(4)])
    }
}
