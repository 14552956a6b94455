// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Masks the secrets in the configuration files that diagnostics quote.
enum MaskedSource {
    /// Returns the file for use in messages, with every character of a secret masked.
    static func masking(_ document: YAMLDocument) -> SourceFile {
        self.masking(document.file, with: document.root.map { [$0] } ?? [], isBroken: document.diagnostics.hasErrors)
    }

    /// Masks the secrets in a file from which `roots` were parsed.
    static func masking(_ file: SourceFile, with roots: [YAMLNode], isBroken: Bool) -> SourceFile {
        var ranges = self.secretLineTails(in: file.utf8, onlyInComments: !isBroken)
        for root in roots {
            let spans = SecretSpans(in: root).parts.values.joined()
            ranges += spans.filter { $0.isInFile(of: root.span) }.map { $0.start.offset..<$0.end.offset }
        }
        guard !ranges.isEmpty else {
            return file
        }
        var bytes = file.utf8
        for range in ranges {
            for offset in range.clamped(to: bytes.indices) where bytes[offset] > 0x20 {
                bytes[offset] = UInt8(ascii: "*")
            }
        }
        return SourceFile(path: file.path, text: String(decoding: bytes, as: UTF8.self))
    }

    /// Returns the file's YAML diagnostics, without quoting a password that was mistaken for an alias.
    static func diagnostics(of document: YAMLDocument, in file: SourceFile? = nil) -> [Diagnostic] {
        let bytes = document.diagnostics.hasErrors ? (file ?? document.file).utf8 : []
        let secrets = self.secretLineTails(in: bytes, onlyInComments: false)
        return document.diagnostics.map { diagnostic in
            guard diagnostic.code.number == 18, secrets.contains(where: { $0.contains(diagnostic.span.start.offset) })
            else {
                return diagnostic
            }
            var covered = diagnostic
            (covered.message, covered.typo) = (
                "a value that begins with '*' is an alias, and no anchor with this name is defined before it", nil
            )
            covered.help = "put a secret that begins with '*' in quotes"
            return covered
        }
    }

    /// Returns the rest of each line from the first place where a secret may begin.
    ///
    /// This is used for comments, and for invalid YAML, whose tree is incomplete.
    private static func secretLineTails(in bytes: [UInt8], onlyInComments: Bool) -> [Range<Int>] {
        // An option and its value may be on two lines of a list.
        var option = ""
        return bytes.split(separator: UInt8(ascii: "\n")).compactMap { whole in
            let line = onlyInComments ? self.comment(in: whole) : whole
            guard !line.isEmpty else {
                return nil
            }
            var starts: [Int] = []
            for word in line.split(whereSeparator: " \t\r,[]{}\"'#".utf8.contains) {
                let text = String(decoding: word, as: UTF8.self)
                if SecretNames.isSecret(text, after: option) { starts.append(word.startIndex) }
                option = text == "-" ? option : text
            }
            for part in line.split(omittingEmptySubsequences: false, whereSeparator: ":=".utf8.contains).dropLast() {
                let key = String(decoding: part.split(whereSeparator: " ,{".utf8.contains).last ?? [], as: UTF8.self)
                if SecretSpans.isSuspect(key) || SecretNames.isSecret(key) { starts.append(part.endIndex + 1) }
            }
            let found = SecretFinder(written: String(decoding: line, as: UTF8.self)).ranges(key: "", isSecret: false)
            starts += found.map { min(line.startIndex + $0.lowerBound, line.endIndex) }
            return starts.min().map { $0..<line.endIndex }
        }
    }

    private static func comment(in line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        let start = line.indices.first {
            line[$0] == UInt8(ascii: "#") && ($0 == line.startIndex || line[$0 - 1] <= 0x20)
        }
        return line[(start ?? line.endIndex)...]
    }
}
