// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProjectFiles
import Testing

/// A runbook, or a fragment of one, from a page of the manual or from `examples/`.
struct ManualExample: Sendable, CustomTestStringConvertible {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..").standardized

    /// The top-level keys that distinguish a fragment of a runbook from a configuration, a scenario or a test.
    private static let runbookKeys = [
        "steps", "targets", "parameters", "triggers", "define", "locks", "assume", "properties", "on_failure",
        "finally",
        "outputs", "report_to", "autonomy",
    ]

    /// The definitions that a fragment may take for granted.
    private static let surroundings = [
        "targets": "{ ensemble: { role: zookeeper }, brokers: { role: kafka_broker }, servers: { role: web } }",
        "parameters":
            "{ host: { type: node, default: web1 }, primary: { type: string, default: east }, secondary: { type: string, default: west } }",
        "settings": "{ search: { type: string, default: 'http://search:9200' } }",
        "steps": "[{ id: done, finish: { outcome: succeeded } }]",
    ]

    /// The steps that the fragments of a page refer to.
    private static let earlierSteps = [
        "docs/language/file.md": "- { id: config, file: { targets: brokers, path: /etc/proxy.conf, content: text } }\n",
        "docs/write-runbooks/verify.md": "- set: { node: 'brokers[0]' }\n",
    ]

    /// The parameters of the runbooks that the pages of diagnostics call and do not show.
    private static let calledParameters = [
        "restart_one": "{ broker: { type: string }, rest: { type: duration, default: 5s } }", "restart_brokers": "{}",
        "with_secret": "{ token: { type: secret } }",
    ]

    let path: String
    let text: String
    /// The examples of the same page, which it may call.
    let neighbours: [String]

    var testDescription: String { "\(self.path): \(self.text.prefix { $0 != "\n" })" }
    var isWhole: Bool { self.has("runbook") }
    private var isSteps: Bool {
        self.text.split(separator: "\n").first { !$0.hasPrefix("#") }?.hasPrefix("- ") ?? false
    }

    private func has(_ key: String) -> Bool {
        "\n\(self.text)".contains("\n\(key):")
    }

    static func text(of path: String) throws -> String {
        try String(contentsOf: self.root.appending(path: path), encoding: .utf8)
    }

    static func all() throws -> [Self] {
        let paths = try ["docs", "examples"].flatMap { directory in
            try FileManager.default.subpathsOfDirectory(atPath: self.root.appending(path: directory).path).map {
                "\(directory)/\($0)"
            }
        }
        let blocks = try (["README.md"] + paths.sorted()).flatMap { path -> [Self] in
            let texts = try self.examples(in: path)
            return texts.map { Self(path: path, text: $0, neighbours: texts) }
        }
        return blocks.filter { block in
            block.isSteps || self.runbookKeys.contains { block.has($0) } && !block.has("scenario")
        }
    }

    private static func examples(in path: String) throws -> [String] {
        guard path.hasSuffix(".md") else {
            return path.hasSuffix(".yaml") ? [try self.text(of: path)] : []
        }
        var page = try self.text(of: path)
        if let code = path.firstMatch(of: /diagnostics\/RB(\d+)/).flatMap({ Int($0.1) }) {
            // Only these codes concern runbooks, and the example before the fix is wrong on purpose.
            page = (100..<500).contains(code) ? page.components(separatedBy: "\n## The fix\n")[1] : ""
        }
        return page.components(separatedBy: "```yaml\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    }

    /// Compiles the example, completed to a whole runbook.
    func load() -> RunbookFile {
        RunbookFile.load(self.path) { path in
            let name = URL(filePath: path).deletingPathExtension().lastPathComponent
            let called =
                self.neighbours.first { $0.hasPrefix("runbook: \(name)\n") }
                ?? Self.calledParameters[name].map { "runbook: \(name)\nparameters: \($0)\nsteps: [{ pause: 1s }]\n" }
            let text = path == self.path ? self.completed : called ?? (try? Self.text(of: path))
            return text.map { .success(Array($0.utf8)) } ?? TextFile.read(path)
        }
    }

    private var completed: String {
        guard !self.isWhole else {
            return self.text
        }
        let steps =
            "steps:\n\(Self.earlierSteps[self.path] ?? "")\(self.text)- { id: done, finish: { outcome: succeeded } }\n"
        let missing = Self.surroundings.filter { !self.has($0.key) && !($0.key == "steps" && self.isSteps) }
        return "runbook: example\n" + missing.map { "\($0): \($1)\n" }.sorted().joined()
            + (self.isSteps ? steps : self.text)
    }
}
