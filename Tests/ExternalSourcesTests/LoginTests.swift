// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests logins to a real Vault, and logins with what it provides.
@Suite(.enabled(if: VaultServer.program != nil, "Vault is not installed")) struct LoginTests {
    @Test func `the token and the SSH certificate are renewed before they expire`() async throws {
        let vault = try await VaultServer()
        let sshd = try await vault.sshServer()
        let project = try Project([
            "hello.yaml": """
            runbook: hello
            targets: { web: { role: web } }
            steps: [{ id: hello, run: { targets: web, command: ["true"], effect: reads } }]
            """
        ])
        let login = try await vault.appRole(for: project, ttl: "6s", maxTTL: "9s", "refresh: 30m")
        let nodes = try sshd.sections(port: sshd.port, signer: "role: selfheal, ttl: 10s")
        let listener = try ClosedPort()
        let rest = "watch: { manual: [hello.yaml] }\nhttp: { listen: '127.0.0.1:\(listener.port)' }"
        try project.write("selfheal.yaml", "\(nodes)\n\(login)\n\(rest)")
        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        let first = try await project.run("run", "hello.yaml")
        #expect(first.status == 0, "\(first)")
        let expiry = ContinuousClock.now + .seconds(11)

        var tokens: [String: Bool] = [:]
        try await waitUntil("a renewal, a second login, and the end of the first certificate") {
            for accessor in try await vault.call("auth/token/accessors?list=true")["data"]?["keys"]?.arrayValue ?? [] {
                let token = try? await vault.call("auth/token/lookup-accessor", ["accessor": accessor])["data"]
                if let token, token["path"]?.stringValue == "auth/approle/login" {
                    tokens[accessor.text] = token["last_renewal"]?.stringValue != nil
                }
            }
            try await Task.sleep(for: .milliseconds(400))
            return tokens.count > 1 && tokens.values.contains(true) && ContinuousClock.now > expiry
        }
        sshd.killConnections()
        let second = try await project.run("run", "hello.yaml")
        #expect(second.status == 0, "\(second)")
        let serials = try sshd.log().matches(of: /Accepted publickey .*\(serial (\d+)\)/).map(\.1)
        #expect(Set(serials).count == 2)
        #expect(!daemon.output.contains("source_"), "\(daemon.output)")

        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        let refused = try await project.run("run", "hello.yaml", "--set", "ssh.vault.role=other")
        #expect(refused.status == 1 && "\(refused)".contains("no certificate from Vault"), "\(refused)")
        try project.write("secret-id", "wrong-secret-id")
        let doctor = try await project.run("doctor")
        #expect(doctor.output.contains("Vault refused the login") && !"\(doctor)".contains("wrong-secret"), "\(doctor)")
    }

    @Test func `a given token is renewed, and replaced when its file changes`() async throws {
        let (vault, project) = (try await VaultServer(), try Project([:]))
        let section = try await vault.section(for: project, "refresh: 1s")
        // With less than half of its lifetime left, the token is due at once, and still outlives a slow start.
        let token = try await vault.token(ttl: "90s")
        try await vault.call("auth/token/renew", ["token": .string(token), "increment": "44s"])
        func lastRenewal() async throws -> String? {
            try await vault.call("auth/token/lookup", ["token": .string(token)])["data"]?["last_renewal"]?.stringValue
        }
        let shortened = try #require(await lastRenewal())
        try project.write("token", token)
        try project.write("selfheal.yaml", "cluster: {}\n\(section)")
        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("a renewal") { try await lastRenewal() != shortened }
        try await vault.call("auth/token/revoke", ["token": .string(token)])
        try await daemon.writes("Vault refused the token")
        try project.write("token", try await vault.token())
        try await daemon.writes("source_recovered")
        #expect(!daemon.output.contains(token))
    }

    @Test func `a Kafka command of a run gets the password from an unversioned engine`() async throws {
        let (vault, broker) = (
            try await VaultServer(), try ScriptedBroker(.init(alive: [1], controller: 1), brokers: [1])
        )
        defer { broker.stop() }
        try await vault.call("sys/mounts/old", ["type": "kv"])
        try await vault.call("old/kafka", ["password": "pl4nted-password"])
        try await vault.call("sys/policies/acl/selfheal", ["policy": #"path "old/*" { capabilities = ["read"] }"#])
        let project = try Project([
            "canary.yaml": """
            runbook: canary
            steps: [{ id: c, run: { local: true, command: [selfheal, kafka, canary, k1], effect: changes } }]
            """
        ])
        try project.write(
            "selfheal.yaml",
            """
            cluster: { kafka_brokers: [{ name: k1, host: 127.0.0.1, port: \(broker.port(1)) }] }
            kafka: { sasl: { mechanism: PLAIN, user: selfheal, password: "${vault:old/kafka#password}" } }
            \(try await vault.section(for: project))
            """
        )
        let run = try await project.run("run", "canary.yaml")
        // The login starts only with a password, and the scripted broker does not support it.
        #expect(run.status == 1 && "\(run)".contains("SaslHandshake"), "\(run)")
        #expect(try await runProgram("/usr/bin/grep", ["-rq", "pl4nted", project.directory]) == 1)
    }

    @Test(.enabled(if: KubernetesServer.isInstalled, "the Kubernetes API server is not installed"))
    func `a service account logs in over TLS, and another one is refused`() async throws {
        let (vault, project) = (try await VaultServer(isEncrypted: true), try Project([:]))
        let kubernetes = try await KubernetesServer.start(controllers: false)
        defer { kubernetes.stop() }
        for account in ["selfheal", "other"] {
            try await kubernetes.kubectl("create", "serviceaccount", account)
            try project.write(account, try await kubernetes.kubectl("create", "token", account))
        }
        try await vault.put("api", ["token": "pl4nted-token"])
        try await vault.call("sys/auth/kubernetes", ["type": "kubernetes"])
        try await vault.call(
            "auth/kubernetes/config",
            [
                "kubernetes_host": .string(kubernetes.url), "disable_local_ca_jwt": true,
                "kubernetes_ca_cert": .string(try String(contentsOfFile: kubernetes.authorities, encoding: .utf8)),
            ]
        )
        try await kubernetes.kubectl(
            "create",
            "clusterrolebinding",
            "review",
            "--clusterrole=system:auth-delegator",
            "--group=system:serviceaccounts"
        )
        try await vault.call(
            "auth/kubernetes/role/selfheal",
            [
                "bound_service_account_names": "selfheal", "bound_service_account_namespaces": "default",
                "token_policies": ["selfheal"],
            ]
        )
        try project.write(
            "selfheal.yaml",
            """
            cluster: {}
            vault: { url: "\(vault.url)", ca_file: \(vault.authorities ?? ""), kubernetes: { role: selfheal, token_file: selfheal } }
            settings: { api_token: "${vault:secret/selfheal/api#token}" }
            """
        )
        let accepted = try await project.run("config", "check")
        #expect(accepted.status == 0, "\(accepted)")
        let file = "vault.kubernetes.token_file=\(project.directory)/other"
        let refused = try await project.run("config", "check", "--set", file)
        #expect(refused.status == 1 && "\(refused)".contains("not authorized"), "\(refused)")
        let untrusted = try await project.run("config", "check", "--set", "vault.ca_file=")
        #expect(untrusted.status == 1 && "\(untrusted)".contains("certificate"), "\(untrusted)")
    }
}
