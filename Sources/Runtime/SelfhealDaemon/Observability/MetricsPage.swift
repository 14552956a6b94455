// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A page of Prometheus' text format.
struct MetricsPage {
    /// The cluster of each node, which is added to the labels of the node's samples.
    private let clusters: [String: String]
    private(set) var text = ""

    init(clusters: [String: String]) {
        self.clusters = clusters
    }

    mutating func begin(_ name: String, _ type: String, _ help: String) {
        self.text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
    }

    mutating func sample(_ name: String, _ labels: [(String, String)], _ value: Double) {
        self.text += name
        if !labels.isEmpty {
            self.text += "{"
            for (index, label) in labels.enumerated() {
                self.text += "\(index == 0 ? "" : ",")\(label.0)=\"\(Self.escaped(label.1))\""
            }
            if labels[0].0 == "node_id", let cluster = self.clusters[labels[0].1] {
                self.text += ",cluster=\"\(Self.escaped(cluster))\""
            }
            self.text += "}"
        }
        self.text += " \(Self.number(value))\n"
    }

    mutating func one(_ name: String, _ type: String, _ help: String, _ value: Double) {
        self.begin(name, type, help)
        self.sample(name, [], value)
    }

    static func number(_ value: Double) -> String {
        value == value.rounded() && abs(value) < 1e15 ? "\(Int64(value))" : "\(value)"
    }

    private static func escaped(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 == 92 || $0 == 34 || $0 == 10 }) else {
            return text
        }
        return text.reduce(into: "") { result, character in
            switch character {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.append(character)
            }
        }
    }
}
