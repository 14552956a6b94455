// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import TestSupport
import Testing
import WatchSettings

/// Tests `monitors:`, both per node and as a shared default.
@Suite struct MonitorTests {
    private static let cluster = """
        cluster:
          kafka_brokers:
            - { name: kafka1, host: kafka1.example.com, ports: { tls: 9093 } }
            - { name: kafka2, host: kafka2.example.com, monitors: [{ http: { port: 8080 } }] }
          zookeeper_nodes: [{ name: zk1, host: zk1.example.com }]
          nodes: [{ name: jump, host: jump.example.com }]

        """

    private static func monitors(_ text: String) throws -> [String: [NodeMonitor]] {
        let loaded = Loaded(Self.cluster + text)
        #expect(loaded.diagnostics == [])
        let inventory = try #require(loaded.configuration).inventory
        return Dictionary(uniqueKeysWithValues: inventory.nodes.map { ($0.name.text, $0.allMonitors) })
    }

    @Test func `a node's own monitors override the shared ones, which override the default`() throws {
        let general = try Self.monitors(
            """
            monitoring:
              interval: 10s
              timeout: 3s
              monitors:
                - socket
                - tls: { port: tls }
                  roles: [zookeeper]
                  optional: true
                  interval: 1m
                - { name: mail, dns: { name: "$${{ target.host }}" }, interval: 2s, roles: [kafka_broker] }
            """
            .replacing("port: tls", with: "port: client")
        )
        #expect(general["kafka1"]?.map(\.name) == ["socket", "mail"])
        #expect(general["kafka1"]?.first?.probe == .tcp(port: "broker"))
        #expect(general["kafka1"]?.last?.every == .seconds(2))
        // The shared timeout does not fit into two seconds.
        #expect(general["kafka1"]?.last?.timeout == Milliseconds(1_600))
        #expect(general["kafka2"]?.map(\.name) == ["http"])
        #expect(general["zk1"]?.map(\.name) == ["socket", "tls"])
        #expect(general["zk1"]?.first?.probe == .zookeeper(ask: [.srvr]))
        #expect(general["zk1"]?.last?.isOptional == true)
        #expect(general["zk1"]?.last?.timeout == .seconds(3))
        // A node without a port has no default monitor.
        #expect(general["jump"]?.isEmpty == true)
        let usual = try Self.monitors("")
        #expect(usual["kafka1"] == [NodeMonitor(probe: .tcp(port: "broker"))])
        #expect(usual["kafka2"]?.map(\.name) == ["http"])
    }

    @Test func `monitors for one role do not affect other nodes, and an empty list disables them`() throws {
        let some = try Self.monitors("monitoring: { monitors: [{ ssh: { command: [df] }, roles: [zookeeper] }] }")
        #expect(some["zk1"]?.map(\.name) == ["ssh"])
        #expect(some["kafka1"] == [NodeMonitor(probe: .tcp(port: "broker"))])
        let loaded = Loaded("cluster: { zookeeper_nodes: [{ host: zk1, monitors: [] }] }")
        #expect(loaded.diagnostics == [])
        #expect(loaded.configuration?.inventory.nodes.first?.allMonitors.isEmpty == true)
        #expect(loaded.configuration?.inventory.nodes.first?.monitor == nil)
    }

    @Test func `legacy monitor names are accepted`() throws {
        let words = try Self.monitors("monitoring: { methods: [socket, tls, kafka, zookeeper] }")
        #expect(words["kafka1"]?.map(\.name) == ["socket", "tls", "kafka"])
        #expect(words["zk1"]?.map(\.name) == ["socket", "zookeeper"])
    }

    @Test func `Kubernetes monitors use the configured API and the pods' names`() throws {
        let text = """
            cluster:
              kafka_brokers:
                - { name: kafka-0, host: kafka-0.kafka-headless.streams.svc.cluster.local }
                - { name: other, host: kafka1.example.com }
            kubernetes: { url: "https://${HOST}:443", token: "${file:token}", ca_file: ca.crt }
            monitoring:
              monitors:
                - kubernetes
                - { name: all, kubernetes: { namespace: streams, selector: "app=kafka" }, roles: [kafka_broker] }
            """
        let loaded = Loaded(text, environment: ["HOST": "10.96.0.1"])
        #expect(loaded.diagnostics == [])
        let inventory = try #require(loaded.configuration).inventory
        // Only the token's location is known, and a missing token file is not a configuration error.
        let access = KubernetesAccess(
            url: "https://10.96.0.1:443",
            token: .file("/etc/selfheal/token"),
            authorities: "/etc/selfheal/ca.crt"
        )
        #expect(inventory.kubernetes == access)
        #expect(inventory["kafka-0"]?.allMonitors.map(\.name) == ["kubernetes", "all"])
        guard case .generic(let call)? = inventory["kafka-0"]?.allMonitors.first?.probe else {
            Issue.record("\(String(describing: inventory["kafka-0"]?.allMonitors))")
            return
        }
        #expect(call.texts.mapValues(\.text) == ["namespace": "streams", "pod": "kafka-0"])
        #expect(inventory["other"]?.allMonitors.map(\.name) == ["all"])
    }

    @Test(arguments: [
        ("kubernetes: { url: ❶10.96.0.1❶ }", UInt16(519)), ("kubernetes: { url: ❶'https://a/?b'❶ }", 519),
        ("kubernetes: { url: 'https://a', token: ❶abc❶ }", 524),
        ("kubernetes: { url: 'http://a', token: ❶'${T}'❶ }", 577),
        ("monitoring: { monitors: [{ ❶kubernetes❶: { namespace: a, pod: b } }] }", 578),
        ("monitoring: { vantage: [❶nobody❶] }", 579), ("monitoring: { vantage: [❶a❶] }", 579),
        ("monitoring: { longest_timeout: ❶2s❶ }", 533), ("monitoring: { longest_timeout: ❶10s❶ }", 534),
    ])
    func `an invalid Kubernetes API is refused`(text: String, code: UInt16) throws {
        let loaded = Loaded("cluster: { kafka_brokers: [{ host: a }] }\n\(text)\n")
        #expect(loaded.diagnostics.map(\.code.number) == [code], "\(loaded.found)")
        #expect(loaded.diagnostics.first?.span == loaded.source["❶"])
        #expect(loaded.configuration == nil)
        let open = Loaded(
            "cluster: { kafka_brokers: [{ host: a }] }\nkubernetes: { url: 'http://127.0.0.1:8001', token: '${T}' }"
        )
        #expect(open.diagnostics == [])
    }

    @Test func `the adaptive timeout and the high-throughput interval are configurable`() throws {
        func watch(_ monitoring: String) throws -> MonitorSettings {
            let loaded = Loaded.withCluster("monitoring: { \(monitoring) }")
            #expect(loaded.diagnostics == [])
            return try #require(loaded.configuration).watch
        }
        #expect(try watch("interval: 10s").maxTimeout == nil)
        #expect(try watch("interval: 10s, timeout: 1s, longest_timeout: 6s").maxTimeout == .seconds(6))
        let mode = "enabled: true, interval_seconds: 15, concurrent_checks: true, adaptive_timeouts: true"
        let fast = try watch("interval: 60s, timeout: 5s, high_throughput_mode: { \(mode) }")
        #expect(fast.every == .seconds(15) && fast.timeout == .seconds(5) && fast.maxTimeout == .seconds(12))
        let off = try watch(
            "interval: 60s, high_throughput_mode: { \(mode.replacing("true, int", with: "false, int")) }"
        )
        #expect(off.every == .seconds(60) && off.maxTimeout == nil)
    }

    @Test(arguments: [
        ("[❶ping❶]", UInt16(104)), ("[{ tcp: { port: ❶x❶ } }]", 571),
        ("[{ ❶jmx❶: { port: 1, mbean: \"a:b=c\", attribute: d } }]", 572),
        ("[socket, ❶socket❶]", 573), ("[{ tcp: { port: 1 }, roles: [❶none❶] }]", 574),
        ("[{ tcp: { port: 1 }, interval: 5s, timeout: ❶5s❶ }]", 534), ("[{ tcp: { port: 1 }, timeout: ❶15s❶ }]", 534),
        ("[{ http: { port: 1 }, healthy: ❶result.statos❶ == 200 }]", 304),
        ("[{ http: { port: 1 }, healthy: ❶result.status❶ }]", 307),
        ("[{ ❶http❶: {} }]", 232), ("[❶{ healthy: 'true' }❶]", 117),
        ("[{ tcp: { port: 1 }, ❶kafka❶: {} }]", 121), ("[{ tcp: { port: 1 }, interval: ❶10❶ }]", 533),
    ])
    func `monitor errors are reported as in a runbook`(text: String, code: UInt16) throws {
        let loaded = Loaded("cluster: { kafka_brokers: [{ host: a }] }\nmonitoring: { monitors: \(text) }\n")
        let diagnostic = try #require(loaded.diagnostics.first)
        #expect(loaded.diagnostics.count == 1, "\(loaded.found)")
        #expect(diagnostic.code.number == code, "\(diagnostic.message)")
        if ![304, 571].contains(code) {
            #expect(diagnostic.span == loaded.source["❶"], "\(diagnostic.message)")
        }
        #expect(loaded.configuration == nil)
    }

    @Test(arguments: [
        ("ssh: { user: us, ❶agent❶: true }", UInt16(525)),
        ("ssh: { user: us, identity_file: key }\nmonitoring: { vantage: [❶a❶, b, c, d, e, f] }", 580),
    ])
    func `invalid SSH vantage settings are refused at their position`(text: String, code: UInt16) {
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
        let nodes = "abcdef".map { "{ name: \($0), host: \($0), ssh: { host_key: \(key) } }" }
        let loaded = Loaded("cluster: { nodes: [\(nodes.joined(separator: ", "))] }\n\(text)\n")
        #expect(loaded.diagnostics.map(\.code.number) == [code], "\(loaded.found)")
        #expect(loaded.diagnostics.first?.span == loaded.source["❶"])
    }
}
