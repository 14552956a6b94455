// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests pathological files through the binary.
    @Suite struct HostileFileTests {
        struct Case: Sendable, CustomTestStringConvertible {
            let name: String
            let bytes: [UInt8]
            /// The text after the path in the diagnostic.
            ///
            /// An empty file has no line number.
            let place: String

            var testDescription: String { self.name }
        }

        static let cases = [
            Case(name: "empty", bytes: [], place: ": error[RB"),
            Case(name: "brackets", bytes: Array(repeating: UInt8(ascii: "["), count: 100_000), place: ":1:"),
            Case(name: "aliases", bytes: Array(Self.bomb.utf8), place: ":6:12: error[RB"),
            Case(
                name: "encoding",
                bytes: Array("runbook: a\ntitle: ".utf8) + [0xFF, 0xFE, 0x0A],
                place: ":2:8: error[RB"
            ),
            Case(name: "tab", bytes: Array("runbook: a\nsteps:\n\t- id: b\n".utf8), place: ":3:1: error[RB"),
            Case(name: "zero", bytes: Array("runbook: a\ntitle: b\0c\n".utf8), place: ":2:9: error[RB"),
        ]

        private static let bomb =
            "a: &a [x, x, x, x, x, x, x, x, x]\n"
            + zip("bcdefghi", "abcdefgh").map { new, old in
                "\(new): &\(new) [\(Array(repeating: "*\(old)", count: 9).joined(separator: ", "))]\n"
            }.joined()

        @Test(arguments: Self.cases)
        func `a hostile file is refused quickly, with the position`(hostile: Case) async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            let path = try Selfheal.write("", "\(hostile.name).yaml", in: directory)
            defer { try? FileManager.default.removeItem(atPath: directory) }
            try Data(hostile.bytes).write(to: URL(fileURLWithPath: path))
            // The kernel kills it after two seconds of CPU time, which other processes do not use up.
            let check = try await Running(["--cpu=2", Selfheal.path, "check", path], program: "/usr/bin/prlimit").end()
            #expect(check.status == 1, "\(check.description.prefix(2_000))")
            #expect(check.output.contains(path + hostile.place), "\(check.output.prefix(500))")
            #expect(check.output.utf8.count < 20_000, "a refusal is a page at most")
        }

        @Test func `a missing file is reported as such`() async throws {
            let missing = try await Selfheal.run("check", "/tmp/no-such-runbook.yaml")
            #expect(missing.status == 1)
            #expect(missing.output.contains("no such file"), "\(missing)")
        }

        @Test func `a runbook is validated against the configuration that is checked with it`() async throws {
            let files = ["examples/selfheal.yaml", "examples/first_runbook.yaml", "runbooks/kraft_quorum_loss.yaml"]
            let alone = try await Selfheal.run("check", "runbooks/kraft_quorum_loss.yaml")
            #expect(alone.status == 0, "\(alone)")
            let check = try await Selfheal.run(["check"] + files)
            #expect(check.status == 1, "\(check)")
            #expect(check.complaint.contains("examples/first_runbook.yaml: 9 steps, no errors, no warnings"))
            #expect(check.output.contains("'controllers' is empty: no node has the role 'kraft_controller'"))
        }

        @Test func `a scenario is recognized and checked`() async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let scenarios = try FileManager.default.contentsOfDirectory(
                atPath: "\(Selfheal.repository)/examples/scenarios"
            )
            .filter { $0.hasSuffix(".yaml") }.map { "examples/scenarios/\($0)" }
            let shipped = try await Selfheal.run(["check", "--strict"] + scenarios)
            #expect(shipped.status == 0, "\(shipped)")
            let text = "scenario: a\ncluster: { zookeeper: 3 }\nstart: { at: 0s }\ntimeline: [{ at: 1s, kill: zk9 }]\n"
            for (name, lines) in [("a", text), ("nameless", text.replacing("scenario: a\n", with: ""))] {
                let path = try Selfheal.write(lines, "\(name).yaml", in: directory)
                let check = try await Selfheal.run("check", path)
                #expect(check.status == 1 && check.output.contains("error[RB0607]"), "\(check)")
                #expect(!check.output.contains("configuration"), "\(check)")
            }
        }

        // Checking a shipped runbook, or one for both kinds of cluster, does not warn about cases that it handles.
        @Test func `a selection that may be empty or is answered gives no warning`() async throws {
            let names = [
                "broker_disk_full", "cascade_failure", "restart_service", "rolling_restart_kafka",
                "under_replicated_partitions",
            ]
            let shipped = try await Selfheal.run(
                ["check", "--strict", "examples/selfheal.yaml"] + names.map { "runbooks/\($0).yaml" }
            )
            #expect(shipped.status == 0, "\(shipped)")
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            func check(_ comment: String, _ role: String = "other") async throws -> Selfheal.Outcome {
                let text = """
                    runbook: rest
                    targets:
                      others: { role: \(role) }\(comment)
                    steps:
                      - { id: rest, pause: 1s, when: size(others) > 0 || size(run.id) > 0 }

                    """
                let path = try Selfheal.write(text, "rest.yaml", in: directory)
                return try await Selfheal.run("check", "--strict", "examples/selfheal.yaml", path)
            }
            #expect(try await check("").status == 0)
            let misspelt = try await check("", "kafka_brokr")
            #expect(misspelt.status == 1 && misspelt.output.contains("warning[RB0530]"), "\(misspelt)")
            let answered = try await check("  # selfheal: allow RB0530 because of the lab", "kafka_brokr")
            #expect(answered.status == 0, "\(answered)")
            let alone = try await Selfheal.run("check", "--strict", "\(directory)/rest.yaml")
            #expect(alone.status == 0, "the warning takes a configuration: \(alone)")
        }

        @Test func `names missing from the configuration are reported at their position`() async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let text = """
                runbook: tell
                targets:
                  nobody: { role: kafka_brokr }
                steps:
                  - id: pager
                    notify: { channels: [oncall, pager], message: hello }

                """
            let path = try Selfheal.write(text, "tell.yaml", in: directory)
            let check = try await Selfheal.run("check", "examples/selfheal.yaml", path)
            #expect(check.output.contains("\(path):3:19: warning[RB0530]: 'nobody' is empty"), "\(check)")
            #expect(
                check.output.contains("\(path):6:34: error[RB0530]: the configuration has no channel 'pager'"),
                "\(check)"
            )
        }

        @Test func `an invalid configuration is refused with the position`() async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let path = try Selfheal.write("cluster: [\n", "selfheal.yaml", in: directory)
            let run = try await Selfheal.run("runs", "--config", path)
            #expect(run.status == 1)
            #expect(run.complaint.hasPrefix("\(path):"), "\(run)")
            let none = try await Selfheal.run("runs", "--config", "\(directory)/none.yaml")
            #expect(none.status == 2)
        }
    }
}
