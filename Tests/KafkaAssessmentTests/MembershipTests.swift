// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

@Suite struct MembershipTests {
    /// Returns three brokers that answer and agree on healthy metadata, each with its membership.
    private static func observations(members: [Bool?], wasCutOff: Bool = false) -> KafkaObservations {
        var observations = TrueCluster([.up, .up, .up]).observations
        for (index, isMember) in members.enumerated() {
            observations.servers[index].take(isMember: isMember, answers: true, wasCutOff: wasCutOff)
        }
        return observations
    }

    @Test func `brokers that the quorum does not list are named in one sentence, and the member is not`() {
        let assessment = KafkaAssessment(Self.observations(members: [false, false, true]))
        #expect(assessment.findings.mapValues(\.kind) == ["b0": .cutOff, "b1": .cutOff])
        #expect(assessment.sentences == ["b0, b1 answer, but are cut off from the quorum."])
        #expect(assessment.facts(of: "b0")["finding"] == Fact.string("cut_off"))
        #expect(assessment.facts(of: "b0")["member"] == Fact.bool(false))
        #expect(assessment.facts(of: "b2")["member"] == Fact.bool(true))
    }

    @Test(arguments: [true, false])
    func `a broker that is cut off has no repair, whatever the metadata says`(isListed: Bool) throws {
        var observations = Self.observations(members: [false, true, true])
        observations.servers[0].isListed = isListed
        let assessment = KafkaAssessment(observations)
        let finding = try #require(assessment.findings["b0"])
        #expect(finding.evidence == "b0 answers, but is cut off from the quorum")
        #expect(finding.repair == nil)
        #expect(assessment.startOrder.isEmpty)
    }

    @Test func `all brokers are cut off without any view of the partitions`() {
        var observations = Self.observations(members: [false, false, false])
        observations.partitions = nil
        let assessment = KafkaAssessment(observations)
        #expect(assessment.sentences == ["b0, b1, b2 answer, but are cut off from the quorum."])
        #expect(assessment.focus == .nodes)
    }

    @Test func `a hung broker is not restarted while another is cut off`() throws {
        var observations = TrueCluster([.frozen, .up, .up]).observations
        observations.servers[1].take(isMember: false, answers: true, wasCutOff: false)
        let finding = try #require(KafkaAssessment(observations).findings["b0"])
        #expect(finding.kind == .hung)
        #expect(finding.repair == nil)
    }

    @Test func `a broker that has crashed or hangs keeps its repair, although it is not a member`() {
        let states: [TrueCluster.State] = [.crashed, .frozen]
        let repairs = states.map { (state: TrueCluster.State) -> KafkaFinding.Repair? in
            var observations = TrueCluster([state, .up, .up]).observations
            observations.servers[0].take(isMember: false, answers: false, wasCutOff: false)
            return KafkaAssessment(observations).findings["b0"]?.repair
        }
        let expected: [KafkaFinding.Repair?] = [.start, .restart]
        #expect(repairs == expected)
    }

    @Test func `unknown membership is no fault`() {
        let assessment = KafkaAssessment(Self.observations(members: [nil, nil, nil]))
        #expect(assessment.sentences.isEmpty)
        #expect(assessment.focus == nil)
        #expect(assessment.facts(of: "b0")["member"] == nil)
    }

    @Test func `a broker stays cut off until the quorum lists it again`() {
        let assessment = KafkaAssessment(Self.observations(members: [nil, true, true], wasCutOff: true))
        #expect(assessment.findings.mapValues(\.kind) == ["b0": .cutOff])
    }
}
