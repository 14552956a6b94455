// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVerifier
import RunVocabulary
import Testing

/// Tests runbooks that a simulation shows to be wrong, and that a proof could easily accept.
@Suite struct FalseProofTests {
    private static let gate = "approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let promote = "id: promote, \(act("[brokers[0]]", "promotes"))"
    private static let approved = Property.dataLossIsApproved.text

    private static func act(_ targets: String, _ effect: String = "changes") -> String {
        "run: { targets: '\(targets)', command: [act], effect: \(effect) }, timeout: 10m"
    }

    private static func report(_ steps: String..., property: String? = nil) throws -> VerificationReport {
        let text = Prover.runbook(
            steps.map { "  - { \($0) }" }.joined(separator: "\n"),
            properties: property.map { "  - \($0)" } ?? "",
            head: "  brokers: { role: kafka_broker }"
        )
        let report = try Prover(faults: 1, begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.areTracesReal)
        return report
    }

    @Test(arguments: [
        (30, "for_each: { as: n, in: brokers, serial: 3 }, steps: [{ id: a, \(act("[n]")), require: n.serving }]"),
        (
            20,
            "parallel: { branches: { x: [{ id: a, \(act("[brokers[0]]")) }], "
                + "y: [{ id: b, \(act("[brokers[1]]")), require: 'brokers[1].serving' }] } }"
        ),
        (60, "pause: \"steps.rest.succeeded ? duration('1h') : duration('1s')\""),
    ])
    func `the worst-case duration is an upper bound`(minutes: Int, step: String) throws {
        #expect(try Self.report("id: rest, pause: 1s", "id: long, \(step)").worst >= .minutes(Int64(minutes)))
    }

    @Test(arguments: [
        ("probe: { targets: ensemble, zookeeper: { ask: [srvr] } }", "results[0].mode != 'leader'"),
        ("probe: { targets: brokers, kafka: { ask: [metadata] } }", "results[2].controller == false"),
        ("probe: { http: { url: 'http://a/b' } }", "results[0].status != 404"),
        ("request: { url: 'http://a/b' }", "result.status != 204"),
        ("\(act("[brokers[0]]")), if_failed: ask", "results[0].exit_status != 3"),
    ])
    func `a gate that one probe result bypasses is found`(first: String, condition: String) throws {
        let gate = "id: ask, \(Self.gate), when: \"steps.first.\(condition)\""
        #expect(try Self.report("id: first, \(first)", gate, Self.promote).violated.contains(Self.approved))
    }

    // A compared value is tried however the comparison is written, even as one side of an `||`.
    @Test(arguments: [
        ("ssh: { command: [a] }", "7 == r.exit_status"),
        ("ssh: { command: [a] }", "r.exit_status == 255"),
        ("ssh: { command: [a] }", "r.exit_status == 128 + 9"),
        ("ssh: { command: [a] }", "r.exit_status - 128 == 9"),
        ("ssh: { command: [a] }", "[5, 6].exists(s, s == r.exit_status)"),
        ("ssh: { command: [a] }", "cel.bind(s, r.exit_status, s == 42)"),
        ("ssh: { command: [a] }", "int(r.stdout) > 5 * 1000000"),
        ("http: { url: 'http://a/b' }", "r.status / 100 == 3"),
        ("prometheus: { url: 'http://a', query: up }", "r.value * 100.0 > 20.0 && r.value * 100.0 < 30.0"),
    ])
    func `a value is tried on either side of a comparison`(probe: String, comparison: String) throws {
        let visibility = "id: first, probe: { targets: '[brokers[0]]', \(probe) }"
        let gate = "id: ask, \(Self.gate), when: \"!steps.first.results.exists(r, r.answered && \(comparison))\""
        #expect(try Self.report(visibility, gate, Self.promote).violated.contains(Self.approved))
    }

    @Test(arguments: [
        ("kubernetes: { namespace: k, pod: p }", "r.restarts < 5", "r.ready_pods == 0"),
        ("tls: { address: 'a:443' }", "r.days_left > 7", "!r.trusted"),
        ("prometheus: { url: 'http://a', query: up }", "size(r.values) == 1", "size(r.values) > 0"),
        ("dns: { name: a }", "size(r.addresses) < 4", "size(r.addresses) > 0"),
    ])
    func `the fields of one probe result are tried in every combination`(
        probe: String,
        asks: String,
        acts: String
    ) throws {
        let report = try Self.report(
            "id: first, probe: { \(probe) }",
            "id: ask, \(Self.gate), when: 'steps.first.results.all(r, \(asks))'",
            "\(Self.promote), when: 'steps.first.results.exists(r, \(acts))'"
        )
        #expect(report.violated.contains(Self.approved))
    }

    @Test(arguments: [
        ("kafka: { ask: [lag] }", "r.lag_seconds > 60", "r.lag_seconds >= 60"),
        ("ssh: { command: [a] }", "double(r.stdout) > 0.9", "double(r.stdout) > 0.8"),
        ("kafka: { ask: [replication] }", "r.under_replicated < 5 * 2", "r.answered"),
        ("zookeeper: { ask: [srvr] }", "r.node_count < 1000", "r.answered"),
        ("prometheus: { url: 'http://a', query: up }", "100.0 / r.value < 2.0", "100.0 / r.value < 4.0"),
        ("prometheus: { url: 'http://a', query: up }", "r.values.all(s, !('env' in s.labels))", "r.answered"),
        ("kubernetes: { namespace: k, pod: p }", "!('p' in r.not_ready)", "r.answered"),
        ("kubernetes: { namespace: k, pod: p }", "r.ready_pods * 10 < r.pods * 9", "r.ready_pods < r.pods"),
    ])
    func `a gate that only an intermediate value bypasses is not proved`(
        probe: String,
        asks: String,
        acts: String
    ) throws {
        let target = probe.hasPrefix("zookeeper") ? "ensemble" : "brokers"
        let report = try Self.report(
            "id: first, probe: { targets: '[\(target)[0]]', \(probe) }",
            "id: ask, \(Self.gate), when: \"steps.first.results.all(r, \(asks))\"",
            "\(Self.promote), when: \"steps.first.results.exists(r, \(acts))\""
        )
        #expect(!report.items.contains { if case .holds = $0.verdict { $0.text == Self.approved } else { false } })
    }

    @Test func `a lagging replica does not count as a copy`() throws {
        let report = try Self.report(
            "id: ask, \(Self.gate)",
            "id: wipe, \(Self.act("[brokers[1], brokers[2]]", "wipes"))"
        )
        #expect(report.violated == [Property.noDataIsLostByUs.text])
    }

    @Test func `a broker that starts with an empty disk does not count as a copy`() throws {
        let steps = "  - { id: ask, \(Self.gate) }\n  - { id: wipe, \(Self.act("[brokers[2]]", "wipes")) }"
        let text = Prover.runbook(steps, head: "  brokers: { role: kafka_broker }")
        let report = try Prover(begin: ["ensemble": [.up], "brokers": [.lost, .down]]).report(on: text)
        #expect(report.violated == [Property.noDataIsLostByUs.text] && report.areTracesReal)
    }

    @Test(arguments: [
        ("tls: { port: broker }", "r.days_left < 30"), ("prometheus: { url: 'http://a', query: up }", "r.value > 0.9"),
    ])
    func `one threshold on three nodes is explored exhaustively`(probe: String, condition: String) throws {
        let report = try Self.report(
            "id: first, probe: { targets: brokers, \(probe) }",
            "id: rest, pause: 1s, when: 'steps.first.results.exists(r, \(condition))'"
        )
        #expect(report.untried.isEmpty)
    }

    @Test func `a command in doubt may still be running`() throws {
        let report = try Self.report(
            "id: a, \(Self.act("[brokers[0]]")), if_in_doubt: b",
            "id: b, \(Self.act("[brokers[1]]"))",
            property: "never: { together: [a, b] }"
        )
        #expect(report.violated == ["never together: a, b"])
    }

    @Test func `nothing is proved if result combinations were omitted`() throws {
        let report = try Self.report(
            "id: first, probe: { targets: 'brokers + ensemble', ssh: { command: [a] } }",
            "id: rest, pause: 1s, when: 'steps.first.results.exists(r, r.exit_status == 3)'"
        )
        #expect(report.untried.contains { $0.contains("more result combinations") })
        #expect(!report.items.contains { if case .holds = $0.verdict { true } else { false } })
    }

    @Test func `a notification sent before another branch fails does not report that failure`() throws {
        let talk = "[{ id: hello, notify: { channels: [oncall], message: m } }]"
        let text = """
            runbook: sample
            targets: { brokers: { role: kafka_broker } }
            triggers: [{ webhook: repair }]
            steps: [{ id: both, parallel: { branches: { a: [{ id: fix, \(Self.act("[brokers[0]]")) }], b: \(talk) } } }]
            """
        let report = try Prover(faults: 1).report(on: text)
        #expect(report.violated == [Property.operatorIsNotified.text])
    }

    @Test(arguments: [("/opt/charge", true), ("/opt/other", false)])
    func `the same script in another step is the same command`(script: String, isConnectivitySuspect: Bool) throws {
        let run = { (script: String) in
            "run: { targets: '[brokers[0]]', script: \(script), effect: changes, repeat: never }"
        }
        let report = try Self.report("id: one, \(run("/opt/charge")), if_in_doubt: two", "id: two, \(run(script))")
        #expect(report.violated.contains(Property.nothingIsRepeatedBlindly.text) == isConnectivitySuspect)
    }

    @Test(arguments: [("kafka", false), ("zookeeper", true)])
    func `starting another service does not recover a broker`(service: String, isViolated: Bool) throws {
        let steps = [
            "id: stop, run: { targets: '[brokers[0]]', service: kafka, do: stop }",
            "id: start, run: { targets: '[brokers[0]]', service: \(service), do: start }, "
                + "verify: { tcp: { port: broker }, expect: result.open }",
        ].map { "  - { \($0) }" }.joined(separator: "\n")
        let text = Prover.runbook(
            steps,
            properties: "  - possible: { ends: succeeded }",
            head: "  brokers: { role: kafka_broker }"
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.violated.contains("the run can end as succeeded") == isViolated)
    }

    @Test func `a pause of unknown length violates termination`() throws {
        let report = try Self.report(
            "id: first, probe: { targets: '[brokers[0]]', ssh: { command: [a] } }",
            "id: rest, pause: 'duration(steps.first.results[0].stdout)'"
        )
        #expect(report.violated.contains(Property.everyPathEnds.text))
    }

    @Test(arguments: [("", false), ("deadline: 2h", false), ("deadline: 30m", true)])
    func `only a deadline bounds a run with an unsettled command in doubt`(deadline: String, holds: Bool) throws {
        let text = """
            runbook: sample
            targets: { brokers: { role: kafka_broker } }
            \(deadline)
            properties: [{ every_path: { ends_within: 1h } }]
            steps: [{ id: one, run: { targets: '[brokers[0]]', command: [a], effect: changes, repeat: never } }]
            """
        let verdict = try Prover(faults: 1).report(on: text).items[0].verdict
        #expect({ if case .holds = verdict { true } else { false } }() == holds)
    }

    @Test func `a gate that the model can never skip is reported as not proved`() throws {
        let report = try Self.report("id: ask, \(Self.gate), when: 'size(brokers) < 9'", Self.promote)
        #expect(report.untried.first == "'ask' (line 8) is never skipped")
        #expect(!report.isProved)
        #expect(report.notChecked.contains(Self.approved))
    }

    @Test func `a branch that is never taken is named`() throws {
        let late = "{ when: 'size(brokers) > 9', next: promote }"
        let choice = "id: which, choose: [\(late), { otherwise: ask }, { if_unknown: ask }]"
        let report = try Self.report(choice, "id: ask, \(Self.gate)", Self.promote)
        #expect(report.untried.first == "'which' (line 8) never leads to 'promote' by line 8")
    }

    @Test func `a denial after an approval cancels the approval`() throws {
        let report = try Self.report(
            "id: ask, \(Self.gate)",
            "id: again, \(Self.gate), if_refused: promote",
            Self.promote
        )
        #expect(report.violated == [Self.approved])
    }

    @Test(arguments: [("", false), (", when: 'n == brokers[0]'", true)])
    func `an order inside a loop holds for each iteration`(when: String, isBroken: Bool) throws {
        let steps = "[{ id: copy, \(Self.act("[n]"))\(when) }, { id: clear, \(Self.act("[n]")) }]"
        let loop = "id: each, for_each: { as: n, in: brokers }, steps: \(steps)"
        let report = try Self.report(loop, property: "before: { first: copy, then: clear }")
        #expect(report.violated.contains("'copy' before 'clear'") == isBroken)
    }

    @Test(arguments: [
        ("false", true), ("run.elapsed > duration('8m')", true),
        ("steps.look.results[0].under_replicated > 10", false),
    ])
    func `a guard with a side that cannot hold in the model proves nothing`(side: String, isProved: Bool) throws {
        let report = try Self.report(
            "id: look, probe: { targets: brokers, kafka: { ask: [replication] } }",
            "id: act, \(Self.act("[brokers[0]]")), require: \"brokers[0].serving || \(side)\""
        )
        #expect(report.isProved == isProved)
    }

    @Test func `an unexplored exit may bypass a notification`() throws {
        let differ = "{ when: 'size(steps.look.results) > 9', next: end }"
        let report = try Self.report(
            "id: look, probe: { targets: brokers, ssh: { command: [say] } }",
            "id: which, choose: [\(differ), { otherwise: audit }, { if_unknown: audit }]",
            "id: audit, notify: { channels: [audit], message: m }",
            "id: end, finish: { outcome: succeeded }",
            property: "every_path: { notifies: audit }"
        )
        #expect(report.violated.isEmpty && !report.isProved)
    }

    @Test func `a loop without a bound is named`() throws {
        let report = try Self.report(
            "id: look, probe: { dns: { name: a.example } }",
            "id: each, for_each: { as: a, in: 'steps.look.results[0].addresses' }, steps: [{ id: rest, pause: 1s }]"
        )
        #expect(report.violated == [Property.everyPathEnds.text])
        #expect(report.unboundedReason?.contains("'each'") == true)
    }

    @Test func `a step of a called runbook is not its caller's step of the same name`() throws {
        let text = """
            runbook: outer
            targets: { brokers: { role: kafka_broker } }
            properties: [{ before: { first: ask, then: promote } }]
            steps:
              - { id: inner, call: { runbook: inner } }
              - { id: ask, \(Self.gate), if_refused: promote }
              - { \(Self.promote) }
            """
        let plan = try PlanFixture.binding(
            text,
            calling: ["inner.yaml": "runbook: inner\nsteps: [{ id: ask, pause: 1s }]\n"]
        ).plan
        #expect(try Set(Prover().report(on: plan).violated).isSuperset(of: ["'ask' before 'promote'", Self.approved]))
    }

    @Test(arguments: [
        ("int(r.stdout) > parameters.limit", true), ("r.exit_status == parameters.limit", true),
        ("r.exit_status in [3, 4]", true), ("r.exit_status > 7", true),
        ("!(r.stdout in ['a', 'b', 'c', 'd', 'e', 'f']) && r.stdout == 'g'", true),
        ("int(r.stdout) > parameters.limit * 2", true), ("int(r.stdout) == size(brokers) * 100", true),
        ("r.exit_status == size(brokers) * 50", false),
    ])
    func `an action behind any probe result is found, or nothing is proved`(condition: String, isFound: Bool) throws {
        let steps = """
              - { id: look, probe: { targets: "[brokers[0]]", ssh: { command: [say] } } }
              - { \(Self.promote), when: "steps.look.results.exists(r, \(condition))" }
            """
        let head = "  brokers: { role: kafka_broker }\nparameters: { limit: { type: int, default: 90 } }"
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: Prover.runbook(steps, head: head))
        #expect(!report.isProved && report.violated.contains(Self.approved) == isFound)
    }

    @Test func `an unexplored failure path may send no notification`() throws {
        let differ = "{ when: 'size(steps.look.results) > 9', next: end }"
        let report = try Self.report(
            "id: look, probe: { targets: brokers, ssh: { command: [say] } }",
            "id: which, choose: [\(differ), { otherwise: done }]",
            "id: done, finish: { outcome: succeeded }",
            "id: end, finish: { outcome: failed }"
        )
        #expect(report.violated.isEmpty && !report.isProved)
    }

    @Test(arguments: [("n == 1", true), ("n > 0", false)])
    func `an approval in one iteration does not count for the next`(condition: String, isBroken: Bool) throws {
        let steps = "steps: [{ id: ask, \(Self.gate), when: \(condition) }, { \(Self.promote) }]"
        let after = "id: after, \(Self.act("[brokers[0]]", "promotes"))"
        let report = try Self.report("id: each, for_each: { as: n, in: '[1, 2]' }, \(steps)", after)
        #expect(report.violated.contains(Self.approved) == isBroken)
    }

    @Test func `KRaft controllers have a quorum and data`() throws {
        let waiver = "# selfheal: allow RB0425 because the verifier must find it"
        let steps = "  - { id: ask, \(Self.gate) }\n  - { id: wipe, \(Self.act("controllers", "wipes")) } \(waiver)"
        let text = Prover.runbook(steps, head: "  controllers: { role: kraft_controller }")
        let report = try Prover(nodes: ["controllers": 3], begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.violated == [Property.quorumIsNotBrokenByUs.text, Property.noDataIsLostByUs.text])
        #expect(report.areTracesReal)
    }

    @Test(arguments: ["protocol == 'TLSv1.2'", "names.size() > 0", "not_after > timestamp('2030-01-01T00:00:00Z')"])
    func `a field that is not varied is guessed`(condition: String) throws {
        let report = try Self.report(
            "id: look, probe: { tls: { address: 'a:1' } }",
            "\(Self.promote), when: \"steps.look.results[0].\(condition)\""
        )
        #expect(report.trace(of: Self.approved)?.guesses.count == 1)
    }

    @Test func `a settled command stays settled despite late results`() throws {
        let act = Self.act("[brokers[0]]")
        let steps = "  - { id: first, \(act) }\n  - { id: rest, pause: 1s }\n  - { id: second, \(act) }"
        let text = Prover.runbook(steps, head: "  brokers: { role: kafka_broker }")
        #expect(try Prover(faults: 2, crashes: 1, begin: ["ensemble": [.up]]).report(on: text).violated == [])
    }

    @Test func `a lag between two thresholds is tried`() throws {
        let report = try Self.report(
            "id: look, probe: { targets: '[brokers[0]]', kafka: { ask: [lag] } }",
            "id: ask, \(Self.gate), when: 'steps.look.results[0].lag_seconds > 300'",
            "\(Self.promote), when: 'steps.look.results[0].lag_seconds > 30'"
        )
        #expect(report.violated.contains(Self.approved))
    }

    @Test(arguments: [(5, true), (60, false)])
    func `one hang can use up the budget of retries`(minutes: Int, isBroken: Bool) throws {
        let act = "run: { local: true, command: [act], effect: changes, repeat: safe }, timeout: 10m"
        let report = try Self.report(
            "id: act, \(act), retry: { attempts: 3, within: \(minutes)m }, if_in_doubt: audit",
            "id: audit, notify: { channels: [audit], message: m }",
            property: "every_path: { notifies: audit }"
        )
        #expect(report.violated.contains("every path notifies 'audit'") == isBroken)
    }

    @Test func `a counter does not exhaust memory`() throws {
        let steps = (1...40).map { "  - { id: s\($0), set: { n: \($0 == 1 ? "'1'" : "n + 1") } }" }
        #expect(try Prover().report(on: Prover.runbook(steps.joined(separator: "\n"))).violated == [])
    }
}
