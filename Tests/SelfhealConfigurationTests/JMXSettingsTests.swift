// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

/// Tests the `jmx` section and the monitor of that name.
@Suite struct JMXSettingsTests {
    private static func load(_ rest: String, node: String = "jmx_port: 9999") -> Loaded {
        Loaded("cluster: { kafka_brokers: [{ host: a, \(node) }] }\n\(rest)", environment: ["JMX_PASSWORD": "sesame"])
    }

    private static func monitors(_ loaded: Loaded) throws -> [NodeMonitor] {
        #expect(loaded.found == [])
        return try #require(loaded.configuration?.inventory.nodes.first).allMonitors
    }

    private static func literals(of monitor: NodeMonitor?) -> [String: String] {
        if case .generic(let call) = monitor?.probe { call.literals } else { [:] }
    }

    @Test(arguments: ["[jmx]", "[jmx, socket]"])
    func `without the section, the word leaves the node's health to the other monitors`(list: String) throws {
        let monitors = try Self.monitors(Self.load("monitoring: { methods: \(list) }"))
        #expect(monitors.map(\.name) == ["socket", "jmx"] && monitors.map(\.isOptional) == [false, true])
        #expect(Self.literals(of: monitors.last) == ["port": "jmx", "protocol": "rmi", "if_refused": "unknown"])
    }

    @Test func `with the section, the word is a full monitor`() throws {
        let monitors = try Self.monitors(Self.load("monitoring: { methods: [jmx] }\njmx: {}"))
        #expect(monitors.map(\.isOptional) == [false])
        #expect(Self.literals(of: monitors.last) == ["port": "jmx", "protocol": "rmi"])
    }

    @Test func `the word prefers Jolokia`() throws {
        let loaded = Self.load("monitoring: { methods: [jmx] }", node: "jmx_port: 9999, ports: { jolokia: 8778 }")
        #expect(try Self.monitors(loaded).map(Self.literals) == [["port": "jolokia"]])
    }

    @Test func `the password stays a reference`() throws {
        let loaded = Self.load(#"jmx: { user: monitor, password: "${JMX_PASSWORD}", tls: { ca_file: ca.pem } }"#)
        let expected = JMXAccess(
            user: "monitor",
            password: .variable("JMX_PASSWORD"),
            encryption: .init(authorities: "/etc/selfheal/ca.pem")
        )
        #expect(loaded.configuration?.inventory.jmx == expected, "\(loaded.found)")
    }

    @Test(arguments: ["{ user: a }", #"{ password: "${JMX_PASSWORD}" }"#, "{ user: a, password: sesame }"])
    func `an incomplete login or a literal password is refused`(section: String) {
        let loaded = Self.load("jmx: \(section)")
        #expect(loaded.configuration == nil && loaded.found.count == 1, "\(loaded.found)")
    }

    @Test func `the JMX plug-in uses a jmx_port if no broker has Jolokia`() throws {
        let plugin =
            #"{ enabled: true, config: { jmx_metrics: ["kafka.server:type=ReplicaManager,name=LeaderCount"] } }"#
        let loaded = Self.load("plugins: { monitoring_plugins: { custom_jmx_monitoring: \(plugin) } }")
        #expect(Self.literals(of: try Self.monitors(loaded).last)["port"] == "jmx")
    }
}
