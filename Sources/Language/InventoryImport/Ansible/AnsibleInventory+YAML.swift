// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Reads the YAML format, and the JSON that `ansible-inventory --list` prints.
extension AnsibleInventory {
    /// The diagnostic for a YAML tag, which Ansible uses for `!vault` and `!unsafe`.
    private static let tagCode: UInt16 = 12
    /// The diagnostic for a file without content.
    private static let emptyCode: UInt16 = 1

    /// Returns `nil` for a file without content.
    static func parse(_ source: SourceText) throws(ImportFailure) -> YAMLNode? {
        let limits = YAMLLimits(keys: ImportedInventory.hostLimit, diagnostics: 10 * ImportedInventory.hostLimit)
        let file = SourceFile(path: source.path, text: source.text)
        let document = YAMLDocument.parse(file, features: .mergeKeys, limits: limits)
        let tolerated = [self.tagCode, self.emptyCode]
        let errors = document.diagnostics.filter { $0.severity == .error && !tolerated.contains($0.code.number) }
        if let error = errors.first {
            // The diagnostic's own message may quote a password.
            throw ImportFailure(
                "the YAML is invalid here; 'selfheal explain \(error.code)' describes the error",
                at: source.place(error.span)
            )
        }
        return document.root
    }

    mutating func readYAML(_ source: SourceText) throws(ImportFailure) {
        guard let root = try Self.parse(source) else {
            return
        }
        guard let pairs = root.mapping else {
            throw ImportFailure(InventoryFormat.unknown, at: source.whole)
        }
        guard root["plugin"]?.spannedText == nil else {
            throw ImportFailure("the file configures an inventory plugin; \(Self.exportAdvice)", at: source.whole)
        }
        for pair in pairs where pair.key.text != "_meta" {
            try self.read(group: pair, under: nil, in: source)
        }
        for pair in root["_meta"]?["hostvars"]?.mapping ?? [] {
            let variables = self.variables(pair.value, in: source)
            try self.add(hosts: pair.key.text, to: "all", variables, at: source.place(pair.key.span))
        }
    }

    private mutating func read(group: YAMLPair, under parent: String?, in source: SourceText) throws(ImportFailure) {
        let name = group.key.text
        try self.declare(group: name, under: parent, at: source.place(group.key.span))
        for pair in self.pairs(group.value, in: source) {
            switch pair.key.text {
            case "vars":
                let variables = self.variables(pair.value, in: source)
                self.groups[name]?.variables += variables
            case "children":
                for child in self.members(pair.value, in: source) {
                    try self.read(group: child, under: name, in: source)
                }
            case "hosts":
                for host in self.members(pair.value, in: source) {
                    let variables = self.variables(host.value, in: source)
                    try self.add(hosts: host.key.text, to: name, variables, at: source.place(host.key.span))
                }
            default:
                let reason = "a group has only 'hosts', 'children' and 'vars'"
                self.result.omit("key \(pair.key.text.quotedIfPlain)", at: source.place(pair.key.span), because: reason)
            }
        }
    }

    /// Returns hosts or children, which may also be written as one name or as a list of names.
    private mutating func members(_ node: YAMLNode, in source: SourceText) -> [YAMLPair] {
        var members: [YAMLPair] = []
        for element in node.sequence ?? [node] {
            if let name = element.scalar, !name.isNull {
                members.append(YAMLPair(key: name, value: YAMLNode(kind: .mapping([]), span: name.span)))
            } else {
                members += self.pairs(element, in: source)
            }
        }
        return members
    }

    private mutating func pairs(_ node: YAMLNode, in source: SourceText) -> [YAMLPair] {
        if node.mapping == nil, !node.isNull {
            self.result.omit("the value", at: source.place(node.span), because: "expected a mapping")
        }
        return node.mapping ?? []
    }

    mutating func variables(_ node: YAMLNode, in source: SourceText) -> [AnsibleVariable] {
        self.pairs(node, in: source).map { pair in
            // The JSON output writes a string that is never templated as an object with this key.
            let value = pair.value["__ansible_unsafe"] ?? pair.value
            let text = value.isNull ? "" : value.scalar?.text
            return AnsibleVariable(name: pair.key.text, value: text, place: source.place(pair.key.span))
        }
    }
}

extension SourceText {
    fileprivate func place(_ span: SourceSpan) -> SourceLine {
        SourceLine(path: self.path, line: span.start.line > 0 ? span.start.line : nil)
    }
}
