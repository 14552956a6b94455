// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import TestSupport
import Testing

/// `roles:` declares the traits of a configuration's own roles.
@Suite struct RoleTests {
    private static let cluster = """
        cluster:
          nodes:
            - { name: a, host: a, port: 2379, roles: [etcd] }
            - { name: b, host: b, port: 2379, roles: [etcd], voter: false, monitors: [socket] }
            - { name: c, host: c, port: 80, roles: [web] }
            - { name: d, host: d, roles: [bare] }
        services: { etcd: systemctl }

        """

    private static func inventory(_ text: String, environment: [String: String] = [:]) throws -> Inventory {
        let loaded = Loaded(self.cluster + text, environment: environment)
        return try #require(loaded.configuration, "\(loaded.found)").inventory
    }

    private static func stored(_ inventory: Inventory) throws -> JSON {
        try JSONEncoding.encode(inventory)
    }

    @Test func `a role gives its nodes a service, a quorum and a monitor`() throws {
        let inventory = try Self.inventory(
            "roles: { etcd: { service: etcd, quorum: true, monitor: { http: { port: main, path: /health } } } }"
        )
        let role = try #require(inventory.roles?.first)
        #expect(role.service == "etcd" && inventory.voters(of: role).map(\.name) == ["a"])
        #expect(inventory.nodes.map { inventory.quorums(of: $0).count } == [1, 0, 0, 0])
        #expect(inventory.nodes.map { $0.allMonitors.map(\.title) } == [["etcd"], ["socket"], ["socket"], []])
        #expect(inventory["a"]?.allMonitors.first == role.monitor)
        #expect(try JSONDecoding.decode(Inventory.self, from: Self.stored(inventory)) == inventory)
    }

    @Test(arguments: ["", "roles: {}"])
    func `an inventory without declared roles stores nothing about them`(text: String) throws {
        #expect(try Self.stored(Self.inventory(text))["roles"] == nil)
    }

    @Test func `a secret in a role's monitor is not stored`() throws {
        let inventory = try Self.inventory(
            "roles: { etcd: { monitor: { http: { port: main, path: '/health?token=${TOKEN}' } } } }",
            environment: ["TOKEN": "planted"]
        )
        let text = try Self.stored(inventory).text
        #expect(text.contains("<secret:TOKEN>") && !text.contains("planted"))
    }

    @Test(arguments: [
        ("❶zookeeper❶: { quorum: false }", UInt16(583)), ("❶ectd❶: { quorum: true }", 574),
        ("etcd: { service: ❶ectd❶ }", 584), ("❶bare❶: { quorum: true }", 584),
        ("etcd: { monitor: { ❶prometheus❶: { url: 'http://p', query: up } } }", 572),
    ])
    func `a declaration that cannot work is refused`(role: String, code: UInt16) {
        let loaded = Loaded(Self.cluster + "roles: { \(role) }")
        #expect(loaded.diagnostics.map(\.code.number) == [code], "\(loaded.found)")
        #expect(loaded.diagnostics.first?.span == loaded.source["❶"])
    }
}
