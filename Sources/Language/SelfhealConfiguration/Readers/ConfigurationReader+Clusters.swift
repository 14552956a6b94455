// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// One entry of `clusters`.
private struct ClusterEntry {
    let label: NamedCluster
    let key: SourceSpan
    /// `nil` if the entry lists no nodes, and is only a label.
    var inventory: Inventory?
}

/// Reads `cluster` and `clusters`.
extension ConfigurationReader {
    /// The name of the default cluster in a file without `cluster`.
    private static let implicitName = "default"

    /// Returns the default cluster and then the others by name, or `nil` if the default cluster cannot be read.
    func clusters(_ root: inout MappingReader, missing help: String) -> [Inventory]? {
        let access = root.take("ssh").flatMap(self.defaultAccess) ?? DefaultAccess()
        let pairs = root.named("clusters", "a mapping of names to clusters") ?? []
        let isOptional = root.pair("cluster") == nil && root.pair("clusters") != nil
        let main =
            isOptional
            ? Inventory(clusterName: Self.implicitName, clusterID: "", nodes: [], services: [])
            : root.require("cluster", because: help).flatMap { self.cluster($0, access) }
        let entries = pairs.compactMap { self.entry($0.name, $0.value, access) }
        let services = root.named("services", "a mapping of services to commands")?.compactMap(self.service) ?? []
        let kafka = root.take("kafka").flatMap(self.kafka)
        let hasPods = ([main] + entries.map(\.inventory)).contains { $0?.nodes.contains { $0.pod != nil } ?? false }
        let kubernetes = root.take("kubernetes").flatMap(self.kubernetes) ?? (hasPods ? .inCluster : nil)
        let endpoints = self.endpoints(&root)
        let jmx = root.take("jmx").flatMap(self.jmx)
        guard let main else {
            return nil
        }
        self.checkNames(of: entries, beside: main)
        let others = entries.compactMap(\.inventory).sorted { $0.clusterName < $1.clusterName }
        return ([main] + others).map { cluster in
            var cluster = cluster
            cluster.services = services
            // `nil` without entries, so that such bindings keep their digests.
            cluster.clusters = entries.isEmpty ? nil : entries.map(\.label).sorted { $0.key < $1.key }
            cluster.kafka = cluster.kafka ?? kafka
            cluster.kubernetes = kubernetes
            cluster.endpoints = endpoints
            cluster.jmx = jmx
            return cluster
        }
    }

    private static func listsNodes(_ entry: YAMLNode) -> Bool {
        NodeList.all.contains { entry[$0.key] != nil }
    }

    private func entry(_ key: Spanned<String>, _ node: YAMLNode, _ defaults: DefaultAccess) -> ClusterEntry? {
        let what = "cluster '\(key.value)'"
        let help = "write \(key.value): { id: THE_CLUSTERS_ID }"
        guard self.name(key, "cluster") != nil,
            var reader = MappingReader(node, what: what, keys: .otherCluster, sink: self.sink, help: help)
        else {
            return nil
        }
        let label = NamedCluster(
            key: key.value,
            name: reader.text("name").flatMap { self.name($0, "cluster") }?.value ?? key.value,
            id: reader.text("id")?.value ?? "",
            datacenter: reader.text("datacenter")?.value ?? ""
        )
        guard Self.listsNodes(node) else {
            for pair in reader.claim(
                ["zookeeper_chroot", "zookeeper_tls", "kafka", "ssh", "services"] + Self.clusterValueKeys
            ) {
                let remedy = "list the cluster's nodes, such as 'kafka_brokers: […]', or remove this key"
                self.sink.report(
                    .lacking("nodes in \(what)", for: Spanned(pair.key.text, at: pair.key.span), help: remedy)
                )
            }
            reader.finish()
            return ClusterEntry(label: label, key: key.span)
        }
        let access = reader.take("ssh").flatMap(self.defaultAccess) ?? defaults
        let services = reader.named("services", "a mapping of services to commands")?.compactMap(self.service) ?? []
        let kafka = reader.take("kafka").flatMap(self.kafka)
        var inventory = self.cluster(named: label.name, node, &reader, access)
        inventory.home = label.name
        inventory.kafka = kafka
        inventory.nodes = inventory.nodes.map { node in
            var node = node
            node.cluster = label.name
            node.datacenter = node.datacenter.isEmpty ? label.datacenter : node.datacenter
            node.services += services.filter { service in !node.services.contains { $0.name == service.name } }
            return node
        }
        return ClusterEntry(label: label, key: key.span, inventory: inventory)
    }

    /// Reports a key or name that would stand for two clusters.
    ///
    /// Labels may repeat each other's names and that of the default cluster, because they have no state of their own.
    private func checkNames(of entries: [ClusterEntry], beside main: Inventory) {
        let full = entries.filter { $0.inventory != nil }
        var taken: Set<String> = [main.clusterName]
        for entry in full {
            for name in Set([entry.label.key, entry.label.name]).sorted() where !taken.insert(name).inserted {
                self.sink.report(.duplicateCluster(name, at: entry.key))
            }
        }
        for entry in entries where entry.inventory == nil && full.contains(where: { $0.label.name == entry.label.key })
        {
            self.sink.report(.duplicateCluster(entry.label.key, at: entry.key))
        }
    }

    /// Gives each cluster its own nodes from `all`, which has their monitors, and the sections that were read for all.
    func distribute(_ all: Inventory, over clusters: [Inventory]) -> [Inventory] {
        clusters.map { cluster in
            var cluster = cluster
            cluster.nodes = all.nodes.filter { $0.cluster == cluster.home }
            cluster.roles = all.roles
            cluster.vantage = all.vantage
            let outside = (all.vantage ?? []).compactMap { all[$0] }.filter { $0.cluster != cluster.home }
            cluster.outsideVantage = outside.isEmpty ? nil : outside
            return cluster
        }
    }
}
