// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct AvailabilityTests {
    private static let shared = """
        store: { postgres: "postgres://selfheal@db1,db2/selfheal" }
        http: { listen: "127.0.0.1:8080" }
        notifications: { channels: { oncall: { kind: console } } }

        """

    @Test func `every key of both sections is read`() throws {
        let text = """
            high_availability:
              enabled: true
              lease: 15s
              cluster:
                nodes:
                  - { id: a, host: a.example.com, port: 8080 }
                  - { id: b, host: "::1", port: 8081, weight: 50, standby: true }
              load_balancing: { strategy: round_robin, health_check_interval: 30, failure_threshold: 4 }
              coordination: { backend: etcd, endpoints: ["etcd-1:2379", "https://etcd-2:2379/"] }
              data_distribution: { partition_strategy: consistent_hashing, replication_factor: 3, sync_interval: 90 }
            disaster_recovery:
              backup:
                schedule: "0 3 * * *"
                retention_days: 7
                storage: { type: s3, bucket: backups, encryption: true, key_file: /etc/backup.key }
              failover:
                detection: { health_check_failures: 6, consecutive_failures: 2, timeout_seconds: 100 }
                automation: { auto_failover: true, notification_channels: [oncall] }
                recovery: { auto_recovery: false, recovery_delay_minutes: 1, validation_timeout_minutes: 2 }

            """
        let loaded = Loaded.withCluster(Self.shared + text, environment: ["SELFHEAL_INSTANCE": "b"])
        #expect(loaded.found == [])
        let site = try #require(loaded.configuration)
        let (instances, takeover) = (site.highAvailability, site.takeover)
        #expect(instances.instance == "b" && instances.lease == .seconds(15) && !instances.usesWeights)
        #expect(instances.nodes.map(\.weight) == [100, 50] && instances.nodes.map(\.isStandby) == [false, true])
        #expect(instances.healthCheckInterval == .seconds(30) && instances.failureThreshold == 4)
        #expect(instances.etcdEndpoints == ["http://etcd-1:2379", "https://etcd-2:2379"])
        #expect(instances.replicationFactor == 3 && instances.syncInterval == .seconds(90))
        #expect(site.backup.schedule != nil && site.backup.retentionDays == 7)
        #expect(site.backup.keyFile == "/etc/backup.key")
        #expect(takeover.failedChecks == 6 && takeover.consecutiveFailures == 2 && takeover.timeout == .seconds(100))
        #expect(takeover.isAutomatic && takeover.channels == ["oncall"] && !takeover.resumesAutomatically)
        #expect(takeover.recoveryDelay == .minutes(1) && takeover.validationTimeout == .minutes(2))
    }

    @Test(arguments: [
        ("high_availability: { enabled: true }", "'store.postgres'"),
        ("disaster_recovery: { backup: { storage: { type: s3, bucket: b, encryption: true } } }", "'key_file'"),
        ("disaster_recovery: { backup: { storage: { type: s3, encryption: false } } }", "'bucket'"),
        ("disaster_recovery: { backup: { storage: { type: s3, bucket: 's3://b', encryption: false } } }", "is a URL"),
        ("store: { postgres: db.example.com }", "URL"),
    ])
    func `a missing or invalid value is refused by name`(text: String, name: String) {
        let loaded = Loaded.withCluster(text + "\n")
        #expect(loaded.configuration == nil)
        #expect(loaded.diagnostics.map { $0.message.contains(name) } == [true])
    }

    @Test func `without the database's password the directory is known, and the store is not SQLite`() {
        let loaded = Loaded.withCluster("store: { folder: /srv/heal, postgres: \"postgres://u:${UNSET}@db/heal\" }\n")
        #expect(loaded.configuration == nil)
        #expect(
            loaded.result.partial?.storeDirectory == "/srv/heal" && loaded.result.partial?.storePostgres?.reveal() == ""
        )
    }

    @Test func `a disabled section may hold any keys, as in earlier versions`() {
        let text = "high_availability: { enabled: false, peers: 3 }\ndisaster_recovery: { enabled: false, site: b }\n"
        #expect(Loaded.withCluster(text).configuration?.highAvailability.isEnabled == false)
    }
}
