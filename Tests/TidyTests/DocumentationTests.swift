// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// Checks that the examples in the documentation work as written.
@Suite struct DocumentationTests {
    /// A documented runbook and its location.
    struct ShownRunbook: Sendable, CustomTestStringConvertible {
        let path: String
        let text: String

        var testDescription: String { self.path }
    }

    @Test(arguments: try ShownRunbook.all())
    func `every runbook in the documentation compiles without diagnostics`(runbook: ShownRunbook) {
        let checked = CheckedRunbook(path: runbook.path, text: runbook.text, loader: runbook.loader)
        let complaints = DiagnosticRenderer(files: [checked.file]).render(checked.diagnostics)
        #expect(checked.diagnostics.isEmpty, "\(complaints)")
        #expect(checked.plan != nil)
    }

    @Test(arguments: [
        "probe", "wait", "run", "request", "approve", "confirm", "notify", "choose", "parallel", "for_each", "call",
        "set", "pause", "finish", "file",
    ])
    func `each verb has a page with an example of it`(verb: String) throws {
        let page = try Checkout.text(of: "docs/language/\(verb).md")
        let isShown = try ShownRunbook.blocks(of: page, in: verb).contains {
            $0.text.contains(try Regex("\n +(- )?\(verb):"))
        }
        #expect(isShown)
    }
}

extension DocumentationTests.ShownRunbook {
    /// A loader that finds runbooks on the same page by name, and runbooks in files.
    var loader: RunbookLoader {
        RunbookLoader { [path = self.path] called in
            let name = called.split(separator: "/").last.map { $0.replacing(".yaml", with: "") } ?? ""
            if path.hasSuffix(".md"), let page = try? Checkout.text(of: path),
                let block = Self.blocks(of: page, in: path).first(where: { $0.text.contains("\nrunbook: \(name)\n") })
            {
                return SourceFile(path: called, text: block.text)
            }
            let file = called.hasPrefix("builtin:") ? "runbooks/\(name.dropFirst("builtin:".count)).yaml" : called
            return (try? Checkout.text(of: file)).map { SourceFile(path: called, text: $0) }
        }
    }

    /// Returns the runbooks in documentation pages and in separate files.
    static func all() throws -> [Self] {
        let blocks = try Checkout.pages().flatMap { self.blocks(of: try Checkout.text(of: $0), in: $0) }
        let files = try Checkout.files(in: "examples", ending: ".yaml").map {
            Self(path: $0, text: try Checkout.text(of: $0))
        }
        return blocks + files.filter { $0.text.contains(/(?m)^runbook:/) }
    }

    /// Returns the fenced YAML blocks that start with `runbook:`, with the page's line numbers.
    static func blocks(of page: String, in path: String) -> [Self] {
        var blocks: [Self] = []
        var block: [Substring]?
        for (number, line) in page.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            if let lines = block, line == "```" {
                if lines.first(where: { !$0.isEmpty })?.hasPrefix("runbook:") ?? false {
                    blocks.append(Self(path: path, text: lines.joined(separator: "\n") + "\n"))
                }
                block = nil
            } else if block != nil {
                block?.append(line)
            } else if line == "```yaml" {
                block = [Substring](repeating: "", count: number + 1)
            }
        }
        return blocks
    }
}

/// The user-facing files of this repository.
private enum Checkout {
    private static let root = URL(fileURLWithPath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    static func text(of path: String) throws -> String {
        try String(contentsOf: self.root.appending(path: path), encoding: .utf8)
    }

    static func files(in directory: String, ending: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: self.root.appending(path: directory).path)
            .filter { $0.hasSuffix(ending) }.sorted().map { directory.isEmpty ? $0 : "\(directory)/\($0)" }
    }

    /// Returns every page except the diagnostic pages, whose runbooks are wrong on purpose.
    static func pages() throws -> [String] {
        let directories = try self.files(in: "docs", ending: "").filter {
            !$0.contains(".") && $0 != "docs/diagnostics"
        }
        return try (["", "docs"] + directories).flatMap { try self.files(in: $0, ending: ".md") }
    }
}
