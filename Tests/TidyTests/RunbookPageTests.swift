// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML
import Testing

/// Tests that every shipped runbook has a page that documents its parameters, roles and services.
@Suite struct RunbookPageTests {
    static let names =
        (try? Repository.names(in: "runbooks"))?.filter {
            $0.hasSuffix(".yaml") && !$0.hasSuffix(".test.yaml")
        }.map { String($0.dropLast(".yaml".count)) } ?? []

    private static let parts = [
        "What it does", "Where it stops", "Approvals", "Parameters", "What it needs", "Background",
    ]

    @Test(arguments: names)
    func `every shipped runbook has a page with the required sections`(name: String) throws {
        let page = try Repository.file("docs/runbooks/\(name).md").text
        #expect(page.hasPrefix("# \(name)\n"))
        for part in Self.parts {
            #expect(page.contains("\n## \(part)\n"), "\(name) has no part '\(part)'")
        }
        let file = try Repository.file("runbooks/\(name).yaml")
        let document = YAMLDocument.parse(SourceFile(path: file.path, text: file.text), features: .runbook)
        let root = try #require(document.root)
        let (parsed, _) = RunbookParser.parse(root)
        let syntax = try #require(parsed)
        for parameter in syntax.parameters + syntax.settings {
            #expect(page.contains("`\(parameter.name.value)`"), "\(name): parameter \(parameter.name.value)")
        }
        let needs = try #require(page.split(separator: "## What it needs").last.map(String.init))
        for role in Set(syntax.selections.compactMap(\.role?.value)) {
            #expect(needs.contains(role), "\(name): role \(role)")
        }
        let index = try Repository.file("docs/runbooks/README.md").text
        #expect(index.contains("](\(name).md)"), "\(name) is not in the list")
    }

    @Test func `every runbook page belongs to a shipped runbook`() throws {
        #expect(!Self.names.isEmpty)
        for page in try Repository.names(in: "docs/runbooks") where page != "README.md" {
            #expect(Self.names.contains(String(page.dropLast(".md".count))), "\(page)")
        }
    }

    @Test func `every scenario that a page names exists`() throws {
        for page in try Repository.names(in: "docs/runbooks") {
            let text = try Repository.file("docs/runbooks/\(page)").text
            for part in text.split(separator: "--scenario ").dropFirst() {
                let path = String(part.prefix { !$0.isWhitespace })
                #expect(!(try Repository.file(path).text.isEmpty), "\(path)")
            }
        }
    }
}
