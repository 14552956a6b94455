// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// Parses `outputs` and `inputs`.
extension RunbookParser {
    func outputs(_ reader: inout MappingReader) -> [DeclaredValueSyntax] {
        (reader.named("outputs", "a mapping of names to types") ?? []).map { name, node in
            self.declaredValue(.output, name, node, DeclaredType.Kind.allCases) { value, reader in
                value.source = reader.plainText("from")
            }
        }
    }

    func inputs(_ reader: inout MappingReader) -> [DeclaredValueSyntax] {
        (reader.named("inputs", "a mapping of names to types") ?? []).map { name, node in
            self.declaredValue(.input, name, node, KeyTable.inputKinds) { value, reader in
                let node = reader.take("values_from")
                value.hasValuesFrom = node != nil
                value.valuesFrom = node.flatMap { reader.expression($0, "values_from") }
                value.defaultValue = reader.plainText("default")
                value.description = reader.plainText("description")?.value
            }
        }
    }

    private func declaredValue(
        _ table: KeyTable,
        _ name: Spanned<String>,
        _ node: YAMLNode,
        _ kinds: [DeclaredType.Kind],
        readOwnKeys: (inout DeclaredValueSyntax, inout MappingReader) -> Void
    ) -> DeclaredValueSyntax {
        self.checkName(name, what: table.name)
        var value = DeclaredValueSyntax(name: name)
        let what = "\(table.name) '\(name.value)'"
        let help = "write \(name.value): { type: string }"
        guard var reader = MappingReader(node, what: what, keys: table, sink: self.sink, help: help) else {
            return value
        }
        let words = kinds.map(\.rawValue).joined(separator: ", ")
        value.kind = reader.require("type", because: "use one of \(words)").flatMap { reader.word($0, "type") }
        value.values = (reader.texts("values") ?? []).compactMap { reader.plain($0, "values") }
        readOwnKeys(&value, &reader)
        reader.finish()
        return value
    }
}
