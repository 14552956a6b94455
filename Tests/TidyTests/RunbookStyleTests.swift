// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookSource
import RunbookYAML
import Testing

/// Keeps the shipped runbooks and examples readable; the language allows more.
@Suite struct RunbookStyleTests {
    /// The built-in names that mean the same in every step.
    private static let globalNames = ["parameters", "settings", "steps", "run", "cluster", "clusters"]

    private static func files() throws -> [Repository.File] {
        try ["runbooks", "examples"].flatMap { try Repository.paths(under: $0) }
            .filter { $0.hasSuffix(".yaml") && !$0.hasSuffix(".test.yaml") }.map(Repository.file)
    }

    private static func keys(of node: YAMLNode?) -> [String] {
        node?.mapping?.map(\.key.text) ?? []
    }

    private static func variablesSet(in node: YAMLNode) -> [String] {
        self.keys(of: node["set"]) + (node.sequence ?? node.mapping?.map(\.value) ?? []).flatMap(self.variablesSet)
    }

    @Test func `a definition can be understood without the place of its use`() throws {
        for file in try Self.files() {
            let source = SourceFile(path: file.path, text: file.text)
            guard let root = YAMLDocument.parse(source, features: .runbook).root else { continue }
            let names = Self.keys(of: root["define"])
            let declared = Self.globalNames + names + Self.keys(of: root["targets"]) + Self.variablesSet(in: root)
            for name in names {
                let (expression, _) = CELExpression.parse(root["define"]?[name]?.scalar?.text ?? "")
                let undeclared = Set(expression?.freeNames ?? []).subtracting(declared)
                #expect(undeclared.isEmpty, "\(file.path): '\(name)' uses a variable that it does not declare")
                #expect(name != "is_ours", "\(file.path): name the condition that '\(name)' tests")
            }
        }
    }

    @Test func `an empty list is written as one`() throws {
        #expect(try Self.files().filter { $0.text.contains("''.split(") }.map(\.path) == [])
    }
}
