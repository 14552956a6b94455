// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import TestSupport
import Testing
import WatchSettings

/// A configuration in the style of another tool.
private struct Example {
    let name: String
    let text: String
    var overlay: String?
    /// Whether this is a fragment that needs a cluster added.
    var isPart = false
    /// The extra overrides, in `--set` form, that an incomplete file needs.
    var needs: [String] = []
}

/// Each such file is either used as it was meant, or refused with the reason.
@Suite struct LegacyFormatTests {
    private static let cluster = """
        cluster:
          kafka_brokers:
            - { node_id: kafka-a, host: a.example.com, port: 9092, jmx_port: 9999 }
            - { node_id: kafka-b, host: b.example.com, port: 9092, jmx_port: 9999 }

        """
    private static let mail = """
        notifications:
          smtp:
            host: mail.example.com
            port: 587
            username: "${SMTP_USERNAME}"
            password: "${SMTP_PASSWORD}"
            from_email: kafka@example.com
            to_emails: [night@example.com]

        """
    private static let environment = ["SMTP_USERNAME": "kafka", "SMTP_PASSWORD": "not shown"]

    private static let examples = [
        Example(
            name: "local development",
            text: """
                cluster:
                  kafka_brokers:
                    - { node_id: a, host: localhost, port: 9092, jmx_port: 9999 }
                    - { node_id: b, host: localhost, port: 9093, jmx_port: 9998 }
                  zookeeper_nodes: [{ node_id: z, host: localhost, port: 2181 }]
                monitoring: { interval_seconds: 10, timeout_seconds: 5, methods: [socket, jmx] }
                recovery: { max_attempts: 2, initial_delay_seconds: 5, actions: [restart_service] }
                notifications: { smtp: { host: localhost, port: 1025, from_email: me@localhost, to_emails: [you@localhost] } }
                logging: { level: DEBUG, file: logs/here.log }
                """
        ),
        Example(
            name: "installed template",
            text: Self.cluster + Self.mail + """
                monitoring: { interval_seconds: 30, timeout_seconds: 15, methods: [socket, jmx] }
                recovery: { max_attempts: 3, initial_delay_seconds: 10, actions: [restart_service] }
                logging: { level: INFO, max_size_mb: 100, backup_count: 10 }
                """
        ),
        Example(
            name: "inside a ConfigMap",
            text: Self.cluster + Self.mail + """
                monitoring: { interval_seconds: 20, timeout_seconds: 15, methods: [socket, jmx, kubernetes] }
                recovery: { actions: [restart_pod, scale_statefulset] }
                logging: { level: INFO }
                system: { metrics: { enabled: true, port: 8080, format: prometheus } }
                """,
            needs: ["http.listen=0.0.0.0:8080", "http.allow_plain_http=true", "http.allow_anonymous=metrics"]
        ),
        Example(
            name: "smallest development",
            text: Self.cluster + "logging: { level: DEBUG }\nnotifications: { smtp: { host: localhost, port: 1025 } }"
        ),
        Example(
            name: "staging",
            text: Self.cluster + "monitoring: { interval_seconds: 20, timeout_seconds: 10 }\nlogging: { level: INFO }\n"
                + "security: { ssl: { enabled: true } }"
        ),
        Example(name: "production without its name", text: Self.production),
        Example(name: "production by its name", text: "environment: production\n" + Self.production),
        Example(
            name: "cascade recovery",
            text: """
                recovery:
                  cascade_failure_detection: { enabled: true, threshold_percentage: 30, response_strategy: conservative }
                  conservative_recovery: { sequential_recovery: true, inter_recovery_delay: 90, validation_timeout: 200 }
                """,
            isPart: true,
            needs: ["watch.runbooks=[cascade_failure.yaml]"]
        ),
        Example(
            name: "quorum recovery",
            text: """
                recovery:
                  zookeeper:
                    quorum_loss_detection: true
                    emergency_procedures: [stop_kafka_brokers, backup_zk_data, restore_zk_quorum, validate_cluster_state, restart_kafka_brokers]
                """,
            isPart: true,
            needs: ["watch.runbooks=[zookeeper_quorum_loss.yaml]"]
        ),
        Example(
            name: "high throughput",
            text: """
                monitoring:
                  high_throughput_mode: { enabled: true, interval_seconds: 15, concurrent_checks: true, adaptive_timeouts: true }
                  load_aware_thresholds: { cpu_threshold: 85, memory_threshold: 90, network_latency_ms: 100 }
                recovery: { load_sensitive_recovery: { check_cluster_load: true, graceful_recovery: true, load_threshold: 70 } }
                """,
            isPart: true,
            needs: ["watch.load.url=http://prometheus.example.com"]
        ),
        Example(
            name: "several data centres",
            text: """
                multi_datacenter:
                  failover: { automatic: false, detection_threshold: 240, validation_checks: [data_replication_lag] }
                  coordination: { primary_dc: east, secondary_dc: west, coordination_service: consul }
                notifications: { escalation: { datacenter_failure: { immediate: [head@example.com] } } }
                """,
            isPart: true,
            needs: ["watch.runbooks=[multi_dc_failover.yaml]", "notifications="]
        ),
        Example(
            name: "base and production, parts of an anchor",
            text: Self.inherited.replacing(
                "  monitoring:\n    interval",
                with: "  monitoring:\n    <<: *base.monitoring\n    interval"
            ),
            overlay: "production",
            isPart: true
        ),
        Example(name: "base and production", text: Self.inherited, overlay: "production", isPart: true),
        Example(name: "base alone", text: Self.inherited, isPart: true),
        Example(
            name: "plugins",
            text: "plugins: { monitoring_plugins: { prometheus_monitoring: { enabled: true, priority: 1 } } }",
            isPart: true
        ),
        Example(
            name: "network security",
            text: """
                security:
                  network: { tls: { min_version: '1.2' }, access_control: { denied_networks: [0.0.0.0/0] } }
                  audit: { log_all_access: true, retention_days: 365 }
                """,
            isPart: true
        ),
        Example(name: "dashboards", text: "dashboards: { overview: { panels: [] }, alerts: [] }", isPart: true),
        Example(
            name: "disaster recovery",
            text:
                "disaster_recovery: { backup: { enabled: true }, failover: { automation: { auto_failover: false } } }",
            isPart: true
        ),
        Example(
            name: "high availability",
            text: "high_availability: { enabled: true, coordination: { backend: etcd } }",
            isPart: true
        ),
        Example(name: "questionnaire", text: "infrastructure_assessment: { kafka_cluster: { broker_count: 6 } }"),
        Example(name: "Compose file", text: "version: '3.8'\nservices: { zookeeper: { image: zk } }"),
        Example(name: "playbook", text: "- { name: set up, hosts: staging, tasks: [] }"),
        Example(name: "Kubernetes objects", text: "apiVersion: v1\nkind: Namespace\n---\napiVersion: v1\nkind: Secret"),
        Example(name: "workflow", text: "name: deploy\non: { push: { branches: [main] } }\njobs: { test: {} }"),
        Example(name: "service mesh", text: "apiVersion: mesh/v1\nkind: VirtualService\n---\nkind: DestinationRule"),
    ]

    private static let production =
        Self.cluster + """
            monitoring: { interval_seconds: 30, timeout_seconds: 15, methods: [socket, jmx] }
            recovery: { max_attempts: 5, actions: [restart_service, ansible] }
            logging: { level: INFO, audit: { enabled: true } }
            security: { ssl: { enabled: true }, sasl: { enabled: true } }
            notifications: { escalation: { enabled: true } }
            """

    private static let inherited = """
        base_config: &base
          monitoring: { interval_seconds: 30, timeout_seconds: 15 }
          recovery: { max_attempts: 3 }
          logging: { level: INFO }
        production:
          <<: *base
          monitoring:
            interval_seconds: 15
            health_check_retries: 3
          security: { ssl: { enabled: true, verify_certificates: true } }
          notifications: { escalation: { enabled: true, escalation_delay: 300 } }

        """

    private static func load(_ example: Example, isCompleted: Bool = true) -> Loaded {
        Loaded(
            (example.isPart ? self.cluster + "    - { node_id: kafka-c, host: c.example.com }\n" : "") + example.text,
            environment: self.environment,
            overlay: example.overlay,
            settings: isCompleted ? example.needs : []
        )
    }

    /// For each example, whether it is used as it stands, and its diagnostics.
    private static let results: [String: (isUsed: Bool, codes: [UInt16])] = [
        "local development": (true, []),
        "installed template": (true, []),
        "inside a ConfigMap": (false, [542, 548, 570]),
        "smallest development": (false, [103]),
        "staging": (true, []),
        "production without its name": (false, [584]),
        "production by its name": (false, [566, 584]),
        "cascade recovery": (false, [584]),
        "quorum recovery": (false, [584]),
        "high throughput": (false, [584]),
        "several data centres": (false, [584]),
        "base and production, parts of an anchor": (false, [18, 534, 584]),
        "base and production": (false, [534, 584]),
        "base alone": (true, []),
        "plugins": (false, [584]),
        "network security": (true, []),
        "dashboards": (true, [500]),
        "disaster recovery": (false, [500, 584]),
        "high availability": (false, [584]),
        "questionnaire": (false, [569]),
        "Compose file": (false, [569]),
        "playbook": (false, [569]),
        "Kubernetes objects": (false, [10, 569]),
        "workflow": (false, [569]),
        "service mesh": (false, [10, 569]),
    ]

    @Test func `each is used or refused with the expected diagnostics`() throws {
        let rows = Self.results
        #expect(rows.keys.sorted() == Self.examples.map(\.name).sorted())
        for example in Self.examples {
            let loaded = Self.load(example, isCompleted: false)
            #expect(example.needs.isEmpty || Self.load(example).configuration != nil, "\(example.name)")
            let row = try #require(rows[example.name])
            #expect((loaded.configuration != nil) == row.isUsed, "\(example.name): \(loaded.found)")
            #expect(Set(loaded.diagnostics.map(\.code.number)).sorted() == row.codes, "\(example.name)")
        }
    }

    @Test(arguments: [
        ("monitoring:\n    <<: *base.monitoring  # all\n    interval_seconds: 20", true),
        ("monitoring:\n    interval_seconds: 20\n    <<: *base.monitoring", true),
        ("monitoring:\n    <<: *base.monitoring", false),
        ("monitoring:\n    <<: *other.monitoring\n    interval_seconds: 20", false),
        ("monitoring:\n    <<: *.\n    interval_seconds: 20", false),
        ("recovery:\n    <<: *base.monitoring\n    max_attempts: 2", false),
    ])
    func `an alias of a part is refused, and may be deleted only if it is inherited`(text: String, isInherited: Bool) {
        let loaded = Loaded.withCluster(
            "base_config: &base\n  monitoring: { timeout_seconds: 5 }\nstaging:\n  \(text)\n"
        )
        #expect(loaded.configuration == nil && loaded.result.partial == nil)
        #expect(loaded.diagnostics.map { $0.help?.hasPrefix("delete this line") == true } == [isInherited])
    }

    @Test func `supported legacy keys keep their meaning`() throws {
        let byName = Dictionary(uniqueKeysWithValues: Self.examples.map { ($0.name, Self.load($0)) })
        let local = try #require(byName["local development"]?.configuration)
        #expect(local.inventory["b"]?.ports == ["broker": 9_093, "jmx": 9_998])
        #expect(local.inventory["z"]?.roles == ["zookeeper"])
        #expect(local.watch.every == .seconds(10))
        guard case .smtp(let mail) = try #require(local.channels.first).kind else {
            Issue.record("no mail")
            return
        }
        #expect(mail.server == "smtp://localhost:1025")
        #expect(mail.to == ["you@localhost"])
        let installed = try #require(byName["installed template"]?.configuration)
        guard case .smtp(let outside) = try #require(installed.channels.first).kind else {
            Issue.record("no mail")
            return
        }
        #expect(installed.watch.startsBeforeRefusing == 2)
        #expect(Loaded(Self.cluster + "recovery: { max_attempts: 1 }").configuration?.watch.startsBeforeRefusing == 1)
        #expect(outside.requireTLS == .required)
        #expect(outside.credentials?.password == Secret("not shown"))
        let base = try #require(byName["base alone"]?.configuration)
        #expect(base.watch.every == .seconds(30))
        #expect(base.watch.timeout == .seconds(15))
        // Production shortens the interval but not the inherited timeout, which breaks a rule that both documents
        // state.
        let production = try #require(byName["base and production"])
        #expect(production.diagnostics.first { $0.code.number == 534 }?.notes.first?.span?.start.line == 13)
        let fixed = Loaded(
            Self.cluster + "    - { node_id: kafka-c, host: c.example.com }\n" + Self.inherited,
            overlay: "production",
            settings: ["monitoring.timeout=5s", "notifications.escalation="]
        )
        #expect(fixed.configuration?.watch.every == .seconds(15))
        #expect(fixed.configuration?.watch.downAfter == 4)
    }

    private static func used(_ name: String) throws -> SelfhealConfiguration {
        let example = try #require(self.examples.first { $0.name == name })
        return try #require(self.load(example).configuration)
    }

    @Test func `legacy recovery settings reach the shipped runbooks`() throws {
        let defaults = try Self.used("cascade recovery").defaults + Self.used("several data centres").defaults
        #expect(
            defaults.map { "\($0.runbook.value).\($0.name.value)=\($0.value.value)" } == [
                "cascade_failure.threshold_percentage=30", "cascade_failure.inter_recovery_delay=90s",
                "cascade_failure.validation_timeout=200s", "multi_dc_failover.detection_threshold=240s",
                "multi_dc_failover.primary=east", "multi_dc_failback.primary=east", "multi_dc_failover.secondary=west",
                "multi_dc_failback.secondary=west",
            ]
        )
        for given in defaults {
            #expect(
                try Repository.text("runbooks/\(given.runbook.value).yaml").contains("parameters.\(given.name.value)")
            )
        }
    }

    @Test func `the coordination service becomes a setting of the shipped runbooks`() throws {
        let settings = try Self.used("several data centres").settings
        #expect(settings.map { "\($0.name.value)=\($0.value.value)" } == ["coordination_service=consul"])
    }

    @Test func `legacy load, log, metrics and encryption settings are applied`() throws {
        let watch = try Self.used("high throughput").watch
        #expect(watch.load?.loads.map(\.above) == [70, 85, 90])
        #expect(watch.load?.unless?.query.contains("underminisr") == true)
        #expect(watch.timeout == Milliseconds(3_100))
        #expect(try Self.used("local development").logging.file == "/etc/selfheal/logs/here.log")
        #expect(try Self.used("installed template").logging.limitBytes == 100 << 20)
        let example = try #require(Self.examples.first { $0.name == "inside a ConfigMap" })
        let listener = Self.load(example, isCompleted: false).result.partial?.http
        #expect(listener?.address == "0.0.0.0" && listener?.port == 8_080)
        #expect(try Self.used("staging").inventory.kafka?.encryption != nil)
    }

    @Test(arguments: [
        (583, "security: { ❶encryption❶: { enabled: true } }"),
        (583, "recovery: { conservative_recovery: { sequential_recovery: ❶false❶ } }"),
        (583, "recovery: { zookeeper: { quorum_loss_detection: false, ❶emergency_procedures❶: [backup_zk_data] } }"),
        (
            583,
            "recovery: { ❶cascade_failure_detection❶: { enabled: false } }\nwatch: { runbooks: [cascade_failure.yaml] }"
        ),
        (584, "recovery: { actions: [❶ansible❶] }"), (584, "security: { ❶sasl❶: { enabled: true } }"),
        (584, "recovery: { ❶load_sensitive_recovery❶: { load_threshold: 80 } }"),
    ])
    func `a setting that cannot be honoured is refused at its position`(code: Int, text: String) {
        let loaded = Loaded(Self.cluster + text)
        #expect(loaded.diagnostics.map { Int($0.code.number) } == [code])
        #expect(loaded.diagnostics.first?.span == loaded.source["❶"])
    }

    @Test func `the effective configuration shows values derived from legacy keys`() throws {
        let loaded = Loaded(Self.cluster + "watch: { cooldown: 1s }\nrecovery: { initial_delay_seconds: 900 }").result
        let shown = try #require(EffectiveConfiguration(loaded, withDefaults: true)).yaml
        #expect(shown.contains(/cooldown: "?15m"? +# from recovery.initial_delay_seconds/), "\(shown)")
    }

    @Test func `a refused legacy key names its replacement`() throws {
        // The last two sections are supported, so their help names the key that is missing.
        let advice = [
            "plugins": ["add its checks"], "high availability": ["postgres", "endpoints"],
            "disaster recovery": ["storage", "standby"],
        ]
        for (name, words) in advice {
            let example = try #require(Self.examples.first { $0.name == name })
            let helps = Self.load(example).diagnostics.map { $0.help ?? "" }
            #expect(helps.allSatisfy { help in words.contains { help.contains($0) } }, "\(name): \(helps)")
            #expect(words.allSatisfy { word in helps.contains { $0.contains(word) } }, "\(name): \(helps)")
        }
    }
}
