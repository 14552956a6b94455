// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct SymptomMonitorTests {
    private static func loaded(_ monitors: String) -> Loaded {
        Loaded(
            "cluster: { kafka_brokers: [{ name: kafka1, host: kafka1.example.com }] }\nmonitoring: { monitors: [\(monitors)] }"
        )
    }

    @Test func `a monitor of symptoms leaves the default monitor in place`() throws {
        let loaded = Self.loaded("{ kafka: { ask: [replication] }, symptoms: { offline: result.offline > 0 } }")
        #expect(loaded.diagnostics == [])
        let node = try #require(loaded.configuration?.inventory["kafka1"])
        #expect(node.allMonitors.map(\.probe) == [.tcp(port: "broker")])
        #expect(node.symptoms.map(\.name) == ["offline"])
    }

    @Test(arguments: [
        ("{ kafka: { ask: [replication] }, symptoms: { offline: result.offline } }", "RB0106"),
        ("{ kafka: {}, symptoms: { offline: result.offline > 0 } }", "RB0465"),
        ("{ kafka: {}, healthy: result.serving, symptoms: { leads: result.controller } }", "RB0234"),
        (
            "{ kafka: {}, symptoms: { up: result.serving } }, { tcp: { port: 1 }, symptoms: { up: result.open } }",
            "RB0573"
        ),
    ])
    func `a mistake is reported`(monitors: String, code: String) {
        #expect(Self.loaded(monitors).found == ["\(code) selfheal.yaml:2"])
    }
}
