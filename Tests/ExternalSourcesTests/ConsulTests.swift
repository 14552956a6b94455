// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite(.enabled(if: ConsulServer.program != nil && VaultServer.program != nil, "Consul or Vault is not installed"))
struct ConsulTests {
    private static let token = "pl4nted-consul-token"

    private func put(_ key: String, _ value: String, in consul: ConsulServer) async throws {
        let transfer = CurlTransfer()
        let request = HTTPRequest(
            method: "PUT",
            url: "\(consul.url)/v1/kv/\(key)",
            headers: [HTTPHeader("X-Consul-Token", Self.token)],
            body: Array(value.utf8),
            timeout: .seconds(120)
        )
        #expect(try await transfer.perform(request).status == 200)
        await transfer.shutdown()
    }

    @Test func `layers and values come from Consul, change in a running daemon, and outlast an outage`() async throws {
        let (vault, consul) = (try await VaultServer(), try await ConsulServer(token: Self.token))
        let (project, api) = (try Project([:]), try EchoServer())
        func layer(_ path: String) -> String {
            """
            cluster: { nodes: [{ name: web1, host: 127.0.0.1, port: "${consul:selfheal/port}", roles: [web] }] }
            monitoring: { interval: 1s, timeout: 900ms, monitors: [{ name: api, http: { port: main, path: \(path) } }] }
            """
        }
        try await vault.put("consul", ["token": .string(Self.token)])
        try await self.put("selfheal/production", layer("/first"), in: consul)
        try await self.put("selfheal/port", "\(api.server.port)\n", in: consul)
        try await self.put("selfheal/api_token", "pl4nted-1", in: consul)
        try project.write(
            "selfheal.yaml",
            """
            \(try await vault.section(for: project))
            consul:
              url: \(consul.url)
              token: ${vault:secret/selfheal/consul#token}
              datacenter: dc1
              layers: [selfheal/production]
              refresh: 1s
            monitoring: { interval: 30s }
            endpoints: [{ url: "\(api.url)", token: "${consul:selfheal/api_token}" }]
            """
        )
        let shown = try await project.run("config", "show")
        #expect(
            shown.status == 0 && shown.output.contains(/interval: "?1s"? +# consul:selfheal\/production:2/),
            "\(shown)"
        )
        #expect(shown.output.contains("consul:selfheal/production:1, from ${consul:selfheal/port}"), "\(shown)")
        for (setting, words) in [
            ("consul.token=", "status 403"), ("consul.layers=[none]", "Consul has no key 'none'"),
            ("consul.datacenter=dc2", "No path to datacenter"),
        ] {
            let refused = try await project.run("config", "check", "--set", setting)
            #expect(refused.status == 1 && "\(refused)".contains(words), "\(refused)")
        }

        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await api.receives("/first Bearer pl4nted-1 -")
        try await self.put("selfheal/production", "monitoring: [", in: consul)
        try await daemon.writes("configuration_kept")
        try await self.put("selfheal/api_token", "pl4nted-2", in: consul)
        try await self.put("selfheal/production", layer("/second"), in: consul)
        try await api.receives("/second Bearer pl4nted-2 -")

        consul.stop()
        try await daemon.writes("Reading from consul fails")
        daemon.signal(SIGHUP)
        try await daemon.writes("the configuration was reloaded", times: 2)
        for words in [["freeze", "--reason", "test"], ["unfreeze"]] {
            let outcome = try await Selfheal.run(project.arguments(words))
            #expect(outcome.status == 0, "\(outcome)")
        }
        #expect(!"\(daemon.output) \(daemon.complaint) \(shown)".contains("pl4nted"))
        withExtendedLifetime(vault) {}
    }
}
