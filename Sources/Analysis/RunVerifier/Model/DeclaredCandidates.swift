// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Chooses the values to try for a step's outputs and a gate's inputs, from their types and the plan's comparisons.
struct DeclaredCandidates: Sendable {
    /// The maximum number of combinations for one step.
    static let limit = 64

    private let boundaryValues: BoundaryValues
    private let nodes: [Node]

    init(_ boundaryValues: BoundaryValues, nodes: [Node]) {
        self.boundaryValues = boundaryValues
        self.nodes = nodes
    }

    /// Returns the outputs of a program that give each combination of values.
    func texts(for outputs: [StepOutput]) -> [String] {
        self.combinations(outputs.map { ($0.name, $0.type) }).prefix(Self.limit).map(outputs.text)
    }

    /// Whether the candidates give each condition over these outputs both results.
    func covers(_ outputs: [StepOutput]) -> Bool {
        self.combinations(outputs.map { ($0.name, $0.type) }).count <= Self.limit
            && outputs.filter { ![.bool, .choice, .secret].contains($0.type.kind) }.allSatisfy { output in
                self.boundaryValues.comparisons(of: [output.name]).allSatisfy { term in
                    let hasConstant = !term.numbers.isEmpty || !term.words.isEmpty || term.isCounted
                    return !term.isUnsolved && (hasConstant || !term.fields.isDisjoint(with: ["name", "host"]))
                }
            }
    }

    func votes(for inputs: [ApprovalInput]) -> [[String: String]] {
        let required = inputs.filter { $0.type.kind == .string && $0.defaultText == nil }.map(\.name)
        return self.combinations(inputs.map { ($0.name, $0.type) }).prefix(Self.limit).filter { vote in
            required.allSatisfy { vote[$0] != "" }
        }
    }

    /// Whether a step can have more combinations than are tried.
    ///
    /// Computed choices count as one per node, which is what they usually are.
    func isCutShort(_ state: PlanState) -> Bool {
        var values = (state.outputs ?? []).map { ($0.name, $0.type) }
        if let gate = state.action.gate {
            let computed = DeclaredType(.choice, values: self.nodes.map(\.name.text))
            values += (gate.inputs ?? []).map { ($0.name, $0.valuesFrom == nil ? $0.type : computed) }
        }
        return self.combinations(values).count > Self.limit
    }

    /// Returns at most one combination more than the limit.
    private func combinations(_ values: [(name: String, type: DeclaredType)]) -> [[String: String]] {
        values.reduce([[:]]) { combinations, value in
            let texts = self.texts(of: value.name, value.type)
            let all = combinations.flatMap { known in texts.map { known.merging([value.name: $0]) { $1 } } }
            return Array(all.prefix(Self.limit + 1))
        }
    }

    private func texts(of name: String, _ type: DeclaredType) -> [String] {
        let compared = self.boundaryValues.everything(about: name)
        var words = compared?.words ?? []
        // A value that is compared with the names or hosts of nodes can be any of them.
        for (field, texts) in [("name", self.nodes.map(\.name.text)), ("host", self.nodes.map(\.host))]
        where compared?.fields.contains(field) ?? false {
            words += Set(texts).subtracting(words).sorted()
        }
        let other = words.max { $0.utf8.count < $1.utf8.count }.map { "\($0)?" } ?? name
        let all: [String] =
            switch type.kind {
            case .bool: ["false", "true"]
            case .choice: type.values
            case .secret: ["<secret>"]
            case .string: [other] + words
            case .number: OracleReadings.sides(of: name, self.boundaryValues).map { "\($0)" }
            case .int:
                BoundaryValues.Term(numbers: Set(OracleReadings.sides(of: name, self.boundaryValues))).wholeNumbers.map
                { "\($0)" }
            case .list: self.lists(of: name, words: words, other: other)
            }
        // A value that no condition or target list reads cannot change the path.
        return self.boundaryValues.dependsOn(name) ? all : Array(all.prefix(1))
    }

    /// Returns lists of the sizes that conditions mention, and a list for each word that they mention.
    private func lists(of name: String, words: [String], other: String) -> [String] {
        let sized = OracleReadings.sizes(of: name, self.boundaryValues).map { size in
            (0..<size).map { "\(other)\($0 + 1)" }
        }
        let lists = sized + words.map { [$0] } + (words.count > 1 ? [words] : [])
        return lists.map { JSON.array($0.map { .string($0) }).text }
    }
}
