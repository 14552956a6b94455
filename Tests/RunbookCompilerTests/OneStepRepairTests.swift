// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct OneStepRepairTests {
    private static func codes(_ actions: [String], role: String = "web") -> Set<UInt16> {
        let steps = actions.map { "{ run: { targets: \"hosts.filter(n, n.health == 'down')\", \($0) } }" }
        let text = """
            runbook: repair
            targets: { hosts: { role: \(role) } }
            triggers: [{ condition: "hosts.exists(n, n.health == 'down')", for: 30s, limit: 2 per 1h }]
            autonomy: automatic
            report_to: [oncall]
            steps: [\(steps.joined(separator: ", "))]
            """
        let diagnostics = CheckedRunbook(path: "repair.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error }, "\(diagnostics)")
        return Set(diagnostics.map(\.code.number))
    }

    @Test func `one change needs neither a lock nor properties`() {
        #expect(Self.codes(["service: web, do: start"]) == [])
        #expect(Self.codes(["command: [uptime], effect: reads", "service: web, do: restart"]) == [])
        #expect(Self.codes(["service: zookeeper, do: start"], role: "zookeeper").isDisjoint(with: [445, 449]))
    }

    @Test func `two changes, a wipe and the restart of a voter need both`() {
        #expect(Self.codes(["command: [fix], effect: changes", "service: web, do: start"]).isSuperset(of: [445, 449]))
        #expect(Self.codes(["command: [reset], effect: wipes"]).isSuperset(of: [445, 449]))
        #expect(Self.codes(["service: zookeeper, do: restart"], role: "zookeeper").isSuperset(of: [445, 449]))
    }
}
