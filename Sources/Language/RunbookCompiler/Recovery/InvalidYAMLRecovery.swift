// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Finds what else is wrong with a text that is no YAML.
///
/// YAML ends at its first mistake. The step or section in which that stands is taken out, and the rest is read: an author mends everything at once, and
/// an editor does not lose all it has to say with each half-written line.
struct InvalidYAMLRecovery {
    /// Longer texts are mended first, and no more mistakes of this kind are looked for: each takes another reading.
    private static let longest = 256 << 10
    private static let mostReadings = 4

    private(set) var diagnostics: [Diagnostic] = []
    /// What was read around the mistakes.
    private(set) var syntax: RunbookSyntax?
    /// Whether a section is gone, and with it names that any step may use.
    private(set) var lacksSection = false
    /// What was taken out: the names in it may be those that the rest refers to.
    private var lost = ""

    init?(_ document: YAMLDocument) {
        guard document.root == nil, document.file.utf8.count <= Self.longest else {
            return nil
        }
        var bytes = document.file.utf8
        var trouble = document.diagnostics.first { $0.severity == .error }
        // A file that is too large for one mistake is no better for another; and where a merge stopped, most things are there twice.
        guard ![8, 9, 34].contains(trouble?.code.number) else {
            return nil
        }
        for _ in 0..<Self.mostReadings {
            guard let place = trouble?.span, !place.isWholeFile, self.takeOut(place, from: document.file, &bytes),
                let file = SourceFile(path: document.file.path, utf8: bytes)
            else {
                return nil
            }
            let rest = YAMLDocument.parse(file)
            if let root = rest.root {
                // A configuration or a file of tests has other keys, and none of this is known of it.
                guard root["runbook"] != nil else {
                    return nil
                }
                let parsed = RunbookParser.parse(root)
                self.add(rest.diagnostics + parsed.diagnostics)
                self.syntax = parsed.syntax
                return
            }
            let next = rest.diagnostics.first { $0.severity == .error }
            // The rest does not stand as it should either: the first mistake goes further than its own step.
            guard next.map({ ![22, 28].contains($0.code.number) }) ?? false else {
                return nil
            }
            trouble = next
            self.add(rest.diagnostics)
        }
    }

    /// What several readings find is one mistake.
    private mutating func add(_ found: [Diagnostic]) {
        self.diagnostics += found.filter { !self.diagnostics.contains($0) }
    }

    /// Puts blanks in place of the step or section around a mistake; every other character stays where it is.
    private mutating func takeOut(_ place: SourceSpan, from file: SourceFile, _ bytes: inout [UInt8]) -> Bool {
        let items = (1...file.lineCount).compactMap { Self.itemIndentation(file.utf8[file.utf8Range(ofLine: $0)]) }
            .min()
        func beginsPart(_ line: Int) -> Bool {
            let text = file.utf8[file.utf8Range(ofLine: line)]
            guard let first = text.first else {
                return false
            }
            return ![0x20, 0x09, 0x23].contains(first) || items.map { Self.itemIndentation(text) == $0 } ?? false
        }
        var first = place.start.line
        while first > 1, !beginsPart(first) {
            first -= 1
        }
        var last = place.start.line
        while last < file.lineCount, !beginsPart(last + 1) {
            last += 1
        }
        let range = file.utf8Range(ofLine: first).lowerBound..<file.utf8Range(ofLine: last).upperBound
        let isSection = file.utf8[range].first.map { ![0x20, 0x2D].contains($0) } ?? true
        // Without the line that begins the steps there are none; and what is out already cannot be taken out again.
        let isEmpty = bytes[range].allSatisfy { $0 == 0x20 || $0 == 0x0A || $0 == 0x0D }
        guard !isEmpty, !(isSection && file.utf8[range].starts(with: Array("steps:".utf8))) else {
            return false
        }
        self.lacksSection = self.lacksSection || isSection
        self.lost += String(decoding: file.utf8[range], as: UTF8.self)
        for index in range where bytes[index] != 0x0A && bytes[index] != 0x0D {
            bytes[index] = 0x20
        }
        return true
    }

    /// How far an item of a list is indented; nothing for any other line.
    private static func itemIndentation(_ line: ArraySlice<UInt8>) -> Int? {
        let rest = line.drop { $0 == 0x20 }
        return rest.starts(with: [0x2D, 0x20]) ? line.count - rest.count : nil
    }

    /// Whether a mistake is one also with what was taken out in its place.
    func isCertain(_ diagnostic: Diagnostic) -> Bool {
        switch diagnostic.code.number {
        // A list may have lost all it had.
        case 101: !diagnostic.message.hasSuffix("this is empty")
        case 103: !self.lacksSection || !diagnostic.message.hasPrefix("the runbook needs ")
        case 201, 202, 208, 303: !self.mayName(0, diagnostic)
        case 304: !self.mayName(1, diagnostic)
        // What has no steps, and what nobody leads to.
        case 111, 203, 204: false
        default: diagnostic.severity == .error
        }
    }

    /// Whether what was taken out has the nth quoted name of a message.
    private func mayName(_ index: Int, _ diagnostic: Diagnostic) -> Bool {
        let parts = diagnostic.message.split(separator: "'", omittingEmptySubsequences: false)
        return !parts.indices.contains(2 * index + 1) || self.lost.contains(parts[2 * index + 1])
    }
}
