// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookCompiler
import RunbookSource
import Testing

/// Checks six runbooks that were written from public procedures, as they are and with a planted mistake.
@Suite struct PortedProcedureTests {
    private static func text(of name: String) throws -> String {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../Fixtures/ports/\(name).yaml"
        )
        return try String(contentsOf: file.standardizedFileURL, encoding: .utf8)
    }

    private static func codes(_ text: String) -> [UInt16] {
        CheckedRunbook(path: "port.yaml", text: text).diagnostics.map(\.code.number)
    }

    /// Returns the text from one mark up to another.
    private static func part(of text: String, from start: String, to end: String) throws -> String {
        let first = try #require(text.firstRange(of: start))
        let last = try #require(text.firstRange(of: end))
        return String(text[first.lowerBound..<last.lowerBound])
    }

    @Test(arguments: ["cert_rotate", "disk_cleanup", "es_watermark", "pg_locks", "pg_switchover", "web_rollout"])
    func `a correct procedure needs no waiver`(name: String) throws {
        #expect(Self.codes(try Self.text(of: name)) == [])
    }

    private static let edits: [(String, String, String, UInt16)] = [
        ("disk_cleanup", "-delete], effect: changes", "-delete], effect: reads", 402),
        ("web_rollout", "state drain\" |", "state drain |", 485),
        ("pg_locks", "effect: changes", "effect: reads", 402),
        ("cert_rotate", "become: root, command: [install", "command: [install", 489),
        ("pg_locks", "become: postgres, effect: changes", "effect: changes", 489),
        ("web_rollout", "$SERVER state drain", "$SEVRER state drain", 490),
        ("es_watermark", "null}}", "null}", 491), ("web_rollout", "state ready", "state drain", 492),
        ("es_watermark", "null}}", #""97%"}}"#, 492), ("pg_switchover", "do: start", "do: stop", 492),
        ("disk_cleanup", "used < parameters.limit", "used > parameters.limit", 493),
        ("es_watermark", "< 90", ">= 90", 493), ("disk_cleanup", "expect: result.open", "expect: '!result.open'", 493),
    ]

    @Test(arguments: edits) func `a mistake is reported`(name: String, old: String, new: String, code: UInt16) throws {
        #expect(Self.codes(try Self.text(of: name).replacing(old, with: new, maxReplacements: 1)).contains(code))
    }

    @Test func `a drain without its cleanup is reported`() throws {
        let text = try Self.text(of: "web_rollout")
        let cleanup = try Self.part(of: text, from: "        cleanup:", to: "      - id: idle")
        #expect(Self.codes(text.replacing(cleanup, with: "")) == [487])
    }

    @Test func `a test of the configuration after the reload is reported`() throws {
        let text = try Self.text(of: "cert_rotate")
        let test = try Self.part(of: text, from: "      - id: config_test", to: "      - id: reload")
        let reload = try Self.part(of: text, from: "      - id: reload", to: "on_failure")
        #expect(Self.codes(text.replacing(test + reload, with: reload + test)).contains(494))
    }

    @Test func `an approval after the stop is reported`() throws {
        let text = try Self.text(of: "pg_switchover")
        let ask = try Self.part(of: text, from: "  - id: ask", to: "  - id: fence")
        let stop = try Self.part(of: text, from: "  - id: fence", to: "  - id: replayed")
        #expect(Self.codes(text.replacing(ask + stop, with: stop + ask)).contains(488))
    }
}
