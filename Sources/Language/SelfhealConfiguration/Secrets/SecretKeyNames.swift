// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Decides by key names which configuration values may be secrets, erring towards masking.
enum SecretKeyNames {
    private static let words = [
        "password", "passwd", "passphrase", "secret", "token", "credential", "api_key", "apikey", "private_key",
        "webhook_url",
        "pagerduty", "pwd", "jaas",
    ]
    /// Keys that look like secrets but are not.
    private static let openKeys: Set<String> = ["host_key", "public_key"]

    static func hides(_ text: String, at path: [String]) -> Bool {
        if text.hasBytes(of: "://"),
            text.contains("@")
                || (self.words + ["key", "auth", "sig"]).contains(where: { text.lowercased().contains("\($0)=") })
        {
            return true
        }
        // A channel named "pagerduty" has these keys.
        if path.first == "notifications", !path.contains("body"), !path.contains("headers"),
            ["kind", "min_severity", "ca_file"].contains(path.last)
        {
            return false
        }
        return path.contains { key in
            let key = key.lowercased()
            return self.words.contains { key.hasBytes(of: $0) } || key == "headers" || key == "pass"
                || key.hasSuffix("_pass") || key.hasSuffix("_key") && !self.openKeys.contains(key)
        } || path.first == "notifications" && (path.last == "url" || path.contains("body") || path.contains("command"))
    }

    /// Returns the file for use in messages, with every character of a secret masked.
    static func masking(_ document: YAMLDocument) -> SourceFile {
        self.masking(document.file, with: document.root.map { [$0] } ?? [], isBroken: document.diagnostics.hasErrors)
    }

    /// Masks the secrets in a file from which `roots` were parsed.
    static func masking(_ file: SourceFile, with roots: [YAMLNode], isBroken: Bool) -> SourceFile {
        var ranges = isBroken ? self.secretLineTails(in: file.utf8) : []
        for root in roots {
            var spans: [SourceSpan] = []
            self.collect(root, at: [], into: &spans)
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
        let secrets = document.diagnostics.hasErrors ? self.secretLineTails(in: (file ?? document.file).utf8) : []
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

    /// Returns the rest of each line after a secret's key.
    ///
    /// This is used for invalid YAML, whose tree is incomplete.
    private static func secretLineTails(in bytes: [UInt8]) -> [Range<Int>] {
        bytes.split(separator: UInt8(ascii: "\n")).compactMap { line in
            let key = line.split(omittingEmptySubsequences: false, whereSeparator: ":=".utf8.contains).dropLast().first
            {
                part in
                let word = String(decoding: part, as: UTF8.self).split { " ,{".contains($0) }.last ?? ""
                return self.hides("", at: [String(word)])
            }
            return key.map { $0.endIndex + 1..<line.endIndex }
        }
    }

    private static func collect(_ node: YAMLNode, at path: [String], into spans: inout [SourceSpan]) {
        switch node.kind {
        case .sequence(let nodes):
            for node in nodes {
                self.collect(node, at: path, into: &spans)
            }
        case .mapping(let pairs):
            for pair in pairs {
                self.collect(pair.value, at: path + [pair.key.text], into: &spans)
            }
        case .scalar(let scalar):
            // A reference reveals nothing, and messages need to show it.
            if !scalar.text.isEmpty, !scalar.text.isMadeOfReferences, self.hides(scalar.text, at: path) {
                spans.append(scalar.span)
            }
        }
    }
}

extension String {
    /// Like `contains`, which builds a search table on every call and is too slow for each value of a large inventory.
    fileprivate func hasBytes(of word: String) -> Bool {
        let first = word.utf8.first
        return self.utf8.indices.contains { self.utf8[$0] == first && self.utf8[$0...].starts(with: word.utf8) }
    }

    /// Whether its secret comes from a reference.
    ///
    /// An unclosed `${` is part of a literal password.
    fileprivate var isMadeOfReferences: Bool {
        self.firstRange(of: "${").map { self[$0.upperBound...].contains("}") } ?? false
    }
}
