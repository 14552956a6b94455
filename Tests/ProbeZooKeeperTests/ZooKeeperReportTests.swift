// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes
import RunVocabulary
import Testing

@testable import ProbeZooKeeper

@Suite struct ZooKeeperReportTests {
    private func word(_ outcome: SocketReply.Outcome, _ text: String = "") -> FourLetterAnswer {
        FourLetterAnswer(reply(outcome, text))
    }

    private func report(
        srvr: FourLetterAnswer? = nil,
        mntr: FourLetterAnswer? = nil,
        zabState: AdminAnswer? = nil,
        disk: ZooKeeperDiskState? = nil,
        clusterID: ZooKeeperAnswers.ClusterID? = nil
    ) -> ZooKeeperReport {
        ZooKeeperReport(
            merging: ZooKeeperAnswers(srvr: srvr, mntr: mntr, zabState: zabState, disk: disk, clusterID: clusterID)
        )
    }

    private func session(_ reason: ZooKeeperSessionError.Reason) -> ZooKeeperAnswers.ClusterID {
        .failed(ZooKeeperSessionError(reason: reason, peer: "10.0.0.1:2181", action: "open a session"))
    }

    private var leader: FourLetterAnswer { self.word(.completed, Captured.srvrLeader) }
    private var notServing: FourLetterAnswer { self.word(.completed, Captured.notServing) }
    private var silent: FourLetterAnswer { self.word(.timedOut(phase: .reply)) }

    @Test func `each four-letter word reports every member state correctly`() {
        let table: [(FourLetterAnswer, answered: Bool?, serving: Bool?, hasProblem: Bool)] = [
            (self.leader, true, true, false),
            (self.notServing, true, false, false),
            (self.word(.completed, Captured.srvrReadOnly), true, false, false),
            (self.word(.completed, Captured.srvrLeader.replacing("leader", with: "witness")), true, nil, false),
            (self.word(.refused), false, false, false),
            (self.word(.completed, Captured.notPermitted), true, nil, true),
            (self.silent, nil, nil, true),
            (self.word(.timedOut(phase: .connect)), nil, nil, true),
            (self.word(.unreachable("No route to host")), nil, nil, true),
            (self.word(.reset), nil, nil, true),
            (self.word(.nameNotFound), nil, nil, true),
            (self.word(.cancelled), nil, nil, true),
            (self.word(.notTried("full")), nil, nil, true),
            (self.word(.completed), nil, nil, true),
            (self.word(.completed, "imok"), nil, nil, true),
            (self.word(.completed, "SSH-2.0-OpenSSH_9.2p1\r\n"), nil, nil, true),
            (self.word(.completed, "\u{0}\u{1}"), nil, nil, true),
        ]
        for (answer, answered, serving, hasProblem) in table {
            let report = self.report(srvr: answer)
            #expect(report.answered == answered, "\(answer)")
            #expect(report.serving == serving, "\(answer)")
            #expect((report.problem != nil) == hasProblem, "\(answer): \(report.problems)")
        }
    }

    @Test func `mntr means serving only in the broadcast phase`() {
        let leader = self.report(mntr: .text(Captured.mntrLeader))
        #expect(leader.serving == true)
        #expect(leader.mode == .leader)
        #expect(leader.syncedFollowers == 3)
        #expect(leader.quorumSize == 5)
        #expect(leader.nodeCount == 7)
        #expect(leader.averageLatencyMilliseconds == 0.5833)
        let syncing = Captured.mntrLeader.replacing("leading - broadcast", with: "following - synchronization")
        #expect(self.report(mntr: .text(syncing)).serving == false)
        #expect(self.report(mntr: .text(Captured.mntrOld)).serving == true)
    }

    @Test func `a word that is not whitelisted does not affect the other word's result`() {
        let report = self.report(srvr: self.leader, mntr: .notPermitted)
        #expect(report.answered == true)
        #expect(report.serving == true)
        #expect(report.problem == "mntr is not permitted; add it to 4lw.commands.whitelist")
    }

    @Test func `one timeout does not override another word's definite answer`() {
        #expect(self.report(srvr: self.leader, mntr: self.silent).serving == true)
        let report = self.report(srvr: self.notServing, mntr: self.silent)
        #expect(report.answered == true)
        #expect(report.serving == false)
    }

    @Test func `one refusal and one timeout leave the state unknown`() {
        let report = self.report(srvr: .refused, mntr: self.silent)
        #expect(report.answered == nil)
        #expect(report.serving == nil)
        #expect(report.problem != nil)
    }

    @Test func `conflicting answers leave serving unknown`() {
        let report = self.report(srvr: self.leader, mntr: .notServing)
        #expect(report.answered == true)
        #expect(report.serving == nil)
        #expect(report.problems == ["the responses disagree on whether the member is serving; it is changing state"])
    }

    @Test func `a disabled AdminServer leaves the state unknown`() {
        for admin in [AdminAnswer.refused, .unknown(.timedOut(phase: .connect)), .garbage("HTTP status 404")] {
            #expect(self.report(zabState: admin).answered == nil)
            #expect(self.report(zabState: admin).serving == nil)
            #expect(self.report(srvr: self.leader, zabState: admin).serving == true)
            #expect(self.report(srvr: .refused, zabState: admin).answered == false)
            #expect(self.report(srvr: .refused, zabState: admin).serving == false)
            #expect(self.report(srvr: self.silent, zabState: admin).serving == nil)
        }
    }

    @Test func `server_stats decides what an empty zabstate means`() throws {
        var answers = ZooKeeperAnswers(zabState: .object(try JSON(parsing: AdminServerTests.zabStateWithoutQuorum)))
        answers.statistics = .object(
            try JSON(parsing: AdminServerTests.statistics.replacing("follower", with: "standalone"))
        )
        let standalone = ZooKeeperReport(merging: answers)
        #expect(standalone.serving == true && standalone.mode == .standalone && standalone.problem == nil)
        answers.statistics = .notServing
        #expect(ZooKeeperReport(merging: answers).serving == false)
        answers.statistics = .unknown(.timedOut(phase: .reply))
        #expect(ZooKeeperReport(merging: answers).serving == nil)
    }

    @Test func `zabstate is used if the client port does not respond`() throws {
        let broadcasting = AdminAnswer.object(try JSON(parsing: AdminServerTests.zabState))
        let alone = AdminAnswer.object(try JSON(parsing: AdminServerTests.zabStateWithoutQuorum))
        let serving = self.report(srvr: .notPermitted, zabState: broadcasting)
        #expect(serving.serving == true)
        #expect(serving.zxid == Zxid(epoch: 3, counter: 5))
        #expect(serving.epoch == 3)
        #expect(self.report(srvr: self.silent, zabState: alone).serving == false)
        #expect(self.report(srvr: self.silent, zabState: alone).answered == true)
        #expect(self.report(srvr: .refused, zabState: alone).answered == true)
        #expect(self.report(srvr: .refused, zabState: alone).serving == false)
        #expect(self.report(srvr: .refused, zabState: broadcasting).serving == nil)
        #expect(self.report(zabState: .notServing).serving == false)
        #expect(self.report(zabState: .commandFailed("x")).answered == true)
        #expect(self.report(zabState: .commandFailed("x")).serving == nil)
    }

    @Test func `a session proves that a member serves, but a rejection alone proves nothing`() {
        let found = self.report(clusterID: .found("abc"))
        #expect(found.clusterID == "abc")
        #expect(found.serving == true)
        #expect(self.report(clusterID: .absent(MissingClusterID())).serving == true)
        #expect(self.report(clusterID: .absent(MissingClusterID())).clusterID == nil)
        #expect(
            self.report(clusterID: .absent(MissingClusterID(foundUnder: "/kafka"))).problem?
                .contains("set cluster.zookeeper_chroot to /kafka") == true
        )
        #expect(self.report(clusterID: self.session(.connection(.refused))).answered == false)
        #expect(self.report(clusterID: self.session(.readOnlyServer)).serving == false)
        for reason: ZooKeeperSessionError.Reason in [
            .sessionRefused, .connection(.timedOut(phase: .reply)), .sessionExpired, .refused(.noAuthorization),
            .malformedReply("x"),
        ] {
            let report = self.report(clusterID: self.session(reason))
            #expect(report.answered == nil)
            #expect(report.serving == nil)
            #expect(report.problem != nil)
        }
        #expect(self.report(srvr: self.notServing, clusterID: self.session(.sessionRefused)).serving == false)
    }

    @Test func `without any query everything is unknown`() {
        let report = self.report()
        #expect(report.answered == nil)
        #expect(report.serving == nil)
        #expect(report.data == .unknown)
        #expect(report.zxid == nil)
        #expect(report.problem == nil)
    }

    @Test func `the disk determines the data state, and the zxid of a member that is down`() {
        var disk = ZooKeeperDiskState.unknown("no route to host")
        #expect(self.report(srvr: .refused, disk: disk).data == .unknown)
        #expect(self.report(srvr: .refused, disk: disk).problem == "disk: no route to host")

        disk.verdict = .lost
        #expect(self.report(disk: disk).data == .lost)

        disk.verdict = .damaged("acceptedEpoch 1 is lower than currentEpoch 2")
        #expect(self.report(disk: disk).data == .damaged)
        #expect(self.report(disk: disk).problem != nil)

        disk.verdict = .intact
        disk.currentEpoch = 2
        disk.lastZxid = .atLeast(Zxid(epoch: 1, counter: 9))
        disk.origin = .emptyTree(firstRecordTime: 10)
        disk.lastRecordTime = 20
        let down = self.report(srvr: .refused, disk: disk)
        #expect(down.data == .intact)
        #expect(down.zxid == Zxid(epoch: 1, counter: 9))
        #expect(down.isZxidLowerBound)
        #expect(down.epoch == 2)
        #expect(down.origin == .emptyTree(firstRecordTime: 10))
        #expect(down.lastRecordTime == 20)
        #expect(down.problem == nil)

        let running = self.report(srvr: self.leader, disk: disk)
        #expect(running.zxid == Zxid(epoch: 1, counter: 2))
        #expect(!running.isZxidLowerBound)
        #expect(running.epoch == 2)
    }
}
