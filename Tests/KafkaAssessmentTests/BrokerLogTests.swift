// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

/// The order of starts keeps the most records, and asks only if committed ones are lost in every order.
@Suite struct BrokerLogTests {
    private typealias Log = (end: Int64, checkpoint: Int64)

    /// Takes each broker's logs of the partitions `t0-0`, `t1-0` and so on; a broker without any was not read.
    private static func observations(
        _ logs: [[Log]],
        states: [TrueCluster.State] = [.crashed, .crashed, .crashed],
        inSync: [Int32] = [0, 1, 2],
        isCombined: Bool = false
    ) -> KafkaObservations {
        let partitions = logs[0].map { _ in TrueCluster.Partition(replicas: [0, 1, 2], complete: inSync) }
        var cluster = TrueCluster(states, partitions: partitions)
        cluster.isCombined = isCombined
        var observations = cluster.observations
        for (index, own) in logs.enumerated() where !own.isEmpty {
            let named = own.enumerated().map { ("t\($0)-0", ReplicaLog(end: $1.end, checkpoint: $1.checkpoint)) }
            observations.servers[index].logs = Dictionary(uniqueKeysWithValues: named)
        }
        return observations
    }

    /// Returns the brokers in their order, each with its group and with `?` if its start needs an approval.
    private static func plan(_ observations: KafkaObservations) -> String {
        let assessment = KafkaAssessment(observations)
        return assessment.startOrder.map { name in
            let finding = assessment.findings[name]
            return "\(name):\(finding?.startGroup ?? -1)\(finding?.objection == nil ? "" : "?")"
        }.joined(separator: " ")
    }

    @Test func `a log that a power failure has cut waits for the whole ones`() {
        let observations = Self.observations([[(35, 100)], [(100, 100)], [(100, 100)]])
        #expect(Self.plan(observations) == "b1:0 b2:0 b0:1")
        let risk = KafkaAssessment(observations).findings["b0"]?.immediateRisks.first?.text
        #expect(risk?.contains("b0 could lead although it lacks the offsets 35 to 99 of t0-0") == true)
        #expect(risk?.contains("may still be on b1, b2") == true)
    }

    @Test func `followers that are behind wait for their leader, and never ask`() {
        let observations = Self.observations([[(35, 35)], [(35, 35)], [(100, 35)]])
        #expect(Self.plan(observations) == "b2:0 b0:1 b1:1")
        #expect(KafkaAssessment(observations).findings.values.allSatisfy { $0.immediateRisks.isEmpty })
    }

    @Test func `after a crash under load, all start together without a question`() {
        let logs: [[Log]] = [
            [(108, 90), (100, 90), (100, 90)], [(100, 90), (105, 90), (100, 90)], [(100, 90), (100, 90), (103, 90)],
        ]
        #expect(Self.plan(Self.observations(logs)) == "b0:0 b1:0 b2:0")
    }

    @Test
    func `the longest log gets a head start, and no wait, if the others lack only records that were on their way`() {
        let logs: [[Log]] = [
            [(9717, 9428), (5716, 5549)], [(9718, 9415), (5715, 5542)], [(9718, 9429), (5716, 5549)],
        ]
        #expect(Self.plan(Self.observations(logs)) == "b2:0 b0:0 b1:0")
    }

    @Test func `if every order loses committed records, the least harmful start asks, and comes first`() {
        let logs: [[Log]] = [[(10, 100), (100, 100)], [(100, 100), (80, 100)], [(50, 100), (50, 100)]]
        #expect(Self.plan(Self.observations(logs)) == "b1:0? b0:1 b2:1")
    }

    @Test func `a log whose end cannot be read waits for a whole one, and asks if there is none`() {
        var observations = Self.observations([[(100, 100)], [(100, 100)], [(100, 100)]])
        let unread = ["t0-0": ReplicaLog(end: 0, isEndKnown: false, checkpoint: 100)]
        observations.servers[0].logs = unread
        #expect(Self.plan(observations) == "b1:0 b2:0 b0:1")
        observations.servers[1].logs = unread
        observations.servers[2].logs = ["t0-0": ReplicaLog(end: 35, checkpoint: 35)]
        #expect(Self.plan(observations) == "b2:0? b0:1 b1:1")
    }

    @Test func `a broker whose logs cannot be listed asks`() {
        var observations = Self.observations([[(100, 100)], [], [(100, 100)]])
        observations.servers[1].hasUnreadLogs = true
        #expect(Self.plan(observations) == "b0:0 b2:0 b1:0?")
    }

    @Test func `an older disk asks if more was seen committed, and the other hosts are silent`() {
        var observations = Self.observations([[(35, 35)], [], []], states: [.crashed, .cut, .cut])
        observations.servers[0].logs = ["t0-0": ReplicaLog(end: 35, checkpoint: 35, topicID: "a")]
        for (id, plan) in [("earlier", "b0:0"), ("a", "b0:0?")] {
            let topic = PartitionReading.Topic(
                id: id,
                partitions: [.init(PartitionPosition(epoch: 1, start: 0, end: 100))]
            )
            observations.partitionHistory.take(
                PartitionReading(clusterID: "c", topics: ["t0": topic]),
                beside: QuorumHistory()
            )
            #expect(Self.plan(observations) == plan)
        }
    }

    @Test func `records that no disk has any more ask no one`() {
        #expect(Self.plan(Self.observations([[(35, 35)], [(35, 35)], [(35, 100)]])) == "b0:0 b1:0 b2:0")
    }

    @Test func `a cut log asks if a host that may have the records is silent`() {
        let observations = Self.observations([[(35, 100)], [], []], states: [.crashed, .cut, .cut])
        #expect(Self.plan(observations) == "b0:0?")
    }

    @Test func `the only in-sync replica asks if a running broker has more of the committed records`() {
        let logs: [[Log]] = [[(35, 100)], [(90, 90)], [(90, 90)]]
        let observations = Self.observations(logs, states: [.crashed, .up, .up], inSync: [0])
        #expect(KafkaAssessment(observations).findings["b0"]?.dataRisk?.contains("offsets 35 to 89") == true)
    }

    @Test func `a short log is no risk once its partition has a leader`() {
        let observations = Self.observations([[(35, 100)], [(100, 100)], []], states: [.crashed, .up, .up])
        #expect(Self.plan(observations) == "b0:0")
        #expect(KafkaAssessment(observations).findings["b0"]?.immediateRisks == [])
    }

    @Test func `a short log has no repair while the longer one is starting`() {
        let logs: [[Log]] = [[(35, 100)], [(100, 100)], [(100, 100)]]
        #expect(Self.plan(Self.observations(logs, states: [.crashed, .starting, .crashed])) == "b2:0")
    }

    @Test func `a replica that has left the ISR, or belongs to a deleted topic, delays no start`() {
        var observations = Self.observations([[(35, 35)], [(100, 100)], [(100, 100)]])
        observations.servers[0].leftPartitions = ["t0-0"]
        #expect(Self.plan(observations) == "b0:0 b1:0 b2:0")
        observations.servers[0].leftPartitions = []
        for (index, id) in ["old", "new", "new"].enumerated() {
            let end: Int64 = index == 0 ? 900 : 5
            observations.servers[index].logs = ["t0-0": ReplicaLog(end: end, checkpoint: end, topicID: id)]
        }
        #expect(Self.plan(observations) == "b0:0 b1:0 b2:0")
    }

    @Test func `the first group of combined nodes is a majority of the voters`() {
        #expect(
            Self.plan(Self.observations([[(30, 30)], [(35, 30)], [(100, 30)]], isCombined: true)) == "b2:0 b1:0 b0:1"
        )
        #expect(
            Self.plan(Self.observations([[(30, 100)], [(35, 100)], [(100, 100)]], isCombined: true))
                == "b2:0 b1:0? b0:1"
        )
    }
}
