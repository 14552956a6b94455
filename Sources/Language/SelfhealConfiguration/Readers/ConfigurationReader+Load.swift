// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// Combines `watch.load`, `monitoring.load_aware_thresholds` and `recovery.load_sensitive_recovery` into one load rule.
extension ConfigurationReader {
    /// The values of these sections, collected until all have been read.
    struct LoadSections {
        /// Whether `watch.load` is present, even if it is invalid.
        fileprivate var hasSource = false
        fileprivate var url: String?
        fileprivate var query: String?
        fileprivate var above: Spanned<Int>?
        fileprivate var unless: LoadRule.Reading?
        fileprivate var cpu: Int?
        fileprivate var memory: Int?
        /// The first section that requires `watch.load`.
        fileprivate var asker: Spanned<String>?
    }

    func load(_ watch: inout MappingReader, _ words: inout LoadSections) {
        words.hasSource = watch.keySpan("load") != nil
        watch.section("load") { load, _ in
            words.url = load.requiredText("url", because: "add the address of a Prometheus server")?.value
            words.query = load.text("query")?.value
            words.above = load.int("above")
            load.section("unless") { unless, _ in
                let query = unless.requiredText("query", because: "add a PromQL query that returns one number")
                _ = unless.require("above", because: "add the threshold")
                if let above = unless.int("above"), let query {
                    words.unless = LoadRule.Reading(query: query.value, above: above.value)
                }
            }
        }
    }

    func loadAwareThresholds(
        _ monitoring: inout MappingReader,
        _ settings: inout MonitorSettings,
        _ words: inout LoadSections
    ) {
        monitoring.section("load_aware_thresholds") { thresholds, key in
            words.cpu = thresholds.int("cpu_threshold")?.value
            words.memory = thresholds.int("memory_threshold")?.value
            words.asker = words.cpu == nil && words.memory == nil ? nil : key
            if let latency = thresholds.int("network_latency_ms") {
                settings.timeout = settings.timeout + Milliseconds(Int64(latency.value))
                if settings.timeout >= settings.every {
                    self.sink.report(
                        .timeoutExceedsInterval(settings.timeout, settings.every, at: latency.span, interval: nil)
                    )
                }
            }
        }
    }

    func loadSensitiveRecovery(_ recovery: inout MappingReader, _ words: inout LoadSections) {
        recovery.section("load_sensitive_recovery") { section, key in
            self.expect(
                "graceful_recovery",
                is: true,
                &section,
                because: "quorums and in-sync replicas are always protected"
            )
            let threshold = section.int("load_threshold")
            let partitions = section.int("partition_threshold")
            guard section.flag("check_cluster_load") else {
                return
            }
            if let threshold, let above = words.above {
                self.sink.report(.sameMeaning("load_threshold", "above", at: threshold.span, first: above.span))
            }
            words.asker = words.asker ?? key
            words.above = words.above ?? threshold
            let metric = partitions == nil ? "underminisrpartitioncount" : "underreplicatedpartitions"
            let query = "sum(kafka_server_replicamanager_\(metric))"
            words.unless = words.unless ?? LoadRule.Reading(query: query, above: partitions?.value ?? 0)
        }
    }

    /// Builds the load rule.
    ///
    /// Queries default to the node exporter metrics of the brokers' hosts.
    func loadRule(_ words: LoadSections, _ inventory: Inventory) -> LoadRule? {
        if let asker = words.asker, !words.hasSource {
            let remedy = "add 'watch: { load: { url: \"http://prometheus.example.com:9090\" } }'"
            self.additions.add("watch.load.url", "http://prometheus.example.com:9090")
            self.sink.report(.lacking("a source for the load", for: asker, help: remedy))
        }
        guard let url = words.url else {
            return nil
        }
        let brokers = inventory.nodes.filter { $0.has(.kafkaBroker) }
        let hosts = Set((brokers.isEmpty ? inventory.nodes : brokers).map(\.host)).sorted()
            // Prometheus writes an IPv6 address in brackets, which a regular expression must escape.
            .map { WebURL.isIPv6($0) ? #"\\["# + $0 + #"\\]"# : $0 }
        let ours = "instance=~\"(\(hosts.joined(separator: "|")))(:[0-9]+)?\""
        let cpu = "100 - 100 * avg by (instance) (rate(node_cpu_seconds_total{mode=\"idle\",\(ours)}[2m]))"
        let memory = "100 - 100 * node_memory_MemAvailable_bytes{\(ours)} / node_memory_MemTotal_bytes"
        let usual: Int = KeyTable.load.defaultValue(of: "above")
        let loads = [
            LoadRule.Reading(query: words.query ?? "avg(\(cpu))", above: words.above?.value ?? usual),
            words.cpu.map { LoadRule.Reading("the highest CPU usage of a host", query: "max(\(cpu))", above: $0) },
            words.memory.map {
                LoadRule.Reading("the highest memory usage of a host", query: "max(\(memory))", above: $0)
            },
        ]
        return LoadRule(url: url, loads: loads.compactMap { $0 }, unless: words.unless)
    }
}
