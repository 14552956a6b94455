// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests `doctor` and the preflight checks.
    @Suite(.lab) struct DoctorTests {
        private let lab: SharedLab

        init() throws {
            self.lab = try #require(SharedLab.current)
        }

        /// Returns part of a node's line in the lab's configuration.
        private func part(of node: String, _ pattern: Regex<Substring>) throws -> String {
            let text = try String(contentsOfFile: self.lab.configuration, encoding: .utf8)
            let line = try #require(text.split(separator: "\n").first { $0.contains("name: \(node)") })
            return String(try #require(line.firstMatch(of: pattern)?.output))
        }

        @Test func `doctor finds no problems in the lab`() async throws {
            let before = self.lab.ledger
            let doctor = try await Selfheal.run("doctor", "--config", self.lab.configuration)
            #expect(doctor.status == 0, "\(doctor)")
            #expect(doctor.output.contains("no problems found"), "\(doctor)")
            for host in ["zk1", "zk2", "zk3", "kafka1", "kafka2", "kafka3"] {
                #expect(doctor.output.contains("\(host) "), "\(doctor)")
            }
            #expect(self.lab.ledger == before)
        }

        @Test func `a member that serves data from another directory is a problem`() async throws {
            let paths = try self.part(of: "zk1", /data_dir: "[^"]*", log_dir: "[^"]*"/)
            let empty = try Project(["myid": "1"])
            let configuration = try self.lab.configuration(
                "elsewhere",
                replacing: [paths: "data_dir: \(empty.directory)"]
            )
            let doctor = try await Selfheal.run("doctor", "--config", configuration)
            #expect(doctor.status == 1 && doctor.output.contains("its disk reads as empty"), "\(doctor)")
            withExtendedLifetime(empty) {}
        }

        @Test func `the canary is recommended only where it is off`() async throws {
            let withCanary = try self.lab.configuration(
                "canary",
                replacing: ["monitoring: {": "monitoring: { monitors: [kafka_canary],"]
            )
            for (configuration, isOff) in [(self.lab.configuration, true), (withCanary, false)] {
                let doctor = try await Selfheal.run("doctor", "--config", configuration)
                let isRecommended = doctor.output.contains("note: monitors: the canary is off")
                #expect(doctor.status == 0 && isRecommended == isOff, "\(doctor)")
            }
        }

        @Test func `every check of every host is in the table and in the JSON report`() async throws {
            let text = try await Selfheal.run("doctor", "--config", self.lab.configuration)
            let head = try #require(text.output.split(separator: "\n").first { $0.hasPrefix("HOST ") }, "\(text)")
            let columns = ["NAME", "TCP", "KEY", "LOGIN", "SHELL", "NEEDS", "RECEIPTS", "SPACE", "CLOCK"]
            #expect(columns.allSatisfy { head.contains($0) }, "\(head)")
            let report = try await Selfheal.run("doctor", "--config", self.lab.configuration, "--format", "json")
            let object = try #require(
                try JSONSerialization.jsonObject(with: Data(report.output.utf8)) as? [String: Any],
                "\(report)"
            )
            let hosts = try #require(object["hosts"] as? [[String: Any]])
            #expect(hosts.count == 6)
            for host in hosts {
                let checks = try #require(host["checks"] as? [String: Any])
                for column in columns {
                    let check = try #require(checks[column.lowercased()] as? [String: Any], "\(column) in \(host)")
                    #expect(check["grade"] as? String == "fine", "\(column) in \(host)")
                }
            }
        }

        @Test func `each problem is reported with its fix, independently of the others`() async throws {
            let address = try self.part(of: "kafka1", /host: [0-9.]+,/)
            let key = try self.part(of: "kafka2", /host_key: "[^"]*"/)
            let line = try String(contentsOfFile: "\(self.lab.directory)/id_ed25519.pub", encoding: .utf8)
            let other = line.split(separator: " ").prefix(2).joined(separator: " ")
            let configuration = try self.lab.configuration(
                "ill",
                replacing: [
                    address: "host: 127.66.66.66,", key: "host_key: \"\(other)\"",
                    "channels: {": "channels: { pager: { kind: slack, url: \"${NO_SUCH_VARIABLE}\" },",
                ]
            )
            let doctor = try await Selfheal.run("doctor", "--config", configuration, "--format", "json")
            #expect(doctor.status == 1, "\(doctor)")
            #expect(doctor.output.contains("\"problems\": 3"), "\(doctor)")
            for words in ["check that sshd is running there", "differs from the pinned one", "NO_SUCH_VARIABLE"] {
                #expect(doctor.output.contains(words), "\(words)\n\(doctor)")
            }
            // A read-only command does not need the channel.
            let runs = try await Selfheal.run("runs", "--config", configuration)
            #expect(runs.status == 1 && runs.complaint.contains("there are no runs yet"), "\(runs)")
        }

        @Test func `a user that a watched step cannot become is reported`() async throws {
            let runbook = try self.lab.runbook(
                "as_missing_user",
                "  - { id: work, run: { targets: brokers, command: [id], effect: reads, become: no-such-user } }",
                head: "triggers: [{ cron: '@daily' }]"
            )
            let configuration = try self.lab.configuration(
                "missing_user",
                replacing: ["watch: {": "watch: { runbooks: ['\(runbook)'],"]
            )
            let doctor = try await Selfheal.run("doctor", "--config", configuration, "--format", "json")
            #expect(doctor.status == 1 && doctor.output.contains("cannot become 'no-such-user'"), "\(doctor)")
            #expect(doctor.output.contains("\"problems\": 3"), "\(doctor)")
        }

        @Test func `the libraries are checked even without a configuration`() async throws {
            let names = ["libssh", "libcurl", "libyaml", "SQLite", "OpenSSL"]
            let text = try await Selfheal.run("doctor")
            for name in names {
                // The line has the name, version, package revision and fixed defects.
                let line = try #require(
                    text.output.split(separator: "\n").first { $0.hasPrefix("\(name) ") },
                    "\(text)"
                )
                #expect(line.contains(/\ \d+\.\d+.+\ \d+\ of\ \d+\ fixed/), "\(line)")
            }
            let report = try await Selfheal.run("doctor", "--format", "json")
            #expect(report.status == 0, "\(report)")
            let object = try #require(
                try JSONSerialization.jsonObject(with: Data(report.output.utf8)) as? [String: Any],
                "\(report)"
            )
            let libraries = try #require(object["libraries"] as? [[String: Any]])
            #expect(libraries.compactMap { $0["library"] as? String }.sorted() == names.sorted())
            for library in libraries {
                #expect(library["version"] is String && library["revision"] is String, "\(library)")
                #expect((library["defects"] as? [Any])?.isEmpty == false, "\(library)")
            }
        }

        @Test func `all preflight problems are reported before anything starts`() async throws {
            let configuration = try self.lab.configuration("misfit")
            let runbook = try self.lab.runbook(
                "misfit",
                """
                  - id: ask
                    approve: { message: go?, from: [role:boss], timeout: 5m, on_timeout: refused, channels: [pager] }
                  - id: restart
                    run: { targets: brokers, service: solr, do: restart }
                    timeout: 20s
                """
            )
            for command in ["run", "plan"] {
                let run = try await Selfheal.run(command, runbook, "--config", configuration)
                #expect(run.status == 2, "\(run)")
                for words in ["role 'boss'", "'pager'", "'solr' on kafka1, kafka2, kafka3", "misfit.yaml:11:"] {
                    #expect(run.complaint.contains(words), "\(words)\n\(run)")
                }
            }
            #expect(!FileManager.default.fileExists(atPath: "\(self.lab.directory)/store-misfit"))
        }

        @Test func `an unfinished run blocks a second run of its runbook, and lab down`() async throws {
            let configuration = try self.lab.configuration("twice")
            let runbook = try self.lab.runbook(
                "twice",
                """
                  - id: ask
                    approve: { message: go?, from: [role:sre], timeout: 5m, on_timeout: refused }
                """
            )
            let first = try Running(["run", runbook, "--config", configuration])
            try await first.says("waiting for 1 approval from role:sre")
            first.signal(SIGKILL)
            _ = try await first.end()
            let second = try await Selfheal.run("run", runbook, "--config", configuration)
            #expect(second.status == 2, "\(second)")
            #expect(
                second.complaint.contains("unfinished runs") && second.complaint.contains("selfheal resume"),
                "\(second)"
            )
            let doctor = try await Selfheal.run("doctor", "--config", configuration)
            #expect(doctor.status == 1 && doctor.output.contains("a run is unfinished"), "\(doctor)")
            let third = try Running(["run", runbook, "--force", "--config", configuration])
            try await third.says("waiting for 1 approval from role:sre")
            let beside = try await Selfheal.run("doctor", "--config", configuration)
            #expect(beside.output.contains("engine: process \(third.pid)"), "\(beside)")
            third.signal(SIGINT)
            _ = try await third.end()
        }

        @Test func `a lab with a running engine is not taken down`() async throws {
            let runbook = try self.lab.runbook(
                "held",
                """
                  - id: ask
                    approve: { message: go?, from: [role:sre], timeout: 5m, on_timeout: refused }
                """
            )
            let run = try Running(["run", runbook, "--config", self.lab.configuration])
            try await run.says("waiting for 1 approval from role:sre")
            let down = try await Selfheal.run("lab", "down", "--folder", self.lab.directory)
            #expect(down.status == 2 && down.complaint.contains("process \(run.pid)"), "\(down)")
            #expect(FileManager.default.fileExists(atPath: self.lab.configuration))
            run.signal(SIGINT)
            let end = try await run.end()
            #expect(end.complaint.contains("cancelled by you"), "\(end)")
        }

        @Test(arguments: [(["chek"], "selfheal check"), (["lab", "upp"], "selfheal lab up")])
        func `a misspelled command gets a suggestion`(words: [String], meant: String) async throws {
            let outcome = try await Selfheal.run(words)
            #expect(outcome.status == 2 && outcome.complaint.contains("did you mean '\(meant)'?"), "\(outcome)")
        }

        @Test func `a configuration is recognized and checked`() async throws {
            let check = try await Selfheal.run("check", self.lab.configuration)
            #expect(check.status == 0 && check.complaint.contains("a configuration, 6 nodes, no errors"), "\(check)")
        }

        @Test func `the hint for a missing lab names the directory`() async throws {
            let status = try await Selfheal.run("lab", "status", "--folder", "/tmp/no-lab-here")
            #expect(status.status == 2 && status.complaint.contains("lab up --folder /tmp/no-lab-here"), "\(status)")
        }
    }
}
