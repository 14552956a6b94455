// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs `failover_coordinator` against real Consul and real etcd.
@Suite struct CoordinatorTests {
    private static let name = "failover_coordinator"

    /// A failover from east to west, whose only action appends the run's id to a file.
    private static let failover = """
        runbook: move
        parameters: { log: { type: string } }
        steps:
          - { id: take, call: { runbook: "builtin:\(name)", with: { action: "'take'", datacenter: "'east'" } } }
          - id: act
            run:
              local: true
              script: echo "$RUN" >>"$LOG"
              env: { RUN: "${{ run.id }}", LOG: "${{ parameters.log }}" }
              effect: changes
          - { id: record, call: { runbook: "builtin:\(name)", with: { action: "'record'", datacenter: "'west'" } } }
          - { id: release, call: { runbook: "builtin:\(name)", with: { action: "'release'" } } }
        """

    private static func project(_ keys: String, _ more: String = "") throws -> Project {
        try Project([
            "selfheal.yaml": "cluster: {}\nmulti_datacenter: { coordination: { \(keys) } }\n\(more)",
            "move.yaml": self.failover,
        ])
    }

    private static func crash(_ words: [String], afterRecord record: Int) async throws -> Bool {
        try await Selfheal.run(words, environment: ["SELFHEAL_CRASH_AFTER_RECORD": "\(record)"]).status == -SIGKILL
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `only the holder of the lock switches clients, records and releases`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        let project = try Self.project(coordinator.keys())
        let first = #"holder=a "quoted" ünit"#
        let move = (datacenter: "datacenter=west", servers: "bootstrap_servers=w1:9092,w2:9092")
        #expect(try await project.runBuiltin(Self.name, "action=take", first).runOutcome == "succeeded")
        for action in ["take", "check", "switch", "record"] {
            let run = try await project.runBuiltin(Self.name, "action=\(action)", move.datacenter, move.servers)
            #expect(run.runOutcome == "failed" && run.mentions("held by a \"quoted\""), "\(run)")
        }
        #expect(try await project.runBuiltin(Self.name, "action=release").runOutcome == "not_needed")
        #expect(try await coordinator.value("lock") == #"a "quoted" ünit"#)
        #expect(try await coordinator.value("consumers") == nil)

        for action in ["check", "switch", "release"] {
            let run = try await project.runBuiltin(Self.name, "action=\(action)", first, move.datacenter, move.servers)
            #expect(run.runOutcome == "succeeded", "\(run)")
        }
        let consumers = try await coordinator.object("consumers")
        #expect(consumers["datacenter"] as? String == "west" && consumers["share"] as? Int == 100)
        #expect(consumers["bootstrap_servers"] as? String == "w1:9092,w2:9092")
        #expect(try await coordinator.value("lock") == nil)

        let next = try await project.run("run", "move.yaml", "--param", "log=/dev/null")
        let active = try await coordinator.object("active")
        #expect(next.runOutcome == "succeeded" && active["datacenter"] as? String == "west", "\(next)")
        #expect(try #require(active["token"] as? Int) > #require(consumers["token"] as? Int))
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `of several engines only one fails over, at once or later`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        let projects = try (0..<3).map { _ in try Self.project(coordinator.keys()) }
        let words = ["run", "move.yaml", "--param", "log=\(projects[0].directory)/log"]
        var outcomes: [String?] = []
        for engine in try projects.prefix(2).map({ try Running($0.arguments(words)) }) {
            outcomes.append(try await engine.end().runOutcome)
        }
        #expect(Set(outcomes) == ["succeeded", "failed"])
        let late = try await Selfheal.run(projects[2].arguments(words))
        #expect(late.runOutcome == "failed" && late.mentions("east is not the active datacenter"), "\(late)")
        let winner = try #require(await coordinator.object("active")["run"] as? String)
        #expect(projects[0].text("log") == "\(winner)\n")
        #expect(try await coordinator.value("lock") == nil)
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `a run that is killed after any record resumes with its lock`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        var record = 0
        // The coordinators take turns, because they share all steps but their requests.
        for number in stride(from: kind == .etcd ? 1 : 2, to: 100, by: 2) {
            let prefix = "crash/\(number)"
            let project = try Self.project(coordinator.keys(prefix: prefix))
            let words = project.arguments(["run", "move.yaml", "--param", "log=\(project.directory)/log"])
            guard try await Self.crash(words, afterRecord: number) else {
                break
            }
            record = number
            let resumed = try await project.run("resume")
            let run = try #require(await coordinator.object("active", prefix: prefix)["run"] as? String, "\(resumed)")
            #expect(project.text("log") == "\(run)\n", "record \(number): \(resumed)")
            #expect(try await coordinator.value("lock", prefix: prefix) == nil, "record \(number): \(resumed)")
        }
        #expect(record >= 10)
    }

    // The engine is killed between its read and its write, and sends the write after another engine has the lock.
    @Test(arguments: Coordinator.Kind.installed, ["take", "switch", "release"])
    func `the coordinator rejects a write with an old token`(kind: Coordinator.Kind, action: String) async throws {
        let coordinator = try await Coordinator(kind)
        let project = try Self.project(coordinator.keys())
        if action != "take" {
            try await coordinator.put("lock", "old")
        }
        let parameters = ["action=\(action)", "holder=old", "datacenter=west", "bootstrap_servers=w1:9092"]
        let words = project.arguments(["run", "builtin:\(Self.name)"] + parameters.flatMap { ["--param", $0] })
        try #require(await Self.crash(words, afterRecord: kind == .consul ? 3 : 4))
        try await coordinator.put("lock", "new")
        let resumed = try await project.run("resume")
        let timeline = try await project.run("show").output
        #expect(timeline.contains("write \(kind.rawValue)") && timeline.contains("back off"), "\(resumed)\(timeline)")
        #expect(resumed.runOutcome == (action == "release" ? "succeeded" : "failed"), "\(resumed)")
        #expect(try await coordinator.value("lock") == "new")
        #expect(try await coordinator.value("consumers") == nil)
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `no action runs while the coordinator is down`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        let project = try Self.project(coordinator.keys())
        coordinator.stop()
        let run = try await project.run("run", "move.yaml", "--param", "log=\(project.directory)/log")
        #expect(run.runOutcome == "failed" && run.mentions("\(coordinator.url) cannot be read"), "\(run)")
        #expect(project.text("log") == nil)
    }

    @Test(arguments: Coordinator.Kind.installed)
    func `a dry run reads the lock and writes nothing`(kind: Coordinator.Kind) async throws {
        let coordinator = try await Coordinator(kind)
        let project = try Self.project(coordinator.keys())
        let free = try await project.runBuiltin(Self.name, "action=take", options: ["--dry-run", "--expressions"])
        #expect(free.output.contains("would run on this machine"), "\(free)")
        #expect(try await coordinator.value("lock") == nil)
        try await coordinator.put("lock", "other")
        let held = try await project.runBuiltin(Self.name, "action=take", options: ["--dry-run", "--expressions"])
        #expect(held.output.contains("would end as failed") && held.output.contains("held by other"), "\(held)")
    }

    @Test(.enabled(if: ConsulServer.program != nil, "Consul is not on the PATH, and micromamba has not installed it"))
    func `Consul's token comes from an endpoint`() async throws {
        let consul = try await ConsulServer(token: "3c5a7e90")
        let project = try Self.project(
            "coordination_service: consul, url: '\(consul.url)'",
            "endpoints: [{ url: '\(consul.url)', token: '${CONSUL_TOKEN}' }]"
        )
        let words = project.arguments(["run", "builtin:\(Self.name)", "--param", "action=take"])
        let denied = try await Selfheal.run(words, environment: ["CONSUL_TOKEN": "wrong"])
        #expect(denied.runOutcome == "failed" && denied.mentions("403"), "\(denied)")
        let allowed = try await Selfheal.run(words, environment: ["CONSUL_TOKEN": "3c5a7e90"])
        #expect(allowed.runOutcome == "succeeded", "\(allowed)")
        consul.stop()
    }

    @Test(arguments: [
        ("coordination_service: zookeeper", "", "RB0500"),
        ("url: 'http://consul.example.com:8500'", "", "RB0584"),
        ("coordination_service: etcd, url: 'etcd.example.com:2379'", "", "RB0550"),
        ("coordination_service: etcd, url: 'http://user:word@etcd.example.com'", "", "RB0550"),
        ("coordination_service: etcd", "settings: { coordination_service: consul }", "RB0522"),
    ])
    func `a coordinator that cannot be used is reported`(keys: String, more: String, code: String) async throws {
        let check = try await Self.project(keys, more).run("config", "check")
        #expect((check.output + check.complaint).contains(code), "\(check)")
    }
}
