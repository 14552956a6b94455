// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the daemon with a real Prometheus, its limits and its log.
    ///
    /// Its only broker is down from the start.
    @Suite struct DaemonLimitTests {
        private let directory = "/tmp/selfheal-limits-\(UUID().uuidString.prefix(8))"
        private let ports: (broker: Int, daemon: Int, prometheus: Int)

        init() throws {
            let free = try DaemonStressTests.freePorts(3)
            self.ports = (free[0], free[1], free[2])
        }

        @discardableResult
        private func configure(watch: String = "", _ rest: String = "") throws -> String {
            let text = """
                cluster: { kafka_brokers: [{ name: kafka1, host: 127.0.0.1, port: \(self.ports.broker) }] }
                http: { listen: "0.0.0.0:\(self.ports.daemon)", allow_plain_http: true, allow_anonymous: metrics }
                watch: { runbooks: [heal.yaml], panic_threshold: 100, \(watch) }
                monitoring:
                  interval: 1s
                \(rest)
                """
            return try Selfheal.write(text, "selfheal.yaml", in: self.directory)
        }

        private func serve(_ configuration: String, step: String = "finish: { outcome: succeeded }") throws -> Running {
            let runbook = """
                runbook: heal
                targets: { brokers: { role: kafka_broker } }
                triggers: [{ condition: "brokers.exists(b, b.health == 'down')", for: 3s }]
                autonomy: automatic
                steps: [{ id: heal, \(step) }]
                """
            _ = try Selfheal.write(runbook, "heal.yaml", in: self.directory)
            return try Running(["serve", "--config", configuration])
        }

        /// Polls until the condition holds, because neither a file nor Prometheus signals changes.
        private func eventually(_ what: String, _ predicate: () async throws -> Bool) async throws {
            try await waitUntil(what) { (try? await predicate()) == true }
        }

        private func prometheus(answers query: String, with text: String) async throws {
            try await self.eventually("\(query) gives \(text)") {
                try await RawClient.get(port: self.ports.prometheus, "/api/v1/query?query=\(query)").text.contains(text)
            }
        }

        @Test func `a real Prometheus scrapes the daemon, and its load metric delays a run`() async throws {
            let page = """
                node_cpu_seconds_total{mode="idle"} 1
                node_memory_MemAvailable_bytes 5
                node_memory_MemTotal_bytes 100
                kafka_server_replicamanager_underminisrpartitioncount 0
                kafka_server_replicamanager_underreplicatedpartitions 7

                """
            let exporter = try ScriptedServer { connection, _ in
                _ = connection.request()
                connection.answer("200 OK", headers: ["Connection: close"], body: page)
            }
            defer { exporter.stop() }
            let scraping = """
                global: { scrape_interval: 1s }
                scrape_configs: [{ job_name: all, static_configs: [{ targets: ["127.0.0.1:\(exporter.port)", "127.0.0.1:\(self.ports.daemon)"] }] }]
                """
            let options = [
                "--config.file=\(try Selfheal.write(scraping, "prometheus.yaml", in: self.directory))",
                "--storage.tsdb.path=\(self.directory)/data", "--web.listen-address=127.0.0.1:\(self.ports.prometheus)",
            ]
            let prometheus = try Running(options, program: "/usr/bin/prometheus")
            defer { prometheus.signal(SIGKILL) }
            try await self.prometheus(answers: "rate(node_cpu_seconds_total%5B2m%5D)", with: "idle")

            let load = "load: { url: 'http://127.0.0.1:\(self.ports.prometheus)' }"
            let configuration = try self.configure(watch: load, "recovery: { load_sensitive_recovery: {} }")
            let daemon = try self.serve(configuration)
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("the cluster load is 100, above 80, and the override metric is 0")
            try await self.prometheus(answers: "kafka_healing_node_health_status%3D%3D0", with: "kafka1")

            try self.configure(watch: load, "recovery: { load_sensitive_recovery: { partition_threshold: 5 } }")
            try await daemon.writes("ended as succeeded")
            try await self.prometheus(answers: "selfheal_runs_total%3D%3D1", with: "succeeded")

            daemon.signal(SIGTERM)
            _ = try await daemon.end()
            let thresholds = """
                  load_aware_thresholds: { cpu_threshold: 100, memory_threshold: 90 }
                recovery: { load_sensitive_recovery: { load_threshold: 100 } }
                store: { folder: another }
                """
            let second = try self.serve(try self.configure(watch: load, thresholds))
            defer { second.signal(SIGKILL) }
            try await second.writes("the highest memory usage of a host is 95, above 90")
        }

        @Test(arguments: [("", "limit per run is 10"), ("touch: { per_run: 11 }", "ended as succeeded")])
        func `a triggered run changes at most ten targets unless more are allowed`(
            watch: String,
            end: String
        ) async throws {
            let request =
                "{ method: GET, url: 'http://127.0.0.${{ n }}:\(self.ports.daemon)/metrics', effect: changes }"
            let step =
                "for_each: { as: n, in: '\(Array(1...11))' }, steps: [{ id: ask, request: \(request), timeout: 1m }]"
            let daemon = try self.serve(try self.configure(watch: watch), step: step)
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes(end)
        }

        @Test func `no command-line limit is ignored, and a broken file does not prevent a freeze`()
            async throws
        {
            let configuration = try self.configure()
            let daemon = try self.serve(configuration)
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("kafka1 is down")
            let limit = ["--config", configuration, "--set", "watch.touch.per_run=1"]
            let run = try await Selfheal.run(["run", "\(self.directory)/heal.yaml"] + limit)
            #expect(run.status == 2 && run.complaint.contains("would ignore '--set watch.touch.per_run'"), "\(run)")

            let freeze = ["freeze", "--because", "an edit went wrong", "--config", try self.configure("bad: [")]
            #expect(try await Selfheal.run(freeze).complaint.contains("no action taken"))
            #expect(try await Selfheal.run(freeze + ["--set", "store.folder=\(self.directory)/.selfheal"]).status == 0)
            try await daemon.writes("an edit went wrong")
        }

        @Test func `the log has the configured level, is rotated when full, and is reconfigured live`() async throws {
            let full = String(repeating: "-", count: 1 << 20)
            let log = try Selfheal.write(full, "log", in: self.directory)
            _ = try Selfheal.write("older", "log.1", in: self.directory)
            let text = { (ending: String) in try String(contentsOfFile: log + ending, encoding: .utf8) }
            let logging = "logging: { level: WARNING, format: json, file: log, max_size_mb: 1, backup_count: 2 }"
            let daemon = try self.serve(try self.configure(logging))
            defer { daemon.signal(SIGKILL) }
            try await self.eventually("the run ends") { try text("").contains(#""event":"run_ended""#) }
            #expect(try !text("").contains(#""level":"info""#))
            #expect(try text(".1").count == full.count && text(".2") == "older")
            try self.configure()
            try await daemon.writes("the configuration was reloaded")
        }
    }
}
