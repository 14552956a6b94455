// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

@Suite struct StartRiskTests {
    private static let unclean = [TrueCluster.Partition(replicas: [0, 1], complete: [1], allowsUncleanElection: true)]

    @Test(arguments: [true, false])
    func `the risk to data comes before a milder objection`(hasView: Bool) throws {
        var cluster = TrueCluster([.stopped, .cut, .up], partitions: Self.unclean)
        (cluster.hasView, cluster.isCombined) = (hasView, !hasView)
        let finding = try #require(cluster.assessment.findings["b0"])
        let risk = try #require(finding.dataRisk)
        #expect(risk.contains("t0") && finding.objection?.hasPrefix("\(risk); b0 was stopped on request") == true)
    }

    @Test func `the last copy risks nothing, and the stale replica starts after all others`() {
        let assessment = TrueCluster([.crashed, .crashed, .crashed, .up], partitions: Self.unclean).assessment
        #expect(assessment.startOrder == ["b1", "b2", "b0"])
        #expect(assessment.findings.compactMapValues(\.dataRisk).map(\.key) == ["b0"])
    }

    @Test func `beside an unreadable voter, a majority of all voters must have data`() {
        var cluster = TrueCluster([.cut, .crashed, .emptied])
        cluster.isCombined = true
        #expect(cluster.assessment.startOrder == [] && cluster.assessment.focus == .quorum)
        cluster.states[2] = .crashed
        #expect(cluster.assessment.startOrder == ["b1", "b2"])
    }

    @Test(arguments: [(TrueCluster.State.up, true, true), (.stopped, true, false), (.stopped, false, true)])
    func `a member on a broker's node has its own finding`(broker: TrueCluster.State, hasQuorum: Bool, isReported: Bool)
    {
        var observations = TrueCluster([broker, .up, .up]).observations
        var member = KafkaObservations.Server("b0", id: 0, isBroker: false, isVoter: true)
        (member.isSecondOnNode, member.port, member.service, member.storage) = (true, .refused, .crashed, .own)
        observations.servers.append(member)
        observations.hasQuorum = hasQuorum
        let assessment = KafkaAssessment(observations)
        let finding = assessment.finding(of: "b0", preferringMember: true)
        #expect(finding?.evidence == "ZooKeeper on b0 is down" && finding?.objection == nil)
        #expect(assessment.finding(of: "b0", preferringMember: false)?.kind == (broker == .up ? nil : .stopped))
        #expect(assessment.facts(of: "b0")["finding"] == .string(isReported ? "crashed" : "stopped"))
    }
}
