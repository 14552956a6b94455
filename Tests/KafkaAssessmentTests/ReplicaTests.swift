// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunVocabulary
import Testing

/// Tests the replicas that are outside the ISR without a fault.
@Suite struct ReplicaTests {
    @Test func `a replica that is being added does not lag, and its leader is not sick`() {
        var observations = TrueCluster([.up, .up, .up]).observations
        observations.partitions?[0].inSync = [0]
        observations.partitions?[0].adding = [1, 2]
        #expect(KafkaAssessment(observations).findings.isEmpty)
        observations.partitions?[0].adding = [2]
        #expect(KafkaAssessment(observations).findings.mapValues(\.kind) == ["b1": .lagging])
    }

    @Test func `an eligible replica is a last copy, and is not stale`() {
        let partition = TrueCluster.Partition(replicas: [0, 1], complete: [], allowsUncleanElection: true)
        var observations = TrueCluster([.crashed, .crashed, .up], partitions: [partition]).observations
        observations.partitions?[0].eligible = [1]
        let assessment = KafkaAssessment(observations)
        #expect(assessment.startOrder == ["b1", "b0"])
        #expect(assessment.findings["b1"]?.objection == nil && assessment.findings["b0"]?.objection != nil)
    }
}
