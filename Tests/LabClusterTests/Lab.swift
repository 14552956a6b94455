// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import LabCluster

/// Creates a cluster for one test in its own directory, and always removes it afterwards.
enum Lab {
    /// A stand-in broker that accepts and closes connections.
    static let standIn = [
        "/usr/bin/python3", "-c",
        """
        import socket, sys
        address, port = sys.argv[2].rsplit(":", 1)
        server = socket.create_server((address, int(port)))
        while True:
            server.accept()[0].close()
        """,
    ]

    /// A timeout that only a failing test reaches.
    static let timeLimit: Duration = .seconds(120)

    static var newDirectory: String { "/tmp/selfheal-lab-test-\(UUID().uuidString.prefix(8))" }

    static var options: LabOptions {
        var options = LabOptions(directory: Self.newDirectory, standInCommand: Self.standIn)
        options.brokers = 0
        options.seed = 7
        return options
    }

    static func with(
        _ options: LabOptions = Self.options,
        _ body: (LabCluster) async throws -> Void
    ) async throws {
        let cluster = try await LabCluster.up(options)
        do {
            try await body(cluster)
        } catch {
            try await LabCluster.down(directory: options.directory)
            throw error
        }
        try await LabCluster.down(directory: options.directory)
        #expect(Self.processes(of: options.directory) == [])
        #expect(!Files.exists(options.directory))
    }

    /// Waits until a process with these words in its command line runs on one of the hosts.
    static func untilRunning(_ words: String, in directory: String) async throws {
        try await Waiting.until("'\(words)' runs", within: Self.timeLimit) {
            let all = Self.processes(of: directory)
            return all.contains { $0.contains(words) } ? .done : .notYet("\(all)")
        }
    }

    /// Returns the process ID and command line of each remaining process of a lab.
    static func processes(of directory: String) -> [String] {
        ProcessTable.read().ofLab(Layout(directory: directory)).map { entry in
            "\(entry.identity.pid): " + (Files.readText("/proc/\(entry.identity.pid)/cmdline") ?? "")
        }
    }
}

extension LabCluster {
    /// Runs a command on a host over SSH, as an operator would.
    func ssh(_ host: String, _ command: String) async throws -> ChildProcess.Outcome {
        try await ChildProcess.run(
            ["/usr/bin/ssh", "-F", self.sshConfigurationPath, "-o", "ConnectTimeout=120", host, command],
            within: Lab.timeLimit
        )
    }

    /// Waits until a member's `srvr` response satisfies the predicate.
    func wait(for name: String, _ what: String, _ isWanted: (MemberAnswer) -> Bool) async throws {
        let client = self.client(of: try self.host(name, among: self.members, called: "member"))
        try await Waiting.until("\(name) \(what)", within: Lab.timeLimit) { () async -> Waiting.Attempt in
            let answer = await client.ask()
            return isWanted(answer) ? .done : .notYet(answer.description)
        }
    }

    /// Waits until the lab is in the expected state in every respect that the test checks.
    ///
    /// A single probe may find a member that is too busy to answer in time, or is in the middle of an election.
    @discardableResult
    func wait(
        for verdict: LabStatus.Verdict,
        _ isWanted: (LabStatus) -> Bool = { _ in true }
    ) async throws -> LabStatus {
        var last: LabStatus?
        try await Waiting.until("the lab is \(verdict)", within: Lab.timeLimit) { () async -> Waiting.Attempt in
            last = try? await self.status()
            guard let last else {
                return .notYet("no status")
            }
            return last.verdict == verdict && isWanted(last) ? .done : .notYet(last.text)
        }
        return try #require(last)
    }
}
