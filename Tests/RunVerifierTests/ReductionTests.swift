// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// Tests that state-space reduction does not change any verdict.
@Suite struct ReductionTests {
    private struct Verdicts: Equatable {
        var violated: [String]
        var outcomes: Set<String>
        var reached: Set<String>
    }

    private static func verdicts(_ prover: Prover, _ plan: Plan) throws -> (verdicts: Verdicts, states: Int) {
        let verification = try prover.verification(of: plan)
        let exploration = verification.explore()
        #expect(exploration.isComplete)
        let report = VerificationReport(verification, exploration)
        let verdicts = Verdicts(
            violated: report.violated.sorted(),
            outcomes: Set(exploration.outcomes.map(\.rawValue)),
            reached: Set(exploration.reached.map(\.text))
        )
        return (verdicts, exploration.states)
    }

    private static func compare(_ prover: Prover, _ plan: Plan, _ name: String) throws {
        var whole = prover
        whole.assumptions.isReduced = false
        let (reduced, few) = try self.verdicts(prover, plan)
        let (all, many) = try self.verdicts(whole, plan)
        #expect(reduced == all, "\(name)")
        #expect(few <= many, "\(name)")
    }

    // Reduction loses no violation, outcome or step. The test verifies shipped runbooks, with and without their guards,
    // on small clusters, with and without reduction.
    @Test(arguments: ["zookeeper_quorum_loss", "rolling_restart_kafka", "cascade_failure", "restart_service"])
    func `verdicts on shipped runbooks are the same without reduction`(name: String) throws {
        // If one path can exceed the deadline, the search without reduction lets it pass on all. So the longest must fit.
        let text = try Prover.shipped(name).replacing("deadline: 87m", with: "deadline: 97m")
        let plan = try Prover.plan(text.replacing("ends_within: 90m", with: "ends_within: 100m"))
        var broken = plan
        for region in broken.regions.indices {
            for state in broken.regions[region].states.indices {
                broken.regions[region].states[state].require = nil
            }
        }
        let nodes = ["ensemble": 1, "brokers": 1]
        for (faults, lies, crashes) in [(1, 0, 0), (0, 1, 1)] {
            let prover = Prover(faults: faults, lies: lies, crashes: crashes, nodes: nodes)
            try Self.compare(prover, plan, "\(name) with \(faults), \(lies), \(crashes)")
            try Self.compare(prover, broken, "\(name) without its guards with \(faults), \(lies), \(crashes)")
        }
    }

    // A starting broker needs the ensemble at that exact moment, so member faults must be tried there. The runbook
    // stops and starts a broker, whose start fails if the quorum is lost meanwhile. It is tested with and without a
    // guard.
    @Test(arguments: ["", "\n    require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)"])
    func `member faults are interleaved with starting brokers`(guardrail: String) throws {
        let text = """
            runbook: sample
            title: A sample
            targets:
              ensemble: { role: zookeeper }
              brokers: { role: kafka_broker }
            properties:
              - never: { step: start, unless: "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
              - never: { step: start, unless: "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)", truth: true }
              - possible: { ends: failed }
            steps:
              - id: stop
                run: { targets: brokers, service: kafka, do: stop, batch: { size: 1, max_failures: 0 } }
                timeout: 1m
                verify: { tcp: { port: broker }, expect: "!result.open" }
              - id: start
                run: { targets: brokers, service: kafka, do: start, batch: { size: 1, max_failures: 0 } }
                timeout: 1m
                verify: { tcp: { port: broker }, expect: result.open }\(guardrail)
            on_failure:
              - id: tell
                notify: { channels: [oncall], severity: critical, message: failed }
            """
        for (faults, lies, crashes) in [(2, 0, 0), (1, 1, 0), (1, 0, 1)] {
            let prover = Prover(
                faults: faults,
                lies: lies,
                crashes: crashes,
                nodes: ["ensemble": 3, "brokers": 1],
                begin: ["ensemble": [.up], "brokers": [.up]]
            )
            try Self.compare(prover, Prover.plan(text), "\(faults), \(lies), \(crashes)")
        }
    }

    // A fault that no step reads yet is also tried before a change that a step does read. Wiping kafka1 loses data only
    // if kafka2 has left the ISR, so kafka2 must fail before the probed or stopped node.
    @Test(arguments: [
        (2, "probe: { targets: '[brokers[0]]', tcp: { port: broker } }", "!steps.first.results[0].open"),
        (2, "probe: { targets: '[brokers[0]]', http: { port: broker } }", "!steps.first.results[0].answered"),
        (2, "probe: { targets: ensemble, zookeeper: { ask: [srvr] } }", "!steps.first.results[0].answered"),
        (1, "run: { targets: ensemble, service: zookeeper, do: stop }", "steps.first.succeeded"),
    ])
    func `the order of faults that decides the ISR is kept`(faults: Int, first: String, condition: String) throws {
        let steps = """
              - { id: first, \(first) }
              - { id: wipe, when: "\(condition)", run: { targets: "[brokers[0]]", command: [wipe], effect: wipes } }
            """
        let text = Prover.runbook(steps, head: "  brokers: { role: kafka_broker }")
        let prover = Prover(faults: faults, nodes: ["ensemble": 1, "brokers": 2], begin: ["ensemble": [.up]])
        let report = try prover.report(on: text)
        #expect(report.violated.contains(Property.noDataIsLostByUs.text) && report.areTracesReal)
        try Self.compare(prover, Prover.plan(text), first)
    }

    @Test(arguments: [
        ("has_quorum(ensemble)", true), ("ensemble.all(n, n.serving)", true), ("ensemble[0].serving", false),
        ("ensemble.exists(n, n.name == 'zk3' && !n.serving)", false), ("ensemble.exists(n, n.mode == 'leader')", false),
    ])
    func `members are interchangeable only if the runbook cannot tell them apart`(
        when: String,
        isSymmetric: Bool
    ) throws {
        let steps = "  - { id: fix, when: \"\(when)\", run: { local: true, command: [fix], effect: wipes } }"
        let plan = try Prover.plan(Prover.runbook(steps))
        let (few, all) = (try Prover().verification(of: plan), try Prover(isReduced: false).verification(of: plan))
        #expect((few.initialStates < all.initialStates) == isSymmetric)
        try Self.compare(Prover(faults: 1), plan, when)
    }

    // The state spaces of the shipped runbooks stay small enough to verify with this fault budget. The numbers of
    // states and of machine calls may exceed the baseline by a fifth.
    @Test(arguments: [
        ("consumer_lag", 1, 26_000, 26_000), ("restart_service", 2, 360_000, 2_200),
        ("zookeeper_member_lost", 1, 3_400, 3_200), ("rolling_restart_zookeeper", 1, 6_100, 5_800),
        ("under_replicated_partitions", 1, 26_500, 31_000),
    ])
    func `shipped runbooks are fully explored within a state budget`(
        name: String,
        faults: Int,
        limit: Int,
        steps: Int
    ) throws {
        var prover = Prover(
            faults: faults,
            lies: 1,
            crashes: 1,
            begin: ["restart_service": ["brokers": [.up]], "consumer_lag": ["consumers": [.up]]][name] ?? [:]
        )
        prover.assumptions.stateLimit = limit
        let exploration = try prover.verification(of: Prover.shipped(name)).explore()
        #expect(exploration.isComplete)
        #expect(exploration.states > limit / 2, "the limit says nothing any more")
        #expect((steps / 2..<steps).contains(exploration.machineSteps))
    }
}
