// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import Testing

/// Tests scripted probe answers and their interaction with the simulated cluster.
@Suite struct AnswerTests {
    private static func clusterState(_ answers: String) throws -> SimulatedCluster {
        let text = """
            scenario: answering
            cluster: { brokers: 3, nodes: { host1: { roles: [witness] }, host2: { roles: [witness] } } }
            answers:
            \(answers)
            """
        return SimulatedCluster(try SimulationFixture.scenario(text: text), seed: 1)
    }

    @Test func `the latest answer whose time has come applies`() throws {
        var clusterState = try Self.clusterState(
            """
              - { ssh: look, exit_status: 3, from: 2m }
              - { ssh: look, exit_status: 2, from: 1m }
              - { ssh: look, exit_status: 1 }
            """
        )
        func status() -> Fact? { clusterState.facts(of: "host1", asking: .ssh(["look"]))["exit_status"] }
        #expect(status() == .int(1))
        clusterState.advance(to: Instant(milliseconds: 60_000))
        #expect(status() == .int(2))
        clusterState.advance(to: Instant(milliseconds: 121_000))
        #expect(status() == .int(3))
    }

    @Test(arguments: [
        (["/opt/site/lock", "held", "run-1"], true), (["lock", "held"], true),
        (["lock"], false), (["lock", "take"], false), (["/opt/unlock", "held"], false),
        (["sudo", "lock", "held"], false),
    ])
    func `a command is matched by its first arguments, with or without its directory`(
        command: [String],
        isKnown: Bool
    ) throws {
        let clusterState = try Self.clusterState("  - { ssh: [lock, held], stdout: mine }")
        let facts = clusterState.facts(of: "host1", asking: .ssh(command))
        #expect(facts["stdout"] == (isKnown ? .string("mine") : nil))
        #expect(facts["answered"] == (isKnown ? .bool(true) : nil))
    }

    @Test func `an answer applies only to its node, and not across a network cut`() throws {
        var clusterState = try Self.clusterState("  - { ssh: look, on: host1 }")
        #expect(clusterState.facts(of: "host1", asking: .ssh(["look"]))["exit_status"] == .int(0))
        #expect(clusterState.facts(of: "host2", asking: .ssh(["look"]))["exit_status"] == nil)
        clusterState.inject(.cut, ["host1"])
        #expect(clusterState.isSilent("host1", to: .ssh(["look"])))
        #expect(clusterState.facts(of: "host1", asking: .ssh(["look"])) == ["problem": .string("timed out")])
    }

    @Test func `an unresponsive program makes the probe time out`() throws {
        let clusterState = try Self.clusterState("  - { ssh: look, silent: true }")
        #expect(clusterState.isSilent("host1", to: .ssh(["look"])))
        #expect(!clusterState.isSilent("host1", to: .ssh(["other"])))
    }

    @Test func `an HTTP answer matches by path or full URL, also for the engine's own probe`() throws {
        let clusterState = try Self.clusterState(
            """
              - { http: /health, status: 503, body: busy }
              - { http: "https://status.example.com/", status: 204 }
            """
        )
        let health = clusterState.facts(of: "host1", asking: .http(url: nil, port: "main", path: "/health"))
        #expect(health["status"] == .int(503) && health["body"] == .string("busy"))
        let page = ProbeRequest.Question.http(url: "https://status.example.com/", port: nil, path: "/")
        #expect(clusterState.scriptedFacts(of: nil, asking: page)["status"] == .int(204))
        // The path of a full URL, as in a request, also matches.
        let service = ProbeRequest.Question.http(url: "http://connect:8083/health", port: nil, path: "")
        #expect(clusterState.scriptedFacts(of: nil, asking: service)["status"] == .int(503))
        let other = ProbeRequest.Question.http(url: "http://connect:8083/v2/health", port: nil, path: "")
        #expect(clusterState.scriptedFacts(of: nil, asking: other)["status"] == nil)
        let unscripted = clusterState.facts(of: "host1", asking: .http(url: nil, port: "main", path: "/"))
        #expect(unscripted["answered"] == .bool(true) && unscripted["status"] == nil)
    }

    @Test func `TLS, Prometheus, DNS and JMX results come from the scenario`() throws {
        let clusterState = try Self.clusterState(
            """
              - { tls: 9093, days_left: 3, names: [a.example] }
              - { tls: "b.example:443", trusted: false }
              - { prometheus: up == 0 }
              - { prometheus: load, value: "1.5" }
              - { prometheus: lag, values: [{ labels: { group: a }, value: 7 }, { value: .nan }] }
              - { dns: a.example, addresses: [192.0.2.1, 192.0.2.2] }
              - { dns: gone.example }
              - { jmx: "java.lang:type=Memory HeapMemoryUsage/used", value: 5 }
              - { jmx: "a:b=c State", text: RUNNING, on: host1 }
              - { kubernetes: kafka/kafka-0, restarts: 4 }
              - { kubernetes: "kafka app=kafka", pods: 3, ready_pods: 2, not_ready: kafka-1, reason: CrashLoopBackOff }
            """
        )
        func notified(_ question: ProbeRequest.Question) -> [String: Fact] {
            clusterState.scriptedFacts(of: nil, asking: question)
        }
        let port = clusterState.facts(of: "host1", asking: .generic(ProbeCall(.tls, ["port": "9093"])))
        #expect(port["trusted"] == .bool(true) && port["days_left"] == .int(3))
        #expect(port["not_after"] == .moment(Instant(milliseconds: 3 * 86_400_000)))
        #expect(port["names"] == .strings(["a.example"]))
        let other = notified(.generic(ProbeCall(.tls, ["address": "b.example:443"])))
        #expect(other["trusted"] == .bool(false) && other["days_left"] == .int(90))

        func query(_ text: String) -> [String: Fact] {
            notified(.generic(ProbeCall(.prometheus, ["url": "http://p", "query": text])))
        }
        #expect(query("up == 0")["values"] == .samples([]) && query("up == 0")["value"] == nil)
        #expect(query("load")["value"] == .double(1.5))
        guard case .samples(let samples) = query("lag")["values"] else {
            Issue.record("\(query("lag"))")
            return
        }
        #expect(samples.map(\.labels) == [["group": "a"], [:]] && samples[0].value == 7 && samples[1].value.isNaN)
        #expect(query("lag")["value"] == nil && query("other")["answered"] == nil)

        let pod = notified(.generic(ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"])))
        #expect(pod["ready"] == .bool(true) && pod["restarts"] == .int(4) && pod["phase"] == .string("Running"))
        let pods = notified(.generic(ProbeCall(.kubernetes, ["namespace": "kafka", "selector": "app=kafka"])))
        #expect(pods["ready"] == .bool(false) && pods["ready_pods"] == .int(2), "\(pods)")
        #expect(pods["not_ready"] == .strings(["kafka-1"]) && pods["reason"] == .string("CrashLoopBackOff"))
        #expect(
            notified(.generic(ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-1"])))["answered"] == nil
        )

        func addresses(_ name: String) -> Fact? {
            notified(.generic(ProbeCall(.dns, ["name": name])))["addresses"]
        }
        #expect(addresses("a.example") == .strings(["192.0.2.1", "192.0.2.2"]))
        #expect(addresses("gone.example") == .strings([]) && addresses("b.example") == nil)

        func attribute(_ mbean: String, _ attribute: String, _ path: String?) -> ProbeRequest.Question {
            .generic(ProbeCall(.jmx, ["port": "1", "mbean": mbean, "attribute": attribute, "path": path]))
        }
        let heap = notified(attribute("java.lang:type=Memory", "HeapMemoryUsage", "used"))
        #expect(heap["value"] == .double(5) && heap["text"] == .string("5.0"))
        #expect(notified(attribute("java.lang:type=Memory", "HeapMemoryUsage", nil))["answered"] == nil)
        #expect(clusterState.facts(of: "host1", asking: attribute("a:b=c", "State", nil))["text"] == .string("RUNNING"))
        #expect(clusterState.facts(of: "host2", asking: attribute("a:b=c", "State", nil))["text"] == nil)
    }

    @Test func `a simulation uses the scripted metric values`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: measuring
                title: Measures
                severity: info
                steps:
                  - id: look
                    probe: { prometheus: { url: "http://p:9090", query: lag } }
                    timeout: 5s
                  - id: route
                    choose:
                      - when: "steps.look.results.all(r, r.value < 10)"
                        next: done
                      - otherwise: late
                      - if_unknown: lost
                  - id: done
                    finish: { outcome: succeeded }
                  - id: late
                    finish: { outcome: failed }
                  - id: lost
                    finish: { outcome: escalated }
                """
        )
        func outcome(_ answer: String) throws -> RunOutcome? {
            let text = """
                scenario: measured
                cluster: { nodes: { host1: { roles: [witness] } } }
                start: { at: 0s }
                answers: [{ prometheus: lag, \(answer) }]
                """
            return Simulation.run(plan, in: try SimulationFixture.scenario(text: text), seed: 1).0?.outcome
        }
        #expect(try outcome("value: 9.5") == .succeeded)
        #expect(try outcome("value: 10") == .failed)
        #expect(try outcome("value: .nan") == .escalated)
        #expect(try outcome("values: []") == .escalated)
        #expect(try outcome("silent: true") == .escalated)
    }

    @Test func `a running broker returns its scripted facts when they are requested`() throws {
        var clusterState = try Self.clusterState("  - { kafka: { lag_seconds: 90, offline: 7 }, on: kafka1 }")
        let asked = clusterState.facts(of: "kafka1", asking: .kafka([.metadata, .replication, .lag]))
        #expect(asked["lag_seconds"] == .int(90) && asked["offline"] == .int(7))
        #expect(asked["under_replicated"] == .int(0))
        #expect(clusterState.facts(of: "kafka1", asking: .kafka([.metadata]))["offline"] == nil)
        #expect(clusterState.facts(of: "kafka2", asking: .kafka([.lag]))["lag_seconds"] == nil)
        clusterState.inject(.kill, ["kafka1"])
        #expect(clusterState.facts(of: "kafka1", asking: .kafka([.lag]))["lag_seconds"] == nil)
    }

    @Test func `an answer that no step requests is reported as a likely typo`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: asking
                title: Asks a program
                severity: info
                parameters: { folder: { type: string, default: /opt } }
                targets: { witnesses: { role: witness } }
                steps:
                  - id: look
                    probe: { targets: witnesses, ssh: { command: ["${{ parameters.folder }}/can-reach", east] } }
                    timeout: 5s
                  - id: done
                    finish: { outcome: succeeded }
                """
        )
        func codes(_ answer: String) throws -> (codes: [Diagnostic.Code], help: [String?]) {
            let text = """
                scenario: asked
                cluster: { nodes: { host1: { roles: [witness] } } }
                start: { at: 0s }
                answers: [\(answer)]
                """
            let (_, diagnostics) = Simulation.run(plan, in: try SimulationFixture.scenario(text: text), seed: 1)
            return (diagnostics.map(\.code), diagnostics.map(\.help))
        }
        #expect(try codes("{ ssh: can-reach }").codes == [])
        #expect(try codes("{ ssh: [can-reach, east] }").codes == [])
        #expect(try codes("{ ssh: [can-reach, west] }").codes == [Diagnostic.Code(618)])
        #expect(try codes("{ http: / }").codes == [Diagnostic.Code(618)])
        #expect(try codes("{ ssh: can-raech }").help == ["did you mean 'ssh: can-reach'?"])
    }

    @Test func `an answer's path matches a request's full URL, and another path does not`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: asking
                title: Asks a service
                severity: info
                parameters: { service: { type: string, default: "http://connect:8083" } }
                steps:
                  - id: look
                    request: { method: GET, url: "${{ parameters.service }}/tasks/0/status", effect: reads }
                    timeout: 5s
                """
        )
        func codes(_ place: String) throws -> [UInt16] {
            let text = """
                scenario: asked
                cluster: { nodes: { host1: { roles: [witness] } } }
                start: { at: 0s }
                answers: [{ http: "\(place)" }]
                """
            return Simulation.mismatches(of: try SimulationFixture.scenario(text: text), with: plan).map(\.code.number)
        }
        #expect(try codes("/tasks/0/status") == [])
        #expect(try codes("http://connect:8083/tasks/0/status") == [])
        #expect(try codes("/tasks/0/state") == [618])
    }
}
