// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProbeZooKeeper
import Probes
import TestSupport
import Testing

/// Tests against real servers.
///
/// They are resource-intensive, so the suites run serially.
@Suite(.serialized, .enabled(if: ZooKeeperServer.isInstalled), .timeLimit(.minutes(10)))
struct ZooKeeperServerTests {
    let prober: SocketProber
    let directory: URL

    init() throws {
        self.prober = try SocketProber()
        self.directory = try ZooKeeperServer.temporaryDirectory()
    }

    private func text(of word: FourLetterWord, from server: ZooKeeperServer) async throws -> String {
        let answer = await server.probe.sendWord(word, using: self.prober)
        guard case .text(let text) = answer else {
            throw ZooKeeperServer.SetupFailure(message: "\(word) gave \(answer)")
        }
        return text
    }

    private func diskState(of server: ZooKeeperServer) async throws -> ZooKeeperDiskState {
        ZooKeeperDiskState(scriptOutput: try await runDiskScript(data: server.dataDirectory).output)
    }

    @Test func `a standalone server answers every query`() async throws {
        defer { try? FileManager.default.removeItem(at: self.directory) }
        let server = try ZooKeeperServer.ensemble(of: 1, in: self.directory)[0]
        try server.start()
        defer { server.kill9() }
        try await server.waitUntilServing(using: self.prober)

        let summary = try ServerSummary(parsing: try await self.text(of: .srvr, from: server))
        #expect(summary.mode == .standalone)
        #expect(summary.version.hasPrefix("3."))
        let monitor = try ServerMonitor(parsing: try await self.text(of: .mntr, from: server))
        #expect(monitor.mode == .standalone)
        #expect(monitor.entries.count > 30)
        let configuration = try ServerConfiguration(parsing: try await self.text(of: .conf, from: server))
        #expect(configuration.clientPort == Int(server.clientPort))
        #expect(configuration.dataDirectory == server.versionDirectory.path)
        #expect(configuration.members.isEmpty)
        #expect(try WriteReadiness(parsing: try await self.text(of: .isro, from: server)) == .readWrite)
        // Left off the whitelist on purpose.
        #expect(await server.probe.sendWord(.ruok, using: self.prober) == .notPermitted)

        try await self.useSession(of: server)

        let answers = await server.probe.ask([.srvr, .mntr, .zabState, .clusterID], using: self.prober)
        let report = ZooKeeperReport(merging: answers)
        #expect(report.serving == true)
        #expect(report.clusterID == "xyz")
        #expect(report.problem == nil)

        try await server.freeze()
        var impatient = server.probe
        impatient.timeout = .milliseconds(200)
        let frozen = ZooKeeperReport(
            merging: await impatient.ask([.srvr, .mntr, .zabState, .clusterID], using: self.prober)
        )
        #expect(frozen.answered == nil)
        #expect(frozen.serving == nil)
        #expect(frozen.problems.count == 4)
    }

    private func useSession(of server: ZooKeeperServer) async throws {
        var session = try await server.openSession(using: self.prober)
        #expect(try await session.clusterID() == nil)
        #expect(try await session.exists("/cluster") == nil)
        try await session.create("/cluster")
        try await session.create("/cluster/id", data: #"{"version":"1","id":"xyz"}"#.bytes)
        try await session.create("/brokers", data: [0, 1, 255])
        try await session.create("/brokers/here", lifetime: .ephemeral)
        #expect(try await session.children(of: "/") == ["brokers", "cluster", "zookeeper"])
        #expect(try await session.set("/brokers", data: [7], version: 0).version == 1)
        #expect(try await session.get("/brokers").data == [7])
        #expect(try await session.exists("/brokers")?.childCount == 1)
        try await session.sync()
        try await session.ping()
        #expect(try await session.clusterID() == "xyz")
        await #expect(throws: ZooKeeperSessionError.self) { try await self.breakRules(of: server) }

        let tree = try await session.tree()
        #expect(tree.nodes.map(\.path) == ["/", "/brokers", "/brokers/here", "/cluster", "/cluster/id"])
        #expect(tree["/brokers"] == .init(path: "/brokers", data: [7], version: 1))
        do {
            _ = try await session.tree(limit: 3)
            Issue.record("the limit was not kept")
        } catch {
            #expect(error.reason == .treeTooLarge(limit: 3))
        }
        // Too large for this server, which then closes the connection.
        do {
            try await session.create("/large", data: [UInt8](repeating: 1, count: 2_000_000))
            Issue.record("the server took two megabytes")
        } catch {
            guard case .connection = error.reason else {
                Issue.record("unexpected: \(error)")
                return
            }
        }
        do {
            try await session.ping()
            Issue.record("the session was used after its end")
        } catch {
            #expect(error.reason == .ended)
        }

        var other = try await server.openSession(using: self.prober)
        try await other.create("/other", lifetime: .ephemeral)
        try await other.close()
        var third = try await server.openSession(using: self.prober)
        #expect(try await third.exists("/other") == nil)
    }

    /// Checks that error responses leave the session usable, and throws the last one.
    private func breakRules(of server: ZooKeeperServer) async throws {
        var session = try await server.openSession(using: self.prober)
        let steps: [(ZooKeeperCode, (inout ZooKeeperSession) async throws(ZooKeeperSessionError) -> Void)] = [
            (.nodeExists, { session throws(ZooKeeperSessionError) in try await session.create("/brokers") }),
            (.noNode, { session throws(ZooKeeperSessionError) in _ = try await session.get("/nowhere") }),
            (
                .badVersion,
                { session throws(ZooKeeperSessionError) in try await session.set("/brokers", data: [], version: 9) }
            ),
        ]
        for (code, step) in steps {
            do throws(ZooKeeperSessionError) {
                try await step(&session)
                Issue.record("expected: \(code)")
            } catch {
                #expect(error.reason == .refused(code))
            }
        }
        _ = try await session.get("/nowhere")
    }

    /// Waits until all members serve and are in sync with the leader.
    ///
    /// Before that, their roles may still change.
    private func waitForQuorum(of servers: [ZooKeeperServer]) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline {
            var reports: [ZooKeeperReport] = []
            for server in servers {
                try await server.waitUntilServing(using: self.prober)
                reports.append(ZooKeeperReport(merging: await server.probe.ask([.srvr, .mntr], using: self.prober)))
            }
            let isWhole = reports.contains { $0.mode == .leader && $0.syncedFollowers == servers.count - 1 }
            if isWhole, reports.allSatisfy({ $0.serving == true }) { return }
        }
        throw ZooKeeperServer.SetupFailure(message: "no quorum after a minute")
    }

    @Test func `one member of three runs without serving, and keeps its data`() async throws {
        defer { try? FileManager.default.removeItem(at: self.directory) }
        let servers = try ZooKeeperServer.ensemble(of: 3, in: self.directory)
        defer { for server in servers { server.kill9() } }
        for server in servers { try server.start() }
        try await self.waitForQuorum(of: servers)

        var session = try await servers[0].openSession(using: self.prober)
        for number in 0..<20 { try await session.create("/node-\(number)", data: "value \(number)".bytes) }
        var trees: [ZooKeeperTree] = []
        for server in servers {
            var reader = try await server.openSession(using: self.prober)
            try await reader.sync()
            trees.append(try await reader.tree())
        }
        #expect(trees[0].nodes.count == 21)
        #expect(trees[1].differences(from: trees[0]) == [])
        #expect(trees[2] == trees[0])

        var modes: [String] = []
        for server in servers {
            let report = ZooKeeperReport(
                merging: await server.probe.ask([.srvr, .mntr, .zabState], using: self.prober)
            )
            #expect(report.serving == true)
            #expect(report.problem == nil)
            #expect(report.quorumSize == 3)
            if report.mode == .leader { #expect(report.syncedFollowers == 2) }
            modes.append(report.mode?.name ?? "?")
        }
        #expect(modes.sorted() == ["follower", "follower", "leader"])
        let configuration = try ServerConfiguration(parsing: try await self.text(of: .conf, from: servers[0]))
        #expect(configuration.voterCount == 3)

        servers[1].kill9()
        servers[2].kill9()
        // While the member leaves its role, its responses can disagree, and the report then says "unknown".
        var alone = ZooKeeperReport(merging: await servers[0].probe.ask([.srvr], using: self.prober))
        try await waitUntil("the last member to stop serving") {
            alone = ZooKeeperReport(
                merging: await servers[0].probe.ask([.srvr, .mntr, .zabState, .clusterID], using: self.prober)
            )
            return alone.serving == false
        }
        #expect(alone.answered == true)
        let down = ZooKeeperReport(merging: await servers[1].probe.ask([.srvr, .clusterID], using: self.prober))
        #expect(down.answered == false)
        #expect(down.serving == false)
        do {
            _ = try await servers[0].openSession(using: self.prober)
            Issue.record("a session without a quorum")
        } catch let error as ZooKeeperSessionError {
            #expect(error.reason == .sessionRefused)
        }

        for (index, server) in servers.enumerated() {
            let state = try await self.diskState(of: server)
            #expect(state.verdict == .intact)
            #expect(state.myID == index + 1)
            #expect(state.currentEpoch == 1)
            #expect(state.acceptedEpoch == 1)
            #expect(state.lastZxid?.isExact == true)
            #expect(try #require(state.lastZxid).value >= Zxid(epoch: 1, counter: 21))
            #expect(state.snapshots.allSatisfy { $0.check == .checksum })
        }
    }

    /// Creates a znode through a member, and waits until that member's log has it.
    ///
    /// The session is closed, because its expiry would add a record later.
    private func create(_ path: String, on server: ZooKeeperServer) async throws {
        var session = try await server.openSession(using: self.prober)
        try await session.create(path)
        let closing = Zxid(session.lastZxid.rawValue + 1)
        try await session.close()
        try await waitUntil("the log to have \(path)") {
            try await self.diskState(of: server).lastZxid == .exactly(closing)
        }
    }

    @Test func `a member is a copy only after its first record`() async throws {
        defer { try? FileManager.default.removeItem(at: self.directory) }
        let servers = try ZooKeeperServer.ensemble(of: 3, in: self.directory)
        defer { for server in servers { server.kill9() } }
        for server in servers {
            let path = server.dataDirectory + "/lost+found"
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        }
        #expect(try await self.diskState(of: servers[0]).verdict == .lost)

        // A start without a quorum writes snapshot.0 and the epochs.
        try servers[0].start()
        try await servers[0].wait(using: self.prober) { $0 == .notServing }
        let alone = try await self.diskState(of: servers[0])
        #expect(alone.verdict == .lost)
        #expect(alone.snapshots.map(\.name) == ["snapshot.0"])
        #expect(alone.currentEpoch == 0)

        // An election between two empty members only raises their epochs.
        try servers[1].start()
        try await self.waitForQuorum(of: [servers[0], servers[1]])
        for server in servers.prefix(2) {
            let elected = try await self.diskState(of: server)
            #expect(elected.verdict == .lost)
            #expect(elected.currentEpoch == 1)
        }

        // The third member receives their empty tree as a later snapshot.
        try servers[2].start()
        try await self.waitForQuorum(of: servers)
        let joined = try await self.diskState(of: servers[2])
        #expect(joined.verdict == .intact)
        #expect(joined.lastZxid == .exactly(Zxid(epoch: 1, counter: 0)))
        #expect(joined.origin == .emptyTree(firstRecordTime: nil))

        try await self.expectCopies(on: servers)
        for server in servers { server.kill9() }
        try await self.expectTruncatedLogs(on: servers[1])
    }

    /// Makes the first member stale, and then wipes it and lets it receive the data.
    private func expectCopies(on servers: [ZooKeeperServer]) async throws {
        let began = Int64(Date().timeIntervalSince1970 * 1_000)
        try await self.create("/first", on: servers[0])
        servers[0].kill9()
        try await self.create("/second", on: servers[2])
        try await waitUntil("the leader's log to have /second") {
            try await self.diskState(of: servers[1]).lastZxid == .exactly(Zxid(epoch: 1, counter: 6))
        }
        let stale = try await self.diskState(of: servers[0])
        let newest = try await self.diskState(of: servers[2])
        #expect(stale.verdict == .intact)
        #expect(newest.verdict == .intact)
        #expect(stale.lastZxid == .exactly(Zxid(epoch: 1, counter: 3)))
        #expect(newest.lastZxid == .exactly(Zxid(epoch: 1, counter: 6)))
        #expect(stale.origin == newest.origin)
        guard case .emptyTree(let first?) = newest.origin else {
            throw ZooKeeperServer.SetupFailure(message: "the first record has no time: \(newest.origin)")
        }
        let staleTime = try #require(stale.lastRecordTime)
        let newestTime = try #require(newest.lastRecordTime)
        let times = [began, first, staleTime, newestTime, Int64(Date().timeIntervalSince1970 * 1_000)]
        #expect(times == times.sorted())
        #expect(staleTime < newestTime)

        try FileManager.default.removeItem(at: servers[0].versionDirectory)
        try servers[0].start()
        try await self.waitForQuorum(of: servers)
        let synced = try await self.diskState(of: servers[0])
        #expect(synced.verdict == .intact)
        #expect(synced.logNames.isEmpty)
        #expect(synced.lastZxid == newest.lastZxid)
        #expect(synced.origin == .unknown)
    }

    /// Truncates the only log of a member that is down, and whose only snapshot is snapshot.0.
    private func expectTruncatedLogs(on server: ZooKeeperServer) async throws {
        let file = server.versionDirectory.appending(path: "log.100000001")
        let log = try Data(contentsOf: file).prefix(1 << 16)
        let end = log.lastIndex { $0 != 0 }
        let used = try #require(end) + 1
        let doubt = "only the empty snapshot.0 can be read, but other files may have held data"
        // The cuts are in the last record, in the first record, and after the header.
        let table: [(length: Int, verdict: ZooKeeperDiskState.Verdict, last: Zxid)] = [
            (used - 3, .intact, Zxid(epoch: 1, counter: 5)), (60, .unknown(doubt), Zxid(0)), (16, .lost, Zxid(0)),
        ]
        for row in table {
            try log.prefix(row.length).write(to: file)
            let state = try await self.diskState(of: server)
            #expect(state.verdict == row.verdict, "\(row.length) bytes")
            #expect(state.lastZxid == .exactly(row.last), "\(row.length) bytes")
        }
    }

    // The verdict on a damaged disk matches the real server's behaviour. The test damages the same log in three ways,
    // runs the parser and then starts the server.
    @Test func `the disk verdict agrees with a starting server`() async throws {
        defer { try? FileManager.default.removeItem(at: self.directory) }
        let server = try ZooKeeperServer.ensemble(of: 1, in: self.directory)[0]
        try server.start()
        defer { server.kill9() }
        try await server.waitUntilServing(using: self.prober)
        var session = try await server.openSession(using: self.prober)
        for number in 0..<5 { try await session.create("/node-\(number)", data: "value".bytes) }
        let last = session.lastZxid
        let summary = try ServerSummary(parsing: try await self.text(of: .srvr, from: server))
        #expect(summary.zxid == last)
        server.kill9()

        let whole = try await self.diskState(of: server)
        #expect(whole.verdict == .intact)
        #expect(whole.lastZxid == .exactly(last))
        let name = try #require(whole.logNames.first)
        let file = server.versionDirectory.appending(path: name)
        let log = try Data(contentsOf: file)
        // Few records, so the end is near the beginning.
        let used = try #require(log.prefix(1 << 16).lastIndex { $0 != 0 }) + 1
        #expect(log.count > 60 << 20)

        // Truncated within the last record: the server starts with the previous one.
        try log.prefix(used - 3).write(to: file)
        let torn = try await self.diskState(of: server)
        #expect(torn.verdict == .intact)
        #expect(torn.lastZxid == .exactly(Zxid(last.rawValue - 1)))
        #expect(torn.notes.contains { $0.contains("truncated") })
        let backup = self.directory.appending(path: "backup")
        try FileManager.default.copyItem(at: server.versionDirectory, to: backup)
        try server.start()
        try await server.waitUntilServing(using: self.prober)
        var reader = try await server.openSession(using: self.prober)
        #expect(try await reader.tree().nodes.map(\.path).contains("/node-4") == false)
        #expect(try await reader.exists("/node-3") != nil)
        server.kill9()
        try FileManager.default.removeItem(at: server.versionDirectory)
        try FileManager.default.moveItem(at: backup, to: server.versionDirectory)

        // A flipped byte in the middle: the server does not start.
        var flipped = log
        flipped[used / 2] ^= 0x20
        try flipped.write(to: file)
        guard case .damaged(let reason) = try await self.diskState(of: server).verdict else {
            Issue.record("a flipped byte went unseen")
            return
        }
        #expect(reason.contains(name))
        try server.start()
        #expect(try await server.waitForExit() != 0)

        // The only snapshot is corrupt.
        try log.write(to: file)
        let snapshot = server.versionDirectory.appending(path: try #require(whole.snapshots.first).name)
        var broken = try Data(contentsOf: snapshot)
        broken[40] ^= 1
        try broken.write(to: snapshot)
        #expect(
            try await self.diskState(of: server).verdict
                == .damaged("no snapshot is valid; \(snapshot.lastPathComponent): the checksum is wrong")
        )
        try server.start()
        #expect(try await server.waitForExit() != 0)

        try FileManager.default.removeItem(at: snapshot)
        // Whether a server starts from logs alone depends on its version and settings.
        guard case .unknown(let reason) = try await self.diskState(of: server).verdict, reason.contains("no snapshot")
        else {
            Issue.record("logs without a snapshot went unseen")
            return
        }
        try FileManager.default.removeItem(at: server.versionDirectory)
        #expect(try await self.diskState(of: server).verdict == .lost)
    }
}
