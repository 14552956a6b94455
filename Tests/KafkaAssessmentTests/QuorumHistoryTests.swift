// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary
import Testing

/// The disks of voters are compared with what their quorum was seen to commit.
@Suite struct QuorumHistoryTests {
    @Test(arguments: [ServiceState.crashed, .stopped])
    func `a missing history asks no one, but a question names it`(state: ServiceState) {
        let servers = (0..<3).map { index in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: true)
            (server.port, server.service) = index == 2 ? (.silent, nil) : (.refused, state)
            (server.storage, server.metadataLog) = index == 2 ? (.unknown, nil) : (.own, .copy(epoch: 1, offset: 9))
            return server
        }
        var observations = KafkaObservations(servers: servers, hasQuorum: false)
        (observations.lacksHistory, observations.topics) = (true, [:])
        let objection = KafkaAssessment(observations).findings[TrueCluster.name(0)]?.objection
        #expect(
            objection?.contains("no daemon has stored what the quorum had committed")
                == (state == .stopped ? true : nil)
        )
    }

    private enum Voter {
        case silent
        case down(epoch: Int64, last: Int64)
        case serving(epoch: Int64, last: Int64)
    }

    private struct Quorum {
        let isZooKeeper: Bool
        var history = QuorumHistory()
        /// The last transaction of epoch 3 in the logs of the members that have a later one.
        var endOfThirdEpoch: Int64?

        /// Returns the risks of each voter's start after a round.
        @discardableResult
        mutating func round(_ voters: Voter...) -> [String] {
            var committed: QuorumPosition?
            let servers = voters.enumerated().map { index, voter in
                var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: true)
                switch voter {
                case .silent: server.port = .silent
                case .down(let epoch, let last):
                    (server.port, server.service) = (.refused, .crashed)
                    self.write(epoch, last, on: &server)
                case .serving(let epoch, let last):
                    server.isListed = true
                    self.write(epoch, last, on: &server)
                    committed =
                        self.isZooKeeper ? .transaction(zxid: epoch << 32 | last) : .record(epoch: epoch, offset: last)
                }
                return server
            }
            var observations = KafkaObservations(servers: servers, hasQuorum: committed != nil)
            observations.topics = [:]
            self.history.take(observations, committed: committed)
            observations.history = self.history
            let assessment = KafkaAssessment(observations)
            return servers.map { assessment.findings[$0.name]?.dataRisk ?? "" }
        }

        private func write(_ epoch: Int64, _ last: Int64, on server: inout KafkaObservations.Server) {
            if self.isZooKeeper {
                server.take(memberDisk: [
                    "data": .string("intact"), "epoch": .int(epoch), "zxid": .int(epoch << 32 | last),
                    "zxid_gaps": .strings(
                        self.endOfThirdEpoch.map { epoch > 3 ? ["\(3 << 32 | $0)-\(epoch << 32 | 1)"] : [] } ?? []
                    ),
                ])
            } else {
                (server.storage, server.metadataLog) = (.own, .copy(epoch: epoch, offset: last))
            }
        }
    }

    private static let (whole, old) = (Voter.down(epoch: 3, last: 90), Voter.down(epoch: 3, last: 20))

    private static func quorum(_ isZooKeeper: Bool) -> Quorum {
        var quorum = Quorum(isZooKeeper: isZooKeeper)
        let serving = Voter.serving(epoch: 3, last: 90)
        quorum.round(serving, serving, serving)
        return quorum
    }

    @Test(arguments: [true, false])
    func `a stale majority names what is lost, and who may have it`(isZooKeeper: Bool) {
        var quorum = Self.quorum(isZooKeeper)
        let risks = quorum.round(.silent, Self.old, Self.old)
        let (committed, kept) =
            isZooKeeper ? ("zxid 0x30000005a", "zxid 0x300000014") : ("offset 90 of epoch 3", "offset 20 of epoch 3")
        let text =
            "had committed \(committed), but the newest readable copy ends at \(kept), and the rest may still be on b0"
        #expect(risks[1].contains(text) && risks[2] == risks[1])
    }

    @Test(arguments: [true, false])
    func `one copy with the committed record is enough`(isZooKeeper: Bool) {
        var quorum = Self.quorum(isZooKeeper)
        #expect(quorum.round(.silent, Self.old, Self.whole) == ["", "", ""])
        #expect(quorum.round(.silent, Self.old, .down(epoch: 4, last: 95)) == ["", "", ""])
    }

    @Test func `a later epoch does not make up for a shorter metadata log`() {
        var quorum = Self.quorum(false)
        #expect(
            quorum.round(.silent, .down(epoch: 7, last: 25), .down(epoch: 7, last: 25))[1].contains("had committed")
        )
    }

    @Test(arguments: [true, false])
    func `after an accepted loss, the last whole copy is not erased without a question`(isZooKeeper: Bool) throws {
        var quorum = Self.quorum(isZooKeeper)
        quorum.round(.silent, Self.old, Self.old)
        let new = Voter.serving(epoch: 4, last: 500)
        quorum.round(.silent, new, new)
        quorum.history = try JSONDecoding.decode(from: JSONEncoding.encode(quorum.history))
        #expect(quorum.round(Self.whole, new, new)[0].contains("would erase those on b0"))
        #expect(quorum.round(Self.old, new, new)[0] == "")
        quorum.round(new, new, new)
        #expect(quorum.round(.down(epoch: 4, last: 500), new, new)[0] == "")
    }

    @Test(arguments: [true, false])
    func `nothing was discarded if the whole copy has joined the election`(isZooKeeper: Bool) {
        var quorum = Self.quorum(isZooKeeper)
        quorum.round(.silent, Self.old, Self.old)
        let new = Voter.serving(epoch: 4, last: 95)
        quorum.round(new, new, Self.old)
        #expect(quorum.round(.down(epoch: 4, last: 95), new, new) == ["", "", ""])
    }

    @Test(arguments: [true, false])
    func `a cluster that was created again is compared with its own records`(isZooKeeper: Bool) {
        var quorum = Self.quorum(isZooKeeper)
        let (serving, down) = (Voter.serving(epoch: 1, last: 5), Voter.down(epoch: 1, last: 5))
        quorum.round(serving, serving, serving)
        quorum.round(serving, serving, serving)
        #expect(quorum.round(down, down, down) == ["", "", ""])
    }

    @Test func `controllers that have elected a stale leader unseen are found by their offset`() {
        var quorum = Self.quorum(false)
        let new = Voter.serving(epoch: 4, last: 25)
        quorum.round(.silent, new, new)
        let later = Voter.serving(epoch: 4, last: 500)
        #expect(quorum.round(Self.whole, later, later)[0].contains("would erase those on b0"))
    }

    @Test(arguments: [20, 90] as [Int64])
    func `members that have elected a stale leader unseen are found by the gap in their logs`(end: Int64) {
        var quorum = Self.quorum(true)
        let new = Voter.serving(epoch: 4, last: 500)
        quorum.round(.silent, new, new)
        quorum.endOfThirdEpoch = end
        #expect(quorum.round(.down(epoch: 3, last: 92), new, new)[0].contains("would erase those on b0") == (end < 90))
    }

    @Test(arguments: [true, false])
    func `a quorum that has gone back to an earlier epoch is found, but one late report is not`(isZooKeeper: Bool) {
        var quorum = Self.quorum(isZooKeeper)
        let (stale, current) = (Voter.serving(epoch: 2, last: 25), Voter.serving(epoch: 3, last: 90))
        for serving in [stale, current, stale] {
            #expect(quorum.round(Self.whole, serving, serving)[0].contains("was elected without") == false)
        }
        #expect(quorum.round(Self.whole, stale, stale)[0].contains("was elected without"))
    }

    @Test(arguments: [true, false])
    func `members that have elected a stale leader and stopped unseen are not started unasked`(isReadable: Bool) {
        var quorum = Self.quorum(true)
        quorum.endOfThirdEpoch = 20
        let stale = Voter.down(epoch: 4, last: 1)
        let risks = quorum.round(isReadable ? Self.whole : .silent, stale, stale)
        #expect(risks[1].contains("had committed zxid 0x30000005a") && risks[1].contains("may still be on b0"))
        #expect(!isReadable || risks[0].contains("would erase those on b0"))
        quorum.endOfThirdEpoch = nil
        #expect(quorum.round(Self.whole, Self.old, Self.old) == ["", "", ""])
    }

    @Test func `a combined node whose records would be erased needs a backup, and is not started with others`() {
        var quorum = Self.quorum(false)
        quorum.round(.silent, Self.old, Self.old)
        let new = Voter.serving(epoch: 4, last: 25)
        quorum.round(.silent, new, new)
        let servers = (0..<4).map { index in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: true, isVoter: index < 3)
            (server.port, server.storage) = ([0, 3].contains(index) ? .refused : .open, .own)
            server.metadataLog =
                index == 0 ? .copy(epoch: 3, offset: 90) : index < 3 ? .copy(epoch: 4, offset: 95) : nil
            return server
        }
        var cluster = KafkaObservations(servers: servers, hasQuorum: true)
        cluster.history = quorum.history
        let assessment = KafkaAssessment(cluster)
        #expect(assessment.startOrder == [TrueCluster.name(3)])
        #expect(
            [0, 3].map { assessment.facts(of: TrueCluster.name($0))["needs_backup"] } == [.bool(true), .bool(false)]
        )
    }

    @Test func `a combined node is compared with voters whose brokers are still recovering their logs`() {
        let servers = (0..<3).map { index in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: true, isVoter: true)
            (server.port, server.storage, server.isRunning) = (.refused, .own, index > 0)
            server.service = index > 0 ? .running : .crashed
            server.metadataLog = index > 0 ? .copy(epoch: 4, offset: 95) : .copy(epoch: 3, offset: 90)
            return server
        }
        let finding = KafkaAssessment(KafkaObservations(servers: servers, hasQuorum: true)).findings["b0"]
        #expect(finding?.repair == .start && finding?.objection?.contains("cannot be compared") != true)
    }

    @Test func `a stale voter must not complete a majority before the one with the records runs`() {
        var cluster = KafkaObservations(servers: [], hasQuorum: false)
        cluster.servers = [90, 20, 20].enumerated().map { index, last in
            var server = KafkaObservations.Server(TrueCluster.name(index), isBroker: false, isVoter: true)
            (server.port, server.storage, server.metadataLog) = (.refused, .own, .copy(epoch: 3, offset: Int64(last)))
            return server
        }
        cluster.history = Self.quorum(false).history
        for (running, isRisky) in [(0, false), (1, true)] {
            var observations = cluster
            observations.servers[running].port = .open
            #expect(KafkaAssessment(observations).findings[TrueCluster.name(2)]?.immediateRisks.isEmpty != isRisky)
        }
    }

    @Test func `an epoch without a transaction is no position`() {
        #expect(QuorumPosition(ofTransaction: 4 << 32) == nil && QuorumPosition(ofTransaction: 4 << 32 | 1) != nil)
    }

    @Test func `the stored form does not change`() throws {
        var quorum = Self.quorum(true)
        quorum.round(.silent, Self.old, Self.old)
        let (committed, kept) = (#"{"transaction":{"zxid":12884901978}}"#, #"{"transaction":{"zxid":12884901908}}"#)
        let text =
            #"{"committed":\#(committed),"shortfall":{"kept":\#(kept),"committed":\#(committed),"unread":["b0"]}}"#
        #expect(try JSONDecoding.decode(from: JSON(parsing: text)) == quorum.history)
    }
}
