// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import SelfhealConfiguration
import ServerFixtures
import TestSupport
import Testing

@testable import NodeDiscovery

extension Project {
    fileprivate func probeAll() async throws -> Selfheal.Outcome {
        try await self.run("probe", "tcp", "role:kafka_broker", "--port", "broker")
    }

    fileprivate var remembered: String {
        (try? String(contentsOfFile: "\(self.directory)/.selfheal/discovered.json", encoding: .utf8)) ?? ""
    }
}

@Suite(.timeLimit(.minutes(10))) struct DiscoveryTests {
    @Test func `an empty, damaged or missing file removes no node, even across a restart`() async throws {
        let port = try ClosedPort()
        func targets(_ hosts: [Int]) -> String {
            #"[{"targets": [\#(hosts.map { #""127.0.8.\#($0):7071""# }.joined(separator: ","))], "labels": {"rack": "a"}}]"#
        }
        let project = try Project([
            "targets.json": targets([1, 2, 3]),
            "selfheal.yaml": """
            cluster:
              kafka_brokers: [{ discover: { file_sd: targets.json, interval: 1s }, port: \(port.port) }]
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            watch: { channels: [oncall] }
            """,
        ])
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("monitoring 3 nodes")
        _ = try Selfheal.write(targets([1, 2, 3, 4]), "targets.json", in: project.directory)
        try await daemon.writes("127.0.8.4")
        _ = try Selfheal.write("[]", "targets.json", in: project.directory)
        try await daemon.writes("there are none; keeping the 4 nodes")
        try await waitUntil("the notification") {
            (try? String(contentsOfFile: "\(project.directory)/notices", encoding: .utf8))?.contains("there are none")
                ?? false
        }
        daemon.signal(SIGKILL)
        _ = try await daemon.end()

        for (text, message) in [
            ("[{", "line "), ("{}", "a list of mappings"), (#"[{"targets": ["-x"]}]"#, "invalid name"),
        ] {
            _ = try Selfheal.write(text, "targets.json", in: project.directory)
            let outcome = try await project.probeAll()
            #expect(outcome.complaint.contains(message) && outcome.output.contains("127.0.8.4"), "\(outcome)")
        }
        unlink("\(project.directory)/targets.json")
        let next = try Running(project.arguments(["serve"]))
        defer { next.signal(SIGKILL) }
        try await next.says("monitoring 4 nodes")
        try await next.writes("cannot be read")
        _ = try Selfheal.write(targets([1, 2, 3, 4]), "targets.json", in: project.directory)
        try await next.writes("node discovery works again")
    }

    @Test(.enabled(if: ConsulServer.program != nil, "Consul is not installed"))
    func `the instances of a Consul service are discovered, healthy or not`() async throws {
        let (consul, port) = (try await ConsulServer(token: "the-consul-token"), try ClosedPort())
        for number in 1...2 {
            let body = """
                {"Node": "kafka\(number)", "Address": "127.0.7.\(number)", "Service": {"Service": "kafka", "Port": \(port.port)},
                 "Check": {"Name": "port", "ServiceID": "kafka", "Status": "\(number == 1 ? "passing" : "critical")"}}
                """
            let options = [
                "-fs", "--noproxy", "*", "-X", "PUT", "-H", "X-Consul-Token: the-consul-token", "--data", body,
            ]
            #expect(try await runProgram("/usr/bin/curl", options + ["\(consul.url)/v1/catalog/register"]) == 0)
        }
        let project = try Project([
            "token": "the-consul-token",
            "selfheal.yaml": """
            cluster: { kafka_brokers: [{ discover: { consul: { service: kafka }, interval: 1s } }] }
            consul: { url: "\(consul.url)", token: "${file:token}" }
            """,
        ])
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("monitoring 2 nodes")
        try await waitUntil("the answer to be saved") { project.remembered.contains("127.0.7.2") }
        consul.stop()
        try await daemon.writes("keeping the 2 nodes")
        #expect(try await project.probeAll().output.contains("kafka2"))
        #expect(!project.remembered.contains("the-consul-token"))
    }

    @Test func `a node that is left out stays for a while, unless another node has its address`() {
        let known = ["a", "b", "c"].map { DiscoveredNode(name: $0, host: "host-\($0)") }
        func merge(_ listed: [DiscoveredNode], _ known: [DiscoveredNode], at minute: Int64) -> [DiscoveredNode] {
            NodeDiscovery.merge(listed, into: known, keep: .minutes(10), at: Instant(milliseconds: minute * 60_000))
        }
        let pending = [DiscoveredNode(name: "a", host: ""), DiscoveredNode(name: "d", host: "host-c")]
        let first = merge(pending, known, at: 1)
        #expect(first.map { "\($0.name) \($0.host)" } == ["a host-a", "b host-b", "d host-c"])
        #expect(merge(pending, first, at: 10) == first)
        #expect(merge(pending, first, at: 11).map(\.name) == ["a", "d"])
        #expect(merge(known, first, at: 5).filter { $0.missingSince == nil } == known)
    }

    @Test func `a missing voter stays until a new node replaces it`() {
        let known = ["a", "b", "c"].map { DiscoveredNode(name: $0, host: "host-\($0)") }
        func merge(_ listed: [DiscoveredNode], _ known: [DiscoveredNode], at minute: Int64) -> [DiscoveredNode] {
            let now = Instant(milliseconds: minute * 60_000)
            return NodeDiscovery.merge(listed, into: known, keep: .zero, areVoters: true, at: now)
        }
        let shrunk = merge([known[0]], merge([known[0], known[1]], known, at: 1), at: 1_000)
        #expect(shrunk.map(\.name) == ["a", "b", "c"])
        #expect(
            merge([known[0], DiscoveredNode(name: "d", host: "host-d")], shrunk, at: 1_001).map(\.name) == [
                "a", "b", "d",
            ]
        )
        let moved = merge([known[0], DiscoveredNode(name: "b", host: "host-c")], known, at: 1)
        #expect(moved.map(\.host) == ["host-a", "host-c", "c.invalid"])
    }

    @Test func `voters outlast their source and the daemon until they are retired, and vanished nodes are reported`()
        async throws
    {
        let port = try ClosedPort()
        func targets(_ hosts: [Int]) -> String {
            #"[{"targets": [\#(hosts.map { #""127.0.8.\#($0):7071""# }.joined(separator: ","))]}]"#
        }
        func configuration(retired: String) -> String {
            let timing = "interval: 1s, keep_missing: 0s"
            return """
                cluster:
                  nodes:
                    - { discover: { file_sd: etcd.json, \(timing), retired: [\(retired)] }, roles: [etcd], port: \(port.port) }
                    - { discover: { file_sd: web.json, \(timing) }, roles: [web], port: \(port.port) }
                roles: { etcd: { quorum: true, monitor: { tcp: { port: main } } } }
                notifications: { channels: { oncall: { kind: file, path: notices } } }
                watch: { channels: [oncall] }
                """
        }
        let project = try Project([
            "etcd.json": targets([1, 2, 3]), "web.json": targets([11, 12]), "selfheal.yaml": configuration(retired: ""),
        ])
        func listed() async throws -> String {
            try await project.run("probe", "tcp", "role:etcd", "--port", "main").output
        }
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the answer to be saved") { project.remembered.contains("127.0.8.3") }
        _ = try Selfheal.write(targets([1, 2]), "etcd.json", in: project.directory)
        _ = try Selfheal.write(targets([11]), "web.json", in: project.directory)
        try await waitUntil("both notifications") {
            let notices = (try? String(contentsOfFile: "\(project.directory)/notices", encoding: .utf8)) ?? ""
            return notices.contains("these voters: 127.0.8.3") && notices.contains("down or unknown: 127.0.8.12")
        }
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        #expect(try await listed().contains("127.0.8.3"))
        _ = try Selfheal.write(configuration(retired: "127.0.8.2, 127.0.8.3"), "selfheal.yaml", in: project.directory)
        let rest = try await listed()
        #expect(rest.contains("127.0.8.2") && !rest.contains("127.0.8.3"), "\(rest)")
    }

    @Test(arguments: [
        ("{ host: a }, { discover: { file_sd: missing.json } }", "no nodes are known from the file"),
        ("{ discover: {} }", "name the source"),
        ("{ discover: { file_sd: a, consul: { service: b } } }", "file_sd"),
        ("{ discover: { file_sd: a }, host: b }", "'host'"),
        ("{ discover: { file_sd: a }, prot: 1 }", "did you mean 'port'"),
        ("{ discover: { kubernetes: { namespace: kafka } } }", "selector"),
        ("{ host: a, pod: kafka-0 }", "NAMESPACE/NAME"),
    ])
    func `a wrong entry is refused`(entry: String, message: String) async throws {
        let outcome = try await Project(["selfheal.yaml": "cluster: { nodes: [\(entry)] }"]).run("config", "check")
        #expect(outcome.status == 1 && "\(outcome)".contains(message), "\(outcome)")
    }
}

extension OnKubernetes {
    @Test func `pods are discovered with their ids, leave after a scale-down, and survive a selector without results`()
        async throws
    {
        let (namespace, port) = (try await Namespace("discovered"), try ClosedPort())
        try await namespace.deployKafka()
        let source = "{ kubernetes: { namespace: discovered, selector: app=kafka, use_ip: true }, interval: 1s, "
        let project = try Project([
            "kubeconfig": namespace.server.kubeconfig(user: "{ token: \(try await namespace.token()) }"),
            "selfheal.yaml": """
            cluster:
              kafka_brokers: [{ port: \(port.port), discover: \(source) id_label: apps.kubernetes.io/pod-index, id_offset: 100 } }]
            kubernetes: { kubeconfig: kubeconfig }
            """,
            "one.yaml": """
            runbook: one
            targets: { brokers: { role: kafka_broker } }
            steps:
              - { id: act, run: { targets: "brokers.filter(b, b.id == 102 && b.host == '127.0.9.3')", service: kafka, do: status } }
            """,
        ])
        let status = try await project.run("run", "one.yaml")
        #expect(status.status == 0 && status.complaint.contains("the pod discovered/kafka-2 is ready"), "\(status)")
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("monitoring 3 nodes")
        // A pod beyond the StatefulSet's size does not stay for 'keep_missing', even while it is terminating.
        try await namespace.api("PATCH", "pods/kafka-2", #"{"metadata":{"finalizers":["example.com/slow"]}}"#)
        try await namespace.api("PATCH", "statefulsets/kafka", #"{"spec":{"replicas":2}}"#)
        try await daemon.writes("the configuration was reloaded")
        try await waitUntil("the pod is removed") {
            try await project.run("config", "check").complaint.contains("2 nodes")
        }
        #expect(!daemon.output.contains("Discovery no longer lists"))
        try await namespace.api("PATCH", "pods/kafka-2", #"{"metadata":{"finalizers":null}}"#)
        try await namespace.api("PATCH", "statefulsets/kafka", #"{"spec":{"replicas":0}}"#)
        try await daemon.writes("there are none; keeping the")
    }
}
