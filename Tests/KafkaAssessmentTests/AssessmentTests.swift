// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

@Suite struct AssessmentTests {
    @Test func `a lost host does not stop the start that restores the quorum`() {
        var cluster = TrueCluster([.cut, .crashed, .up])
        (cluster.isCombined, cluster.hasView) = (true, false)
        let assessment = cluster.assessment
        #expect(assessment.focus == .brokers && assessment.startOrder == ["b1"])
        #expect(assessment.findings["b1"]?.objection == nil && assessment.findings["b1"]?.restoresWrites == true)
        #expect(assessment.findings["b0"]?.kind == .unreachable && assessment.findings["b0"]?.repair == nil)
    }

    @Test(arguments: [
        (ServiceState?.some(.crashed), String?.none), (.stopped, "stopped on request"), (.startLimit, "given up"),
        (nil, "does not say"),
    ])
    func `only a crash is started without an approval`(state: ServiceState?, words: String?) throws {
        var observations = TrueCluster([.crashed, .up, .up]).observations
        observations.servers[0].service = state
        let finding = try #require(KafkaAssessment(observations).findings["b0"])
        #expect(finding.repair == .start && !finding.restoresWrites)
        #expect(words.map { finding.objection?.contains($0) == true } ?? (finding.objection == nil))
    }

    @Test func `no request is claimed that was not seen, and the cause is kept`() throws {
        var observations = TrueCluster([.crashed, .up, .up]).observations
        observations.servers[0].service = .stopped
        observations.servers[0].cause = "\(ProblemPhrase.noStopRequest); its log ends: Dependency failed"
        let facts = KafkaAssessment(observations).facts(of: "b0")
        #expect(facts["evidence"]?.text == "b0 is not running: \(observations.servers[0].cause)")
        #expect(facts["objection"]?.text == "b0 is not running, but was not seen to crash")
    }

    @Test func `a broker that is starting again in a crash loop keeps the cause of its last exit`() {
        var observations = TrueCluster([.crashed, .up, .up]).observations
        let facts = ["state": "running", "cause": "", "last_exit": "Invalid value"].mapValues(Fact.string)
        observations.servers[0].take(service: facts)
        let finding = KafkaAssessment(observations).findings["b0"]
        #expect(finding?.kind == .starting && finding?.evidence.hasSuffix("still closed: Invalid value") == true)
    }

    @Test func `whatever is unknown is an objection`() {
        let changes: [(inout KafkaObservations) -> Void] = [
            { $0.servers[0].storage = .unconfigured }, { ($0.partitions, $0.topics) = (nil, nil) },
            { $0.objection = "the clients have been failed over" },
        ]
        for change in changes {
            var observations = TrueCluster([.crashed, .up, .up]).observations
            change(&observations)
            #expect(KafkaAssessment(observations).findings["b0"]?.objection != nil)
        }
    }

    @Test(arguments: [true, false])
    func `a disk that cannot be checked is a risk only if its broker could lead`(areAllDown: Bool) throws {
        var observations = TrueCluster(areAllDown ? [.crashed, .crashed, .crashed] : [.crashed, .up, .up]).observations
        observations.servers[0].storage = .unchecked
        let assessment = KafkaAssessment(observations)
        let finding = try #require(assessment.findings["b0"])
        #expect(finding.objection != nil && assessment.startOrder.last == "b0")
        #expect((finding.dataRisk?.contains("without the label 'log_dirs'") == true) == areAllDown)
    }

    @Test(arguments: [true, false])
    func `the unchecked disk of a listed leader is a risk only if no live replica can take over`(isAlone: Bool) {
        var observations = TrueCluster([.crashed, .up, .up]).observations
        observations.servers[0].storage = .unchecked
        let ids = observations.servers.prefix(3).compactMap(\.id)
        let inSync = isAlone ? [ids[0]] : ids
        observations.partitions = [.init("t0", 0, leader: ids[0], replicas: ids, inSync: inSync, offline: [])]
        let risk = KafkaAssessment(observations).findings["b0"]?.dataRisk
        #expect((risk?.contains("without the label 'log_dirs'") == true) == isAlone)
    }

    @Test func `a process that has not served may be recovering its logs`() {
        var observations = TrueCluster([.frozen, .up, .up]).observations
        #expect(KafkaAssessment(observations).findings["b0"]?.objection == nil)
        observations.servers[0].hasServed = false
        #expect(KafkaAssessment(observations).findings["b0"]?.objection?.contains("recovering its logs") == true)
    }

    @Test func `the last copy starts first, and a broker that restores nothing starts last`() {
        let partitions = [
            TrueCluster.Partition(replicas: [1, 2], complete: [2]), .init(replicas: [0, 3, 4], complete: [3, 4]),
        ]
        let cluster = TrueCluster([.crashed, .crashed, .crashed, .up, .up], partitions: partitions)
        #expect(cluster.assessment.startOrder == ["b2", "b1", "b0"])
    }

    @Test func `a leader that has dropped its followers is named, and they are not`() {
        var cluster = TrueCluster([.up, .up, .up])
        cluster.partitions[1].complete = [1]
        let assessment = cluster.assessment
        #expect(assessment.findings.mapValues(\.kind) == ["b1": .sickLeader] && assessment.focus == .nodes)
        #expect(assessment.findings["b1"]?.evidence.contains("followers b0, b2") == true)
        #expect(assessment.findings["b1"]?.repair == .restart && assessment.findings["b1"]?.objection != nil)
    }

    @Test func `the only leader is not blamed while restarted brokers catch up`() {
        let partitions = [
            TrueCluster.Partition(replicas: [0, 1, 2], complete: [0]),
            .init(replicas: [1, 2, 0], complete: [0, 1, 2]),
        ]
        let assessment = TrueCluster([.up, .up, .up], partitions: partitions).assessment
        #expect(
            assessment.findings.mapValues(\.kind) == ["b1": .lagging, "b2": .lagging] && assessment.focus == .replicas
        )
    }

    @Test func `a broker that the inventory lacks is reported`() {
        var observations = TrueCluster([.up, .up, .up]).observations
        observations.brokerIDs = [0, 1, 2, 7]
        #expect(KafkaAssessment(observations).facts(of: "b0")["unknown_brokers"] == .strings(["broker 7"]))
    }
}
