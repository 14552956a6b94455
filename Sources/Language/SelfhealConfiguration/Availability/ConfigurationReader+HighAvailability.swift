// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `store.postgres` and `high_availability`.
extension ConfigurationReader {
    func sharedStore(_ root: inout MappingReader) -> Secret<String>? {
        var url: Spanned<String>?
        root.section("store") { store, _ in url = store.text("postgres") }
        guard let url else {
            return nil
        }
        if !url.value.hasPrefix("postgres://"), !url.value.hasPrefix("postgresql://") {
            let help = "write postgres://USER@HOST[:PORT][,HOST…]/DATABASE"
            self.sink.report(.badEndpoint("the store's URL is not valid", at: url.span, help: help))
        } else {
            self.checkVerification(ofStore: url)
        }
        return Secret(url.value)
    }

    /// Reads a section unless it has `enabled: false`, beside which earlier versions accepted any keys.
    func enabledSection(
        _ name: String,
        _ reader: inout MappingReader,
        _ body: (inout MappingReader, _ key: Spanned<String>) -> Void
    ) {
        guard reader.pair(name)?.value["enabled"]?.scalar?.text != "false" else {
            return
        }
        reader.section(name) { section, key in
            if section.flag("enabled") { body(&section, key) }
        }
    }

    func highAvailability(_ root: inout MappingReader, _ site: SelfhealConfiguration) -> HighAvailabilitySettings {
        var settings = HighAvailabilitySettings()
        // A section 'http' with errors has been reported.
        let hasListener = site.http != nil || root.keySpan("http") != nil
        self.enabledSection("high_availability", &root) { section, key in
            settings.isEnabled = true
            if site.storePostgres == nil {
                let help = "add 'store: { postgres: URL }', which all instances share"
                self.additions.add("store.postgres", #""${POSTGRES_URL}""#)
                self.sink.report(.lacking("'store.postgres'", for: key, help: help))
            }
            settings.lease = self.span("lease", &section)?.value ?? settings.lease
            section.section("cluster") { cluster, key in
                settings.nodes = self.instances(&cluster)
                if !hasListener {
                    let help = "add 'http: { listen: ADDRESS:PORT }', on which the instances reach each other"
                    self.additions.add(
                        "http.listen",
                        "0.0.0.0:\(settings.nodes.first?.port ?? 9_480)",
                        comment: "each daemon also needs its id in SELFHEAL_INSTANCE"
                    )
                    self.sink.report(.lacking("a listener", for: key, help: help))
                }
            }
            if let instance = section.text("instance").flatMap({ self.name($0, "instance") }) {
                settings.instance = instance.value
                if !settings.nodes.isEmpty, !settings.nodes.contains(where: { $0.id == instance.value }) {
                    section.refuse(instance, for: "instance", known: settings.nodes.map(\.id))
                }
            }
            section.section("coordination") { coordination, _ in settings.etcdEndpoints = self.etcd(coordination) }
            self.probeSharing(&section, &settings)
        }
        return settings
    }

    private func instances(_ cluster: inout MappingReader) -> [HighAvailabilitySettings.Node] {
        var ids: [String: SourceSpan] = [:]
        return (cluster.elements("nodes", "a list of instances") ?? []).compactMap { node in
            guard var reader = MappingReader(node, what: "an instance", keys: .instance, sink: self.sink) else {
                return nil
            }
            defer { reader.finish() }
            let id = reader.requiredText("id").flatMap { self.name($0, "instance") }
            let host = reader.requiredText("host")
            let port = reader.require("port") == nil ? nil : reader.int("port")
            let (weight, isStandby) = (reader.int("weight")?.value ?? 100, reader.flag("standby"))
            guard let id, let host, let port else {
                return nil
            }
            if let first = ids.updateValue(id.span, forKey: id.value) {
                self.sink.report(.duplicateNode(id.value, at: id.span, first: first))
            }
            if !Characters.isName(host.value), IPAddress(host.value) == nil {
                self.sink.report(.badConfiguredName(host.value, what: "host", at: host.span))
            }
            return .init(id: id.value, host: host.value, port: port.value, weight: weight, isStandby: isStandby)
        }
    }

    private func etcd(_ coordination: MappingReader) -> [String] {
        let backend = self.choice("backend", of: ["postgres", "etcd"], coordination)
        let endpoints = coordination.texts("endpoints") ?? []
        guard let backend, backend.value == "etcd" else {
            if let first = endpoints.first {
                let key = Spanned("endpoints", at: first.span)
                self.sink.report(.lacking("'backend: etcd'", for: key, help: "add it, or remove the endpoints"))
            }
            return []
        }
        if endpoints.isEmpty {
            self.sink.report(.lacking("'endpoints'", for: backend, help: "add 'endpoints: [HOST:2379]'"))
        }
        return endpoints.map { endpoint in
            let url = endpoint.value.contains("://") ? endpoint.value : "http://\(endpoint.value)"
            if WebURL(url)?.hasUserInfo != false || url.contains(where: "?# ".contains) {
                let help = "write HOST:PORT or http(s)://HOST:PORT, and put credentials under the top-level 'endpoints'"
                self.sink.report(.badEndpoint("the address of etcd is not valid", at: endpoint.span, help: help))
            }
            return url.hasSuffix("/") ? String(url.dropLast()) : url
        }
    }

    private func probeSharing(_ section: inout MappingReader, _ settings: inout HighAvailabilitySettings) {
        section.section("load_balancing") { balancing, _ in
            let strategy = self.choice("strategy", of: ["weighted_round_robin", "round_robin"], balancing)
            settings.usesWeights = strategy?.value != "round_robin"
            settings.healthCheckInterval = balancing.seconds("health_check_interval") ?? settings.healthCheckInterval
            settings.failureThreshold = balancing.int("failure_threshold")?.value ?? settings.failureThreshold
        }
        section.section("data_distribution") { distribution, _ in
            _ = self.choice("partition_strategy", of: ["consistent_hashing"], distribution)
            settings.replicationFactor = distribution.int("replication_factor")?.value ?? settings.replicationFactor
            settings.syncInterval = distribution.seconds("sync_interval") ?? settings.syncInterval
        }
    }

    /// Reads one of the known words, and reports any other.
    func choice(_ key: String, of known: [String], _ reader: MappingReader) -> Spanned<String>? {
        guard let word = reader.text(key) else {
            return nil
        }
        guard known.contains(word.value) else {
            reader.refuse(word, for: key, known: known)
            return nil
        }
        return word
    }
}

extension MappingReader {
    /// Reads a number of seconds.
    func seconds(_ key: String) -> Milliseconds? {
        self.int(key).map { .seconds(Int64($0.value)) }
    }

    /// Reads a number of minutes.
    func minutes(_ key: String) -> Milliseconds? {
        self.int(key).map { .minutes(Int64($0.value)) }
    }
}
