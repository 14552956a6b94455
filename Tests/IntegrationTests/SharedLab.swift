// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

/// Serial tests against real processes, enabled by `scripts/test`.
@Suite(.serialized, .enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
enum IntegrationTests {}

/// A suite's lab cluster, in its own directory.
struct SharedLab: Sendable {
    @TaskLocal static var current: SharedLab?

    let directory: String

    var configuration: String { "\(self.directory)/selfheal.yaml" }

    /// The commands that the hosts have received.
    var ledger: [String] {
        let text = (try? String(contentsOfFile: "\(self.directory)/ledger", encoding: .utf8)) ?? ""
        return text.split(separator: "\n").map { line in
            line.split(separator: " ").dropFirst().joined(separator: " ")
        }
    }

    /// Writes a copy of the configuration with text replaced, next to the original and with its own store.
    ///
    /// - Returns: The path of the new configuration.
    func configuration(_ name: String, replacing changes: [String: String] = [:]) throws -> String {
        var text = try String(contentsOfFile: self.configuration, encoding: .utf8)
        for (old, new) in changes {
            try #require(text.contains(old), "the lab's configuration has no '\(old)':\n\(text)")
            text = text.replacingOccurrences(of: old, with: new)
        }
        text = text.replacingOccurrences(of: "\(self.directory)/store", with: "\(self.directory)/store-\(name)")
        return try Selfheal.write(text, "\(name).yaml", in: self.directory)
    }

    func runbook(_ name: String, _ steps: String, head: String = "") throws -> String {
        let text = """
            runbook: \(name)
            title: A test
            severity: warning
            owner: us
            \(head)
            targets:
              ensemble: { role: zookeeper }
              brokers: { role: kafka_broker }
            steps:
            \(steps)

            """
        return try Selfheal.write(text, "\(name).yaml", in: "\(self.directory)/runbooks")
    }
}

/// Starts a lab cluster before a suite and stops it afterwards.
struct LabTrait: SuiteTrait, TestScoping {
    func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
        let up = try await Selfheal.run("lab", "up", "--folder", directory)
        try #require(up.status == 0, "\(up)")
        do {
            try await SharedLab.$current.withValue(SharedLab(directory: directory)) {
                try await function()
            }
        } catch {
            _ = try await Selfheal.run("lab", "down", "--folder", directory)
            throw error
        }
        let down = try await Selfheal.run("lab", "down", "--folder", directory)
        #expect(down.status == 0, "\(down)")
    }
}

extension Trait where Self == LabTrait {
    /// One lab cluster for all tests of the suite.
    static var lab: LabTrait { LabTrait() }
}
