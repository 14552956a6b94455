// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// One member of a cluster of Debian's etcd on loopback ports, with its data in a temporary directory.
package final class EtcdServer {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    package let name: String
    package let directory = "/tmp/selfheal-etcd-\(UUID().uuidString.prefix(8))"
    private let client: ClosedPort
    private let peer: ClosedPort
    private var initialCluster = ""
    private var process: TestProcess?

    package var port: UInt16 { self.client.port }
    package var url: String { "http://127.0.0.1:\(self.port)" }
    private var peerURL: String { "http://127.0.0.1:\(self.peer.port)" }

    /// The program and its arguments, for a test that starts the member in its own way.
    package var command: [String] {
        [
            "/usr/bin/etcd", "--name", self.name, "--data-dir", "\(self.directory)/data",
            "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
            "--listen-peer-urls", self.peerURL, "--initial-advertise-peer-urls", self.peerURL,
            "--initial-cluster", self.initialCluster,
        ]
    }

    private init(name: String) throws {
        guard FileManager.default.isExecutableFile(atPath: "/usr/bin/etcd") else {
            throw Failure(description: "etcd is not installed; run 'scripts/packages test'")
        }
        self.name = name
        self.client = try ClosedPort()
        self.peer = try ClosedPort()
        try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: false)
    }

    deinit {
        self.stop()
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// Creates the members `etcd1`, `etcd2` and so on of one cluster, without starting them.
    package static func cluster(of size: Int) throws -> [EtcdServer] {
        let members = try (1...size).map { try EtcdServer(name: "etcd\($0)") }
        for member in members {
            member.initialCluster = members.map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",")
        }
        return members
    }

    /// Starts a cluster of one member, and waits until it serves.
    package static func started() async throws -> EtcdServer {
        let server = try self.cluster(of: 1)[0]
        try server.start()
        try await server.waitUntilHealthy()
        return server
    }

    package func start() throws {
        self.process = try TestProcess(self.command[0], Array(self.command.dropFirst()))
    }

    /// Kills the member if ``start()`` started it.
    package func stop() {
        self.process.take()?.stop()
    }

    /// Waits until the member serves, which needs a quorum.
    package func waitUntilHealthy() async throws {
        try await waitUntil("\(self.name) to become healthy") {
            try await runProgram("/usr/bin/curl", ["-fs", "--noproxy", "*", "-m", "5", "\(self.url)/health"]) == 0
        }
    }

    /// Runs `etcdctl` against this member.
    package func control(_ arguments: String...) async throws {
        let status = try await runProgram("/usr/bin/etcdctl", ["--endpoints", self.url] + arguments)
        guard status == 0 else {
            throw Failure(description: "etcdctl \(arguments.joined(separator: " ")) ended with status \(status)")
        }
    }
}
