// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// The sources of nodes that have been read.
final class DiscoveryRequests {
    var sources: [DiscoverySource] = []
    /// The number of nodes that were assumed for sources that were not asked.
    var assumedNodes = 0
}

/// Reads `discover`, and turns the discovered nodes into ordinary entries of their list.
extension ConfigurationReader {
    /// Returns one entry for each node that the entry's source has reported, or the entry itself if it has no source.
    func expandingDiscovery(_ entry: YAMLNode, of list: NodeList) -> [YAMLNode] {
        guard let pair = entry.pair("discover"), let pairs = entry.mapping,
            let template = MappingReader(entry, what: "a node", keys: .node, sink: self.sink),
            var reader = MappingReader(pair.value, what: "'discover'", keys: .discovery, sink: self.sink)
        else {
            return [entry]
        }
        defer { reader.finish() }
        for own in template.pairs(of: ["host", "name", "pod", "id"]) {
            self.sink.report(.sameMeaning(own.key.text, "discover", at: own.key.span, first: pair.key.span))
        }
        let (idLabel, idOffset) = (reader.text("id_label"), reader.int("id_offset")?.value ?? 0)
        var source = self.source(&reader)
        source?.votingRoles = Self.votingRoles(of: entry, in: list)
        let retired = reader.texts("retired") ?? []
        source?.retired = retired.map(\.value)
        self.discoveryRequests.sources += source.map { [$0] } ?? []
        var nodes = source.flatMap { self.sources.discovered[$0.name] } ?? []
        if let source, self.sources.assumesDiscovered {
            nodes = source.assumedNodes(after: self.discoveryRequests.assumedNodes, idLabel: idLabel?.value)
            self.discoveryRequests.assumedNodes += nodes.count
        }
        if nodes.isEmpty {
            template.finish()
            if let source, self.sources.requiresDiscovered {
                let help = "correct the source or the access to it; to run without these nodes, remove the entry"
                var diagnostic = Diagnostic.noNodes(at: pair.key.span, help: help)
                diagnostic.message = "no nodes are known from \(source.name)"
                self.sink.report(diagnostic)
            }
        }
        let shared = pairs.filter { !["discover", "labels"].contains($0.key.text) }
        return nodes.map { node in
            var values = ["name": node.name, "host": node.host]
            values["pod"] = node.pod?.description
            values["port"] = node.port.map(String.init)
            (values["rack"], values["datacenter"]) = (node.labels["rack"], node.labels["datacenter"])
            if let idLabel {
                values["id"] = node.number(inLabel: idLabel.value).map { String(Int($0) + idOffset) }
                if values["id"] == nil {
                    let remedy = "give it that label, or remove 'id_label'"
                    self.sink.report(.lacking("a number in that label of \(node.name)", for: idLabel, help: remedy))
                }
            }
            let span = pair.key.span
            let labels = Self.adding(node.labels, to: entry["labels"]?.mapping ?? [], at: span)
            let key = YAMLScalar(text: "labels", style: .plain, span: span)
            let all = shared + [YAMLPair(key: key, value: YAMLNode(kind: .mapping(labels), span: span))]
            return YAMLNode(
                kind: .mapping(Self.adding(values, to: all, numbers: ["port", "id"], at: span)),
                span: entry.span
            )
        }
    }

    private static func votingRoles(of entry: YAMLNode, in list: NodeList) -> [String] {
        guard entry["voter"]?.scalar?.text != "false" else {
            return []
        }
        let own = entry["roles"].map { $0.sequence ?? [$0] } ?? []
        let combined = entry["controller_port"] == nil ? nil : RoleTraits.kraftController
        return own.compactMap { $0.scalar?.text } + [list.role, combined].compactMap { $0?.name }
    }

    /// Adds the values whose keys the pairs lack.
    private static func adding(
        _ values: [String: String],
        to pairs: [YAMLPair],
        numbers: Set<String> = [],
        at span: SourceSpan
    ) -> [YAMLPair] {
        let missing = values.filter { value in !pairs.contains { $0.key.text == value.key } }.sorted { $0.key < $1.key }
        return pairs
            + missing.map { key, text in
                let value = YAMLScalar(text: text, style: numbers.contains(key) ? .plain : .doubleQuoted, span: span)
                let key = YAMLScalar(text: key, style: .doubleQuoted, span: span)
                return YAMLPair(key: key, value: YAMLNode(kind: .scalar(value), span: span))
            }
    }

    private func source(_ reader: inout MappingReader) -> DiscoverySource? {
        let interval = self.span("interval", &reader)?.value ?? reader.table.defaultValue(of: "interval")
        let keep = self.span("keep_missing", &reader)?.value ?? reader.table.defaultValue(of: "keep_missing")
        guard let (pair, second) = reader.choice(of: ["kubernetes", "consul", "file_sd"]) else {
            _ = reader.require("kubernetes", because: "name the source: 'kubernetes', 'consul' or 'file_sd'")
            return nil
        }
        if let second {
            self.sink.report(.sameMeaning(second.key.text, pair.key.text, at: second.key.span, first: pair.key.span))
        }
        var kind = reader.text("file_sd").map { DiscoverySource.Kind.file(path: self.directories.resolve($0)) }
        reader.section("consul") { consul, _ in
            kind = consul.text("service").map { .consul(service: $0.value, tag: consul.text("tag")?.value) }
        }
        reader.section("kubernetes") { pods, _ in
            let usesIP = pods.flag("use_ip")
            guard let namespace = pods.text("namespace"), let selector = pods.text("selector") else {
                return
            }
            guard KubernetesName.isValid(namespace.value) else {
                return self.sink.report(.badConfiguredName(namespace.value, what: "namespace", at: namespace.span))
            }
            kind = .kubernetes(namespace: namespace.value, selector: selector.value, usesIP: usesIP)
        }
        return kind.map { DiscoverySource(kind: $0, interval: interval, keepMissing: keep) }
    }
}

extension KeyTable {
    static let discovery = KeyTable(
        "discover",
        [
            Key("kubernetes", .table(.podDiscovery), "The pods that have some labels."),
            Key("consul", .table(.consulDiscovery), "The instances of a service in Consul's catalog, healthy or not."),
            Key("file_sd", .path, "A target file of Prometheus, in JSON or YAML."),
            Key(
                "id_label",
                .text,
                "The label that has each node's 'id'. A pod without apps.kubernetes.io/pod-index has the number that ends its name there."
            ),
            Key("id_offset", .int(0...1_000_000_000), default: 0, "A number that is added to the value of 'id_label'."),
            Key("interval", .duration(atLeast: .seconds(1)), default: "30s", "The time between the daemon's queries."),
            Key(
                "keep_missing",
                .duration(atLeast: .zero),
                default: "10m",
                "How long a node stays in the inventory after the source has stopped listing it. A voter stays until it is replaced or retired."
            ),
            Key(
                "retired",
                .texts,
                "The names of nodes, such as former voters, to drop once the source stops listing them."
            ),
        ],
        rules: [.exactlyOne(of: ["kubernetes", "consul", "file_sd"])]
    )

    private static let podDiscovery = KeyTable(
        "discover_kubernetes",
        [
            Key("namespace", .text, required: true, "The namespace of the pods."),
            Key("selector", .text, required: true, "Their labels, such as app=kafka."),
            Key("use_ip", .flag, default: false, "Whether a pod's IP address is its host even if it has a DNS name."),
        ]
    )

    private static let consulDiscovery = KeyTable(
        "discover_consul",
        [
            Key("service", .text, required: true, "The name of the service."),
            Key("tag", .text, "A tag that the instances must have."),
        ]
    )
}
