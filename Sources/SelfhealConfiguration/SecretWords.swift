// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Which values of a configuration may be secrets, by the names of their keys: rather one too many.
enum SecretWords {
    private static let words = [
        "password", "passwd", "passphrase", "secret", "token", "credential", "api_key", "apikey", "private_key",
        "webhook_url",
        "pagerduty", "pwd", "jaas",
    ]
    /// Keys that end like secrets and are none.
    private static let openKeys: Set<String> = ["host_key", "public_key"]

    static func hides(_ text: String, at path: [String]) -> Bool {
        if text.contains("://"),
            text.contains("@")
                || (self.words + ["key", "auth", "sig"]).contains(where: { text.lowercased().contains("\($0)=") })
        {
            return true
        }
        return path.contains { key in
            let key = key.lowercased()
            return self.words.contains { key.contains($0) } || key == "headers" || key == "pass"
                || key.hasSuffix("_pass") || key.hasSuffix("_key") && !self.openKeys.contains(key)
        } || path.first == "notifications" && path.last == "url"
    }

    /// The file as messages may show it: the same, with a mark in place of every character of a secret.
    static func covering(_ document: YAMLDocument) -> SourceFile {
        guard let root = document.root else {
            return document.file
        }
        var spans: [SourceSpan] = []
        self.collect(root, at: [], into: &spans)
        spans.removeAll { !$0.isInFile(of: root.span) }
        guard !spans.isEmpty else {
            return document.file
        }
        var bytes = document.file.utf8
        for span in spans {
            for offset in span.start.offset..<min(span.end.offset, bytes.count) where bytes[offset] > 0x20 {
                bytes[offset] = UInt8(ascii: "*")
            }
        }
        return SourceFile(path: document.file.path, text: String(decoding: bytes, as: UTF8.self))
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
            // A reference tells nothing, and messages are about it.
            if !scalar.text.isEmpty, !scalar.text.contains("${"), self.hides(scalar.text, at: path) {
                spans.append(scalar.span)
            }
        }
    }
}
