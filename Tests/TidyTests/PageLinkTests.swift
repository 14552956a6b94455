// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests that links and messages lead to pages and headings that exist.
@Suite struct PageLinkTests {
    /// Returns the lines of a page that are outside its code blocks.
    private static func prose(of text: String) -> [String] {
        var isCode = false
        return text.components(separatedBy: "\n").filter { line in
            let isFence = line.hasPrefix("```")
            isCode = isCode != isFence
            return !isCode && !isFence
        }
    }

    /// Returns the anchors that GitHub gives to the headings of a page.
    private static func anchors(of text: String) -> Set<String> {
        var anchors: Set<String> = []
        for heading in self.prose(of: text) where heading.hasPrefix("#") {
            let title = heading.drop { $0 == "#" || $0 == " " }.lowercased()
            let kept = title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
            let name = kept.replacing(" ", with: "-")
            var (anchor, number) = (name, 0)
            while !anchors.insert(anchor).inserted {
                number += 1
                anchor = "\(name)-\(number)"
            }
        }
        return anchors
    }

    /// Returns the links of a page within the repository, each as a path from the root and an anchor.
    private static func links(of page: Repository.File) -> [(path: String, anchor: String?)] {
        let parts = self.prose(of: page.text).flatMap { $0.components(separatedBy: "](").dropFirst() }
        return parts.map { $0.prefix { $0 != ")" } }.filter { !$0.contains(":") && !$0.contains(" ") }.map { link in
            let file = link.prefix { $0 != "#" }
            var path: [Substring] = Array(page.path.split(separator: "/").dropLast(file.isEmpty ? 0 : 1))
            for name in file.split(separator: "/") {
                path = name == ".." ? Array(path.dropLast()) : path + [name]
            }
            return (path.joined(separator: "/"), link.contains("#") ? String(link.dropFirst(file.count + 1)) : nil)
        }
    }

    private static func pages() throws -> [Repository.File] {
        try (Repository.names(in: "") + Repository.paths(under: "docs")).filter { $0.hasSuffix(".md") }.map {
            try Repository.file($0)
        }
    }

    @Test func `every link leads to a file and a heading that exist`() throws {
        let pages = try Self.pages()
        let anchors = Dictionary(uniqueKeysWithValues: pages.map { ($0.path, Self.anchors(of: $0.text)) })
        let files = Set(try Repository.paths(under: ""))
        for page in pages {
            for (path, anchor) in Self.links(of: page) {
                #expect(files.contains(path), "\(page.path) links to \(path), which does not exist")
                if let anchor {
                    #expect(anchors[path]?.contains(anchor) == true, "\(page.path): \(path) has no #\(anchor)")
                }
                // packaging/install copies only the top-level pages and these two directories.
                let isInstalled = path.hasPrefix("docs/") || path.hasPrefix("examples/") || anchors[path] != nil
                #expect(isInstalled || !page.path.hasPrefix("docs/"), "\(page.path): no package has \(path)")
            }
        }
    }

    @Test func `every page that a message, script or comment names exists`() throws {
        let pages = Set(try Repository.paths(under: "docs"))
        var count = 0
        for file in try Repository.textFiles() where !file.path.contains("/Fixtures/") {
            for rest in file.text.components(separatedBy: "docs/").dropFirst() {
                let name = rest.prefix { $0.isLetter || $0.isNumber || "/-_".contains($0) }
                if rest.dropFirst(name.count).hasPrefix(".md"), !name.hasSuffix("RBnnnn") {
                    count += 1
                    #expect(pages.contains("docs/\(name).md"), "\(file.path) names the missing page \(name)")
                }
            }
        }
        #expect(count > 0)
    }

    @Test func `the index lists every guide`() throws {
        let listed = Set(Self.links(of: try Repository.file("docs/README.md")).map(\.path)).union(["docs/README.md"])
        let withOwnIndex = ["docs/decisions/", "docs/diagnostics/", "docs/language/", "docs/runbooks/"]
        for path in try Repository.paths(under: "docs") where path.hasSuffix(".md") {
            #expect(listed.contains(path) || withOwnIndex.contains { path.hasPrefix($0) }, "\(path)")
        }
    }
}
