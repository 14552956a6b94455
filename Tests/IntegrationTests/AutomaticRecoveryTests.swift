// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests how the daemon handles failures that recur, are duplicated, occur in bulk or outlive it.
    @Suite(.lab) struct AutomaticRecoveryTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        private static let downBrokers = "brokers.filter(b, b.health == 'down')"

        private static func triggered(_ condition: String, cooldown: String = "1s") -> String {
            """
            triggers:
              - condition: \(condition)
                for: 1s
                cooldown: \(cooldown)
            autonomy: automatic
            """
        }

        /// Stops brokers by zero-based index, as an external cause would.
        private func stop(_ brokers: [Int], _ name: String) async throws {
            let targets = brokers.map { "brokers[\($0)]" }.joined(separator: ", ")
            let steps = """
                  - id: stop_them
                    run: { targets: "[\(targets)]", service: kafka, do: stop }
                    timeout: 1m
                """
            let configuration = try self.lab.configuration("break")
            let stopped = try await Selfheal.run("run", try self.lab.runbook(name, steps), "--config", configuration)
            #expect(stopped.status == 0, "\(stopped)")
        }

        private func runs(_ configuration: String) async throws -> [String] {
            let runs = try await Selfheal.run("runs", "--format", "json", "--config", configuration)
            let list = try JSONSerialization.jsonObject(with: Data(runs.output.utf8)) as? [[String: Any]]
            return (list ?? []).compactMap { $0["run"] as? String }
        }

        private func end(_ daemon: Running) async throws {
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
        }

        @Test func `a second failure within the hour needs approval, and a third is refused`() async throws {
            let configuration = try self.lab.configuration("again")
            let steps = """
                  - id: start_it
                    run: { targets: "\(Self.downBrokers)", service: kafka, do: start }
                    timeout: 1m
                """
            let head = Self.triggered("brokers.exists(b, b.health == 'down')")
            let runbook = try self.lab.runbook("start_it_again", steps, head: head)
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("start_it_again: quiet")
            let before = self.lab.ledger.count
            try await self.stop([0], "fell_once")
            try await daemon.writes("ended as succeeded")
            try await daemon.writes("kafka1 is up")
            #expect(self.lab.ledger.dropFirst(before) == ["kafka1 kafka stop", "kafka1 kafka start"])

            try await self.stop([1], "fell_twice")
            try await daemon.writes("Approve the start: waiting for 1 approval from role:sre")
            #expect(self.lab.ledger.dropFirst(before + 2) == ["kafka2 kafka stop"], "nobody has agreed yet")
            let second = try #require(try await self.runs(configuration).first)
            let word = ["approve", second, "may_it_start", "--as", "dana", "--config", configuration]
            let approval = try await Selfheal.run(word)
            #expect(approval.status == 0, "\(approval)")
            try await daemon.writes("run \(second) ended as succeeded")
            try await daemon.writes("kafka2 is up")

            try await self.stop([2], "fell_thrice")
            try await daemon.writes("start_it_again: refused: ")
            let why = try await Selfheal.run("why", "start_it_again", "--config", configuration)
            #expect(why.output.contains("an operator must find out why the problem keeps returning"), "\(why)")
            #expect(self.lab.ledger.dropFirst(before + 4) == ["kafka3 kafka stop"])
            #expect(try await self.runs(configuration).count == 2)
            try await self.end(daemon)
            try await self.startAll()
        }

        /// Starts all brokers, to restore the cluster for the next test.
        private func startAll() async throws {
            let steps = """
                  - id: start_all
                    run: { targets: brokers, service: kafka, do: start }
                    timeout: 1m
                """
            let configuration = try self.lab.configuration("mend")
            let started = try await Selfheal.run(
                "run",
                try self.lab.runbook("start_all", steps),
                "--config",
                configuration
            )
            #expect(started.status == 0, "\(started)")
        }

        @Test func `a runbook that expects one failed node does not act on two`() async throws {
            let configuration = try self.lab.configuration("two")
            let steps = """
                  - id: start_the_one
                    run: { targets: "\(Self.downBrokers)", expect_targets: 1, service: kafka, do: start }
                    timeout: 1m
                """
            let head = Self.triggered("size(\(Self.downBrokers)) > 1")
            let runbook = try self.lab.runbook("start_one", steps, head: head)
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("start_one: quiet")
            let before = self.lab.ledger.count
            try await self.stop([0, 1], "two_fell")
            try await daemon.writes("ended as failed")
            #expect(daemon.output.contains("are 2, expected were 1"), "\(daemon.output)")
            #expect(self.lab.ledger.dropFirst(before).allSatisfy { $0.hasSuffix("stop") }, "\(self.lab.ledger)")
            try await self.end(daemon)
            try await self.startAll()
        }

        // If the daemon is killed during an action, the action continues and runs once, and the next daemon finishes
        // the run.
        @Test func `the next daemon finishes the run of a daemon that was killed`() async throws {
            let configuration = try self.lab.configuration("killed")
            let marks = "\(self.lab.directory)/marks"
            let steps = """
                  - id: start_slowly
                    run:
                      targets: "\(Self.downBrokers)"
                      script: |
                        echo begun >>'\(marks)'
                        until [ -e '\(marks).go' ]; do sleep 0.1; done
                        '\(self.lab.directory)/bin/service' kafka start
                        echo done >>'\(marks)'
                      effect: starts
                    timeout: 2m
                  - id: it_serves
                    wait: { targets: brokers, kafka: { ask: [replication] }, until: result.serving && result.offline == 0, every: 1s }
                    timeout: 2m
                """
            let head = Self.triggered("brokers.exists(b, b.health == 'down')", cooldown: "10m")
            let runbook = try self.lab.runbook("start_slowly", steps, head: head)
            let first = try Running(["serve", runbook, "--config", configuration])
            try await first.writes("start_slowly: quiet")
            try await self.stop([0], "fell_before_the_end")
            let words = { (try? String(contentsOfFile: marks, encoding: .utf8)) ?? "" }
            let end = ContinuousClock.now + Selfheal.timeLimit
            while words().isEmpty, ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(50))
            }
            #expect(words() == "begun\n")
            first.signal(SIGKILL)
            _ = try await first.end()
            let run = try #require(try await self.runs(configuration).first)

            let second = try Running(["serve", runbook, "--config", configuration])
            try await second.writes("run \(run) of 'start_slowly' resumed")
            #expect(FileManager.default.createFile(atPath: "\(marks).go", contents: nil))
            try await second.writes("run \(run) ended as succeeded")
            try await second.writes("kafka1 is up")
            #expect(words() == "begun\ndone\n")
            #expect(try await self.runs(configuration) == [run])
            try await self.end(second)
        }

        // With the shipped runbook and responding brokers, most brokers fail, an operator approves, and they are
        // restarted one at a time, each validated before the next.
        @Test func `most brokers fail and are restarted one at a time`() async throws {
            let changes = [
                ("default: 30s", "default: 1s"), ("default: 120s", "default: 3s"), ("for: 15s", "for: 2s"),
                ("every: 10s", "every: 1s"), ("fresh: 5s", "fresh: 20s"),
            ]
            let runbook = try self.shipped("cascade_failure", changes)
            let configuration = try self.lab.configuration("cascade")
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("cascade_failure: quiet")
            let before = self.rawLedger.count
            try await self.stop([0, 2], "most_fell")
            try await self.agree(with: daemon, configuration)
            let starts = self.rawLedger.dropFirst(before).filter { $0.hasSuffix("kafka start") }
            #expect(starts.map { $0.split(separator: " ")[1] } == ["kafka1", "kafka3"], "\(starts)")
            let moments = starts.compactMap { $0.split(separator: " ").first.flatMap { Double($0) } }
            #expect(moments.count == 2 && moments[1] - moments[0] >= 3, "\(starts)")
            let notices = try String(contentsOfFile: "\(self.lab.directory)/notices.jsonl", encoding: .utf8)
            #expect(notices.contains("conservative recovery") && notices.contains("has recovered"))
            try await self.end(daemon)
        }

        @Test func `a member that is killed is started again by the shipped runbook`() async throws {
            let runbook = try self.shipped(
                "restart_service",
                [("default: 30s", "default: 1s"), ("for: 30s", "for: 2s")]
            )
            let configuration = try self.lab.configuration("member")
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("restart_service: quiet")
            let before = self.lab.ledger.count
            let broken = try await Selfheal.run("lab", "break", "member", "--folder", self.lab.directory)
            let member = try #require("\(broken)".firstMatch(of: /killed (zk\d)/)?.1, "\(broken)")
            try await self.agree(with: daemon, configuration)
            #expect(daemon.output.contains("with node \(member)"))
            #expect(self.lab.ledger.dropFirst(before) == ["\(member) zookeeper start"])
            try await self.end(daemon)
        }

        /// Returns a copy of a shipped runbook with shorter durations.
        private func shipped(_ name: String, _ changes: [(long: String, short: String)]) throws -> String {
            var text = try String(contentsOfFile: "\(Selfheal.repository)/runbooks/\(name).yaml", encoding: .utf8)
            for (long, short) in changes {
                try #require(text.contains(long), "the shipped runbook does not say '\(long)' any more")
                text = text.replacingOccurrences(of: long, with: short)
            }
            return try Selfheal.write(text, "\(name).yaml", in: "\(self.lab.directory)/runbooks")
        }

        /// Approves the run that the daemon asks about, and waits for it to succeed.
        private func agree(with daemon: Running, _ configuration: String) async throws {
            try await daemon.writes("Approve the start: waiting for 1 approval from role:sre")
            let run = try #require(try await self.runs(configuration).first)
            let word = ["approve", run, "may_it_start", "--as", "dana", "--config", configuration]
            #expect(try await Selfheal.run(word).status == 0)
            try await daemon.writes("run \(run) ended as succeeded")
        }

        private var rawLedger: [String] {
            let text = (try? String(contentsOfFile: "\(self.lab.directory)/ledger", encoding: .utf8)) ?? ""
            return text.split(separator: "\n").map(String.init)
        }
    }
}
