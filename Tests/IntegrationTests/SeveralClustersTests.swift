// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import LabBrokers
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Two Kafka clusters that both number their brokers 1 to 3, and a witness that belongs to neither.
private final class Site {
    let east: ScriptedBroker
    let west: ScriptedBroker
    let project: Project
    /// The reserved port of the daemon.
    private let listener: ClosedPort

    init(watching runbooks: String = "") throws {
        func cluster(_ id: String) throws -> ScriptedBroker {
            var scene = ScriptedCluster(alive: [1, 2, 3], controller: 1)
            scene.clusterID = id
            return try ScriptedBroker(scene, brokers: [1, 2, 3])
        }
        func nodes(_ prefix: String, _ cluster: ScriptedBroker) -> String {
            ([1, 2, 3] as [Int32]).map {
                "{ name: \(prefix)\($0), host: 127.0.0.1, port: \(cluster.port($0)), id: \($0) }"
            }
            .joined(separator: ", ")
        }
        (self.east, self.west) = (try cluster("east-id"), try cluster("west-id"))
        self.listener = try ClosedPort()
        self.project = try Project([
            "selfheal.yaml": """
            cluster: { name: site, nodes: [{ name: witness1, host: 127.0.0.1, roles: [witness] }] }
            clusters:
              east: { id: east-id, datacenter: dc1, kafka_brokers: [\(nodes("e", self.east))] }
              west: { id: west-id, datacenter: dc2, kafka_brokers: [\(nodes("w", self.west))] }
            people: [{ name: ada, roles: [sre] }]
            security: { speak_for_others: true }
            store: { folder: store }
            monitoring: { interval: 1s, timeout: 900ms, down_after: 1 }
            http: { listen: "127.0.0.1:\(self.listener.port)", alertmanager: { open: true } }
            watch: { runbooks: [\(runbooks)], ask: { from: [role:sre] }, brake: { ask_after: 100, refuse_after: 100 } }
            """,
            "heal.yaml": """
            runbook: heal
            targets: { brokers: { role: kafka_broker } }
            triggers:
              - { condition: "brokers.exists(b, b.health == 'down')", for: 1s, cooldown: 1h }
              - { alert: Slow, cooldown: 0s }
            autonomy: automatic
            locks: [cluster]
            steps:
              - id: look
                probe: { targets: brokers, tcp: { port: broker } }
                timeout: 30s
              - id: note
                run: { local: true, command: [echo, "healed ${{ cluster.name }}"], effect: changes, repeat: safe }
                timeout: 1m
            """,
            "switch.yaml": """
            runbook: switch
            parameters:
              primary: { type: string, default: east }
              secondary: { type: string, default: dc2 }
            targets:
              old: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
              new: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }
              witnesses: { role: witness, cluster: "*" }
            triggers:
              - { condition: "size(old) > 0 && old.all(b, b.health == 'down')", for: 1s, cooldown: 1h }
            autonomy: approve
            mass_failure: true
            locks: [cluster]
            steps:
              - id: look
                probe: { targets: new, kafka: { ask: [metadata] } }
                timeout: 30s
              - id: agree
                approve:
                  from: [role:sre]
                  message: >-
                    Switch to ${{ size(steps.look.results.filter(r, r.serving && r.cluster_id == clusters.west.id)) }}
                    brokers, seen by ${{ size(witnesses) }} witness?
                  on_timeout: timed_out
                  timeout: 10m
              - id: note
                run:
                  local: true
                  command: [echo, "${{ size(steps.look.results.filter(r, r.cluster_id == clusters.west.id)) }}"]
                  effect: changes
                  repeat: safe
                timeout: 1m
            """,
        ])
    }

    deinit {
        self.east.stop()
        self.west.stop()
    }

    func serve() async throws -> (daemon: Running, port: Int) {
        let daemon = try Running(self.project.arguments(["serve"]))
        try await daemon.writes("listening on")
        return (daemon, Int(self.listener.port))
    }

    /// Returns the runs, oldest first, as `heal east`.
    func runs(_ words: String...) async throws -> [(id: String, text: String)] {
        let outcome = try await Selfheal.run(self.project.arguments(["runs", "--format", "json"] + words))
        let list = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [[String: Any]]
        return try #require(list).reversed().map { run in
            let words = [run["runbook"] as? String ?? ""] + (run["clusters"] as? [String] ?? [])
            return (run["run"] as? String ?? "", words.joined(separator: " "))
        }
    }

    static func alert(_ labels: String, to port: Int) async throws -> String {
        let body = #"{"alerts":[{"status":"firing","labels":{"alertname":"Slow",\#(labels)}}]}"#
        return try await RawClient.post(port: port, "/alertmanager", body).text
    }
}

extension IntegrationTests {
    /// Tests a configuration with several clusters through the commands and the daemon.
    @Suite struct SeveralClustersTests {
        @Test func `one watched runbook serves each cluster, with its own freeze and alerts`() async throws {
            let site = try Site(watching: "heal.yaml")
            let frozen = try await site.project.run("freeze", "--cluster", "east", "--reason", "repairs")
            #expect(frozen.status == 0, "\(frozen)")
            let (first, port) = try await site.serve()
            defer { first.signal(SIGKILL) }

            site.west.kill(3)
            try await first.writes("ended as succeeded")
            #expect(try await site.runs().map(\.text) == ["heal west"])
            let metrics = try await RawClient.get(port: port, "/metrics").text
            for sample in [
                #"selfheal_runs_total{runbook="heal",outcome="succeeded",cluster="west"} 1"#,
                #"selfheal_runs_total{runbook="heal",outcome="succeeded",cluster="east"} 0"#,
                #"node_health_status{node_id="w3",node_type="kafka_broker",cluster="west"} 0"#,
                #"selfheal_cluster_frozen{cluster="east"} 1"#, #"selfheal_cluster_frozen{cluster="west"} 0"#,
                "selfheal_frozen 0",
            ] {
                #expect(metrics.contains(sample))
            }

            #expect(try await Site.alert(#""job":"kafka""#, to: port).contains("accepted 0"))
            try await first.writes("do not identify one of its clusters (east, west)")
            #expect(try await Site.alert(#""instance":"e2""#, to: port).contains("accepted 1,"))
            try await first.writes("[east] heal: delayed")
            let why = try await site.project.run("why", "--cluster", "east")
            #expect(why.output.hasPrefix("[east] heal: delayed") && !why.output.contains("[west]"), "\(why)")
            let blocked = try await Running(site.project.arguments(["run", "heal.yaml", "--cluster", "east"]))
                .cancelledWhenFrozen()
            #expect(blocked.complaint.contains("selfheal unfreeze --cluster east"), "\(blocked)")
            #expect(try await site.project.run("unfreeze").status == 1)
            first.signal(SIGKILL)
            _ = try await first.end()

            // The next daemon finds the alert of east, and knows that west's failure was answered.
            let (second, _) = try await site.serve()
            defer { second.signal(SIGKILL) }
            #expect(try await site.project.run("unfreeze", "--cluster", "east").status == 0)
            try await second.writes("ended as succeeded")
            #expect(try await site.runs().map(\.text) == ["heal west", "heal east", "heal east"])
            #expect(try await site.runs("--cluster", "west").map(\.text) == ["heal west"])
        }

        @Test(arguments: [true, false])
        func `a renamed or removed cluster keeps its freeze, and its page is resolved`(isRenamed: Bool) async throws {
            let site = try Site(watching: "heal.yaml")
            let events = Mutex<[String]>([])
            let pager = try ScriptedServer { connection, _ in
                guard let request = connection.request() else { return }
                events.withLock { $0.append(request.text) }
                connection.answer("202 Accepted", headers: ["Connection: close"])
            }
            defer { pager.stop() }
            let channel =
                #"{ kind: pagerduty, routing_key: "\#(String(repeating: "a", count: 32))", url: "http://127.0.0.1:\#(pager.port)/" }"#
            let text = try String(contentsOfFile: "\(site.project.directory)/selfheal.yaml", encoding: .utf8).replacing(
                "watch: {",
                with: "notifications: { channels: { pager: \(channel) } }\nwatch: { channels: [pager],"
            )
            _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
            #expect(try await site.project.run("freeze", "--cluster", "east", "--reason", "repairs").status == 0)
            let (first, _) = try await site.serve()
            defer { first.signal(SIGKILL) }
            #expect(
                try await site.project.run(
                    "maintenance",
                    "start",
                    "--runbook",
                    "heal",
                    "--cluster",
                    "east",
                    "--for",
                    "1h",
                    "--reason",
                    "noise"
                ).status == 0
            )
            site.east.kill(2)
            try await waitUntil("the page") { events.withLock { $0.contains { $0.contains("e2 is down") } } }
            first.signal(SIGKILL)
            _ = try await first.end()

            _ = try Selfheal.write(
                text.replacing("  east:", with: isRenamed ? "  orient:" : "  #"),
                "selfheal.yaml",
                in: site.project.directory
            )
            let (second, _) = try await site.serve()
            defer { second.signal(SIGKILL) }
            func isResolved() -> Bool { events.withLock { $0.contains { $0.contains(#""resolve""#) } } }
            if isRenamed {
                try await second.writes("[orient] heal: delayed")
                #expect(try await site.runs().isEmpty && !isResolved())
                let manual = try Running(site.project.arguments(["run", "heal.yaml", "--cluster", "orient"]))
                #expect(try await manual.cancelledWhenFrozen().complaint.contains("unfreeze --cluster east"))
                #expect(try await site.project.run("why", "--cluster", "orient").output.contains("is silenced"))
                let repaired = text.replacing("  east:", with: "  orient:").replacing(
                    "port: \(site.east.port(2)),",
                    with: "port: \(pager.port),"
                )
                _ = try Selfheal.write(repaired, "selfheal.yaml", in: site.project.directory)
            }
            try await waitUntil("the resolution") { isResolved() }
            #expect(try await site.project.run("run", "heal.yaml", "--cluster", "west").status == 0)
        }

        @Test func `a runbook across clusters is triggered by one, probes the other and locks both`() async throws {
            let site = try Site(watching: "heal.yaml, switch.yaml")
            let (first, _) = try await site.serve()
            defer { first.signal(SIGKILL) }
            // The freeze keeps 'heal' from starting while east's brokers fail one by one.
            #expect(try await site.project.run("freeze", "--reason", "test").status == 0)
            for id: Int32 in 1...3 {
                site.east.kill(id)
            }
            try await first.writes("[*] switch: delayed")
            #expect(try await site.project.run("unfreeze").status == 0)
            // Above the panic threshold, 'heal' asks too.
            try await first.writes("Approve the start: waiting", times: 2)
            let asked = try await site.runs()
            let run = try #require(asked.first { $0.text == "switch site east west" })
            let heal = try #require(asked.first { $0.text == "heal east" })
            #expect(try await site.project.run("deny", heal.id, "may_it_start", "--as", "ada").status == 0)
            #expect(try await site.project.run("approve", run.id, "may_it_start", "--as", "ada").status == 0)
            try await first.writes("agree: waiting")
            #expect(
                try await site.project.run("show", run.id).output.contains("Switch to 3 brokers, seen by 1 witness")
            )
            first.signal(SIGKILL)
            _ = try await first.end()

            let (second, port) = try await site.serve()
            defer { second.signal(SIGKILL) }
            try await second.writes("[*] run \(run.id) of 'switch' resumed")
            #expect(try await Site.alert(#""cluster":"west""#, to: port).contains("accepted 1,"))
            try await second.writes("run \(run.id) holds the lock 'west/cluster'")
            #expect(try await site.project.run("approve", run.id, "agree", "--as", "ada").status == 0)
            try await second.writes("ended as succeeded", times: 2)
            #expect(try await site.runs().map(\.text).sorted() == ["heal east", "heal west", "switch site east west"])
        }

        @Test func `commands select a cluster, and name the available ones if it is wrong`() async throws {
            let site = try Site()
            let probe = try await site.project.run("probe", "kafka", "e1", "w1")
            #expect(
                probe.status == 0 && probe.output.contains("east-id") && probe.output.contains("west-id"),
                "\(probe)"
            )
            let run = try await site.project.run("run", "heal.yaml", "--cluster", "west")
            #expect(run.status == 0 && run.complaint.contains("healed west"), "\(run)")
            for words in [
                ["plan", "heal.yaml"], ["plan", "heal.yaml", "--cluster", "north"],
                ["plan", "switch.yaml", "--param", "primary=north"],
            ] {
                let refused = try await Selfheal.run(site.project.arguments(words))
                #expect(refused.status == 2 && refused.complaint.contains("site, east, west"), "\(refused)")
            }
        }

        @Test func `test and verify run a runbook with cluster selectors`() async throws {
            let site = try Site()
            let tests = try Selfheal.write(
                """
                tests: switch.yaml
                cases:
                  - case: only the brokers of west are probed
                    cluster:
                      brokers: { e1: { cluster: east }, w1: { cluster: west }, w2: { cluster: west } }
                      nodes: { witness1: { roles: [witness] } }
                    parameters: { secondary: west }
                    start: { at: 1m }
                    people: { ada: { roles: sre } }
                    expect: { outcome: succeeded, commands: [{ engine: echo 2 }] }
                """,
                "switch.test.yaml",
                in: site.project.directory
            )
            let tested = try await Selfheal.run("test", tests)
            #expect(tested.status == 0, "\(tested)")
            let assumed = try await Selfheal.run("verify", "\(site.project.directory)/switch.yaml")
            let configured = try await site.project.run("verify", "switch.yaml")
            for outcome in [assumed, configured] {
                #expect(
                    outcome.output.contains("✓ every step can be reached") && outcome.output.contains("7 nodes"),
                    "\(outcome)"
                )
            }
        }
    }
}
