// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

@Suite struct CopyTests {
    private static let new = MetadataLog.copy(epoch: 5, offset: 900)
    private static let old = MetadataLog.copy(epoch: 4, offset: 700)

    private static func assessment(_ states: [TrueCluster.State], logs: [MetadataLog]) -> KafkaAssessment {
        var cluster = TrueCluster(states)
        cluster.isCombined = true
        var observations = cluster.observations
        for (index, log) in logs.enumerated() { observations.servers[index].metadataLog = log }
        return KafkaAssessment(observations)
    }

    @Test func `voters with records are started without a question`() {
        let assessment = Self.assessment([.crashed, .crashed, .up], logs: [Self.new, Self.old, Self.old])
        #expect(assessment.startOrder == ["b0", "b1"])
        #expect(assessment.findings.values.compactMap(\.objection) == [])
    }

    @Test func `no voter is started while a majority has no record`() {
        let assessment = Self.assessment([.crashed, .crashed, .crashed], logs: [Self.new, .empty, .empty])
        #expect(assessment.startOrder == [] && assessment.focus == .quorum)
        #expect(assessment.findings["b1"]?.kind == .emptyDisk)
    }

    @Test func `beside a quorum, an empty or unknown log only asks`() {
        for log in [MetadataLog.empty, .unknown("it is corrupt")] {
            let finding = Self.assessment([.crashed, .up, .up], logs: [log, Self.new, Self.new]).findings["b0"]
            #expect(finding?.repair == .start && finding?.dataRisk == nil)
            #expect(finding?.objection?.hasPrefix("the metadata log of b0") == true)
        }
    }

    @Test func `a quorum with a later epoch and a shorter log endangers the copy that joins it`() {
        let met = MetadataLog.copy(epoch: 9, offset: 20)
        let finding = Self.assessment([.crashed, .up, .up], logs: [Self.new, met, met]).findings["b0"]
        #expect(finding?.dataRisk?.contains("would erase metadata on b0") == true)
    }

    @Test(arguments: [1, 5] as [Int64])
    func `a copy that is ahead of the quorum is endangered by it`(epoch: Int64) {
        let (own, met) = (MetadataLog.copy(epoch: epoch, offset: 900), MetadataLog.copy(epoch: 1, offset: 20))
        let finding = Self.assessment([.crashed, .up, .up], logs: [own, met, met]).findings["b0"]
        #expect(finding?.dataRisk?.contains("could erase metadata on b0") == true)
        #expect(Self.assessment([.crashed, .up, .up], logs: [met, own, own]).findings["b0"]?.objection == nil)
    }

    @Test(arguments: [100, 900] as [Int64], [true, false])
    func `a ZooKeeper quorum whose history began after a member's last write endangers it`(began: Int64, votes: Bool) {
        let servers = (0..<3).map { (index: Int) -> KafkaObservations.Server in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: votes || index > 0)
            (server.port, server.isListed, server.service) =
                index == 0 ? (.refused, false, .crashed) : (.open, true, nil)
            var facts: [String: Fact] = ["data": .string("intact"), "epoch": .int(1), "zxid": .int(7)]
            facts["first_record_time"] = .int(index == 0 ? 100 : began)
            facts["last_record_time"] = .int(index == 0 ? 500 : 1000)
            server.take(memberDisk: facts)
            return server
        }
        let finding = KafkaAssessment(KafkaObservations(servers: servers, hasQuorum: true)).findings["b0"]
        #expect(finding?.repair == .start && (finding?.dataRisk != nil) == (began > 500))
    }

    private static func finding(
        ofMember own: [String: Fact],
        beside others: [String: Fact],
        votes: Bool = true
    )
        -> KafkaFinding?
    {
        let servers = (0..<3).map { (index: Int) -> KafkaObservations.Server in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: votes || index > 0)
            (server.port, server.isListed, server.service) =
                index == 0 ? (.refused, false, .crashed) : (.open, true, nil)
            server.take(memberDisk: index == 0 ? own : others)
            return server
        }
        return KafkaAssessment(KafkaObservations(servers: servers, hasQuorum: true)).findings["b0"]
    }

    @Test(arguments: [true, false])
    func `a member is started unattended only if its copy was compared with the quorum's`(votes: Bool) {
        let intact: [String: Fact] = ["data": .string("intact"), "epoch": .int(1), "zxid": .int(7)]
        let cut = intact.merging(["zxid": .unknown("the end of the newest log could not be read")]) { $1 }
        #expect(Self.finding(ofMember: intact, beside: intact, votes: votes)?.objection == nil)
        for (own, others) in [(intact, ["problem": .string("permission denied")]), (intact, cut), (cut, intact)] {
            let finding = Self.finding(ofMember: own, beside: others, votes: votes)
            #expect(finding?.repair == .start && finding?.objection != nil && finding?.dataRisk == nil)
        }
        let besideEmpty = Self.finding(ofMember: intact, beside: ["data": .string("lost")], votes: votes)
        #expect(besideEmpty?.dataRisk?.contains("the quorum has no record") == true)
    }

    @Test func `a controller is started unattended only if its log was compared with the quorum's`() {
        func finding(beside logs: MetadataLog...) -> KafkaFinding? {
            Self.assessment([.crashed, .up, .up], logs: [Self.old] + logs).findings["b0"]
        }
        let unread = MetadataLog.unknown("permission denied")
        #expect(finding(beside: unread, Self.new)?.objection == nil)
        #expect(finding(beside: unread, unread)?.objection?.contains("cannot be compared") == true)
        #expect(finding(beside: unread, unread)?.dataRisk == nil && finding(beside: .empty, unread)?.dataRisk != nil)
    }

    @Test func `beside an empty voter that runs, the stale copy is a risk and starts last`() {
        let assessment = Self.assessment([.crashed, .crashed, .up], logs: [Self.old, Self.new, .empty])
        #expect(assessment.startOrder == ["b1", "b0"])
        #expect(assessment.findings["b0"]?.dataRisk?.contains("b2 runs without metadata") == true)
        #expect(assessment.findings["b1"]?.dataRisk == nil && assessment.findings["b1"]?.objection != nil)
    }

    @Test func `the last ZooKeeper member with data is not started unattended`() {
        let servers = ["intact", "lost", "lost"].enumerated().map { index, data in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: true)
            (server.port, server.service) = (.refused, .crashed)
            server.take(memberDisk: ["data": .string(data), "epoch": .int(1), "zxid": .int(7)])
            return server
        }
        var observations = KafkaObservations(servers: servers, hasQuorum: false)
        observations.topics = [:]
        #expect(
            KafkaAssessment(observations).findings["b0"]?.objection == "the voters that have their data are no majority"
        )
    }

    @Test(arguments: [[TrueCluster.State.crashed, .up, .up], [.crashed, .crashed, .crashed]])
    func `missing records ask, are no empty disk, and are a risk if the broker could lead`(states: [TrueCluster.State])
    {
        var observations = TrueCluster(states).observations
        let problem = "its disks have no records of t0-0, which had some when last seen"
        observations.servers[0].take(storage: ["lacking_partitions": .strings(["t0-0"]), "problem": .string(problem)])
        let finding = KafkaAssessment(observations).findings["b0"]
        #expect(finding?.kind == .crashed && finding?.repair == .start)
        #expect(finding?.objection?.contains(problem) == true)
        #expect((finding?.dataRisk != nil) == (states[1] == .crashed))
    }
}
