// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct DebuggingTests {
    /// A project with one node that is probed every second.
    private struct Site {
        let node: Collector
        let project: Project

        init(monitoring: String = "", _ sections: String) throws {
            self.node = try Collector()
            self.project = try Project([
                "greet.yaml": """
                runbook: greet
                steps: [{ id: say, run: { local: true, command: [echo, hello], effect: changes } }]
                """
            ])
            try self.configure(monitoring: monitoring, sections)
        }

        func configure(monitoring: String = "", _ sections: String) throws {
            let text = """
                cluster:
                  nodes: [{ name: web1, host: 127.0.0.1, roles: [web], monitors: [{ tcp: { port: \(self.node.port) }, interval: 1s }] }]
                monitoring: { interval: 1s, \(monitoring) }
                \(sections)

                """
            _ = try Selfheal.write(text, "selfheal.yaml", in: self.project.directory)
        }

        func serve() throws -> Running {
            try Running(self.project.arguments(["serve", "--format", "json"]))
        }

        /// Creates a support bundle, and returns its files by name.
        func bundle() async throws -> [String: String] {
            let archive = "\(self.project.directory)/\(UUID().uuidString).tar.gz"
            let result = try await self.project.run("support-bundle", "--output", archive)
            try #require(result.status == 0 && result.output == archive + "\n", "\(result)")
            var status = stat()
            stat(archive, &status)
            #expect(status.st_mode & 0o777 == 0o600)
            let directory = archive + ".d"
            try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
            try #require(
                try await runProgram("/bin/tar", ["-xzf", archive, "-C", directory, "--strip-components=1"]) == 0
            )
            let names = try FileManager.default.contentsOfDirectory(atPath: directory)
            return Dictionary(
                uniqueKeysWithValues: try names.map {
                    ($0, try String(contentsOfFile: "\(directory)/\($0)", encoding: .utf8))
                }
            )
        }
    }

    private static func entries(_ event: String, in log: String) -> [JSON] {
        log.split(separator: "\n").compactMap { try? JSON(parsing: String($0)) }.filter {
            $0["event"] == .string(event)
        }
    }

    @Test func `the level and profiling are switched while the daemon runs, and switch back`() async throws {
        let site = try Site("logging: { level: warning }")
        #expect(try await site.project.run("debug").complaint.contains("no daemon is running"))
        let daemon = try site.serve()
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon answers") { try await site.project.run("debug").status == 0 }
        #expect(try await site.project.run("run", "greet.yaml").status == 0)
        try await daemon.writes("run_ended")
        #expect(!daemon.output.contains(/"level":"(info|debug|trace)"/))

        let words = try example(startingWith: "selfheal debug --level", in: "reference/debugging.md").prefix {
            $0 != "\n"
        }
        let changed = try await Selfheal.run(
            site.project.arguments(words.split(separator: " ").dropFirst().map(String.init))
        )
        #expect(changed.output.contains(/log level +trace, until/), "\(changed)")
        #expect(try await site.project.run("run", "greet.yaml").status == 0)
        for event in ["probe", "journal", "action", "run"] {
            try await daemon.writes("\"event\":\"\(event)\"")
        }
        let status = try await site.project.run("debug").output
        #expect(status.contains(/\ncommands +1\s/) && status.contains(/\njournal +[1-9]/), "\(status)")

        #expect(try await site.project.run("debug", "--level", "debug", "--for", "1ms").status == 0)
        try await daemon.writes("the configured settings apply again: log level warning, profiling off")
        #expect(try await site.project.run("debug", "--level", "debug").status == 0)
        #expect(try await site.project.run("debug", "--reset").output.contains(/log level +warning\n/))
        #expect(try await site.project.run("debug", "--level", "debug", "--for", "2d").status == 2)
    }

    @Test func `above its memory limit the daemon sheds caches, slows probes, and recovers`() async throws {
        let sections = """
            trace_mode: true
            notifications: { channels: { oncall: { kind: file, path: notices.jsonl } } }
            watch: { channels: [oncall] }
            """
        let site = try Site(monitoring: "memory_limit_mb: 16", sections)
        let daemon = try site.serve()
        defer { daemon.signal(SIGKILL) }
        /// Waits for probes after an event, and returns their mean interval in milliseconds.
        func interval(after event: String) async throws -> Int64 {
            try await daemon.writes(event)
            var times: [Int64] = []
            try await waitUntil("probes after \(event)") {
                let rest = daemon.output.components(separatedBy: event).last ?? ""
                times = Self.entries("probe", in: rest).dropFirst().compactMap { $0["at"]?.intValue }
                return times.count >= 3
            }
            return (times[2] - times[0]) / 2
        }
        try await daemon.writes("memory_shed")
        let slowed = try await interval(after: "memory_slowed")
        #expect(slowed > 1_500)
        #expect(try await site.project.run("debug").output.contains("limit 16 MB; probe intervals are "))
        try await waitUntil("the notice") {
            let notices = try? String(contentsOfFile: "\(site.project.directory)/notices.jsonl", encoding: .utf8)
            return notices?.contains("probe intervals are now 2 times as long") == true
        }
        try site.configure(monitoring: "memory_limit_mb: 100000", sections)
        #expect(try await interval(after: "memory_recovered") < slowed)
    }

    @Test func `rotated logs are compressed, and long entries are truncated`() async throws {
        let site = try Site(
            "logging: { file: log, max_size_mb: 1, backup_count: 2, compression_enabled: true, max_entry_bytes: 512 }"
        )
        let directory = site.project.directory
        let full = String(repeating: "an old line\n", count: 100_000)
        let runbook =
            "runbook: long\nsteps: [{ id: end, finish: { outcome: succeeded, message: \(String(repeating: "x", count: 900)) } }]"
        for (name, text) in ["log": full, "log.1.gz": "newer", "log.2": "oldest", "long.yaml": runbook] {
            _ = try Selfheal.write(text, name, in: directory)
        }
        let daemon = try site.serve()
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon answers") { try await site.project.run("debug").status == 0 }
        #expect(try await site.project.run("run", "long.yaml").status == 0)
        try await waitUntil("the compression") {
            let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasPrefix("log") }
            return names.sorted() == ["log", "log.1.gz", "log.2.gz"]
        }
        #expect(try await Running(["-dc", "\(directory)/log.1.gz"], program: "/bin/gzip").end().output == full)
        #expect(try String(contentsOfFile: "\(directory)/log.2.gz", encoding: .utf8) == "newer")
        var log = ""
        try await waitUntil("the end of the run") {
            log = try String(contentsOfFile: "\(directory)/log", encoding: .utf8)
            return log.contains("run_ended")
        }
        #expect(log.contains("\"truncated\":true") && log.split(separator: "\n").allSatisfy { $0.utf8.count <= 512 })
    }

    @Test func `a support bundle has no secrets, whether the daemon runs, hangs or is down`() async throws {
        let sections = """
            logging: { file: log, profiling_enabled: true, debug_mode: true }
            settings: { api_token: hunter2 }
            """
        let site = try Site(sections)
        let daemon = try site.serve()
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon answers") { try await site.project.run("debug").status == 0 }
        #expect(try await site.project.run("run", "greet.yaml").status == 0)
        let always: Set = [
            "README.txt", "versions.txt", "configuration.yaml", "store.txt", "runs.json", "log-file.txt",
        ]

        let running = try await site.bundle()
        #expect(Set(running.keys) == always.union(["daemon.txt", "metrics.txt", "log.jsonl"]))
        #expect(
            running["metrics.txt"]?.contains("selfheal_subsystem_operations_total{subsystem=\"commands\"} 1\n") == true
        )
        #expect(running["versions.txt"]?.contains("libcurl") == true && running["runs.json"]?.contains("greet") == true)
        #expect(running["log.jsonl"]?.contains("control_request") == true)
        #expect(running["configuration.yaml"]?.contains("api_token") == true)

        daemon.signal(SIGSTOP)
        let hanging = try await site.bundle()
        #expect(Set(hanging.keys) == always.union(["process.txt"]))
        #expect(hanging["process.txt"]?.contains("probe.driver") == true)

        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        try site.configure(monitoring: "intervall: 3s", sections)
        let down = try await site.bundle()
        #expect(Set(down.keys) == always.union(["configuration-problems.txt"]))
        #expect(down["README.txt"]?.contains("no daemon is running") == true)
        for (name, text) in [running, hanging, down].joined() {
            #expect(!text.contains("hunter2"), "\(name)")
        }

        let existing = try await site.project.run("support-bundle", "--output", "greet.yaml")
        #expect(existing.status == 2 && existing.complaint.contains("file exists"), "\(existing)")
    }

    @Test(arguments: [
        (try example(startingWith: "logging:", in: "reference/debugging.md"), ""),
        ("logging: { audit: { enabled: true } }", ""),
        ("debug_mode: true\nprofiling_enabled: true", ""),
        ("logging: { audit: { enabled: false, file: x } }", "RB0500"),
        ("logging: { audit: { enabled: true } }\nsecurity: { audit: { enabled: false } }", "RB0584"),
        ("monitoring: { memory_limit_mb: 1 }", "memory_limit_mb"),
    ])
    func `the keys are accepted, or refused with the reason`(text: String, complaint: String) async throws {
        let project = try Project(["selfheal.yaml": "cluster: {}\n\(text)"])
        let result = try await project.run("config", "check", "--strict")
        #expect((result.status == 0) == complaint.isEmpty, "\(result)")
        #expect(complaint.isEmpty || "\(result)".contains(complaint), "\(result)")
    }
}
