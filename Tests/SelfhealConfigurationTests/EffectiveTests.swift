// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import TestSupport
import Testing
import WatchSettings

/// Tests the output of `selfheal config show`.
@Suite struct EffectiveTests {
    private static let text = """
        cluster:
          zookeeper_nodes:
            - { name: zk1, host: "${ZK_HOST}" }
        notifications:
          channels:
            oncall: { kind: webhook, url: "https://${KEY}@h", headers: { X-Key: "a ${KEY}" }, signing_key: "${file:key}" }
            chat: { kind: slack, url: "${CHAT}" }
        monitoring: { interval: 20s }
        ssh: { user: "007", identity_file: 'id key', passphrase: "${PASSPHRASE}" }
        plugins: { own: { api_token: abcdef, level: 3, dsn: "x://u:hunter2@h" } }
        environments:
          production: { monitoring: { up_after: 3 } }

        """
    private static let secrets = ["ZK_HOST": "zk1.internal", "KEY": "sesame"]

    private static func load(_ settings: [String] = [], withDefaults: Bool = false) throws -> EffectiveConfiguration {
        let loaded = Loaded(
            self.text,
            environment: self.secrets,
            files: ["/etc/selfheal/key": "open\n"],
            overlay: "production",
            settings: settings,
            leavingOutIncompleteChannels: true
        )
        return try #require(EffectiveConfiguration(loaded.result, withDefaults: withDefaults))
    }

    @Test func `every value has its origin beside it, and no secret is shown`() throws {
        let shown = try Self.load(["watch.cooldown=1m"])
        expectTranscript(shown.yaml, "effective-configuration")
    }

    @Test(arguments: ["http://a/?k=${KEY}", "http://a?k=${KEY}", "http://a/${KEY}"])
    func `what a variable puts into an address is masked`(address: String) throws {
        let text = """
            cluster: { nodes: [{ name: a, host: a, roles: [app], monitors: [{ http: { url: "\(address)" } }] }] }
            """
        let loaded = Loaded(text, environment: ["KEY": "hunter2"])
        #expect(try !#require(EffectiveConfiguration(loaded.result, withDefaults: true)).yaml.contains("hunter2"))
    }

    @Test func `an interval of more than a hundred years is refused`() {
        #expect(Loaded.withCluster("monitoring: { interval: 106751991167d }").diagnostics.map(\.code.number) == [533])
    }

    @Test func `no secret is in the JSON, either`() throws {
        let loaded = Loaded(
            Self.text,
            environment: Self.secrets,
            files: ["/etc/selfheal/key": "open\n"],
            overlay: "production",
            leavingOutIncompleteChannels: true
        )
        let shown = try #require(EffectiveConfiguration(loaded.result, withDefaults: true))
        let json = shown.json(of: loaded.result)
        for secret in ["sesame", "open", "abcdef", "hunter2"] {
            #expect(!json.text.contains(secret))
        }
        #expect(json["environment"] == "production")
        #expect(json["files"] == ["selfheal.yaml"])
        #expect(json["configuration"]?["cluster"]?["zookeeper_nodes"]?[0]?["host"] == "zk1.internal")
        let values = try #require(json["values"]?.arrayValue)
        let host = try #require(values.first { $0["path"] == "cluster.zookeeper_nodes[0].host" })
        #expect(
            host["origin"]
                == [
                    "kind": "file", "name": "selfheal.yaml", "line": 3, "column": 26, "reference": "${ZK_HOST}",
                    "missing": false,
                ]
        )
    }

    @Test func `unset keys are shown as defaults, unless they are set under an alias`() throws {
        let text = "cluster: { zookeeper_nodes: [{ host: a }], kafka_brokers: [{ host: b, port: 9093 }] }\n"
        let loaded = Loaded(text + "monitoring: { interval_seconds: 20, health_check_retries: 2 }")
        let shown = try #require(EffectiveConfiguration(loaded.result, withDefaults: true))
        let monitoring = try #require(shown.root["monitoring"])
        #expect(monitoring["interval"] == nil)
        #expect(monitoring["down_after"] == nil)
        #expect(monitoring["timeout"] == .scalar("3s", .default))
        #expect(shown.yaml.contains("      port: 2181"))
        #expect(shown.yaml.contains("      port: 9093"))
        #expect(!shown.yaml.contains("9092"))
        #expect(loaded.configuration?.watch.downAfter == 3)
    }

    @Test func `the defaults that are shown are those that the reader uses`() throws {
        let loaded = Loaded.withCluster("logging: { level: WARNING }\nwatch: { flap: { changes: 9 } }")
        let configuration = try #require(loaded.configuration)
        #expect(configuration.logging.level == .warning && configuration.watch.flapChanges == 9)
        let root = try #require(EffectiveConfiguration(loaded.result, withDefaults: true)).root
        #expect(root["logging"]?["backup_count"] == .scalar(.int(Int64(configuration.logging.backups)), .default))
        #expect(root["watch"]?["flap"]?["within"] == .scalar(.string("\(configuration.watch.flapWindow)"), .default))
        // Keys without a default, and sections that are off, are not shown.
        #expect(root["watch"]?["channels"] == nil && root["watch"]?["touch"] == nil && root["http"] == nil)
    }

    @Test func `beside concurrent_jobs, only a brake that differs from the default applies to jobs`() {
        let loaded = Loaded.withCluster("watch: { concurrent_jobs: 4, brake: { failures: 1, ask_after: 1 } }")
        #expect(loaded.configuration?.watch.limitsOnJobs == [.failures])
    }

    // The printed configuration is equivalent to the original. The test loads it again, including all non-default
    // values.
    @Test func `the printed configuration can be loaded again`() throws {
        let text = try Repository.text("examples/selfheal.yaml")
        let first = Loaded(
            text,
            environment: [
                "SMTP_PASSWORD": "p", "ALERTS_TOKEN": "t", "ALERTS_SIGNING_KEY": "k",
                "SLACK_URL": "https://chat.example.com/x",
            ]
        )
        let shown = try #require(EffectiveConfiguration(first.result, withDefaults: true))
        let again = Loaded(shown.yaml.replacing("\"***\"", with: "https://chat.example.com/x"))
        #expect(again.diagnostics.allSatisfy { $0.severity == .warning })
        let configuration = try #require(again.configuration)
        #expect(configuration.inventory == first.configuration?.inventory)
        #expect(configuration.people == first.configuration?.people)
        #expect(configuration.watch == first.configuration?.watch)
    }

    @Test(arguments: ["a\\nb", "a\\u202Eb", "# c", "- d", "yes", "010", "null", "a: b", "", " x "])
    func `an ambiguous string is quoted`(text: String) throws {
        let quoted = "\"\(text)\""
        let loaded = Loaded.withCluster("services: { s: { start: [\(quoted)] } }")
        let shown = try #require(EffectiveConfiguration(loaded.result, withDefaults: false))
        let line = try #require(shown.yaml.split(separator: "\n").last { $0.contains("- ") })
        #expect(line.contains("- \""))
        #expect(!shown.yaml.unicodeScalars.contains("\u{202E}"))
    }

    @Test func `an invalid configuration is still shown, without defaults`() throws {
        let loaded = Loaded.withCluster("monitoring: { interval: 5s, timeout: 6s }")
        let shown = try #require(EffectiveConfiguration(loaded.result, withDefaults: true))
        #expect(shown.root["monitoring"]?["timeout"] != nil)
        #expect(shown.root["watch"] == nil)
        #expect(EffectiveConfiguration(Loaded("").result, withDefaults: true) == nil)
    }

    @Test(arguments: ["\"hunter2", "*hunter2", "hunter2${x", "hunter2\n  passphrase: hunter2"])
    func `an error near a secret does not reveal it`(written: String) {
        let result = Loaded("ssh:\n  passphrase: \(written)\n").result
        #expect(result.diagnostics.hasErrors)
        #expect(!DiagnosticRenderer(files: result.files).render(result.diagnostics).contains("hunter2"))
    }

    @Test(arguments: [
        "ssh.passphrase=hunter2", "ssh.passphrase=*hunter2", "ssh.passphrase=\"hunter2", "ssh={ passphrase: hunter2 }",
        "monitoring.interval=${file:key}", "monitoring.down_after=${file:key}", "ssh.port=x${file:key}",
    ])
    func `errors on the command line or in a secret file reveal no secret`(setting: String) {
        let result = Loaded(
            "store: { path: s }\n",
            files: ["/etc/selfheal/key": "hunter2\n", "./key": "hunter2\n", "key": "hunter2\n"],
            settings: [setting]
        ).result
        let text = DiagnosticRenderer(files: result.files).render(result.diagnostics)
        #expect(text.contains("--set:1:") && !text.contains("cannot be read") && !text.contains("hunter2"), "\(text)")
    }
}
