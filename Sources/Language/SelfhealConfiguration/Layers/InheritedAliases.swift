// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
package import RunbookYAML

/// Finds the lines such as `<<: *base.monitoring`, with which an environment repeats a section of `base_config`.
///
/// They are invalid YAML, but the environment inherits that section anyway. So the rest of the file can be checked as it
/// will be without them.
package struct InheritedAliases {
    /// The document with an empty mapping in place of each alias, and all positions unchanged.
    package let repaired: YAMLDocument
    private let file: SourceFile
    private let aliases: [SourceSpan]

    /// Fails unless such lines are the only reason that the file has no tree.
    package init?(_ document: YAMLDocument) {
        guard document.root == nil, document.diagnostics.contains(where: { $0.code.number == 18 }) else {
            return nil
        }
        let file = document.file
        let aliases = (1...file.lineCount).compactMap { line -> SourceSpan? in
            let words = Self.words(inLine: line, of: file)
            return words.count == 2 && words[0].elementsEqual("<<:".utf8) && words[1].starts(with: "*".utf8)
                && words[1].contains(UInt8(ascii: ".")) ? file.span(utf8Range: words[1].indices) : nil
        }
        var bytes = file.utf8
        for range in aliases.map(\.utf8Range) {
            bytes.replaceSubrange(range, with: ("{" + String(repeating: " ", count: range.count - 2) + "}").utf8)
        }
        let repaired = YAMLDocument.parse(path: file.path, bytes: bytes, features: .configuration)
        guard let root = repaired.root, !aliases.isEmpty, aliases.allSatisfy({ Self.isInherited($0, root, file) })
        else {
            return nil
        }
        (self.repaired, self.file, self.aliases) = (repaired, file, aliases)
    }

    /// Adds an error for each alias to the result of loading ``repaired``, of which nothing may be used.
    func reject(_ loaded: inout LoadedConfiguration) {
        let errors = self.aliases.map { alias in
            Diagnostic(
                code: Diagnostic.Code(18),
                severity: .error,
                message: "an alias cannot select a part of 'base_config'",
                span: alias,
                help: "delete this line; every environment inherits the values of 'base_config'"
            )
        }
        loaded.diagnostics = (errors + loaded.diagnostics).inSourceOrder()
        loaded.files[0] = MaskedSource.masking(self.file, with: self.repaired.root.map { [$0] } ?? [], isBroken: true)
        (loaded.configuration, loaded.partial, loaded.access, loaded.discovery) = (nil, nil, nil, nil)
    }

    /// Whether the alias names a section of `base_config`, and is beside the keys of that section in an environment.
    private static func isInherited(_ alias: SourceSpan, _ root: YAMLNode, _ file: SourceFile) -> Bool {
        let names = file.text(of: alias).dropFirst().split(separator: ".").map(String.init)
        func section(of layer: YAMLNode?) -> YAMLNode? { names.dropFirst().reduce(layer) { $0?[$1] } }
        guard let anchor = names.first, let base = root.pair("base_config"), section(of: base.value)?.mapping != nil,
            self.words(inLine: base.key.span.start.line, of: file).contains(ArraySlice("&\(anchor)".utf8))
        else {
            return false
        }
        let environments =
            ConfigurationLayers.namedEnvironments.compactMap { root[$0] }
            + (root["environments"]?.mapping ?? []).map(\.value)
        return environments.compactMap { section(of: $0) }.contains { section in
            // A section that is left empty would remove the inherited one.
            let pairs = section.mapping ?? []
            return section.span.contains(alias) && !pairs.isEmpty && !pairs.contains { $0.value.span.contains(alias) }
        }
    }

    /// Returns the words before a line's comment.
    private static func words(inLine line: Int, of file: SourceFile) -> [ArraySlice<UInt8>] {
        let words = file.utf8[file.utf8Range(ofLine: line)].split { $0 <= UInt8(ascii: " ") }
        return Array(words.prefix { $0.first != UInt8(ascii: "#") })
    }
}
