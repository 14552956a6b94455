// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// A rule holds however the same thing is written.
@Suite struct RuleReachTests {
    private static let restart = "service: zookeeper, do: restart"
    private static let change = "run: { targets: zk, command: [x], effect: changes }"

    private static func reading(_ script: String) -> String {
        "run: { targets: zk, script: '\(script)', effect: reads }"
    }

    private static func codes(_ steps: [String]) -> [UInt16] {
        let lines = steps.enumerated().map { "  - { id: s\($0), \($1) }\n" }.joined()
        let text = "runbook: r\ntargets: { zk: { role: zookeeper } }\non_failure: undo\nsteps:\n" + lines
        return CheckedRunbook(path: "r.yaml", text: text).diagnostics.map(\.code.number)
    }

    private static let cases: [(UInt16, [String])] = [
        (402, ["\(change), undo: { \(reading("rm -rf /var/lib/zookeeper")) }"]),
        (402, [reading("find /var/lib/kafka | xargs rm -rf")]),
        (402, [reading("kafka-leader-election.sh --election-type=UNCLEAN")]),
        (410, ["\(change), undo: { run: { \(restart), batch: { size: 3 } } }"]),
        (410, ["run: { targets: zk, \(restart), batch: { ramp: [1, 2] } }"]),
        (410, ["pause: 1x", "run: { targets: zk, \(restart), batch: { size: 3 } }"]),
        (410, [change, "run: { targets: 'steps.s0.results.map(r, r.target)', \(restart), batch: { size: 3 } }"]),
        (416, ["set: { all: zk }", "run: { targets: all, service: zookeeper, do: stop }"]),
        (101, ["run: { local: true, effect: changes, script: [touch, x] }"]),
        (203, ["pause: 1x", "finish: { outcome: succeeded }", "pause: 1s"]),
    ]

    @Test(arguments: cases) func `it is found`(code: UInt16, steps: [String]) {
        #expect(Self.codes(steps).contains(code))
    }

    @Test(arguments: [
        "find /tmp/scratch | xargs rm -rf", "command -v reboot",
        "grep unclean.leader.election.enable=true server.properties",
    ])
    func `what is harmless is not spoken of`(script: String) {
        #expect(Self.codes(["\(Self.change), undo: { \(Self.change) }", Self.reading(script)]) == [])
    }
}
