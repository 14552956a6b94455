// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Finds further errors in a file that is not valid YAML.
///
/// The YAML parser stops at its first error. This type blanks out the step or section that contains it and parses the
/// rest, so that an author can fix everything at once and an editor keeps its diagnostics while a line is half written.
struct InvalidYAMLRecovery {
    /// Limits on the file size and the number of YAML errors to recover from, because each needs another parse.
    private static let longest = 256 << 10
    private static let maxParses = 4

    private(set) var diagnostics: [Diagnostic] = []
    /// The syntax that was parsed around the errors.
    private(set) var syntax: RunbookSyntax?
    /// Whether a section was removed, along with names that any step may use.
    private(set) var lacksSection = false
    /// The removed text, which may define names that the rest refers to.
    private var lost = ""
    private var rootSpan: SourceSpan?

    init?(_ document: YAMLDocument) {
        guard document.root == nil, document.file.utf8.count <= Self.longest else {
            return nil
        }
        var bytes = document.file.utf8
        var syntaxError = document.diagnostics.first { $0.severity == .error }
        // Recovery cannot help a file that exceeds a limit, or an unresolved merge conflict, which duplicates most
        // content.
        guard ![8, 9, 34].contains(syntaxError?.code.number) else {
            return nil
        }
        for _ in 0..<Self.maxParses {
            guard let place = syntaxError?.span, !place.isWholeFile, self.blankOut(place, from: document.file, &bytes),
                let file = SourceFile(path: document.file.path, utf8: bytes)
            else {
                return nil
            }
            let rest = YAMLDocument.parse(file)
            if let root = rest.root {
                // Recovery applies only to runbooks, not to configurations or test files.
                guard root["runbook"] != nil else {
                    return nil
                }
                let parsed = RunbookParser.parse(root)
                self.add(rest.diagnostics + parsed.diagnostics)
                self.syntax = parsed.syntax
                self.rootSpan = root.span
                return
            }
            let next = rest.diagnostics.first { $0.severity == .error }
            // The rest is malformed too, so the first error extends beyond its own step.
            guard next.map({ ![22, 28].contains($0.code.number) }) ?? false else {
                return nil
            }
            syntaxError = next
            self.add(rest.diagnostics)
        }
    }

    /// Adds diagnostics, without the duplicates from repeated parses.
    private mutating func add(_ found: [Diagnostic]) {
        self.diagnostics += found.filter { !self.diagnostics.contains($0) }
    }

    /// Replaces the step or section around an error with spaces, so that all other positions stay the same.
    private mutating func blankOut(_ place: SourceSpan, from file: SourceFile, _ bytes: inout [UInt8]) -> Bool {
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
        // Never remove the line that starts the steps, or a range that is already blank.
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

    /// Returns the indentation of a list item, or `nil` for any other line.
    private static func itemIndentation(_ line: ArraySlice<UInt8>) -> Int? {
        let rest = line.drop { $0 == 0x20 }
        return rest.starts(with: [0x2D, 0x20]) ? line.count - rest.count : nil
    }

    /// Whether a diagnostic would also apply with the removed text restored.
    func isCertain(_ diagnostic: Diagnostic) -> Bool {
        switch diagnostic.code.number {
        // The removal may have emptied a list.
        case 101: if case .wrongShape(_, _, isEmpty: true) = diagnostic.cause { false } else { true }
        // The anchor of an alias may have been removed.
        case 18: !self.lost.contains("&")
        case 103: !self.lacksSection || diagnostic.span != self.rootSpan
        case 201, 202, 208, 303, 304: diagnostic.unresolvedName.map { !self.lost.contains($0) } ?? false
        // The removal can cause missing or unreachable steps.
        case 111, 203, 204: false
        default: diagnostic.isFatal
        }
    }
}
