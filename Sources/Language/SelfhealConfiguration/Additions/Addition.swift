// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookYAML

/// An entry that a configuration lacks, with an example of its value.
package struct Addition: Hashable, Sendable {
    let path: [String]
    /// YAML on one line.
    let value: String
    /// Whether the value is one more element of the list at the path.
    let isElement: Bool
    let comment: String?

    /// `path` has dots between its keys.
    package init(_ path: String, _ value: String, isElement: Bool = false, comment: String? = nil) {
        self.path = path.split(separator: ".").map(String.init)
        (self.value, self.isElement, self.comment) = (value, isElement, comment)
    }

    /// A cluster that is valid in every environment.
    static let cluster = (1...ConfigurationReader.brokersInProduction).map {
        Addition("cluster.kafka_brokers", "{ name: kafka\($0), host: kafka\($0).example.com }", isElement: true)
    }

    /// Returns a node's entry for a port that has a usual number, or for the next one that is not `taken`.
    static func entry(forPort name: String, avoiding taken: Set<Int> = []) -> (text: String, number: Int)? {
        let number = ["jmx": 9_999, "jolokia": 8_778][name].flatMap { ($0...).first { !taken.contains($0) } }
        return number.map { (name == "jmx" ? "jmx_port: \($0)" : "ports: { \(name): \($0) }", $0) }
    }

    /// Returns a channel of a kind; any other word gives a mail channel.
    package static func channel(_ name: String, kind: String = "smtp") -> Addition {
        let keys =
            switch kind {
            case "pagerduty": #"pagerduty, routing_key: "${PAGERDUTY_KEY}""#
            case "slack": #"slack, url: "${SLACK_WEBHOOK_URL}""#
            case "sms": #"sms, url: "${SMS_GATEWAY_URL}""#
            default: "smtp, host: smtp.example.com, port: 587, from: selfheal@example.com, to: [oncall@example.com]"
            }
        return Addition("notifications.channels.\(name)", "{ kind: \(keys) }")
    }

    /// Returns the entries that nodes of the default cluster lack, given each node's name and mapping.
    static func toNodes(
        in tree: YAMLNode?,
        lists: [String] = NodeList.all.map(\.key),
        comment: String? = nil,
        _ lacks: (String, YAMLNode) -> [String]?
    ) -> [Addition] {
        lists.flatMap { list in
            (tree?["cluster"]?[list]?.sequence ?? []).compactMap { node in
                let key = ["name", "node_id", "host"].first { node[$0] != nil }
                guard let key, let name = node[key]?.scalar?.text, let entries = lacks(name, node) else {
                    return nil
                }
                let value = "{ \(key): \(name.debugDescription), \(entries.joined(separator: ", ")) }"
                return Addition("cluster.\(list)", value, isElement: true, comment: comment)
            }
        }
    }

    /// Returns the value in a tree that this entry would replace, because layers do not merge it.
    func replaced(in tree: YAMLNode?) -> YAMLNode? {
        LayerMerge.isNamedList(self.path) ? nil : self.path.reduce(tree) { $0?[$1] }
    }
}

/// Collects the additions that would fix the errors of a ``ConfigurationReader``.
final class Additions {
    private(set) var all: [Addition] = []
    /// The entries that nodes lack, by the nodes' names.
    var ofNodes: [String: [String]] = [:]

    func add(_ addition: Addition) {
        if !self.all.contains(addition) {
            self.all.append(addition)
        }
    }

    func add(_ path: String, _ value: String, comment: String? = nil) {
        self.add(Addition(path, value, comment: comment))
    }
}
