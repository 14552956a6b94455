// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension Project {
    static let key = String(repeating: "a1", count: 32)

    /// Creates a project with a key, whose configuration has these lines under `disaster_recovery.backup`.
    static func withBackups(_ settings: String, more: String = "") throws -> Project {
        try Project([
            "key": self.key,
            "selfheal.yaml": """
            cluster: { name: test, nodes: [{ name: web1, host: 127.0.0.1 }] }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            watch: { channels: [oncall], manual: [note.yaml] }
            disaster_recovery: { backup: { \(settings) } }
            \(more)
            """,
            "note.yaml": "{ runbook: note, steps: [{ id: inner, call: { runbook: inner } }] }",
            "inner.yaml":
                "{ runbook: inner, steps: [{ id: say, run: { local: true, command: [echo], effect: reads } }] }",
        ])
    }

    /// Runs a command that must succeed, and returns its output without the last line break.
    @discardableResult
    func output(_ words: String..., environment: [String: String] = [:]) async throws -> String {
        let outcome = try await Selfheal.run(self.arguments(words), environment: environment)
        try #require(outcome.status == 0, "\(words): \(outcome)")
        return outcome.output.trimmingCharacters(in: .newlines)
    }

    func path(_ name: String) -> String {
        "\(self.directory)/\(name)"
    }

    func data(_ name: String) -> Data? {
        FileManager.default.contents(atPath: self.path(name))
    }

    func names(in name: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: self.path(name))) ?? []).sorted()
    }
}
