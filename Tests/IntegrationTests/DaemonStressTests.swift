// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the daemon under an alert storm and under a total loss of connectivity.
    ///
    /// Its nodes are the lab's brokers, without the rest of the lab.
    @Suite struct DaemonStressTests {
        private let directory = "/tmp/selfheal-storm-\(UUID().uuidString.prefix(8))"

        private func write(_ text: String, _ name: String) throws -> String {
            try Selfheal.write(text, name, in: self.directory)
        }

        private var notices: [String] {
            let text = (try? String(contentsOfFile: "\(self.directory)/notices.jsonl", encoding: .utf8)) ?? ""
            return text.split(separator: "\n").map(String.init)
        }

        /// Waits for a notification, which is sent after it is logged.
        private func heard(_ words: String) async throws {
            let end = ContinuousClock.now + .seconds(60)
            while !self.notices.contains(where: { $0.contains(words) }), ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(20))
            }
        }

        private func configuration(
            _ ports: [Int],
            _ watch: String = "",
            http: String = "",
            interval: String = "interval: 1s, timeout: 900ms"
        ) throws -> String {
            let brokers = ports.enumerated().map { index, port in
                "    - { name: kafka\(index + 1), host: 127.0.0.1, port: \(port), id: \(index + 1) }"
            }
            let text = """
                cluster:
                  name: storm
                  kafka_brokers:
                \(brokers.joined(separator: "\n"))
                store: { folder: "\(self.directory)/store" }
                notifications: { channels: { oncall: { kind: file, path: "\(self.directory)/notices.jsonl" } } }
                monitoring: { \(interval), down_after: 1, up_after: 1 }
                watch:
                  channels: [oncall]
                \(watch)
                \(http)
                """
            return try self.write(text, "selfheal.yaml")
        }

        static func freePorts(_ count: Int) throws -> [Int] {
            try (0..<count).map { _ in Int(try ClosedPort.reserve()) }
        }

        private func brokerWords(_ id: Int, _ ports: [Int]) -> [String] {
            let all = ports.enumerated().flatMap { ["--broker", "\($0 + 1)=127.0.0.1:\($1)"] }
            return ["lab", "stand-in", "--listen", "127.0.0.1:\(ports[id - 1])", "--id", "\(id)"]
                + ["--cluster", "storm", "--hall", "\(self.directory)/hall"] + all
        }

        /// Starts a broker, and waits until it accepts connections.
        private func startBroker(_ id: Int, _ ports: [Int]) async throws -> Running {
            var broker = try Running(self.brokerWords(id, ports))
            let end = ContinuousClock.now + Selfheal.timeLimit
            while ContinuousClock.now < end, (try? RawClient(port: ports[id - 1])) == nil {
                // A broker that starts while its old session is alive exits, and its supervisor starts it again.
                if broker.complaint.contains("NodeExists") {
                    _ = try await broker.end()
                    broker = try Running(self.brokerWords(id, ports))
                }
                try await Task.sleep(for: .milliseconds(20))
            }
            return broker
        }

        @Test func `a flapping node counts as unknown and triggers nothing`() async throws {
            let ports = try Self.freePorts(3)
            let configuration = try self.configuration(ports, "  flap: { changes: 3, within: 10m }")
            let runbook = try self.write(
                """
                runbook: start_it
                targets: { brokers: { role: kafka_broker } }
                triggers:
                  - condition: brokers.exists(b, b.health == 'down')
                    for: 2m
                autonomy: automatic
                steps: [{ id: done, finish: { outcome: succeeded } }]
                """,
                "start_it.yaml"
            )
            try FileManager.default.createDirectory(atPath: "\(self.directory)/hall", withIntermediateDirectories: true)
            var brokers: [Running] = []
            for id in 1...3 {
                brokers.append(try await self.startBroker(id, ports))
            }
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("start_it: quiet")
            for turn in 1...2 {
                brokers[0].signal(SIGKILL)
                _ = try await brokers[0].end()
                try await daemon.writes("kafka1 is down", times: turn)
                brokers[0] = try await self.startBroker(1, ports)
                try await daemon.writes("kafka1 is up", times: turn)
            }
            try await daemon.writes(
                "kafka1 is flapping: its health changed more than 3 times within 10m; its health counts as unknown"
            )
            brokers[0].signal(SIGKILL)
            _ = try await brokers[0].end()
            try await daemon.writes("kafka1 is down", times: 3)
            let why = try await Selfheal.run("why", "start_it", "--config", configuration)
            #expect(why.output.hasPrefix("start_it: unknown") && why.output.contains("kafka1 is flapping"), "\(why)")
            #expect(!daemon.output.contains("' started: "), "\(daemon.output)")
            try await self.heard("kafka1 is flapping")
            #expect(self.notices.count { $0.contains("kafka1 is flapping") } == 1, "\(self.notices)")
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
            for broker in brokers.dropFirst() {
                broker.signal(SIGKILL)
                _ = try await broker.end()
            }
            try FileManager.default.removeItem(atPath: self.directory)
        }

        // In an alert storm, runs stay within the limit, notifications stay few, rejected alerts get an explicit error,
        // and memory is bounded.
        @Test func `an alert storm respects the run limit, sends few notifications and costs little`()
            async throws
        {
            let port = try #require(try Self.freePorts(1).first)
            let configuration = try self.configuration(
                [try #require(try Self.freePorts(1).first)],
                """
                  limit: { runs: 5, within: 1h }
                  concurrent_runs: 2
                  brake: { ask_after: 1000, refuse_after: 1000 }
                """,
                http: "http: { listen: \"127.0.0.1:\(port)\", alertmanager: { open: true } }"
            )
            let ledger = "\(self.directory)/ledger"
            let runbook = try self.write(
                """
                runbook: write_down
                parameters:
                  event: { type: string }
                triggers:
                  - alert: Down
                    parameters: { event: event_id }
                    cooldown: 0s
                    limit: 1000 per 1h
                autonomy: automatic
                steps:
                  - id: write
                    run:
                      local: true
                      script: echo "$EVENT" >>'\(ledger)'
                      env: { EVENT: "${{ parameters.event }}" }
                      effect: changes
                    timeout: 1m
                """,
                "write_down.yaml"
            )
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("listening on 127.0.0.1")
            let quiet = Self.memory(of: daemon.pid)
            var answers: [Int: Int] = [:]
            for message in 0..<120 {
                let alerts = (0..<100).map { index in
                    #"{"status":"firing","labels":{"alertname":"Down","event_id":"e\#(message)x\#(index)"},"startsAt":"t"}"#
                }
                let body = #"{"version":"4","status":"firing","alerts":[\#(alerts.joined(separator: ","))]}"#
                answers[try await RawClient.post(port: port, "/alertmanager", body).status, default: 0] += 1
            }
            #expect(answers.keys.sorted() == [200, 503], "\(answers)")
            #expect((100...105).contains(answers[200] ?? 0), "ten thousand may wait: \(answers)")
            let lines = { ((try? String(contentsOfFile: ledger, encoding: .utf8)) ?? "").split(separator: "\n") }
            let end = ContinuousClock.now + Selfheal.timeLimit
            while lines().count < 5, ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(50))
            }
            let why = try await Selfheal.run("why", "write_down", "--config", configuration)
            #expect(why.output.contains("the overall rate limit is 5"), "\(why)")
            #expect(lines().count == 5 && Set(lines()).count == 5, "\(lines())")
            #expect(self.notices.count <= 20, "\(self.notices.count) messages")
            let metrics = try await RawClient.get(port: port, "/metrics").text
            let taken = (answers[200] ?? 0) * 100 - 5
            #expect(metrics.contains("selfheal_alerts_waiting \(taken)\n"), "\(metrics)")
            #expect(try await RawClient.get(port: port, "/health").status == 200)
            let grown = Self.memory(of: daemon.pid) - quiet
            #expect(grown < 150, "\(grown) MB more than before the storm")
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
            try FileManager.default.removeItem(atPath: self.directory)
        }

        // A daemon that can no longer persist anything does not pretend to keep monitoring. The test fills the store's
        // disk and then sends an alert that must be persisted.
        @Test(.enabled(if: geteuid() == 0, "only root can mount a disk that is soon full"))
        func `a full disk stops the daemon with the reason, and the next daemon continues`() async throws {
            let store = "\(self.directory)/store"
            try FileManager.default.createDirectory(atPath: store, withIntermediateDirectories: true)
            guard mount("tmpfs", store, "tmpfs", 0, "size=2m,mode=700") == 0 else {
                try Test.cancel("this root may not mount: \(String(cString: strerror(errno)))")
            }
            defer {
                umount2(store, Int32(MNT_DETACH))
                try? FileManager.default.removeItem(atPath: self.directory)
            }
            let ports = try Self.freePorts(2)
            let configuration = try self.configuration(
                [ports[0]],
                http: "http: { listen: \"127.0.0.1:\(ports[1])\", alertmanager: { open: true } }"
            )
            let runbook = try self.write(
                """
                runbook: say_it
                triggers: [{ alert: Down }]
                autonomy: observe
                steps: [{ id: done, finish: { outcome: succeeded } }]
                """,
                "say_it.yaml"
            )
            let alert = #"{"version":"4","alerts":[{"status":"firing","labels":{"alertname":"Down"},"startsAt":"t"}]}"#
            let daemon = try Running(["serve", runbook, "--config", configuration])
            try await daemon.writes("listening on 127.0.0.1")
            let filler = "\(store)/filler"
            let descriptor = open(filler, O_WRONLY | O_CREAT, 0o600)
            let block = [UInt8](repeating: 0, count: 4_096)
            while Glibc.write(descriptor, block, block.count) > 0 {}
            close(descriptor)
            // The space already allocated to the log may hold a few more alerts.
            var answer = try await RawClient.post(port: ports[1], "/alertmanager", alert)
            for number in 0..<100 where answer.status == 200 {
                let next = alert.replacingOccurrences(of: "\"t\"", with: "\"t\(number)\"")
                answer = try await RawClient.post(port: ports[1], "/alertmanager", next)
            }
            #expect(answer.status == 503 && answer.text.contains("full"), "\(answer)")
            let end = try await daemon.end()
            #expect(end.status == 3, "\(end)")
            #expect(end.complaint.contains("full"), "\(end)")
            #expect(end.complaint.contains("the next 'selfheal serve' resumes"), "\(end)")
            #expect(self.notices.contains { $0.contains("it cannot write to the store") }, "\(self.notices)")
            try FileManager.default.removeItem(atPath: filler)
            let next = try Running(["serve", runbook, "--config", configuration])
            try await next.writes("listening on 127.0.0.1")
            #expect(try await RawClient.post(port: ports[1], "/alertmanager", alert).status == 200)
            next.signal(SIGTERM)
            _ = try await next.end()
        }

        /// Returns the peak memory of a process, in megabytes.
        private static func memory(of pid: Int32) -> Int {
            let text = (try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)) ?? ""
            let line = text.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
            return (line?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) } ?? 0) / 1_024
        }

        // When the daemon loses its own network, every node appears down. It must take no action and report that once.
        // The daemon and nodes run in their own network namespace, whose loopback interface goes down and comes back.
        @Test(.enabled(if: geteuid() == 0 && access("/usr/sbin/ip", X_OK) == 0, "only root can make a network"))
        func `an isolated daemon takes no action and reports that once`() async throws {
            let ports = [19_091, 19_092, 19_093]
            let configuration = try self.configuration(
                ports,
                "  report_after: 15s",
                interval: "interval: 3s, timeout: 2900ms"
            )
            let runbook = try self.write(
                """
                runbook: start_them
                targets: { brokers: { role: kafka_broker } }
                triggers:
                  - condition: size(brokers.filter(b, b.health == 'up')) < 2
                    for: 1m
                autonomy: automatic
                mass_failure: true
                steps: [{ id: done, finish: { outcome: succeeded } }]
                """,
                "start_them.yaml"
            )
            try FileManager.default.createDirectory(atPath: "\(self.directory)/hall", withIntermediateDirectories: true)
            let quoted = { (words: [String]) in words.map { "'\($0)'" }.joined(separator: " ") }
            let brokers = (1...3).map { quoted([Selfheal.path] + self.brokerWords($0, ports)) + " &" }
            let serve = quoted([Selfheal.path, "serve", runbook, "--config", configuration])
            let script = """
                ip link set lo up || exit 1
                \(brokers.joined(separator: "\n"))
                \(serve) &
                echo $! >'\(self.directory)/pid'
                wait $!
                """
            let network = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script]
            let daemon = try Running(network, program: "/usr/bin/unshare")
            try await daemon.writes("start_them: quiet")
            let inside = try #require(Self.child(of: daemon.pid))
            let link = { (state: String) in
                let words = ["--target", "\(inside)", "--net", "/usr/sbin/ip", "link", "set", "lo", state]
                let outcome = try await Running(words, program: "/usr/bin/nsenter").end()
                #expect(outcome.status == 0, "\(outcome)")
            }
            try await link("down")
            try await daemon.writes(" of 3 nodes are unreachable; no run will start")
            let why = try await Selfheal.run("why", "start_them", "--config", configuration)
            #expect(why.output.hasPrefix("start_them: unknown"), "\(why)")
            try await self.heard("nodes are unreachable")
            try await link("up")
            try await daemon.writes("more than half of the nodes are reachable again")
            #expect(!daemon.output.contains("' started: "), "\(daemon.output)")
            try await self.heard("are reachable again")
            #expect(self.notices.count { $0.contains("nodes are unreachable") } == 1, "\(self.notices)")
            #expect(self.notices.count == 2, "\(self.notices)")
            daemon.signal(SIGKILL)
            _ = try await daemon.end()
            try FileManager.default.removeItem(atPath: self.directory)
        }

        private static func child(of pid: Int32) -> Int32? {
            let text = try? String(contentsOfFile: "/proc/\(pid)/task/\(pid)/children", encoding: .utf8)
            return text?.split(separator: " ").first.flatMap { Int32($0) }
        }
    }
}
