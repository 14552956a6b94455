// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// The Kafka runbooks on stand-in brokers, in all three modes.
    @Suite struct KafkaLabTests {
        private let lab = SharedLab(directory: "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))")

        private static let cascade = "runbooks/cascade_failure.yaml"
        private static let shortWaits = ["settle_time=1s", "inter_recovery_delay=1s"]

        @Test func `the cascade demo kills two brokers, asks, and starts them one at a time`() async throws {
            let copies = self.lab.directory + "-runbooks"
            defer { try? FileManager.default.removeItem(atPath: copies) }
            let runbook = try Self.quickCopy(of: Self.cascade, in: copies)
            let demo = try await Selfheal.run(
                ["lab", "demo", "--story", "cascade", "--runbook", runbook, "--folder", self.lab.directory]
            )
            let ledger = self.lab.ledger
            try await self.command("down")
            #expect(demo.status == 0 && demo.output.contains("succeeded"), "\(demo)")
            #expect(demo.complaint.contains("killed kafka2") && demo.complaint.contains("killed kafka3"), "\(demo)")
            #expect(demo.complaint.contains("Approve the start: succeeded"), "\(demo)")
            #expect(demo.complaint.contains("The demo shortens the runbook's waits"))
            #expect(ledger.suffix(2) == ["kafka2 kafka start", "kafka3 kafka start"])
        }

        @Test(arguments: [
            (1, "escalated", ["kafka2 kafka start"]), (2, "succeeded", ["kafka2 kafka start", "kafka3 kafka start"]),
        ])
        func `the first release of cascade_failure needs min ISR 2, and the current one does not`(
            minISR: Int,
            outcome: String,
            commands: [String]
        ) async throws {
            try await self.withLab("--mode", "kraft", "--min-isr", "\(minISR)") {
                try await self.command("break", "cascade")
                // The old runbook compares counts, so the cluster must have noticed both deaths.
                try await self.waitUntilRegistered(brokers: 1)
                let old = try await self.run(
                    "Tests/Fixtures/KafkaOutages/runbooks/cascade_failure.yaml",
                    Self.shortWaits + (outcome == "escalated" ? ["validation_timeout=8s"] : [])
                )
                #expect(old.result.output.hasSuffix(" \(outcome)\n") && old.commands == commands, "\(old)")
                guard minISR == 1 else {
                    return
                }
                try await self.command("break", "cascade")
                let new = try await self.run(Self.cascade, Self.shortWaits)
                #expect(
                    new.result.status == 0 && new.commands == ["kafka2 kafka start", "kafka3 kafka start"],
                    "\(new)"
                )
            }
        }

        @Test func `a combined cluster comes back after all of its nodes were killed`() async throws {
            try await self.withLab("--mode", "combined") {
                try await self.command(
                    "break",
                    "broker",
                    "--member",
                    "kafka1",
                    "--member",
                    "kafka2",
                    "--member",
                    "kafka3"
                )
                let run = try await self.run(Self.cascade, Self.shortWaits)
                #expect(run.result.status == 0 && run.commands == (1...3).map { "kafka\($0) kafka start" }, "\(run)")
                try await self.command("status")
            }
        }

        @Test func `without a KRaft leader no broker is restarted, and kraft_quorum_loss restores the quorum`()
            async throws
        {
            try await self.withLab("--mode", "kraft") {
                #expect(
                    try !String(contentsOfFile: self.lab.configuration, encoding: .utf8).lowercased().contains(
                        "zookeeper"
                    )
                )
                try await self.command("break", "quorum")
                #expect(try await self.command("status", status: 1).output.contains("quorum lost: no leader"))
                #expect(try await self.command("break", "data", status: 2).complaint.contains("this lab runs KRaft"))
                #expect(try await self.command("records", status: 2).complaint.contains("--kafka DIR"))
                let restart = try await self.run("runbooks/restart_service.yaml", ["node=kafka1"])
                #expect(restart.result.output.hasSuffix(" escalated\n") && restart.commands.isEmpty, "\(restart)")
                let quorum = try await self.run(
                    "runbooks/kraft_quorum_loss.yaml",
                    ["settle_time=1s"],
                    approving: "may_i_start"
                )
                #expect(quorum.result.status == 0, "\(quorum)")
                #expect(quorum.commands.sorted() == [2, 3].map { "controller\($0) kafka_controller start" })
                try await self.command("status")
            }
        }

        // MARK: Helpers

        @Test func `a broker that has exited is reported with its log, and a cut one with the others' view`()
            async throws
        {
            try await self.withLab("--mode", "kraft") {
                let configuration = ["--config", self.lab.configuration]
                try await self.command("break", "broker", "--member", "kafka3")
                try self.lab.edit("log/kafka.log", on: "kafka3") {
                    $0 + "ERROR No readable meta.properties\n" + String(repeating: "INFO shutting down\n", count: 30)
                }
                try await self.waitUntilRegistered(brokers: 2)
                let words = ["probe", "kafka", "kafka3", "--ask", "process", "--timeout", "2m"]
                let exited = try await Selfheal.run(words + configuration)
                #expect(
                    exited.output.contains(/exited +true/) && exited.output.contains(/registered +false/),
                    "\(exited)"
                )
                #expect(exited.output.contains("No readable meta.properties | INFO shutting down | INFO"), "\(exited)")

                let state = ["probe", "service", "kafka3", "--timeout", "2m"] + configuration
                #expect(try await Selfheal.run(state).output.contains(/state +"?crashed/))
                let stop = try Running(
                    ["kafka", "stop"],
                    program: "\(self.lab.directory)/bin/service",
                    environment: ["SELFHEAL_LAB_HOST": "kafka3"]
                )
                #expect(try await stop.end().status == 0)
                #expect(try await Selfheal.run(state).output.contains(/state +"?stopped/))

                try await self.command("break", "cut", "--member", "kafka2")
                let end = ContinuousClock.now + Selfheal.timeLimit
                var cut: Selfheal.Outcome
                // The other broker needs a moment to notice.
                repeat {
                    cut = try await Selfheal.run(["probe", "monitors", "kafka2", "--timeout", "2s"] + configuration)
                } while !cut.output.contains("no longer list it") && ContinuousClock.now < end
                #expect(cut.output.contains("the other brokers no longer list it, and report"), "\(cut)")
                #expect(!cut.output.contains(/health +(up|down)/), "\(cut)")
            }
        }

        @discardableResult
        private func command(_ words: String..., status: Int32 = 0) async throws -> Selfheal.Outcome {
            let outcome = try await Selfheal.run(["lab"] + words + ["--folder", self.lab.directory])
            try #require(outcome.status == status, "\(outcome)")
            return outcome
        }

        private func withLab(_ options: String..., body: () async throws -> Void) async throws {
            let up = try await Selfheal.run(["lab", "up", "--folder", self.lab.directory] + options)
            try #require(up.status == 0, "\(up)")
            do {
                try await body()
            } catch {
                try await self.command("down")
                throw error
            }
            try await self.command("down")
        }

        private func waitUntilRegistered(brokers: Int) async throws {
            let end = ContinuousClock.now + Selfheal.timeLimit
            let words = ["probe", "kafka", "kafka1", "--format", "json", "--config", self.lab.configuration]
            while try await !Selfheal.run(words).output.filter({ $0 != " " }).contains("\"alive_brokers\":\(brokers)") {
                try #require(ContinuousClock.now < end, "kafka1 still lists the killed brokers")
                try await Task.sleep(for: .milliseconds(200))
            }
        }

        /// Runs a fast copy of a runbook, and returns the commands that the hosts received.
        private func run(
            _ path: String,
            _ parameters: [String],
            approving step: String? = nil
        ) async throws -> (result: Selfheal.Outcome, commands: [String]) {
            let before = self.lab.ledger.count
            let runbook = try Self.quickCopy(of: path, in: "\(self.lab.directory)/runbooks")
            let configuration = ["--config", self.lab.configuration]
            let running = try Running(["run", runbook] + configuration + parameters.flatMap { ["--param", $0] })
            if let step {
                try await running.says("selfheal approve")
                let run = try #require(running.complaint.firstMatch(of: /selfheal approve (\S+)/)?.1)
                let approval = try await Selfheal.run(["approve", String(run), step, "--as", "dana"] + configuration)
                #expect(approval.status == 0, "\(approval)")
            }
            return (try await running.end(), Array(self.lab.ledger.dropFirst(before)))
        }

        /// A copy of a runbook that polls often and whose first trigger fires soon.
        private static func quickCopy(of path: String, in directory: String) throws -> String {
            let text = try String(contentsOfFile: "\(Selfheal.repository)/\(path)", encoding: .utf8)
                .replacing(/every: \d+s/, with: "every: 500ms")
                .replacing("for: 15s", with: "for: 2s")
            return try Selfheal.write(text, URL(fileURLWithPath: path).lastPathComponent, in: directory)
        }
    }
}
