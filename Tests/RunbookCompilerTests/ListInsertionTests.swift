// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import Testing

/// Tests the diagnostics for lists in templates.
@Suite struct ListInsertionTests {
    private static func text(_ step: String) -> String {
        runbook(
            "  - " + step.replacing("LIST", with: "parameters.files"),
            head: "parameters: { files: { type: list } }"
        )
    }

    private static func running(_ keys: String) -> String {
        "run: { local: true, effect: changes, \(keys) }"
    }

    @Test func `the error shows each way to pass a list`() {
        expectProblem(
            480,
            "this list is inserted as the single text '[a, b]', which is meant for people",
            help: "write ${{ ...parameters.files }} for separate arguments, or ${{ parameters.files.join(',') }} for "
                + "one text, or ${{ toJSON(parameters.files) }} for JSON",
            in: Self.text(Self.running("command: [purge, '❶${{ LIST }}❶']"))
        )
    }

    @Test(arguments: [
        running("command: [purge, '--files=VALUE']"), running("command: [purge], env: { FILES: 'VALUE' }"),
        running("command: [purge], stdin: 'VALUE'"), running("command: [purge], directory: '/VALUE'"),
        "file: { targets: brokers, path: /etc/files, content: 'VALUE' }",
        "request: { url: 'http://cache/?files=VALUE' }",
        "request: { url: 'http://cache/', headers: { Files: 'VALUE' } }",
        "request: { url: 'http://cache/', method: POST, effect: changes, body: 'VALUE' }",
        "probe: { targets: brokers, ssh: { command: [ls, '/VALUE'] } }",
        "probe: { http: { url: 'http://cache/VALUE' } }",
        "probe: { prometheus: { url: 'http://metrics/', query: 'VALUE' } }",
    ])
    func `a list or a map in any text for a program is reported`(step: String) {
        for (value, code) in [("LIST", UInt16(480)), ("{1: LIST}", 480), ("...LIST", 481)] {
            expectProblems([code], in: Self.text(step.replacing("VALUE", with: "❶${{ \(value) }}❶")))
        }
        expectProblems([], in: Self.text(step.replacing("VALUE", with: "${{ toJSON(LIST) }}")))
    }

    @Test(arguments: ["'❶${{ ...LIST }}❶'", "purge, '❶${{ ...LIST[0] }}❶'", "purge, '❶${{ ...[LIST] }}❶'"])
    func `only a flat list after the program becomes arguments`(words: String) {
        expectProblems([481], in: Self.text(Self.running("command: [\(words)]")))
    }

    @Test(arguments: [
        "notify: { channels: [log], message: '${{ LIST }}' }", Self.running("command: [purge, '${{ ...LIST }}']"),
        "probe: { targets: brokers, ssh: { command: [ls, '${{...LIST}}'] } }",
    ])
    func `a message may show a list, and a command or a probe may take it as arguments`(action: String) {
        expectProblems([], in: Self.text(action))
    }
}
