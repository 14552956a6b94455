// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

// A property that holds vacuously is never reported as proved. The cases are actions that depend on something that the
// simulated cluster lacks, and properties about steps without actions.
@Suite struct VacuityTests {
    private static let chosen = """
          - id: which
            probe: { targets: ensemble, ssh: { command: [what-to-stop] } }
          - id: halt
            run:
              targets: "ensemble.filter(n, steps.which.results[0].stdout.contains(n.name))"
              service: zookeeper
              do: stop
              batch: { size: 3 }
            timeout: 1m
        """

    private static func shown(_ text: String, _ prover: Prover = Prover(begin: ["ensemble": [.up]])) throws -> String {
        try prover.report(on: text).text(of: Prover.plan(text), took: .seconds(1))
    }

    @Test func `nothing is proved about an unreachable action, and the report says so`() throws {
        let text = Prover.runbook(
            Self.chosen.replacing("ensemble.filter(n, ", with: "ensemble.filter(n, size(ensemble) > 9 && "),
            properties: """
                  - never: { step: halt, unless: "ensemble.all(n, n.serving)" }
                  - before: { first: which, then: halt }
                """
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(!report.isProved)
        #expect(report.violated == ["every step can be reached"])
        let shown = try Self.shown(text)
        #expect(shown.contains("no path sends a command of 'halt' (line 12), so it is not verified"), "\(shown)")
        #expect(shown.contains("allow more with '--nodes'"), "\(shown)")
        #expect(shown.contains("? 'which' before 'halt': not checked: 'halt' (line 12) never sent its command"))
    }

    @Test func `assuming a command's output reveals the harm behind it`() throws {
        let head = "assume: { prints: [\"zk1,zk2,zk3\"] }"
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: Prover.runbook(Self.chosen, head: head))
        #expect(report.violated == ["the run never breaks a quorum"])
        #expect(report.areTracesReal)
        let trace = try #require(report.trace(of: "the run never breaks a quorum"))
        #expect(trace.lines.contains { $0.text.hasSuffix(", with output 'zk1,zk2,zk3'") })
    }

    // A shipped runbook whose targets come from a program's output is really verified. The test makes it continue after
    // a denial, and expects a counterexample with that denial.
    @Test func `a bug that depends on a command's output is found`() throws {
        let old = "      - id: still_so\n"
        let original = try Prover.shipped("under_replicated_partitions")
        try #require(original.contains(old), "the runbook has changed: plant the mistake anew")
        let prover = Prover(faults: 1, nodes: ["ensemble": 1, "controllers": 1])
        let order = "'may_i_restart' before 'restart_broker'"
        #expect(try !prover.report(on: original).violated.contains(order))
        let report = try prover.report(on: original.replacing(old, with: "        if_refused: still_so\n\(old)"))
        #expect(report.violated.contains(order))
        #expect(report.areTracesReal)
    }

    // Both a probe's output and a command's output.
    @Test(arguments: [
        "probe: { targets: \"[ensemble[0]]\", ssh: { command: [mode] } }",
        "run: { targets: \"[ensemble[0]]\", command: [mode], effect: reads }",
    ])
    func `a text that the runbook compares with is tried without being assumed`(visibility: String) throws {
        let text = Prover.runbook(
            """
              - id: mode
                \(visibility)
                timeout: 10s
              - id: route
                choose:
                  - { when: "steps.mode.results[0].stdout.contains('forced')", next: force }
                  - { otherwise: leave }
                  - { if_unknown: leave }
              - { id: leave, finish: { outcome: not_needed } }
              - { id: force, run: { targets: "[ensemble[0]]", service: zookeeper, do: start }, timeout: 1m }
            """,
            properties: "  - possible: { ends: succeeded }\n  - possible: { ends: not_needed }"
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.violated == [])
        let computed = try Prover(begin: ["ensemble": [.up]]).report(on: text.replacing("'forced'", with: "'a' + 'b'"))
        #expect(computed.violated == [])
    }

    @Test(arguments: [("> 100", true), ("> 100 && int(steps.lag.results[0].stdout) < 100", false)])
    func `a printed number is tried on both sides of its comparison`(
        condition: String,
        isPossible: Bool
    ) throws {
        let text = Prover.runbook(
            """
              - { id: lag, probe: { targets: "[ensemble[0]]", ssh: { command: [lag] } } }
              - id: route
                choose:
                  - { when: "int(steps.lag.results[0].stdout) \(condition)", next: late }
                  - { otherwise: fine }
                  - { if_unknown: fine }
              - { id: fine, finish: { outcome: not_needed } }
              - { id: late, finish: { outcome: succeeded } }
            """,
            properties: "  - possible: { ends: succeeded }"
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.violated.isEmpty == isPossible)
    }

    @Test func `an order of steps without actions is checked when the second one runs`() throws {
        let ask = "  - { id: ask, approve: { message: Go on?, from: [role:sre], timeout: 5m, on_timeout: refused } }"
        let visibility = "  - { id: look, probe: { targets: ensemble, zookeeper: { ask: [srvr] } } }"
        let order = "  - before: { first: look, then: ask }"
        let prover = Prover(begin: ["ensemble": [.up]])
        let wrong = try prover.report(on: Prover.runbook("\(ask)\n\(visibility)", properties: order))
        #expect(wrong.violated == ["'look' before 'ask'"])
        #expect(wrong.areTracesReal)
        #expect(try prover.report(on: Prover.runbook("\(visibility)\n\(ask)", properties: order)).violated == [])
        // A skipped step does not violate the order.
        let skipped = ask.replacing("id: ask,", with: "id: ask, when: size(ensemble) > 9,")
        #expect(try prover.report(on: Prover.runbook("\(skipped)\n\(visibility)", properties: order)).violated == [])
    }

    @Test func `a channel that no step notifies is reported with the available channels`() throws {
        let steps = "  - { id: look, probe: { targets: ensemble, zookeeper: { ask: [srvr] } } }"
        let shown = try Self.shown(Prover.runbook(steps, properties: "  - every_path: { notifies: oncal }"))
        #expect(shown.contains("✗ no step notifies 'oncal'; the runbook notifies oncall"), "\(shown)")
    }

    @Test(arguments: [
        "never: { step: look, unless: \"ensemble.all(n, n.serving)\" }",
        "never: { together: [look, halt] }", "after_in_doubt: { step: look, do: halt }",
    ])
    func `a command property about a step without commands is refused`(property: String) throws {
        let steps = """
              - { id: look, probe: { targets: ensemble, zookeeper: { ask: [srvr] } } }
              - { id: halt, run: { targets: "[ensemble[0]]", service: zookeeper, do: start }, timeout: 1m }
            """
        let shown = try Self.shown(Prover.runbook(steps, properties: "  - \(property)"))
        #expect(shown.contains("✗ 'look' sends no command, and this property applies only to commands"), "\(shown)")
    }
}

// Wiping the last copy of any data is data loss, even with approval.
@Suite struct LastCopyTests {
    private static func wipe(_ targets: String, _ size: Int) -> String {
        """
        runbook: wiping
        targets: { nodes: { role: \(targets) } }
        steps:
          - { id: ask, approve: { message: Go on?, from: [role:sre], timeout: 5m, on_timeout: refused } }
          - id: wipe
            run: { targets: "nodes.slice(0, \(size))", command: [rm, data], effect: wipes, batch: { size: 3 } }
            timeout: 1m
        on_failure:
          - { id: tell, notify: { channels: [oncall], message: failed } }
        """
    }

    @Test(arguments: ["kafka_broker", "zookeeper"])
    func `two of three copies may be wiped, but not the third`(role: String) throws {
        let prover = Prover(begin: ["nodes": [.up]])
        let loss = "the run never loses or forks data"
        #expect(try !prover.report(on: Self.wipe(role, 2)).violated.contains(loss))
        let report = try prover.report(on: Self.wipe(role, 3))
        #expect(report.violated.contains(loss))
        #expect(report.areTracesReal)
        #expect(try #require(report.trace(of: loss)).violation.contains("had the last copy"))
    }
}

// A counterexample shows where and when each event happens, and starts with no more failures than it needs.
@Suite struct CounterexampleTextTests {
    @Test func `steps of a called runbook are reported with its name`() throws {
        let called = """
            runbook: called
            targets: { ensemble: { role: zookeeper } }
            steps:
              - { id: halt, run: { targets: ensemble, service: zookeeper, do: stop, batch: { size: 3 } }, timeout: 1m }
            """
        let text = """
            runbook: caller
            targets: { ensemble: { role: zookeeper } }
            properties: [{ at_most: { down_by_us: 1, of: ensemble } }]
            steps:
              - { id: sub, call: { runbook: called } }
            on_failure:
              - { id: tell, notify: { channels: [oncall], message: failed } }
            """
        let loader = RunbookLoader { path in
            path == "called.yaml" ? SourceFile(path: path, text: called) : nil
        }
        let plan = try #require(CheckedRunbook(SourceFile(path: "caller.yaml", text: text), loader: loader).plan)
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: plan)
        let trace = try #require(report.trace(of: "the run takes down at most 1 of 'ensemble'"))
        let places = trace.lines.filter { $0.line != nil }.map { "\($0.runbook ?? "its own") \($0.line ?? 0)" }
        #expect(places.first == "its own 5")
        #expect(Set(places.dropFirst()) == ["called 4"])
        #expect(report.text(of: plan, took: .seconds(1)).contains("called, line 4"))
    }

    @Test func `a deadline expires at the configured time`() throws {
        let text = Prover.runbook(
            """
              - { id: rest, pause: 6m }
              - { id: halt, run: { targets: "[ensemble[0]]", service: zookeeper, do: restart }, timeout: 6m }
            """,
            properties: "  - every_path: { passes: halt }",
            head: "deadline: 10m"
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        let trace = try #require(report.trace(of: "every path passes 'halt'"))
        let passing = try #require(trace.lines.first { $0.text == "the run's deadline passes" })
        #expect(passing.at == Instant(milliseconds: 600_000))
        #expect(trace.lines.allSatisfy { $0.at < Instant(milliseconds: 700_000) })
    }

    @Test func `a counterexample's initial state has no unnecessary faults`() throws {
        let text = Prover.runbook(
            """
              - { id: look, probe: { targets: ensemble, zookeeper: { ask: [srvr] } } }
              - id: route
                choose:
                  - { when: "steps.look.results.all(r, r.serving)", next: done }
                  - { otherwise: give_up }
                  - { if_unknown: give_up }
              - { id: done, finish: { outcome: succeeded } }
              - { id: give_up, finish: { outcome: escalated } }
            """
        )
        let trace = try #require(
            Prover().report(on: text).trace(of: "a run that fails or escalates sends a notification")
        )
        #expect(trace.lines.first?.text.hasPrefix("counterexample, starting from: ") == true)
        #expect(trace.lines.first?.text.contains(";") == false, "\(trace.lines.map(\.text))")
    }

    @Test func `a violated condition is explained with the actual cluster state`() throws {
        let condition = "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)"
        let text = """
            runbook: truth
            targets: { ensemble: { role: zookeeper }, brokers: { role: kafka_broker } }
            properties: [{ never: { step: restart, unless: "\(condition)", truth: true } }]
            steps:
              - id: restart
                run: { targets: "[brokers[0]]", service: kafka, do: restart }
                require: "\(condition)"
                timeout: 5m
            on_failure:
              - { id: tell, notify: { channels: [oncall], message: failed } }
            """
        let report = try Prover(faults: 1, begin: ["ensemble": [.up]]).report(on: text)
        let trace = try #require(report.trace(of: report.items[0].text))
        #expect(trace.violation.hasSuffix("zk3 is down; zk1, zk2 are running without a leader"), "\(trace.violation)")
    }
}
