// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

// The verifier models every verb. Each test uses a runbook in which the verb matters, with and without its safeguard.
@Suite struct VerbTests {
    @Test func `a run that would be refused before its start is not explored`() throws {
        let text = Prover.runbook(
            "  - run: { local: true, command: [touch, '/srv/${{ parameters.name }}/ready'], effect: changes }",
            head: "parameters: { name: { type: string, default: '' } }"
        )
        let refusal = #expect(throws: Verification.Refusal.self) { try Prover().report(on: text) }
        #expect(refusal?.message.contains("leaves a segment of the path") == true)
    }

    @Test func `branches run at the same time in every order`() throws {
        let text = Prover.runbook(
            """
              - id: both
                parallel:
                  join: all
                  branches:
                    first:
                      - { id: stop_one, run: { targets: "[ensemble[0]]", service: zookeeper, do: stop } }
                    second:
                      - { id: stop_two, run: { targets: "[ensemble[1]]", service: zookeeper, do: stop } }
            """,
            properties: """
                  - never: { together: [stop_one, stop_two] }
                  - at_most: { down_by_us: 1, of: ensemble }
                  - possible: { ends: succeeded }
                """
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.violated.contains("never together: stop_one, stop_two"))
        #expect(report.violated.contains("the run takes down at most 1 of 'ensemble'"))
        #expect(!report.violated.contains("the run can end as succeeded"))
        #expect(report.areTracesReal)
    }

    @Test func `the trigger can resolve at any point`() throws {
        let text = Prover.runbook(
            """
              - { id: patience, when: "!run.trigger_resolved", pause: 10m }
              - { id: early, when: run.trigger_resolved, finish: { outcome: not_needed } }
              - { id: done, finish: { outcome: succeeded } }
            """,
            properties: """
                  - possible: { ends: not_needed }
                  - possible: { ends: succeeded }
                """
        )
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: text)
        #expect(report.isProved, "violated: \(report.violated), not checked: \(report.notChecked)")
    }

    // A proof covers every answer that a condition can distinguish, and no answer at all. Each answer has its own
    // branch, which must be reachable, and a branch that no answer leads to must not be. Conditions that can be unknown
    // come last.
    @Test(arguments: [
        (
            "tls: { address: \"a:1\" }", "r.trusted && r.days_left > 14", "!r.trusted",
            "r.days_left > 14 && r.days_left < 15"
        ),
        (
            "prometheus: { url: \"http://p\", query: q }", "r.value > 0.5", "size(r.values) == 0",
            "r.value > 3 && r.value < 3"
        ),
        (
            "kubernetes: { namespace: a, selector: b }", "r.ready && r.pods == 3", "r.ready_pods == 2 && r.pods == 3",
            "r.ready && r.ready_pods < r.pods"
        ),
        ("dns: { name: a }", "size(r.addresses) > 1", "r.addresses == ['192.0.2.9']", "size(r.addresses) < 0"),
        (
            "jmx: { url: \"http://a\", mbean: \"a:b=c\", attribute: d }", "r.value > 2 && r.value < 3",
            "r.text == 'UP'", "r.value > 2 && r.value < 2"
        ),
    ])
    func `a measured value may take any value`(probe: String, first: String, second: String, never: String) throws {
        func alternatives(_ conditions: [String]) -> String {
            conditions.enumerated().map { number, condition in
                "      - { when: \"steps.look.results.all(r, \(condition))\", next: way\(number) }"
            }.joined(separator: "\n")
        }
        let outcomes = ["not_needed", "succeeded", "escalated"]
        let ends = outcomes.enumerated().map { number, outcome in
            "  - { id: way\(number), finish: { outcome: \(outcome) } }"
        }
        let text = Prover.runbook(
            """
              - id: look
                probe: { \(probe) }
                timeout: 5s
              - id: route
                choose:
            \(alternatives([second, never, first]))
                  - { otherwise: give_up }
                  - { if_unknown: give_up }
              - { id: give_up, finish: { outcome: failed } }
            \(ends.joined(separator: "\n"))
            """,
            properties: outcomes.map { "  - possible: { ends: \($0) }" }.joined(separator: "\n")
                + "\n  - possible: { ends: failed }"
        )
        let report = try Prover().report(on: text)
        let impossible = report.violated.filter { $0.hasPrefix("the run can end") }
        #expect(impossible == ["the run can end as succeeded"], "\(text)")
    }

    @Test func `a request that loses data needs an approval`() throws {
        let request = """
              - id: promote
                request: { method: POST, url: "http://control/promote", effect: promotes }
                timeout: 30s
            """
        let properties = """
              - possible: { ends: succeeded }
              - possible: { ends: failed }
              - after_in_doubt: { step: promote, do: look }
            """
        let visibility = """
              - id: look
                probe: { targets: ensemble, zookeeper: { ask: [srvr] } }
            """
        let head = "autonomy: approve"
        let report = try Prover(faults: 1, begin: ["ensemble": [.up]]).report(
            on: Prover.runbook("\(request)\n\(visibility)", properties: properties, head: head)
        )
        #expect(report.violated.contains("every step that can lose data is approved first"))
        #expect(!report.violated.contains("the run can end as succeeded"))
        #expect(!report.violated.contains("the run can end as failed"))
        #expect(report.areTracesReal)
    }

    @Test func `a called runbook is verified together with its caller`() throws {
        let called = """
            runbook: called
            targets:
              ensemble: { role: zookeeper }
            deadline: 5m
            steps:
              - id: stop_all
                run: { targets: ensemble, service: zookeeper, do: stop, batch: { size: 3 } }
                timeout: 1m
            """
        let text = """
            runbook: caller
            targets:
              ensemble: { role: zookeeper }
            properties:
              - at_most: { down_by_us: 1, of: ensemble }
              - possible: { ends: succeeded }
            steps:
              - id: other
                call: { runbook: called }
            on_failure:
              - id: tell
                notify: { channels: [oncall], severity: critical, message: failed }
            """
        let loader = RunbookLoader { path in
            path == "called.yaml" ? SourceFile(path: path, text: called) : nil
        }
        let file = SourceFile(path: "caller.yaml", text: text)
        let plan = try #require(CheckedRunbook(file, loader: loader).plan)
        let report = try Prover(begin: ["ensemble": [.up]]).report(on: plan)
        #expect(report.violated.contains("the run takes down at most 1 of 'ensemble'"))
        #expect(!report.violated.contains("the run can end as succeeded"))
        #expect(!report.violated.contains("every step can be reached"))
        #expect(report.areTracesReal)
    }

    private static func undoing(properties: String = "") -> String {
        """
        runbook: undoing
        targets:
          apps: { role: app }
        properties:
          - possible: { ends: succeeded }
          - possible: { ends: failed }
        \(properties)
        steps:
          - id: stop_apps
            run: { targets: apps, service: app, do: stop, batch: { size: 1 } }
            timeout: 1m
            undo: { run: { service: app, do: start }, timeout: 1m }
          - id: mend
            run: { local: true, command: [mend], effect: changes }
            timeout: 1m
        on_failure:
          undo: true
          steps:
            - id: tell
              notify: { channels: [oncall], severity: critical, message: failed }
        """
    }

    @Test func `actions are undone on the path to a failure`() throws {
        let undone = "  - at_most: { down_by_us: 0, of: apps }\n  - possible: { ends: escalated }"
        let prover = Prover(faults: 1, crashes: 1, nodes: ["apps": 2], begin: ["apps": [.up]])
        let report = try prover.report(on: Self.undoing(properties: undone))
        #expect(report.violated == ["the run takes down at most 0 of 'apps'", "the run can end as escalated"])
        #expect(report.areTracesReal)
        let worse = Prover(faults: 2, nodes: ["apps": 2], begin: ["apps": [.up]])
        let second = try worse.report(on: Self.undoing(properties: "  - possible: { ends: escalated }"))
        #expect(second.violated.isEmpty, "the second fault is for the undoing, which stops and leaves it to a person")
    }

    // Pending undos are part of the state. Undoing on one node and on two continue differently, so a search with more
    // nodes has more states to distinguish.
    @Test func `paths through a rollback replay as they were found`() throws {
        let prover = Prover(faults: 1, crashes: 1, nodes: ["apps": 2], begin: ["apps": [.up]])
        let walked = try prover.verification(of: Self.undoing()).replayedPaths(every: 3)
        #expect(walked.alternatives > 20)
        #expect(walked.differing.first == nil)
    }

    @Test func `approvers who are assumed to approve never deny`() throws {
        let text = """
            runbook: gate
            properties:
              - possible: { ends: failed }
              - possible: { ends: succeeded }
            steps:
              - id: ask
                approve: { message: Go on?, from: [role:sre], needed: 1, timeout: 5m, on_timeout: refused }
            """
        var prover = Prover()
        #expect(try prover.report(on: text).violated.contains("a run that fails or escalates sends a notification"))
        prover.assumptions.approvals = [.granted]
        let agreeing = try prover.report(on: text)
        #expect(agreeing.violated == ["the run can end as failed"])
        #expect(agreeing.text(of: try Prover.plan(text), took: .seconds(1)).contains("approvers answer only yes"))
        prover.assumptions.approvals = [.expired]
        #expect(try prover.report(on: text).violated.contains("the run can end as succeeded"))
    }

    @Test func `a step excluded by a parameter is named, and an unreachable step is a violation`()
        throws
    {
        let text = """
            runbook: either
            parameters:
              gentle: { type: bool, default: true }
            steps:
              - id: route
                choose: [{ when: parameters.gentle, next: one }, { otherwise: other }]
              - { id: one, finish: { outcome: succeeded } }
              - { id: other, finish: { outcome: not_needed } }
            """
        func shown(_ text: String, gentle: Bool? = nil) throws -> String {
            var prover = Prover()
            prover.parameters["gentle"] = gentle.map { .bool($0) }
            return try prover.report(on: text).text(of: Prover.plan(text), took: .seconds(1))
        }
        #expect(try shown(text).contains("· every step can be reached, except for 'other' (line 8)"))
        #expect(try shown(text, gentle: false).contains("· every step can be reached, except for 'one' (line 7)"))
        let healthChecked = text.replacing("parameters.gentle", with: "1 < 2")
        // A failure handler may exist for faults that the simulated cluster does not model, but an unreachable probe is
        // not exempt.
        #expect(try shown(healthChecked).contains("· every step can be reached, except for 'other' (line 8)"))
        let looking = healthChecked.replacing("other, finish: { outcome: not_needed }", with: "other, pause: 1s")
        #expect(try shown(looking).contains("✗ every step can be reached\n    ✗ no path reaches 'other' (line 8)"))
        #expect(
            try shown(looking.replacing("1 < 2", with: "parameters.gentle")).contains("except for 'other' (line 8)")
        )
    }

    @Test func `a runbook's assumptions apply, and an option overrides them`() throws {
        let text = """
            runbook: gate
            assume: { faults: 0, lies: 2, cancels: 1, approvals: denied, prints: yes }
            steps:
              - { id: ask, approve: { message: Go on?, from: [role:sre], needed: 1, timeout: 5m, on_timeout: refused } }
            """
        let plan = try Prover.plan(text)
        var assumptions = Assumptions(plan.assumptions)
        #expect(assumptions.faults == 0)
        #expect(assumptions.lies == 2)
        #expect(assumptions.crashes == 1)
        #expect(assumptions.cancels == 1)
        #expect(assumptions.approvals == [.denied])
        #expect(assumptions.prints == ["yes"])
        assumptions.faults = 1
        #expect(assumptions.faults == 1)
    }
}

// A cached transition matches the real machine's. The test replays the paths to search states with a fresh machine, in
// a fresh abstract cluster and in the simulator's, and compares at every step.
@Suite struct PackedStepTests {
    @Test(arguments: [
        ("zookeeper_quorum_loss", 97), ("rolling_restart_kafka", 5),
        ("cascade_failure", 71),
        ("restart_service", 29), ("rolling_restart_zookeeper", 3), ("zookeeper_member_lost", 3),
        ("kraft_quorum_loss", 29),
        ("under_replicated_partitions", 7), ("broker_disk_full", 71),
    ])
    func `replaying a path on a fresh machine matches the search at every step`(runbook: String, stride: Int) throws {
        var prover = MutantTests.prover(runbook)
        prover.assumptions.faults = 1
        prover.assumptions.lies = 1
        prover.assumptions.crashes = 1
        prover.assumptions.stateLimit = Prover.isExhaustive ? 20_000 : 6_000
        let verification = try prover.verification(of: Prover.shipped(runbook))
        let found = verification.replayedPaths(every: stride, atMost: Prover.isExhaustive ? .max : 60)
        #expect(found.alternatives > (Prover.isExhaustive ? 200 : 40))
        #expect(found.differing.first == nil)
    }

    // A false probe answer is the same in the search, which abstracts unread member data, and in the counterexample.
    // The runbook reads no member data, and fails only when a member is silent, which is the last of its possible
    // appearances.
    @Test func `a counterexample that needs an unresponsive member is shown`() throws {
        let steps = """
              - id: who
                choose:
                  - when: ensemble.all(n, n.serving)
                    next: done
                  - otherwise: done
                  - if_unknown: give_up
              - id: give_up
                finish: { outcome: escalated }
              - id: done
                finish: { outcome: succeeded }
            """
        let report = try Prover(lies: 1, begin: ["ensemble": [.up]]).report(on: Prover.runbook(steps))
        let trace = try #require(report.trace(of: "a run that fails or escalates sends a notification"))
        #expect(trace.lines.contains { $0.isInjectedFault && $0.text == "wrong probe result: zk1 does not respond" })
        #expect(report.areTracesReal)
    }
}
