// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// Parses `outputs`, `max_output` and `inputs`.
extension RunbookParser {
    func maxOutput(_ reader: inout MappingReader) -> Spanned<Int>? {
        guard let node = reader.take("max_output") else {
            return nil
        }
        guard let bytes = node.scalar.flatMap({ OutputLimit.bytes(in: $0.text) }) else {
            let help = "write a whole number with the unit KiB or MiB, from 1KiB to 16MiB"
            self.sink.report(
                node.scalar.map { .badValue("max_output", "'\($0.text.prefix(40))'", at: node.span, help: help) }
                    ?? .wrongShape("max_output", needed: "a size", found: node, help: help)
            )
            return nil
        }
        return Spanned(bytes, at: node.span)
    }

    func outputs(_ reader: inout MappingReader) -> [DeclaredValueSyntax] {
        (reader.named("outputs", "a mapping of names to types") ?? []).map { name, node in
            self.declaredValue(.output, name, node, DeclaredType.Kind.allCases) { value, reader in
                value.source = reader.plainText("from")
            }
        }
    }

    /// The most values that a runbook can return.
    private static let outputLimit = 100

    func runbookOutputs(_ reader: inout MappingReader) -> [RunbookOutputSyntax] {
        let entries = reader.named("outputs", "a mapping of names to types and values") ?? []
        if entries.count > Self.outputLimit {
            let (span, help) = (entries[Self.outputLimit].name.span, "return related values as a list")
            self.sink.report(.badValue("outputs", "more than \(Self.outputLimit) values", at: span, help: help))
        }
        return entries.map { name, node in
            self.checkName(name, what: "output")
            var output = RunbookOutputSyntax(name: name)
            let (what, help) = ("output '\(name.value)'", "write \(name.value): { type: string, value: EXPRESSION }")
            guard var reader = MappingReader(node, what: what, keys: .runbookOutput, sink: self.sink, help: help) else {
                return output
            }
            let words = CallOutputs.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            output.kind = reader.require("type", because: "use one of \(words)").flatMap { reader.word($0, "type") }
            output.values = (reader.texts("values") ?? []).compactMap { reader.plain($0, "values") }
            output.value = reader.requiredExpression("value", because: "add the expression that computes it")
            reader.finish()
            return output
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
