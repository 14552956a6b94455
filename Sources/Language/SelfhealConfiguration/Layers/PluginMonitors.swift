// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Translates the `plugins` section of other tools into monitors, before references are expanded.
struct PluginMonitors {
    /// The node that gets the Prometheus monitors.
    ///
    /// Their queries cover the cluster, so no broker is down if one fails.
    private static let prometheusNode = "prometheus_monitoring"

    let sink: DiagnosticSink

    func adding(to root: YAMLNode) -> YAMLNode {
        guard let section = root.pair("plugins") else {
            return root
        }
        // Earlier versions accepted any keys beside 'enabled: false'.
        guard section.value["enabled"]?.scalar?.text != "false",
            let reader = MappingReader(section.value, what: "'plugins'", keys: .plugins, sink: self.sink)
        else {
            return root
        }
        defer { reader.finish() }
        _ = reader.bool("enabled")
        var root = root
        var plugins: [(priority: Int, add: (YAMLNode) -> YAMLNode)] = []
        reader.section("monitoring_plugins") { all, _ in
            for name in all.table.names {
                all.section(name) { plugin, key in
                    let (isEnabled, priority) = (plugin.flag("enabled"), plugin.int("priority")?.value ?? 0)
                    guard isEnabled else {
                        return
                    }
                    if plugin.pair("config") == nil {
                        self.sink.report(
                            .lacking("'config'", for: key, help: "add its checks there, or set 'enabled: false'")
                        )
                    }
                    plugin.section("config") { config, _ in
                        let brokers = root["cluster"]?["kafka_brokers"]?.sequence ?? []
                        let isPrometheus = name == Self.prometheusNode
                        let monitors =
                            isPrometheus
                            ? self.queries(&config, brokers: brokers.count) : self.attributes(config, of: brokers)
                        plugins.append((priority, { self.add(monitors, asNode: isPrometheus, to: $0, for: key) }))
                    }
                }
            }
        }
        for plugin in plugins.sorted(by: { $0.priority < $1.priority }) {
            root = plugin.add(root)
        }
        return root
    }

    private func add(_ monitors: [YAMLNode], asNode: Bool, to root: YAMLNode, for key: Spanned<String>) -> YAMLNode {
        guard asNode else {
            let name = root["monitoring"]?["methods"] == nil ? "monitors" : "methods"
            let first = root["monitoring"]?[name] == nil ? [YAMLNode("socket", at: key.span)] : []
            return root.appending(first + monitors, at: ["monitoring", name], span: key.span)
        }
        let node = YAMLNode(
            ["name": .string(Self.prometheusNode), "host": "localhost", "roles": ["plugin"], "ssh": "none"],
            at: key.span
        )
        let monitored = node.appending(monitors, at: ["monitors"], span: key.span)
        return root.appending([monitored], at: ["cluster", "nodes"], span: key.span)
    }

    private func queries(_ config: inout MappingReader, brokers: Int) -> [YAMLNode] {
        let url = config.text("prometheus_url")?.value ?? ""
        let queries = config.named("custom_queries", "a mapping of names to queries") ?? []
        let thresholds = self.thresholds(
            "alert_thresholds",
            config,
            for: queries.map(\.name.value),
            endings: ["threshold"]
        )
        return queries.enumerated().map { index, query in
            let conditions = thresholds[index].map { threshold in
                // A health query has one series with the value 1 for each broker that is up.
                threshold.words.contains("health")
                    ? "([0.0] + result.values.map(v, v.value)).sum() >= \(threshold.value * Double(max(brokers, 1)))"
                    : "result.values.all(v, v.value <= \(threshold.value))"
            }
            let text = config.text(query.value, query.name.value)?.value ?? ""
            let monitor: JSON = [
                "name": .string(query.name.value), "prometheus": ["url": .string(url), "query": .string(text)],
                "healthy": .string(
                    conditions.isEmpty ? "size(result.values) >= 0" : conditions.joined(separator: " && ")
                ),
            ]
            return YAMLNode(monitor, at: query.name.span)
        }
    }

    private func attributes(_ config: MappingReader, of brokers: [YAMLNode]) -> [YAMLNode] {
        let hasJolokia = brokers.contains { $0["ports"]?["jolokia"] != nil }
        let port: JSON = hasJolokia ? "jolokia" : "jmx"
        let beans = config.texts("jmx_metrics") ?? []
        let names = beans.map { bean in
            let properties = bean.value.split { $0 == ":" || $0 == "," }
            return String(
                (properties.first { $0.hasPrefix("name=") } ?? properties.last ?? "").drop { $0 != "=" }.dropFirst()
            )
        }
        let thresholds = self.thresholds("thresholds", config, for: names, endings: ["min", "max"])
        return beans.enumerated().map { index, bean in
            let conditions = thresholds[index].map {
                "result.value \($0.words.last == "min" ? ">=" : "<=") \($0.value)"
            }
            let attribute: JSON = names[index].hasSuffix("PerSec") ? "OneMinuteRate" : "Value"
            let monitor: JSON = [
                "name": .string(names[index]), "roles": ["kafka_broker"], "optional": true,
                "jmx": ["port": port, "mbean": .string(bean.value), "attribute": attribute],
                "healthy": .string(conditions.isEmpty ? "result.text != ''" : conditions.joined(separator: " && ")),
            ]
            return YAMLNode(monitor, at: bean.span)
        }
    }

    /// Gives each threshold to the only check whose name has all of its words, as `MessagesInPerSec` has those of `messages_per_sec_min`.
    private func thresholds(
        _ key: String,
        _ config: MappingReader,
        for checks: [String],
        endings: [String]
    ) -> [[(words: [String], value: Double)]] {
        var thresholds = [[(words: [String], value: Double)]](repeating: [], count: checks.count)
        for (name, node) in config.named(key, "a mapping of names to numbers") ?? [] {
            let words = Self.words(of: name.value)
            let matches = checks.indices.filter { Set(Self.words(of: checks[$0])).isSuperset(of: words.dropLast()) }
            guard matches.count == 1, endings.contains(words.last ?? ""),
                let value = node.scalar.flatMap({ Double($0.text) }), value.isFinite
            else {
                let help =
                    "give it a number, and name it after one of \(checks.joined(separator: ", ")), ending in _\(endings.joined(separator: " or _"))"
                self.sink.report(.lacking("exactly one check of that name", for: name, help: help))
                continue
            }
            thresholds[matches[0]].append((words, value))
        }
        return thresholds
    }

    /// Splits a name in snake case or camel case into lowercase words.
    private static func words(of name: String) -> [String] {
        name.map { $0.isUppercase ? "_\($0.lowercased())" : String($0) }.joined().split(separator: "_").map(String.init)
    }
}

extension YAMLNode {
    fileprivate init(_ json: JSON, at span: SourceSpan) {
        func scalar(_ text: String, _ style: YAMLScalar.Style) -> YAMLScalar {
            YAMLScalar(text: text, style: style, span: span)
        }
        if let members = json.members {
            self.init(
                kind: .mapping(members.map { YAMLPair(key: scalar($0.name, .plain), value: Self($0.value, at: span)) }),
                span: span
            )
        } else if let elements = json.arrayValue {
            self.init(kind: .sequence(elements.map { Self($0, at: span) }), span: span)
        } else {
            self.init(
                kind: .scalar(json.stringValue.map { scalar($0, .doubleQuoted) } ?? scalar(json.text, .plain)),
                span: span
            )
        }
    }

    /// Appends to the list at a path, creating what is missing; a node of another kind is left for the reader to report.
    fileprivate func appending(_ elements: [YAMLNode], at path: [String], span: SourceSpan) -> YAMLNode {
        var node = self
        if path.isEmpty, let sequence = self.sequence {
            node.kind = .sequence(sequence + elements)
        } else if let key = path.first, var pairs = self.mapping {
            if self[key] == nil {
                let empty = YAMLNode(path.count == 1 ? [] : [:], at: span)
                pairs.append(YAMLPair(key: YAMLScalar(text: key, style: .plain, span: span), value: empty))
            }
            for index in pairs.indices where pairs[index].key.text == key {
                pairs[index].value = pairs[index].value.appending(elements, at: Array(path.dropFirst()), span: span)
            }
            node.kind = .mapping(pairs)
        }
        return node
    }
}

extension KeyTable {
    static let plugins = KeyTable(
        "plugins",
        [
            Key("enabled", .bool, default: true, "Whether the section applies."),
            Key("monitoring_plugins", .table(.monitoringPlugins), "The checks, by kind."),
        ]
    )

    private static let monitoringPlugins = KeyTable(
        "monitoring_plugins",
        [
            plugin(
                "prometheus_monitoring",
                "Queries that become the monitors of a node with this name.",
                [
                    Key("prometheus_url", .text, required: true, "The server's address."),
                    Key("custom_queries", .map(.text), required: true, "PromQL queries, by name."),
                    Key(
                        "alert_thresholds",
                        .map(.number),
                        "NAME_threshold is a query's maximum, or with 'health' the least share of brokers."
                    ),
                ]
            ),
            plugin(
                "custom_jmx_monitoring",
                "MBeans that become monitors of the brokers, which need a 'jmx_port' or a port 'jolokia'.",
                [
                    Key("jmx_metrics", .texts, required: true, "The names of the MBeans."),
                    Key(
                        "thresholds",
                        .map(.number),
                        "NAME_min and NAME_max limit an MBean's value or one-minute rate."
                    ),
                ]
            ),
        ]
    )

    private static func plugin(_ name: String, _ description: String, _ keys: [Key]) -> Key {
        let config = KeyTable("\(name)_config", keys)
        let table = KeyTable(
            name,
            [
                Key("enabled", .bool, default: true, "Whether the checks apply."),
                Key("priority", .int(0...1_000), "The order of the checks, lowest first. All of them run."),
                Key("config", .table(config), "The checks."),
            ]
        )
        return Key(name, .table(table), description)
    }
}
