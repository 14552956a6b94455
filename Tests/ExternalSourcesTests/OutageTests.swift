// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import SSHClient
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// An HTTP server that records the credentials of each request, and repeats them in its answer.
final class EchoServer: Sendable {
    private final class Log: Sendable {
        let lines = Mutex<[String]>([])
    }

    private let log = Log()
    let server: ScriptedServer

    var url: String { "http://127.0.0.1:\(self.server.port)" }

    init() throws {
        self.server = try ScriptedServer { [log = self.log] connection, _ in
            while let request = connection.request() {
                let path = request.head[0].split(separator: " ")[1]
                let line = "\(path) \(request.header("authorization") ?? "-") \(request.header("x-site") ?? "-")"
                log.lines.withLock { $0.append(line) }
                connection.answer("200 OK", body: line)
            }
        }
    }

    deinit {
        self.server.stop()
    }

    func receives(_ line: String) async throws {
        try await waitUntil("a request '\(line)'") { self.log.lines.withLock { $0.contains(line) } }
    }
}

extension TestServer {
    /// The sections for a node `web1` that logs in here with a certificate from Vault.
    func sections(port: UInt16, signer: String = "role: selfheal") throws -> String {
        let key = try String(contentsOf: self.file("host_ed25519.pub"), encoding: .utf8).dropLast()
        return """
            cluster: { nodes: [{ name: web1, host: 127.0.0.1, port: \(port), roles: [web], ssh: { host_key: \(key) } }] }
            ssh: { user: \(NSUserName()), port: \(self.port), identity_file: \(self.file("user").path), vault: { \(signer) } }
            """
    }
}

/// Tests rotation, expiry and outages with a real Vault and a real daemon.
@Suite(.enabled(if: VaultServer.program != nil, "Vault is not installed")) struct OutageTests {
    private static let common = """
        people: [{ name: ada, unix_user: \(NSUserName()), roles: [sre] }]
        security: { requester_may_approve: true }
        notifications: { channels: { oncall: { kind: file, path: notices } } }
        """

    private func metrics(_ port: ClosedPort) async throws -> String {
        try await RawClient.get(port: Int(port.port), "/metrics").text
    }

    @Test func `a daemon follows a rotation, heals while Vault is sealed, and stores no secret`() async throws {
        let (vault, api, listener) = (try await VaultServer(), try EchoServer(), try ClosedPort())
        let (sshd, service) = (try await vault.sshServer(), try ScriptedServer { _, _ in })
        try await vault.put("api", ["token": "pl4nted-token-1", "site": "pl4nted-site-1"])
        let project = try Project([
            "heal.yaml": """
            runbook: heal
            targets: { web: { role: web } }
            settings: { site_name: { type: string, default: none } }
            triggers: [{ condition: "web.exists(n, n.health == 'down')", for: 1s }]
            autonomy: automatic
            steps:
              - { id: ask, request: { url: "\(api.url)/heal" } }
              - id: fix
                run:
                  targets: web
                  command: [sh, -c, 'echo "$0" | tee \(sshd.file("healed").path)', "${{ settings.site_name }}"]
                  effect: changes
            """,
            "gate.yaml": """
            runbook: gate
            steps: [{ id: ask, approve: { message: "Go?", from: [role:sre], timeout: 10m, on_timeout: refused } }]
            """,
        ])
        try project.write(
            "selfheal.yaml",
            """
            \(try sshd.sections(port: service.port))
            \(try await vault.appRole(for: project, "refresh: 1s"))
            \(Self.common)
            http: { listen: "127.0.0.1:\(listener.port)" }
            monitoring: { interval: 1s, timeout: 900ms, monitors: [socket, { name: api, http: { url: "\(api.url)/up" } }] }
            watch: { runbooks: [heal.yaml], manual: [gate.yaml], channels: [oncall], panic_threshold: 100 }
            settings: { site_name: "${vault:secret/selfheal/api#site}" }
            endpoints:
              - url: \(api.url)
                token: "${vault:secret/data/selfheal/api#token}"
                headers: { X-Site: "${vault:secret/selfheal/api#site}" }
            """
        )
        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        try await api.receives("/up Bearer pl4nted-token-1 pl4nted-site-1")
        #expect(try await self.metrics(listener).contains("selfheal_source_failing{source=\"vault\"} 0\n"))
        try await vault.put("api", ["token": "pl4nted-token-2", "site": "pl4nted-site-2"])
        try await api.receives("/up Bearer pl4nted-token-2 pl4nted-site-2")
        let shown = try await project.run("config", "show")
        #expect(shown.status == 0 && shown.output.contains("from ${vault:secret/selfheal/api#site}"), "\(shown)")

        try await vault.seal()
        try await daemon.writes("source_failed")
        #expect(try await self.metrics(listener).contains("selfheal_source_failing{source=\"vault\"} 1\n"))
        try await waitUntil("the notification") { project.text(of: "notices").contains("Vault is sealed") }
        let doctor = try await project.run("doctor")
        #expect(doctor.status == 1 && "\(doctor)".contains("Vault is sealed"), "\(doctor)")
        let gate = try Running(project.arguments(["run", "gate.yaml"]))
        try await gate.says("--digest ")
        let run = String(try #require(gate.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1)
        for words in [["approve", run], ["freeze", "--reason", "test"], ["unfreeze"], ["runs"]] {
            let outcome = try await Selfheal.run(project.arguments(words))
            #expect(outcome.status == 0, "\(outcome)")
        }
        #expect(try await gate.end().status == 0)

        #expect(try !sshd.log().contains("Accepted"))
        service.stop()
        try await daemon.writes("run_ended", times: 2)
        try await api.receives("/heal Bearer pl4nted-token-2 pl4nted-site-2")
        #expect(
            (try? String(contentsOf: sshd.file("healed"), encoding: .utf8)) == "pl4nted-site-2\n",
            "\(daemon.output)"
        )
        #expect(try sshd.log().contains("ED25519-CERT"))

        try await vault.unseal()
        try await daemon.writes("source_recovered")
        #expect(try await self.metrics(listener).contains("selfheal_source_failing{source=\"vault\"} 0\n"))
        let audit = try await project.run("audit", "export")
        #expect(audit.status == 0 && audit.output.contains("heal"), "\(audit)")
        let output = "\(daemon.output) \(daemon.complaint) \(audit) \(shown) \(doctor) \(project.text(of: "notices"))"
        let secretID = project.text(of: "secret-id").trimmingCharacters(in: .newlines)
        for secret in ["pl4nted", "hvs.CA", secretID] {
            #expect(!output.contains(secret))
            #expect(try await runProgram("/usr/bin/grep", ["-rqF", secret, "\(project.directory)/.selfheal"]) == 1)
        }
    }

    @Test func `a secret parameter comes from the cache until that expires or the secret is deleted`() async throws {
        let (vault, api, listener) = (try await VaultServer(), try EchoServer(), try ClosedPort())
        try await vault.put("api", ["token": "pl4nted-token"])
        let project = try Project([
            "call.yaml": """
            runbook: call
            parameters: { token: { type: secret } }
            steps: [{ id: ask, request: { url: "\(api.url)/call", headers: { X-Site: "${{ parameters.token }}" } } }]
            """
        ])
        let reference = "${vault:secret/selfheal/api#token}"
        try project.write(
            "selfheal.yaml",
            """
            cluster: {}
            \(try await vault.section(for: project, "refresh: 1s, cache_ttl: 5s"))
            \(Self.common)
            http: { listen: "127.0.0.1:\(listener.port)" }
            watch: { manual: [call.yaml], channels: [oncall] }
            endpoints: [{ url: "https://unused.example.com", token: "\(reference)" }]
            """
        )
        func call(_ reference: String) async throws -> Selfheal.Outcome {
            try await project.run("run", "call.yaml", "--param", "token=\(reference)")
        }
        let alone = try await call(reference)
        #expect(alone.status == 0, "\(alone)")
        try await api.receives("/call - pl4nted-token")

        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        for (wrong, words) in [
            ("secret/selfheal/api#other", "no value for the key 'other'"), ("secret/selfheal/none#a", "has no secret"),
            ("secret/other#a", "permission denied"), ("cubbyhole/a#a", "not in a key-value engine"),
        ] {
            let refused = try await call("${vault:\(wrong)}")
            #expect(refused.status != 0 && refused.complaint.contains(words), "\(refused)")
        }
        #expect(!daemon.output.contains("source_"), "a mistyped parameter is not an outage")

        try await vault.seal()
        try await daemon.writes("source_values_unusable")
        #expect(try await self.metrics(listener).contains("selfheal_source_unusable_values{source=\"vault\"} 1\n"))
        let expired = try await call(reference)
        #expect(expired.status != 0 && expired.complaint.contains("the cached value expired"), "\(expired)")
        let doctor = try await project.run("doctor")
        #expect(doctor.status == 1 && doctor.output.contains("wrong: vault: Vault is sealed"), "\(doctor)")
        try await vault.unseal()
        try await daemon.writes("source_recovered")
        let again = try await call(reference)
        #expect(again.status == 0, "\(again)")

        try await vault.call("secret/data/selfheal/api", method: "DELETE")
        try await daemon.writes("Vault has no secret")
        #expect(try await call(reference).status != 0)
        #expect(try await runProgram("/usr/bin/grep", ["-rq", "pl4nted", project.directory]) == 1)

        // A reload that needs a new value neither waits for a silent Vault nor takes effect without the value.
        vault.suspend()
        let more = "settings: { a: '${vault:secret/selfheal/new#a}' }"
        try project.write("selfheal.yaml", project.text(of: "selfheal.yaml") + more)
        try await daemon.writes("configuration_kept")
        #expect(!daemon.complaint.contains("not been read yet"), "\(daemon.complaint)")
        let frozen = try await project.run("freeze", "--reason", "test", "--set", "vault.timeout=1s")
        #expect(frozen.status == 0, "\(frozen)")
    }

    @Test func `a rotated password of the store takes effect without a restart`() async throws {
        let (vault, database) = (try await VaultServer(), try await PostgresServer(password: "administrator"))
        try await database.start()
        try await database.execute("create role selfheal login superuser password 'first-password'")
        try await vault.put("store", ["password": "first-password"])
        let password = "${vault:secret/selfheal/store#password}"
        let project = try Project([
            "look.yaml": """
            runbook: look
            targets: { all: { role: postgres } }
            steps:
              - id: look
                wait: { targets: all, postgres: { user: selfheal, password: "\(password)" }, until: result.role == 'primary' }
                timeout: 1m
            """
        ])
        try project.write(
            "selfheal.yaml",
            """
            cluster: { nodes: [{ name: db, host: 127.0.0.1, port: \(database.port), roles: [postgres] }] }
            \(try await vault.section(for: project, "refresh: 1s"))
            store: { postgres: "postgres://selfheal:\(password)@127.0.0.1:\(database.port)/postgres" }
            watch: { manual: [look.yaml] }
            """
        )
        let daemon = try await project.serve()
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("is the leader")
        // A leader restarts if a write fails, so let it finish the writes of its start. The query fails until then.
        let hasStarted = "select 1 / count(*) from selfheal_setting where key = 'observed periods'"
        try await waitUntil("the last of those writes") { (try? await database.execute(hasStarted)) != nil }
        try await database.execute("alter role selfheal password 'second-password'")
        try await vault.put("store", ["password": "second-password"])
        try await daemon.writes("the configuration was reloaded")
        try await database.execute("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'selfheal'")
        let run = try await project.run("run", "look.yaml")
        #expect(run.status == 0, "\(run)\n\(daemon.output)")
        #expect(!daemon.output.contains("leadership_lost"), "\(daemon.output)")
    }
}
