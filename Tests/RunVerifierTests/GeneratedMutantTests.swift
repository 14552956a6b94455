// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVerifier
import RunVocabulary
import Testing

// Each property of a shipped runbook catches the mistake that it guards against, each runbook has a safeguard whose
// removal is detected, and every counterexample is short and reproducible. The test applies every mutation of
// `MutantGenerator` to the runbooks named here. Cases where a runbook compensates for a mutation are listed below.
@Suite struct GeneratedMutantTests {
    /// The runbooks to mutate.
    ///
    /// All of them take minutes, so only `make torture` tries them all.
    static let runbooks =
        !Prover.isExhaustive
        ? ["cascade_failure", "rolling_restart_zookeeper", "zookeeper_member_lost"]
        : [
            "broker_disk_full", "cascade_failure", "kraft_quorum_loss",
            "rolling_restart_kafka", "rolling_restart_zookeeper", "under_replicated_partitions",
            "zookeeper_member_lost",
            "zookeeper_quorum_loss",
        ]

    /// A property that still holds when its first step is skipped, because the action is then unreachable.
    struct Spared: Sendable {
        var property: String
        /// The property that fails instead, if any.
        var instead: String?
    }

    private static let success = "the run can end as succeeded"

    /// The spared properties of each runbook.
    ///
    /// If a listed property fails anyway, the list is wrong.
    static let spared: [String: [Spared]] = [
        // A guard depends on the second probe. Without results it starts nothing, so the cascade is not
        // recovered.
        "cascade_failure": [Spared(property: "'look_again' before 'start_broker'", instead: success)],
        // A guard needs one leader among the results, and 'roll' iterates over them. Without results, no member
        // is restarted.
        "rolling_restart_zookeeper": [Spared(property: "'look' before 'restart_member'", instead: success)],
        // The next condition cannot be decided without the probe, so the run escalates and neither starts nor restarts a broker.
        "broker_disk_full": [
            Spared(property: "'has_it_room' before 'start_broker'", instead: success),
            Spared(property: "'has_it_room' before 'restart_broker'", instead: success),
        ],
        // 'which_are_missed' finds the brokers that are down. Without it none is found, so none is started and nothing
        // recovers.
        "under_replicated_partitions": [
            Spared(property: "'which_are_missed' before 'restart_broker'", instead: success),
            // The next guard cannot be decided without the second probe, so the run escalates and restarts nothing.
            Spared(property: "'still_so' before 'restart_broker'"),
        ],
    ]

    /// The parameters that each property needs for its action to be reachable in the unmodified runbook.
    static let parameters: [String: [String: Fact]] = [
        // No topic is selected by default.
        "'may_records_go' before 'let_records_go'": ["topic": .string("orders")]
    ]

    /// The properties whose step is reached only after a fault.
    ///
    /// A broker serves and lags only if something else has started it.
    static let needingFault = ["'may_i_restart' before 'restart_broker'", "'still_so' before 'restart_broker'"]

    /// Checks that each property fails for the mutation that it guards against, except for those in `spared`.
    @Test(arguments: runbooks)
    func `each property is violated by the mutation that it guards against`(runbook: String) throws {
        let generator = try MutantGenerator(runbook, Prover.plan(Prover.shipped(runbook)))
        var spared = Self.spared[runbook] ?? []
        for mutant in generator.mutants {
            guard let broken = mutant.breaks else {
                continue
            }
            var prover = MutantTests.prover(runbook)
            prover.parameters = Self.parameters[broken] ?? [:]
            prover.assumptions.faults = Self.needingFault.contains(broken) ? 1 : 0
            let report = try prover.report(on: mutant.plan)
            #expect(report.areTracesReal, "\(mutant)")
            guard let index = spared.firstIndex(where: { $0.property == broken }) else {
                #expect(report.violated.contains(broken), "\(mutant): \(report.violated)")
                continue
            }
            #expect(report.exploration.isComplete, "\(mutant)")
            #expect(!report.violated.contains(broken), "\(mutant) is not spared: \(report.violated)")
            if let instead = spared.remove(at: index).instead {
                #expect(report.violated.contains(instead), "\(mutant): \(report.violated)")
            }
        }
        #expect(spared.isEmpty, "no such mistake was made: \(spared)")
    }

    @Test(arguments: runbooks)
    func `every counterexample of a mutant is short and replayable`(runbook: String) throws {
        let generator = try MutantGenerator(runbook, Prover.plan(Prover.shipped(runbook)))
        let prover = MutantTests.prover(runbook)
        var caught = 0
        for mutant in generator.mutants where mutant.breaks == nil {
            let report = try prover.report(on: mutant.plan)
            #expect(report.areTracesReal, "\(mutant)")
            caught += report.violated.isEmpty ? 0 : 1
        }
        #expect(caught > 0, "not one of \(generator.mutants.count) mistakes was noticed")
    }
}
