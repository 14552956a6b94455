// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

/// The inventory and the settings are stored with each run, so they hold references in the place of secrets.
@Suite struct StoredSecretTests {
    private static let environment = [
        "X": "hunter2", "DB_PASSWORD": "hunter2", "HOST": "db1", "SIX": "fd00::1", "URL": "https://ada:hunter2@db1/a",
    ]

    private static func load(
        _ text: String,
        _ environment: [String: String] = Self.environment
    ) throws
        -> SelfhealConfiguration
    {
        let loaded = Loaded.withCluster(text, environment: environment)
        return try #require(loaded.configuration, "\(loaded.diagnostics)")
    }

    private static func reveal(_ text: String, _ configuration: SelfhealConfiguration) throws -> String {
        var used: [Secret<String>] = []
        return try configuration.secrets.reveal(text, used: &used)
    }

    @Test(arguments: [
        ("a", "http://ada:${X}@${HOST}:1/a", "http://ada:*@db1:1/a"), ("a", "${URL}", "https://ada:*@db1/a"),
        ("a", "http://ada:hunter2@db1", "http://ada:*@db1"), ("a", "https://hunter2@db1/", "https://*@db1/"),
        ("a", "http://ada:hun/ter2@db1/", "http://ada:*@db1/"),
        ("a", "http://db1/?x=1&api_key=hunter2&sig=${X}#b", "http://db1/?x=1&api_key=*&sig=*#b"),
        ("a", "https://api.telegram.org/bot1:hunter2/sendMessage", "https://api.telegram.org/*"),
        ("a", "https://hooks.slack.com/services/hunter2", "https://hooks.slack.com/*"),
        ("a", "http://db1/${DB_PASSWORD}/${HOST}", "http://db1/*/db1"), ("a", "Bearer hunter2", "Bearer *"),
        ("a", "Authorization: Basic hunter2", "Authorization: Basic *"),
        ("a", "--user ada --password hunter2 --token=${X}", "--user ada --password * --token=*"),
        ("api_token", "hunter2", "*"), ("admin_password", "${X}", "*"), ("key", "${X}", "*"),
        ("password_file", "/etc/${HOST}", "/etc/db1"), ("partition_key", "id", "id"), ("a", "${HOST}", "db1"),
        ("a", "ada@db1", "ada@db1"), ("a", "http://${SIX}:1/${SIX}", "http://[fd00::1]:1/fd00::1"),
    ])
    func `only the secret part of a setting becomes a reference`(key: String, value: String, expected: String) throws {
        let configuration = try Self.load("settings: { \(key): \"\(value)\" }")
        let stored = try #require(configuration.settings.first).value.value
        #expect(stored.replacing(/<secret:[^>]+>/, with: "*") == expected)
        #expect(!stored.contains("ter2"))
        #expect(try !Self.reveal(stored, configuration).contains("<secret"))
    }

    @Test func `no part of the inventory holds a secret`() throws {
        let text = """
            cluster:
              nodes:
                - host: "[fd00::1]"
                  labels: { admin_token: hunter2, copy: "${X}" }
                  services: { app: { start: [ctl, --password, hunter2] } }
                  monitors: [{ ssh: { command: [curl, -u, "ada:hunter2", localhost] } }]
                - { host: "${HOST}" }
            services: { app: { stop: [env, "PGPASSWORD=${X}", ctl] } }
            kubernetes: { url: "https://ada:${X}@api" }
            endpoints:
              - url: "https://${HOST}"
                token: "${X}"
                headers: { X-Api-Key: hunter2, token: "${X}", Origin: "http://selfheal" }
                proxy: "http://ada:hunter2@proxy:3128"
            monitoring:
              monitors:
                - http: { url: "http://ada:hunter2@$${{ target.host }}:1/?token=${X}" }
                  healthy: result.body == "${DB_PASSWORD}"
            """
        let loaded = Loaded(text, environment: Self.environment)
        let inventory = try #require(loaded.configuration, "\(loaded.diagnostics)").inventory
        let stored = try JSONEncoding.encode(inventory).text
        #expect(!stored.contains("hunter2"), "\(stored)")
        #expect(inventory.nodes.map(\.host) == ["db1", "fd00::1"])
        #expect(stored.contains("@${{ target.host }}:1/") && stored.contains("https://db1"))
        #expect(inventory.endpoints?.first?.headers["Origin"] == "http://selfheal")
    }

    @Test(arguments: [
        "services: { db: { strat: [ctl, --password, hunter2, start] } }",
        "services: { db: { strat: [curl, -u, 'ada:hunter2'] } }",
        "services: { db: { strat: [env, PGPASSWORD=hunter2, ctl] } }",
        "services: { db: { start: [ctl, --password, hunter2 } }", "setings: { a: 'Bearer hunter2' }",
        "setings: { a: 'http://ada:hunter2@${HOST}/' }", "setings: { cookie: hunter2 }",
        "setings: { a: 'https://hooks.slack.com/hunter2' }", "kafka: { pasword: hunter2 }",
        "setings: {} # was password=hunter2", "monitoring: { interval: '${DB_PASSWORD}' }",
    ])
    func `diagnostics and config show mask the same values`(line: String) throws {
        let loaded = Loaded.withCluster(line, environment: Self.environment).result
        let problems = DiagnosticRenderer(files: loaded.files).render(loaded.diagnostics)
        #expect(problems.contains("selfheal.yaml:2") && !problems.contains("hunter2"), "\(problems)")
        #expect(EffectiveConfiguration(loaded, withDefaults: false)?.yaml.contains("hunter2") != true)
    }

    @Test func `a reference follows a new password, but not a password of another server`() throws {
        let stored = try Self.load(#"settings: { a: "http://ada:old@${HOST}/" }"#).settings[0].value.value
        let rotated = try Self.load(#"settings: { b: c, a: "http://ada:new@${HOST}/" }"#, ["HOST": "db2"])
        #expect(try Self.reveal(stored, rotated) == "http://ada:new@db1/")
        let moved = try Self.load(#"settings: { a: "http://ada:new@other/" }"#)
        #expect(throws: ConfiguredSecrets.Missing.self) { try Self.reveal(stored, moved) }
    }

    @Test(arguments: [
        "{ url: 'db1:80' }", "{ url: 'http://ada:pw@db1' }", "{ url: 'http://db1/?a' }",
        "{ url: 'http://*.example.com' }",
        "{ url: 'http://db1', username: ada }", "{ url: 'http://db1', proxy: 'proxy:3128' }",
        "{ url: 'http://db1', username: ada, password: '${X}', token: '${X}' }",
        "{ url: 'http://db1', headers: { 'a b': c } }", "{ url: 'http://db1' }, { url: 'http://DB1:80/' }",
    ])
    func `an invalid endpoint is an error`(entries: String) {
        #expect(Loaded.withCluster("endpoints: [\(entries)]").found.contains("RB0550 selfheal.yaml:2"))
    }

    @Test func `a probe's password stays a reference in monitors, and only there`() throws {
        let text = """
            cluster: { nodes: [{ host: a, port: 6379, monitors: [{ redis: { password: '${UNSET}', tls: always } }] }] }
            defaults: { redis: { password: '${MISSING}' } }
            """
        let missing = Loaded(text).diagnostics.map(\.message)
        #expect(missing.count == 1 && missing.allSatisfy { $0.contains("MISSING") }, "\(missing)")
        let configuration = try #require(Loaded(text, environment: ["MISSING": "set"]).configuration)
        guard case .generic(let call)? = configuration.inventory["a"]?.monitor else {
            Issue.record("\(configuration.inventory)")
            return
        }
        #expect(call.literals["password"] == "${UNSET}" && configuration.variables.contains("UNSET"))
    }
}
