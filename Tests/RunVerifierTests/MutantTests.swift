// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunVocabulary
import Testing

// The shipped runbooks satisfy their properties, and a runbook with a planted mistake does not. Each case edits a
// shipped runbook as a tired author might, and names the property that must fail.
@Suite struct MutantTests {
    struct Mutant: Sendable, CustomTestStringConvertible {
        var name: String
        var runbook: String
        var old: String
        var new: String
        var breaks: String

        var testDescription: String { "\(self.runbook): \(self.name)" }
    }

    private static let zookeeper = "zookeeper_quorum_loss"
    private static let cascade = "cascade_failure"
    private static let roll = "rolling_restart_kafka"
    private static let controllers = "kraft_quorum_loss"
    private static let missed = "under_replicated_partitions"
    private static let disk = "broker_disk_full"

    static let mutants: [Mutant] = [
        Mutant(
            name: "two lists of the summary are confused",
            runbook: zookeeper,
            old: "holders: found.with_data\n      empty: found.empty",
            new: "holders: found.empty\n      empty: found.with_data",
            breaks: "the run never loses or forks data"
        ),
        Mutant(
            name: "an unattended run does not look at the quorum",
            runbook: cascade,
            old: "quorum_is_up || 'kraft",
            new: "run.unattended || size(controllers) == 0 || 'kraft",
            breaks: "never 'start_broker'"
        ),
        Mutant(
            name: "brokers are started without looking at the quorum",
            runbook: zookeeper,
            old: "            require: has_quorum(ensemble)\n",
            new: "",
            breaks: "never 'start_brokers'"
        ),
        Mutant(
            name: "nothing is backed up",
            runbook: zookeeper,
            old: "  - id: back_up_data\n",
            new: "  - id: back_up_data\n        when: 1 > 2\n",
            breaks: "'back_up_data' before 'start_empty_member'"
        ),
        Mutant(
            name: "nobody waits for a holder to lead",
            runbook: zookeeper,
            old: "  - id: trusted_member_leads\n",
            new: "  - id: trusted_member_leads\n        when: 1 > 2\n",
            breaks: "'trusted_member_leads' before 'start_other_empty_member'"
        ),
        Mutant(
            name: "the wrong channel is told",
            runbook: zookeeper,
            old: "report_to: [oncall]\n",
            new: "report_to: [nobody]\n",
            breaks: "every path notifies 'oncall'"
        ),
        Mutant(
            name: "it may take a day",
            runbook: zookeeper,
            old: "deadline: 87m",
            new: "deadline: 24h",
            breaks: "every path ends within 1h30m"
        ),
        Mutant(
            name: "no deadline at all",
            runbook: zookeeper,
            old: "deadline: 87m\n",
            new: "",
            breaks: "every path ends within 1h30m"
        ),
        Mutant(
            name: "the start is not announced",
            runbook: cascade,
            old: #"when: "!run.unattended""#,
            new: "when: 1 > 2",
            breaks: "'announce_start' before 'start_broker'"
        ),
        Mutant(
            name: "a broker is restarted instead of started",
            runbook: cascade,
            old: "run: { targets: node, service: kafka, do: start }",
            new: "run: { targets: brokers, service: kafka, do: stop, batch: { max_failures: 0 } }",
            breaks: "the run takes down at most 0 of 'brokers'"
        ),
        Mutant(
            name: "the quorum is not looked at before a broker starts",
            runbook: cascade,
            old: "quorum_is_up || 'kraft_controller' in node.roles",
            new: "size(brokers) > 0",
            breaks: "never 'start_broker'"
        ),
        Mutant(
            name: "a broker is restarted while another is away",
            runbook: roll,
            old: "require: brokers.all(b, b.serving) && quorum_is_up",
            new: "require: quorum_is_up",
            breaks: "never 'restart_broker' unless brokers.all(b, b.serving)"
        ),
        Mutant(
            name: "logs are not copied before controllers start",
            runbook: controllers,
            old: "  - id: copy_logs\n",
            new: "  - id: copy_logs\n        when: 1 > 2\n",
            breaks: "'copy_logs' before 'start_controller'"
        ),
        Mutant(
            name: "nobody is asked before controllers start",
            runbook: controllers,
            old: "!run.unattended_repairs || size",
            new: "run.unattended_repairs && size",
            breaks: "'may_i_start' before 'start_controller'"
        ),
        Mutant(
            name: "what the broker had to say is not kept",
            runbook: missed,
            old: "  - id: keep_evidence\n",
            new: "  - id: keep_evidence\n        when: 1 > 2\n",
            breaks: "'keep_evidence' before 'start_broker'"
        ),
        Mutant(
            name: "nobody hears what fills the disks",
            runbook: disk,
            old: #"when: "!run.unattended""#,
            new: "when: 1 > 2",
            breaks: "'tell_what_is_full' before 'give_up_reserve'"
        ),
    ]

    static func prover(_ runbook: String) -> Prover {
        switch runbook {
        case self.zookeeper: Prover(nodes: ["brokers": 1], begin: ["ensemble": [.down, .lost, .cut]])
        case self.cascade:
            Prover(nodes: ["brokers": 4, "ensemble": 1, "controllers": 1], begin: ["brokers": [.up, .down]])
        case self.controllers: Prover(nodes: ["brokers": 1])
        case self.roll, self.missed, self.disk: Prover(nodes: ["ensemble": 1, "controllers": 1])
        default: Prover()
        }
    }

    @Test(arguments: mutants)
    func `a planted bug is found, and its counterexample replays`(mutant: Mutant) throws {
        let original = try Prover.shipped(mutant.runbook)
        try #require(original.contains(mutant.old), "the runbook has changed: plant the mistake anew")
        let report = try Self.prover(mutant.runbook).report(on: original.replacing(mutant.old, with: mutant.new))
        #expect(report.violated.contains { $0.hasPrefix(mutant.breaks) }, "\(report.violated)")
        #expect(report.areTracesReal)
    }

    @Test(arguments: [zookeeper, cascade, roll, controllers, missed, disk])
    func `the original runbooks have no violations`(runbook: String) throws {
        let report = try Self.prover(runbook).report(on: Prover.shipped(runbook))
        // Some failure handlers are unreachable without faults. `verify` checks reachability with its default
        // assumptions.
        #expect(report.violated.filter { $0 != "every step can be reached" } == [])
        #expect(report.exploration.isComplete)
    }

    // With as many brokers as replicas, every partition is still under-replicated after one broker returns. That must
    // still count as progress.
    @Test func `a cascade of three brokers can be recovered`() throws {
        let report = try Prover(begin: ["brokers": [.up, .down]]).report(on: Prover.shipped(Self.cascade))
        #expect(!report.violated.contains("the run can end as succeeded"))
        #expect(report.exploration.isComplete)
    }

    @Test func `state reduction does not change the verdicts`() throws {
        let steps = """
              - id: look
                probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
              - id: start_all
                run: { targets: ensemble, service: zookeeper, do: start, batch: { size: 1, max_failures: 0 } }
            """
        let properties = """
              - never: { step: start_all, unless: "ensemble.exists(n, n.serving)" }
              - at_most: { down_by_us: 0, of: ensemble }
              - possible: { ends: succeeded }
              - possible: { ends: escalated }
            """
        let text = Prover.runbook(steps, properties: properties)
        let initialStates: [String: [Assumptions.InitialState]] = ["ensemble": [.up, .lost]]
        let reduced = try Prover(faults: 1, lies: 1, begin: initialStates).report(on: text)
        let full = try Prover(faults: 1, lies: 1, begin: initialStates, isReduced: false).report(on: text)
        #expect(reduced.violated == full.violated)
        #expect(reduced.exploration.states < full.exploration.states)
        #expect(reduced.exploration.outcomes == full.exploration.outcomes)
        #expect(reduced.areTracesReal && full.areTracesReal)
    }
}
