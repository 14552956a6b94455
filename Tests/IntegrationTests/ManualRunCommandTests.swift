// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests `selfheal run` while a daemon owns the store.
    @Suite(.lab) struct ManualRunCommandTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        private static let head = """
            triggers:
              - condition: brokers.all(b, b.health == 'down')
                for: 10m
            parameters:
              which: { type: int, default: 0 }
            """

        private static let steps = """
              - id: restart
                run: { targets: "[brokers[parameters.which]]", service: kafka, do: restart }
                timeout: 1m
            """

        private func serve(_ configuration: String) async throws -> Running {
            let runbook = try self.lab.runbook(
                "watched_\(UUID().uuidString.prefix(6).lowercased())",
                Self.steps,
                head: Self.head
            )
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes(": quiet")
            return daemon
        }

        private func end(_ daemon: Running) async throws {
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
        }

        @Test func `the daemon executes a manual run, and the caller follows its progress`() async throws {
            let configuration = try self.lab.configuration("hand")
            let daemon = try await self.serve(configuration)
            let runbook = try self.lab.runbook(
                "by_hand",
                Self.steps,
                head: "parameters: { which: { type: int, default: 0 } }"
            )
            let ledger = self.lab.ledger.count
            let dry = try await Selfheal.run("run", runbook, "--dry-run", "--config", configuration)
            #expect(dry.status == 0, "\(dry)")
            #expect(self.lab.ledger.count == ledger)
            let run = try await Selfheal.run("run", runbook, "--param", "which=1", "--config", configuration)
            #expect(run.status == 0, "\(run)")
            #expect(run.output.contains(" succeeded"), "\(run)")
            #expect(run.complaint.contains("the daemon executes this run;"), "\(run)")
            #expect(run.complaint.contains("▶ restart (run)"), "\(run)")
            #expect(run.complaint.contains("the run ends as succeeded"), "\(run)")
            #expect(self.lab.ledger.dropFirst(ledger) == ["kafka2 kafka restart"])
            try await daemon.writes("started, requested by you")
            let mismatch = try await Selfheal.run("run", runbook, "--param", "which=no", "--config", configuration)
            #expect(mismatch.status == 2, "\(mismatch)")
            _ = try await Selfheal.run("freeze", "--because", "a test", "--config", configuration)
            let frozen = try await Running(["run", runbook, "--config", configuration]).cancelledWhenFrozen()
            #expect(frozen.complaint.contains("frozen by you: a test"), "\(frozen)")
            try await self.end(daemon)
        }

        @Test func `a gate is approved from another process, Ctrl-C cancels, and a second run is refused`() async throws
        {
            let configuration = try self.lab.configuration("gates")
            let daemon = try await self.serve(configuration)
            let steps = """
                  - id: allow
                    approve: { message: May we?, from: [role:sre], needed: 1, timeout: 15m, on_timeout: refused }
                \(Self.steps.replacingOccurrences(of: "parameters.which", with: "0"))
                """
            let runbook = try self.lab.runbook("asks", steps)
            let first = try Running(["run", runbook, "--config", configuration])
            try await first.says("allow: waiting for 1 approval from role:sre")
            let second = try await Selfheal.run("run", runbook, "--config", configuration)
            #expect(second.status == 2, "\(second)")
            #expect(second.complaint.contains("'asks' is still running"), "\(second)")
            first.signal(SIGINT)
            let cancelled = try await first.end()
            #expect(cancelled.status == 1, "\(cancelled)")
            #expect(cancelled.output.contains(" cancelled"), "\(cancelled)")

            let ledger = self.lab.ledger.count
            let left = try Running(["run", runbook, "--config", configuration])
            try await left.says("allow: waiting for 1 approval from role:sre")
            left.signal(SIGTERM)
            let gone = try await left.end()
            #expect(gone.status == 130, "\(gone)")
            let runs = try await Selfheal.run("runs", "--limit", "1", "--config", configuration)
            let row: Substring = try #require(runs.output.split(separator: "\n").last)
            let run = String(row.prefix { $0 != " " })
            let words = ["approve", run, "allow", "--as", "dana", "--config", configuration]
            let approval = try await Selfheal.run(words)
            #expect(approval.status == 0, "\(approval)")
            try await daemon.writes("run \(run) ended as succeeded")
            #expect(self.lab.ledger.dropFirst(ledger) == ["kafka1 kafka restart"])
            try await self.end(daemon)
        }
    }
}
