// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests `selfheal test` as authors and CI servers use it.
    @Suite struct TestCommandTests {
        private static let runbook = """
            runbook: pause
            title: pause
            steps:
              - id: rest
                pause: 1s

            """

        private static func tests(_ outcome: String) -> String {
            """
            tests: pause.yaml
            cases:
              - case: it ends
                cluster: { brokers: 1 }
                start: { at: 0s }
                expect: { outcome: \(outcome) }

            """
        }

        private static func inDirectory(_ body: (String) async throws -> Void) async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(atPath: directory) }
            _ = try Selfheal.write(Self.runbook, "pause.yaml", in: directory)
            try await body(directory)
        }

        @Test func `passing, failing and invalid tests exit with 0, 1 and 2`() async throws {
            try await Self.inDirectory { directory in
                let path = try Selfheal.write(Self.tests("succeeded"), "pause.test.yaml", in: directory)
                // The test file, its runbook and its directory all select the same tests.
                for name in [path, "\(directory)/pause.yaml", directory] {
                    let passed = try await Selfheal.run("test", "--strict", name)
                    #expect(passed.status == 0, "\(passed)")
                    #expect(passed.output.contains("1 of 1 cases passed, none failed"), "\(passed)")
                }
                _ = try Selfheal.write(Self.tests("failed"), "pause.test.yaml", in: directory)
                let failed = try await Selfheal.run("test", "--junit", "\(directory)/report.xml", path)
                #expect(failed.status == 1, "\(failed)")
                #expect(failed.output.contains("expected the outcome failed, but it was succeeded"), "\(failed)")
                let report = try String(contentsOfFile: "\(directory)/report.xml", encoding: .utf8)
                #expect(report.contains("failures=\"1\""), "\(report)")
                _ = try Selfheal.write(Self.tests("done"), "pause.test.yaml", in: directory)
                let wrong = try await Selfheal.run("test", path)
                #expect(wrong.status == 2, "\(wrong)")
                #expect(wrong.complaint.contains("pause.test.yaml:6:24: error[RB0603]"), "\(wrong)")
                let checked = try await Selfheal.run("check", path)
                #expect(checked.status == 1 && checked.output.contains("error[RB0603]"), "\(checked)")
            }
        }

        @Test func `missing tests are a usage error with the path and the fix`() async throws {
            try await Self.inDirectory { directory in
                let none = try await Selfheal.run("test", directory)
                #expect(none.status == 2 && none.complaint.contains("no '*.test.yaml'"), "\(none)")
                let beside = try await Selfheal.run("test", "\(directory)/pause.yaml")
                #expect(beside.status == 2 && beside.complaint.contains("pause.test.yaml' next to it"), "\(beside)")
                let missing = try await Selfheal.run("test", "\(directory)/other.test.yaml")
                #expect(missing.status == 2 && missing.complaint.contains("cannot be read"), "\(missing)")
                let text = Self.tests("succeeded").replacing("pause.yaml", with: "puase.yaml")
                let path = try Selfheal.write(text, "pause.test.yaml", in: directory)
                let stray = try await Selfheal.run("test", path)
                #expect(stray.status == 2 && stray.complaint.contains("error[RB0640]"), "\(stray)")
            }
        }

        @Test func `an uncovered transition fails only in strict mode`() async throws {
            try await Self.inDirectory { directory in
                let more =
                    Self.runbook + "on_failure:\n  - id: tell\n    notify: { channels: [oncall], message: alas }\n"
                _ = try Selfheal.write(more, "pause.yaml", in: directory)
                let path = try Selfheal.write(Self.tests("succeeded"), "pause.test.yaml", in: directory)
                let lenient = try await Selfheal.run("test", path)
                #expect(lenient.status == 0 && lenient.output.contains("1 transition is not covered"), "\(lenient)")
                let strict = try await Selfheal.run("test", "--strict", path)
                #expect(strict.status == 1 && strict.output == lenient.output, "\(strict)")
                let some = try await Selfheal.run("test", "--strict", "--only", "ends", path)
                #expect(some.status == 0 && !some.output.contains("transition"), "\(some)")
                let nothing = try await Selfheal.run("test", "--only", "begins", path)
                #expect(nothing.status == 2, "\(nothing)")
            }
        }

        @Test func `the report is available as JSON`() async throws {
            let tested = try await Selfheal.run("test", "--format", "json", "examples/first_runbook.yaml")
            #expect(tested.status == 0, "\(tested)")
            let report = try JSONSerialization.jsonObject(with: Data(tested.output.utf8)) as? [String: Any]
            #expect(report?["failed"] as? Int == 0)
            #expect(report?["never_walked"] as? Int == 0)
        }

        @Test func `called runbooks and new test files are watched too`() async throws {
            try await Self.inDirectory { directory in
                _ = try Selfheal.write(Self.tests("succeeded"), "pause.test.yaml", in: directory)
                let caller = Self.runbook.replacing("pause: 1s", with: "call: { runbook: inner.yaml }")
                _ = try Selfheal.write(caller, "pause.yaml", in: directory)
                let inner = "runbook: inner\nsteps: [{ id: rest, pause: 1s }]\n"
                _ = try Selfheal.write(inner, "inner.yaml", in: directory)
                let life = try Running(["test", "--watch", "\(directory)"])
                try await life.says("watching 3 files")
                _ = try Selfheal.write(inner + "# changed\n", "inner.yaml", in: directory)
                try await life.says("watching 3 files", times: 2)
                _ = try Selfheal.write(Self.tests("failed"), "more.test.yaml", in: directory)
                try await life.says("watching 4 files")
                life.signal(SIGKILL)
                #expect(try await life.end().output.contains("1 failed"))
            }
        }

        @Test func `tests are run again when the runbook changes`() async throws {
            try await Self.inDirectory { directory in
                let path = try Selfheal.write(Self.tests("succeeded"), "pause.test.yaml", in: directory)
                let life = try Running(["test", "--watch", path])
                try await life.says("watching 2 files")
                let spoilt = Self.runbook.replacing("pause: 1s", with: "finish: { outcome: failed }")
                _ = try Selfheal.write(spoilt, "pause.yaml", in: directory)
                try await life.says("watching 2 files", times: 2)
                // The program inherits the starting thread's signal mask, which blocks every other signal.
                life.signal(SIGKILL)
                let outcome = try await life.end()
                let rounds = outcome.output.components(separatedBy: "cases passed")
                #expect(rounds.count > 2, "\(outcome)")
                #expect(rounds[1].hasPrefix(", none failed") && rounds[2].hasPrefix(", 1 failed"), "\(outcome)")
            }
        }
    }
}

extension IntegrationTests {
    /// Tests `selfheal simulate --runs`.
    @Suite struct RepeatedSimulationTests {
        private static let scenario = "examples/scenarios/quorum_down.yaml"
        private static let runbook = "runbooks/zookeeper_quorum_loss.yaml"

        @Test func `repeated simulations show a deterministic distribution`() async throws {
            let words = ["simulate", Self.runbook, "--scenario", Self.scenario, "--runs", "20"]
            let first = try await Selfheal.run(words)
            #expect(first.status == 0 && first.output.contains("successful    20 (100.0 %)"), "\(first)")
            #expect(first.output.contains("P50 ") && first.output.contains("P99 "), "\(first)")
            let second = try await Selfheal.run(words)
            #expect(second.output == first.output)
            let compared = try await Selfheal.run(words + ["--compare", Self.runbook])
            #expect(compared.status == 0 && compared.output.contains("\nP95"), "\(compared)")
        }

        @Test func `the output and the chart do not depend on the number of cores`() async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(atPath: directory) }
            var seen: Set<String> = []
            for jobs in ["1", "2", "7"] {
                let words = ["simulate", Self.runbook, "--scenario", Self.scenario, "--runs", "100"]
                let outcome = try await Selfheal.run(words + ["--jobs", jobs, "--svg", "\(directory)/runs.svg"])
                #expect(outcome.status == 0, "\(outcome)")
                let picture = try String(contentsOfFile: "\(directory)/runs.svg", encoding: .utf8)
                #expect(picture.contains(">P95 ") && picture.hasSuffix("</svg>\n"))
                seen.insert(outcome.output + picture)
            }
            #expect(seen.count == 1)
            let nowhere = try await Selfheal.run(
                [
                    "simulate", Self.runbook, "--scenario", Self.scenario, "--runs", "2", "--svg",
                    "\(directory)/none/x.svg",
                ]
            )
            #expect(nowhere.status == 2 && nowhere.complaint.contains("cannot be written"), "\(nowhere)")
        }

        @Test func `invalid numbers are a usage error`() async throws {
            for words in [
                ["--runs", "0"], ["--compare", Self.runbook], ["--svg", "x.svg"], ["--runs", "2", "--jobs", "0"],
            ] {
                let outcome = try await Selfheal.run(["simulate", Self.runbook, "--scenario", Self.scenario] + words)
                #expect(outcome.status == 2, "\(outcome)")
            }
        }
    }
}
