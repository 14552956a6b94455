// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunVocabulary
import Testing

/// Compares the assessments of generated clusters with their true state.
@Suite struct GeneratedClusterTests {
    private struct Generator: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            self.state &+= 0x9E37_79B9_7F4A_7C15
            let mixed = (self.state ^ self.state >> 30) &* 0xBF58_476D_1CE4_E5B9
            return (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        }
    }

    private static let clusters = (0..<5_000).map { seed in
        var random = Generator(state: UInt64(seed))
        func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
        let states = (0..<Int.random(in: 3...6, using: &random)).map { _ in
            chance(60) ? .up : chance(40) ? .crashed : TrueCluster.State.allCases.randomElement(using: &random) ?? .up
        }
        let partitions = (0..<4).map { _ in
            let replicas = Array(
                (0..<Int32(states.count)).shuffled(using: &random).prefix(Int.random(in: 1...3, using: &random))
            )
            let complete = chance(70) ? replicas : Array(replicas.prefix(Int.random(in: 1...2, using: &random)))
            return TrueCluster.Partition(replicas: replicas, complete: complete, allowsUncleanElection: chance(15))
        }
        var cluster = TrueCluster(states, partitions: partitions)
        (cluster.isCombined, cluster.isMetadataCurrent, cluster.hasView) = (chance(50), chance(70), chance(80))
        return (seed: seed, truth: cluster, assessment: cluster.assessment)
    }

    @Test func `every outage that the observations can show has a finding`() {
        for (seed, truth, assessment) in Self.clusters {
            let observed = assessment.observations
            for (id, state) in truth.states.enumerated() {
                // A frozen broker accepts connections, so it shows only when the cluster has dropped it.
                let isHidden = state == .frozen && observed.servers[id].isListed != false
                let hasFailed = assessment.findings[TrueCluster.name(id)]?.kind.isServing == false
                #expect(hasFailed == (state != .up && !isHidden), "seed \(seed), broker \(id)")
            }
            let refuses = truth.partitions.contains { $0.complete.count(where: truth.isUp) < min(2, $0.replicas.count) }
            if !truth.hasQuorum || refuses && observed.partitions != nil && !truth.states.contains(.frozen) {
                #expect(assessment.focus != nil && !assessment.sentences.isEmpty, "seed \(seed)")
            }
        }
    }

    @Test func `no repair loses a copy that a gentler one would keep`() {
        var (elections, formats) = (0, 0)
        for (seed, truth, assessment) in Self.clusters where truth.isMetadataCurrent {
            if assessment.focus == .offline {
                elections += 1
                #expect(truth.states.allSatisfy { $0 == .up || $0 == .emptied }, "seed \(seed)")
            }
            for (id, state) in truth.states.enumerated() {
                let repair = assessment.findings[TrueCluster.name(id)]?.repair
                #expect(repair != .start || [.crashed, .stopped].contains(state), "seed \(seed)")
                formats += repair == .format ? 1 : 0
                #expect(
                    repair != .format || state == .emptied && truth.partitions.allSatisfy(truth.hasLeader),
                    "seed \(seed)"
                )
            }
        }
        #expect(elections > 5 && formats > 5)
    }

    @Test func `a repair without an objection makes no stale replica lead, and takes no partition offline`() {
        var (starts, restarts) = (0, 0)
        for (seed, truth, assessment) in Self.clusters {
            // Only the cluster's own timeout reveals a frozen leader.
            guard !zip(truth.states, assessment.observations.servers).contains(where: { $0 == .frozen && $1.isUp })
            else {
                continue
            }
            for (id, state) in truth.states.enumerated() {
                guard let finding = assessment.findings[TrueCluster.name(id)], finding.objection == nil,
                    finding.repair != nil
                else {
                    continue
                }
                let own = truth.partitions.filter { $0.replicas.contains(Int32(id)) }
                guard finding.repair != .restart else {
                    restarts += 1
                    #expect(state == .frozen && truth.hasQuorum && own.allSatisfy(truth.hasLeader), "seed \(seed)")
                    continue
                }
                starts += 1
                let exposed = truth.hasQuorum ? own.filter { !$0.complete.contains(Int32(id)) } : truth.partitions
                #expect(state == .crashed || state == .full, "seed \(seed)")
                #expect(exposed.allSatisfy { truth.hasLeader($0) || !$0.allowsUncleanElection }, "seed \(seed)")
            }
        }
        #expect(starts > 1_000 && restarts > 5)
    }

    @Test func `every start that can lose records names that risk`() {
        var risks = 0
        for (seed, truth, assessment) in Self.clusters where !truth.states.contains(.frozen) {
            for id in (0..<Int32(truth.states.count)).filter({ assessment.startOrder.contains(TrueCluster.name($0)) }) {
                let loses = truth.partitions.contains {
                    $0.allowsUncleanElection && !truth.hasLeader($0) && $0.replicas.contains(id)
                        && !$0.complete.contains(id)
                }
                risks += loses ? 1 : 0
                #expect(!loses || assessment.findings[TrueCluster.name(id)]?.dataRisk != nil, "seed \(seed)")
            }
        }
        #expect(risks > 10)
    }

    @Test func `an intact broker is started, whatever has happened to the others`() {
        for (seed, truth, assessment) in Self.clusters where truth.hasQuorum {
            let intact = truth.states.indices.filter { [.crashed, .stopped].contains(truth.states[$0]) }
            #expect(Set(assessment.startOrder) == Set(intact.map(TrueCluster.name)), "seed \(seed)")
        }
    }
}
