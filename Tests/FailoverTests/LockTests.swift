// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs the `selfheal failover` commands against real Consul and real etcd.
@Suite struct LockTests {
    /// A failover whose two changes append to a file.
    ///
    /// The first waits for the file `go`, and the second fails while
    /// the file `broken` exists.
    private static let failover = """
        runbook: move
        parameters: { place: { type: string } }
        targets: { brokers: { role: kafka_broker, cluster: "*" } }
        steps:
          - { id: take, run: { local: true, command: [selfheal, failover, lock, east], effect: changes } }
          - id: first
            run:
              local: true
              directory: "${{ parameters.place }}"
              script: echo first >>log; until [ -e go ]; do sleep 0.05; done
              effect: changes
          - id: second
            run: { local: true, directory: "${{ parameters.place }}", script: "[ ! -e broken ] && echo second >>log", effect: changes }
          - { id: switch, run: { local: true, command: [selfheal, failover, switch, producers, west, "100"], effect: changes } }
          - { id: record, run: { local: true, command: [selfheal, failover, record, west], effect: changes } }
          - { id: release, run: { local: true, command: [selfheal, failover, unlock], effect: changes } }
        """

    private static func project(_ keys: String, files: [String] = ["go"]) throws -> (Project, [String]) {
        let configuration = """
            cluster: { name: site }
            clusters:
              east: { kafka_brokers: [{ name: east1, host: 127.0.0.1, port: 1, id: 1 }] }
              west: { kafka_brokers: [{ name: west1, host: 127.0.0.1, port: 2, ports: { clients: 3 }, id: 1 }] }
            multi_datacenter: { coordination: { primary_dc: east, secondary_dc: west, \(keys) } }
            """
        let empty = Dictionary(uniqueKeysWithValues: files.map { ($0, "") })
        let project = try Project(empty.merging(["selfheal.yaml": configuration, "move.yaml": self.failover]) { $1 })
        return (project, project.arguments(["run", "move.yaml", "--param", "place=\(project.directory)"]))
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `of several engines only one fails over, at once or later`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        let engines = try (0..<3).map { _ in try Self.project(coordinator.keys()) }
        var outcomes: [String?] = []
        for engine in try engines.prefix(2).map({ try Running($0.1) }) {
            outcomes.append(try await engine.end().runOutcome)
        }
        #expect(Set(outcomes) == ["succeeded", "failed"])
        let late = try await Selfheal.run(engines[2].1)
        #expect(late.runOutcome == "failed" && late.mentions("east is not the active datacenter"), "\(late)")
        #expect(engines.compactMap { $0.0.text("log") } == ["first\nsecond\n"])
        let producers = try await coordinator.object("producers")
        #expect(producers["bootstrap_servers"] as? String == "127.0.0.1:3" && producers["share"] as? Int == 100)
        #expect(try await coordinator.object("active")["token"] as? Int == #require(producers["token"] as? Int))
        #expect(try await coordinator.value("lock") == nil)
    }

    @Test(arguments: Coordinator.Kind.installed, [false, true])
    func `no change is sent once the lock is lost or cannot be read`(kind: Coordinator.Kind, isDown: Bool) async throws
    {
        let coordinator = try await Coordinator(kind)
        let (project, words) = try Self.project(coordinator.keys(), files: [])
        let engine = try Running(words)
        try await waitUntil("the first change has begun") { project.text("log") != nil }
        if isDown { coordinator.stop() } else { try await coordinator.put("lock", "other") }
        _ = try Selfheal.write("", "go", in: project.directory)
        let run = try await engine.end()
        #expect(run.runOutcome == "failed" && run.mentions(isDown ? "cannot be read" : "held by other"), "\(run)")
        #expect(project.text("log") == "first\n")
    }

    @Test func `a run that is killed after any record keeps its lock and checks it`() async throws {
        let coordinator = try await Coordinator(.etcd)
        var (record, refusals) = (0, 0)
        for number in 1..<100 {
            let prefix = "crash/\(number)"
            let (project, words) = try Self.project(coordinator.keys(prefix: prefix))
            let environment = ["SELFHEAL_CRASH_AFTER_RECORD": "\(number)"]
            guard try await Selfheal.run(words, environment: environment).status == -SIGKILL else { break }
            record = number
            // Before the first change, another holder takes the lock away.
            let isStolen = try await coordinator.value("lock", prefix: prefix) != nil && project.text("log") == nil
            if isStolen { try await coordinator.put("lock", "other", prefix: prefix) }
            let resumed = try await project.run("resume")
            refusals += isStolen ? 1 : 0
            #expect(project.text("log") == (isStolen ? nil : "first\nsecond\n"), "record \(number): \(resumed)")
            #expect(
                try await coordinator.value("lock", prefix: prefix) == (isStolen ? "other" : nil),
                "record \(number)"
            )
        }
        #expect(record >= 10 && refusals >= 1)
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `a dead member of the coordinator is passed over`(kind: Coordinator.Kind) async throws {
        let (dead, coordinator) = try await (Coordinator(kind), Coordinator(kind))
        let keys = "coordination_service: \(kind.rawValue), url: '\(dead.url), \(coordinator.url)'"
        let (project, words) = try Self.project(keys)
        dead.stop()
        let run = try await Selfheal.run(words)
        #expect(run.runOutcome == "succeeded" && project.text("log") == "first\nsecond\n", "\(run)")
        #expect(try await coordinator.object("active")["datacenter"] as? String == "west")
    }

    @Test func `a retry continues under the lock of the run that failed`() async throws {
        let coordinator = try await Coordinator(.etcd)
        let (project, words) = try Self.project(coordinator.keys(), files: ["go", "broken"])
        #expect(try await Selfheal.run(words).runOutcome == "failed")
        let holder = try #require(await coordinator.value("lock"))
        try FileManager.default.removeItem(atPath: "\(project.directory)/broken")
        let retry = try await project.run("retry", holder, "--yes")
        #expect(retry.runOutcome == "succeeded" && project.text("log") == "first\nsecond\n", "\(retry)")
        #expect(try await coordinator.object("active")["run"] as? String == holder)
        #expect(try await coordinator.value("lock") == nil)
    }

    @Test func `an operator releases only the lock of the holder that they name`() async throws {
        let coordinator = try await Coordinator(.etcd)
        let (project, _) = try Self.project(coordinator.keys())
        try await coordinator.put("lock", "lost-run")
        let status = try await project.run("failover", "status")
        #expect(status.status == 1 && status.output.contains("unlock --holder lost-run"), "\(status)")
        #expect(try await project.run("failover", "unlock").status == 2)
        #expect(try await project.run("failover", "record", "west", "--holder", "other").status == 1)
        _ = try await project.run("failover", "unlock", "--holder", "other")
        #expect(try await [coordinator.value("lock"), coordinator.value("active")] == ["lost-run", nil])
        #expect(try await project.run("failover", "unlock", "--holder", "lost-run").status == 0)
        #expect(try await coordinator.value("lock") == nil)
    }
}
