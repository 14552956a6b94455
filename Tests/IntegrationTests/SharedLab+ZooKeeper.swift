// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Direct access to the lab's ZooKeeper members, for situations that `lab break` does not offer.
extension SharedLab {
    func path(_ file: String, on host: String) -> String {
        "\(self.directory)/hosts/\(host)/\(file)"
    }

    func read(_ file: String, on host: String) throws -> String {
        try String(contentsOfFile: self.path(file, on: host), encoding: .utf8)
    }

    func edit(_ file: String, on host: String, _ change: (String) -> String) throws {
        try change(self.read(file, on: host)).write(
            toFile: self.path(file, on: host),
            atomically: true,
            encoding: .utf8
        )
    }

    /// Runs the lab's service command on each host.
    func service(_ name: String, _ verb: String, on hosts: [String]) async throws {
        let commands = try hosts.map {
            try TestProcess(
                "/usr/bin/env",
                ["SELFHEAL_LAB_HOST=\($0)", "\(self.directory)/bin/service", name, verb]
            )
        }
        for command in commands {
            try #require(try await command.end().status == 0, "\(name) \(verb) on \(hosts)")
        }
    }

    /// The host's line in the lab's configuration.
    func entry(of host: String) throws -> String {
        let text = try String(contentsOfFile: self.configuration, encoding: .utf8)
        return String(try #require(text.split(separator: "\n").first { $0.contains("name: \(host),") }))
    }

    func address(of host: String) throws -> String {
        String(try #require(self.entry(of: host).firstMatch(of: /host: ([0-9.]+)/)).1)
    }

    /// Runs one line of ZooKeeper's own shell after the other on a member, and returns the output.
    @discardableResult
    func zooKeeperShell(on host: String, _ lines: String...) async throws -> String {
        let words = [
            "-Xmx64m", "-XX:TieredStopAtLevel=1", "-cp",
            "/usr/share/java/zookeeper.jar:/usr/share/java/commons-cli.jar",
            "org.apache.zookeeper.ZooKeeperMain", "-server", "\(try self.address(of: host)):2181",
        ]
        let input = (lines + ["quit\n"]).joined(separator: "\n")
        return try await Running(words, program: "/usr/bin/java", input: input).end().description
    }

    /// Probes the members until the condition holds, because ZooKeeper offers no event to wait for.
    @discardableResult
    func probe(
        _ hosts: [String],
        configuration: String? = nil,
        until isDone: ([[String: Any]]) -> Bool = { _ in true }
    ) async throws -> [[String: Any]] {
        let deadline = ContinuousClock.now + Selfheal.timeLimit
        let options = ["--timeout", "2", "--format", "json", "--config", configuration ?? self.configuration]
        while true {
            let probe = try await Selfheal.run(["probe", "zookeeper"] + hosts + options)
            let results = try #require(
                try JSONSerialization.jsonObject(with: Data(probe.output.utf8)) as? [[String: Any]],
                "\(probe)"
            )
            if isDone(results) {
                return results
            }
            try #require(ContinuousClock.now < deadline, "\(probe)")
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Waits until all of the members serve.
    @discardableResult
    func waitUntilServing(_ hosts: [String], configuration: String? = nil) async throws -> [[String: Any]] {
        try await self.probe(hosts, configuration: configuration) { $0.allSatisfy { $0["serving"] as? Bool == true } }
    }
}
