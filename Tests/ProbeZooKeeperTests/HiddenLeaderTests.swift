// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProbeZooKeeper
import Probes
import Testing

@Suite struct HiddenLeaderTests {
    private static func serving(_ mode: String, zxid: String = "0x100000001") -> FourLetterAnswer {
        .text("Zookeeper version: 3.8.0\nZxid: \(zxid)\nMode: \(mode)\nNode count: 5\n")
    }

    private static let follower = serving("follower")

    @Test(
        arguments: [
            ([follower, serving("follower", zxid: "0x100000002")], HiddenLeader.yes(follower: 1)),
            ([.refused, follower], .yes(follower: 1)),
            ([serving("read-only"), follower], .yes(follower: 1)),
            ([follower, serving("leader")], .no),
            ([.notServing, .notServing], .no),
            ([.refused, .unknown(.timedOut(phase: .reply))], .no),
            // Two of five are not a majority.
            ([follower, .refused, .refused, .refused], .no),
            ([follower, .notServing], .ambiguous(follower: 0, rivals: [1])),
            ([follower, .notPermitted], .ambiguous(follower: 0, rivals: [1])),
            ([.unknown(.timedOut(phase: .reply)), follower], .ambiguous(follower: 1, rivals: [0])),
        ] as [([FourLetterAnswer], HiddenLeader)]
    )
    func `a member leads only if a follower serves and all other voters are excluded`(
        others: [FourLetterAnswer],
        verdict: HiddenLeader
    ) {
        #expect(HiddenLeader(otherVoters: others) == verdict)
    }
}

extension ZooKeeperServerTests {
    private func report(
        on server: ZooKeeperServer,
        among servers: [ZooKeeperServer],
        usesAdminServer: Bool = false
    ) async -> ZooKeeperReport {
        let probeOf = { (server: ZooKeeperServer) in
            var probe = server.probe
            probe.chroot = "/kafka"
            if !usesAdminServer { probe.adminPort = nil }
            return probe
        }
        return await probeOf(server).report(
            from: await probeOf(server).ask([.srvr, .clusterID], using: self.prober),
            otherVoters: servers.filter { $0 !== server }.map(probeOf),
            using: self.prober
        )
    }

    private func configure(_ server: ZooKeeperServer, _ change: (String) -> String) throws {
        let file = server.directory.appending(path: "zoo.cfg")
        try change(String(contentsOf: file, encoding: .utf8)).write(to: file, atomically: true, encoding: .utf8)
    }

    @Test func `a leader without clients is detected, and not confused with a looking member`()
        async throws
    {
        defer { try? FileManager.default.removeItem(at: self.directory) }
        let servers = try ZooKeeperServer.ensemble(of: 3, in: self.directory)
        defer { for server in servers { server.kill9() } }
        for server in servers {
            try self.configure(server) { $0 + "\nleaderServes=no\nsyncLimit=20\n" }
        }
        let (follower, leader, outsider) = (servers[0], servers[1], servers[2])

        try leader.start()
        try await leader.wait(using: self.prober) { $0 == .notServing }
        #expect(await self.report(on: leader, among: servers).serving == false)

        // If two members have equal data, the one with the higher ID leads.
        try follower.start()
        try await follower.waitUntilServing(using: self.prober)
        var session = try await follower.openSession(using: self.prober)
        try await session.create("/kafka")
        try await session.create("/kafka/cluster")
        try await session.create("/kafka/cluster/id", data: #"{"version":"1","id":"xyz"}"#.bytes)
        try await session.close()
        #expect(await leader.probe.sendWord(.srvr, using: self.prober) == .notServing)
        let found = await self.report(on: leader, among: servers)
        #expect(found.serving == true)
        #expect(found.mode == .leader)
        #expect(found.clusterID == "xyz")
        #expect(found.problem == nil)

        // The third member has the wrong addresses for its peers, so it keeps looking for a leader.
        let unused = try ZooKeeperServer.freePorts(4)
        try self.configure(outsider) {
            $0 + "server.1=127.0.0.1:\(unused[0]):\(unused[1])\nserver.2=127.0.0.1:\(unused[2]):\(unused[3])\n"
        }
        try outsider.start()
        try await outsider.wait(using: self.prober) { $0 == .notServing }
        for server in [leader, outsider] {
            let report = await self.report(on: server, among: servers)
            #expect(report.serving == nil)
            #expect(report.problem?.contains("leaderServes=no") == true)
        }
        #expect(await self.report(on: leader, among: servers, usesAdminServer: true).mode == .leader)
        #expect(await self.report(on: outsider, among: servers, usesAdminServer: true).serving == false)

        leader.kill9()
        #expect(await self.report(on: outsider, among: servers).serving == false)
    }
}
