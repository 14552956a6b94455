// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// Tests that a rule applies to every way of writing the same thing.
@Suite struct RuleCoverageTests {
    private static let restart = "service: zookeeper, do: restart"
    private static let change = "run: { targets: zk, command: [x], effect: changes }"

    private static func reading(_ script: String) -> String {
        "run: { targets: zk, script: '\(script)', effect: reads }"
    }

    private static func codes(_ steps: [String]) -> [UInt16] {
        let lines = steps.enumerated().map { "  - { id: s\($0), \($1) }\n" }.joined()
        let text =
            "runbook: r\ntargets: { zk: { role: zookeeper }, brokers: { role: kafka_broker } }\non_failure: undo\nsteps:\n"
            + lines
        return CheckedRunbook(path: "r.yaml", text: text).diagnostics.map(\.code.number)
    }

    /// Checks a loop that restarts members and waits for each, with one part replaced.
    private static func roll(_ old: String, _ new: String) -> [String] {
        let text = """
            for_each: { as: n, in: "zk.sortBy(m, m.mode == 'leader')" }, steps: [\
            { id: act, run: { targets: "[n]", \(self.restart) }, timeout: 6m }, \
            { id: back, wait: { targets: '[n]', zookeeper: { ask: [srvr] }, until: result.serving }, timeout: 5m }, \
            { id: rest, pause: 1s }]
            """
        return [text.replacing(old, with: new)]
    }

    private static func healthCheck(_ probe: String) -> String {
        "probe: { targets: brokers, \(probe) }"
    }

    private static let ask = "approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let stop = "run: { targets: zk, service: zookeeper, do: stop }"
    private static let wipe = "run: { targets: '[zk[0]]', command: [rm, -rf, /data], effect: wipes }"

    private static let cases: [(UInt16, [String])] = [
        (411, roll("as: n", "as: n, serial: 10%")),
        (412, roll("5m", "5m, if_timed_out: rest")), (412, roll("6m", "6m, if_failed: rest")),
        (414, roll("6m", "6m, next: rest, if_failed: back")), (414, roll("'[n]'", "'[zk[0]]'")),
        (414, roll("result.serving", "'true'")), (417, roll("==", "!=")),
        (412, ["when: zk.servng, pause: 1s"] + roll("5m", "5m, if_timed_out: rest")),
        (416, ["\(stop), require: \"cluster.name == 'prod'\""]),
        (416, ["\(stop), require: 'size(zk.filter(n, n.serving)) >= quorum(zk)'"]),
        (
            420,
            [ask, "run: { targets: brokers, script: 'tar cf /b.tar /data && tar tf /b.tar', effect: changes }", wipe]
        ),
        (430, ["probe: { targets: zk, http: { port: admin, path: /commands/ruok } }"]),
        (402, ["\(change), undo: { \(reading("rm -rf /var/lib/zookeeper")) }"]),
        (402, [reading("find /var/lib/kafka | xargs rm -rf")]),
        (402, [reading("kafka-leader-election.sh --election-type=UNCLEAN")]),
        (410, ["\(change), undo: { run: { \(restart), batch: { size: 3 } } }"]),
        (410, ["run: { targets: zk, \(restart), batch: { ramp: [1, 2] } }"]),
        (410, ["pause: 1x", "run: { targets: zk, \(restart), batch: { size: 3 } }"]),
        (410, [change, "run: { targets: 'steps.s0.results.map(r, r.target)', \(restart), batch: { size: 3 } }"]),
        (416, ["set: { all: zk }", "run: { targets: all, service: zookeeper, do: stop }"]),
        (465, [healthCheck("kafka: { ask: [lag] }"), "when: 'steps.s0.results.all(r, r.offline == 0)', pause: 1s"]),
        (465, [healthCheck("kafka: {}"), "set: { late: 'steps.s0.results[0].lag_seconds' }"]),
        (465, ["\(change), verify: { zookeeper: { ask: [srvr] }, expect: result.data == 'intact' }"]),
        (
            467,
            [
                "set: { n: '1' }",
                "parallel: { branches: { a: [{ id: a, set: { n: '2' } }], b: [{ id: b, pause: 1s }] } }",
            ]
        ),
        (451, ["\(change), retry: { attempts: 5, initial: 2m, within: 1m }"]),
        (101, ["run: { local: true, effect: changes, script: [touch, x] }"]),
        (203, ["pause: 1x", "finish: { outcome: succeeded }", "pause: 1s"]),
    ]

    @Test(arguments: cases) func `each rule finds its violation`(code: UInt16, steps: [String]) {
        #expect(Self.codes(steps).contains(code))
    }

    @Test(arguments: [
        "find /tmp/scratch | xargs rm -rf", "command -v reboot", "grep -c ruok zoo.cfg",
        "kubectl delete pvc x --dry-run=client", "cat <<EOF\n\n    reboot is needed\n\n    EOF",
        "grep unclean.leader.election.enable=true server.properties",
    ])
    func `a harmless script is not reported`(script: String) {
        #expect(Self.codes(["\(Self.change), undo: { \(Self.change) }", Self.reading(script)]) == [])
    }

    @Test(arguments: [
        ("/tmp/work", false), ("/srv/shop/tmp", false), ("/srv/shop/.cache/pages", false), ("/opt/__pycache__", false),
        ("/tmp/../srv", true), ("/srv/run/orders", true), ("/srv/cachet", true), ("/etc/shop.tmpl", true),
    ])
    func `deleting a directory wipes it, unless it is temporary or a cache`(path: String, wipes: Bool) {
        let removal = "run: { local: true, command: [rm, -rf, \(path)], effect: changes }"
        #expect(Self.codes([removal]).contains(402) == wipes)
    }

    @Test func `steps that follow the rules are not reported`() {
        let tolerant = Self.roll("pause: 1s", "probe: { targets: zk, tcp: { port: 1 } }")
        let careful = ["\(Self.stop), require: 'size(zk.filter(n, n.serving)) > quorum(zk)'"]
        for steps in [Self.roll("6m", "6m, if_failed: back"), tolerant, careful] {
            #expect(!Self.codes(steps).contains { (410...417).contains($0) }, "\(steps)")
        }
    }

    @Test(arguments: [
        [
            healthCheck("kafka: {}"), healthCheck("kafka: { ask: [lag] }"),
            "when: '(steps.s0.results + steps.s1.results).exists(r, r.lag_seconds > 1)', pause: 1s",
        ],
        [
            healthCheck("kafka: {}"),
            "when: \"steps.s0.results.map(r, {'offline': 1}).all(x, x.offline > 0)\", pause: 1s",
        ],
        [
            "for_each: { as: n, in: zk }, steps: [{ id: a, \(change) }, { id: b, \(change.replacing("zk", with: "'[n]'")) }]"
        ],
        [healthCheck("kafka: {}"), "when: \"steps.s0.results.all(r, r.target.labels.offline == 'no')\", pause: 1s"],
        [
            "for_each: { as: n, in: zk }, steps: [{ id: a, run: { targets: zk, command: [block, '${{ n.name }}'], effect: changes } }]"
        ],
        ["for_each: { as: n, in: zk }, steps: [{ id: a, set: { m: '1' } }, { id: b, set: { m: m + 1 } }]"],
        ["for_each: { as: n, in: zk }, steps: [{ id: a, pause: 1s }], deadline: 1m, if_timed_out: s1", "pause: 1s"],
    ])
    func `valid steps that resemble an error are not reported`(steps: [String]) {
        #expect(!Self.codes(steps).contains { $0 < 400 || $0 >= 465 }, "\(Self.codes(steps))")
    }
}
