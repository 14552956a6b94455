// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import Testing

@Suite struct UsesTests {
    private static let probe = "probe: { targets: brokers, ssh: { command: [sh, -c, run_tool kafka-topics --list] } }"

    @Test func `a tool brings its settings, and a declared default wins`() throws {
        let head = "settings: { kafka_bin: { type: string, default: /usr/bin } }"
        let made = try plan(of: runbook("  - { id: list, uses: [kafka-topics], \(Self.probe) }", head: head))
        #expect(made.settings?.map(\.name) == ["bootstrap", "command_config", "kafka_tools_local", "kafka_bin"])
        #expect(KafkaTools(uses: [], settings: made.settings ?? []).directory == "/usr/bin")
    }

    @Test(arguments: ["kafka-topics.sh", "/usr/bin/kafka-topics", "file"])
    func `an entry is the name of a tool`(entry: String) {
        expectProblems([106], in: runbook("  - { id: list, uses: [❶\(entry)❶], \(Self.probe) }"))
    }

    @Test(arguments: [
        "probe: { targets: brokers, tcp: { port: broker } }",
        "probe: { targets: brokers, ssh: { command: [kafka-configs] } }",
        "run: { targets: brokers, service: kafka, do: status }",
        "run: { targets: brokers, script: '#!/usr/bin/python3', effect: reads }",
        "run: { local: true, command: [kafka-topics], effect: reads }",
    ])
    func `a step that cannot get the functions is refused`(verb: String) {
        expectProblems([234], in: runbook("  - { id: list, uses: [❶kafka-topics❶], \(verb) }"))
    }

    @Test func `a change behind run_tool is still recognized`() {
        let probe = "probe: { targets: brokers, ssh: { command: [sh, -c, ❶run_tool kafka-topics --delete❶] } }"
        expectProblems([405], in: runbook("  - { id: list, uses: [kafka-topics], \(probe) }"))
    }
}
