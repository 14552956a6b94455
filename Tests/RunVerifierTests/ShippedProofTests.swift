// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunVocabulary
import Testing

/// Proves the shipped runbooks under faults.
///
/// `FailoverProofTests` proves the failover and the failback.
@Suite struct ShippedProofTests {
    /// The cluster sizes for the largest proofs.
    ///
    /// `make torture` uses the default sizes.
    private static let smallClusters: [String: [String: Int]] = [
        "rolling_restart_kafka": ["ensemble": 1, "controllers": 1],
        "under_replicated_partitions": ["ensemble": 1, "controllers": 1],
        "broker_disk_full": ["ensemble": 1, "controllers": 1, "brokers": 2], "consumer_lag": ["consumers": 2],
    ]

    @Test(arguments: [
        "broker_disk_full", "cascade_failure", "consumer_lag", "kraft_quorum_loss",
        "restart_service", "rolling_restart_kafka", "rolling_restart_zookeeper",
        "under_replicated_partitions", "zookeeper_member_lost", "zookeeper_quorum_loss",
        "zookeeper_hosts_lost", "zookeeper_fence_retired",
    ])
    func `it is proved with a fault, a wrong probe result and a crash`(runbook: String) throws {
        let nodes = Prover.isExhaustive ? [:] : Self.smallClusters[runbook] ?? [:]
        var prover = Prover(faults: 1, lies: 1, crashes: 1, nodes: nodes)
        if runbook == "zookeeper_quorum_loss" {
            prover.assumptions.begin = ["ensemble": [.up, .down, .lost, .wiped, .cut]]
        }
        let report = try prover.report(on: Prover.shipped(runbook))
        #expect(report.exploration.isComplete)
        #expect(report.isProved, "violated: \(report.violated), not checked: \(report.notChecked)")
    }
}
