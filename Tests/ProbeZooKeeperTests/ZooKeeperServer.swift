// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ProbeZooKeeper
import Probes
import ServerFixtures
import TestSupport
import Testing

/// A real ZooKeeper server from the Debian package, run as a child process.
final class ZooKeeperServer {
    struct SetupFailure: Error {
        var message: String
    }

    private static let jar = "/usr/share/java/zookeeper.jar"
    private static let classPath = [jar, "/usr/share/java/servlet-api.jar"].joined(separator: ":")
    static let isInstalled =
        FileManager.default.fileExists(atPath: jar) && FileManager.default.fileExists(atPath: "/usr/bin/java")

    let directory: URL
    let clientPort: UInt16
    let adminPort: UInt16
    private var process: TestProcess?

    var dataDirectory: String { self.directory.appending(path: "data").path }
    var versionDirectory: URL { self.directory.appending(path: "data/version-2") }
    var probe: ZooKeeperProbe {
        ZooKeeperProbe(
            address: "127.0.0.1",
            clientPort: self.clientPort,
            adminPort: self.adminPort,
            timeout: .seconds(60)
        )
    }

    /// Prepares a member.
    ///
    /// `members` holds the quorum and election ports of all members, in order.
    init(id: Int, ports: [UInt16], members: [(quorum: UInt16, election: UInt16)], in parent: URL) throws {
        self.directory = parent.appending(path: "\(id)")
        self.clientPort = ports[0]
        self.adminPort = ports[1]
        try FileManager.default.createDirectory(atPath: self.dataDirectory, withIntermediateDirectories: true)
        try "\(id)\n".write(toFile: self.dataDirectory + "/myid", atomically: true, encoding: .utf8)
        var lines = [
            "tickTime=500", "initLimit=10", "syncLimit=4", "dataDir=\(self.dataDirectory)",
            "clientPort=\(self.clientPort)", "clientPortAddress=127.0.0.1",
            "4lw.commands.whitelist=srvr,mntr,conf,isro",
            "admin.serverAddress=127.0.0.1", "admin.serverPort=\(self.adminPort)", "maxClientCnxns=0",
        ]
        if members.count > 1 {
            for (index, member) in members.enumerated() {
                lines.append("server.\(index + 1)=127.0.0.1:\(member.quorum):\(member.election)")
            }
        }
        try lines.joined(separator: "\n").write(
            to: self.directory.appending(path: "zoo.cfg"),
            atomically: true,
            encoding: .utf8
        )
    }

    deinit {
        self.kill9()
    }

    func start() throws {
        let arguments = [
            "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=30", "-cp",
            Self.classPath,
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.directory.appending(path: "zoo.cfg").path,
        ]
        self.process = try TestProcess("/usr/bin/java", arguments)
    }

    /// Kills the server and waits until it has exited.
    func kill9() {
        self.process.take()?.stop()
    }

    /// Suspends the server, which then accepts connections but never responds.
    func freeze() async throws {
        let process = try #require(self.process)
        try await process.freeze()
    }

    /// Waits until the server exits on its own.
    func waitForExit() async throws -> Int32? {
        try await self.process?.end().status
    }

    /// Polls until the response satisfies the predicate.
    ///
    /// The server offers no event to wait for, so this polls every 20 ms for at most two minutes.
    func wait(using prober: SocketProber, until isDone: (FourLetterAnswer) -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(120)
        var probe = self.probe
        // A starting server may respond without closing the connection, which costs the whole timeout.
        probe.timeout = .seconds(1)
        while true {
            let answer = await probe.sendWord(.srvr, using: prober)
            if isDone(answer) { return }
            guard ContinuousClock.now < deadline else {
                throw SetupFailure(message: "ZooKeeper on port \(self.clientPort) still says \(answer)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    func waitUntilServing(using prober: SocketProber) async throws {
        try await self.wait(using: prober) { answer in
            guard case .text = answer else { return false }
            return true
        }
    }

    func openSession(using prober: SocketProber) async throws -> ZooKeeperSession {
        try await ZooKeeperSession.open(
            address: "127.0.0.1",
            port: self.clientPort,
            timeout: .seconds(60),
            using: prober
        )
    }

    // MARK: Directories and ports

    static func temporaryDirectory() throws -> URL {
        let url = FileManager.default.temporaryDirectory.appending(path: "selfheal-zookeeper-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
        return url
    }

    /// Returns ports that no other test gets.
    static func freePorts(_ count: Int) throws -> [UInt16] {
        try (0..<count).map { _ in try ClosedPort.reserve() }
    }

    /// Prepares the servers of an ensemble without starting them.
    static func ensemble(of count: Int, in parent: URL) throws -> [ZooKeeperServer] {
        let ports = try self.freePorts(count * 4)
        let groups = stride(from: 0, to: ports.count, by: 4).map { Array(ports[$0...].prefix(4)) }
        let members = groups.map { (quorum: $0[0], election: $0[1]) }
        return try groups.enumerated().map { index, group in
            try ZooKeeperServer(
                id: index + 1,
                ports: [group[2], group[3]],
                members: members,
                in: parent
            )
        }
    }
}

/// Runs the disk script with a shell of this host.
func runDiskScript(
    data: String,
    logs: String? = nil,
    shell: [String] = ["/bin/sh"],
    as user: [String] = []
) async throws -> (output: [UInt8], duration: Duration) {
    let command = user + shell + ["-s"] + DiskStateScript.arguments(dataDirectory: data, logDirectory: logs)
    let input = TestProcess.Input.bytes(Array(DiskStateScript.text.utf8))
    let began = ContinuousClock.now
    let process = try TestProcess(command[0], Array(command.dropFirst()), input: input, output: .captured)
    _ = try await process.end()
    return (Array(process.captured.output), ContinuousClock.now - began)
}
