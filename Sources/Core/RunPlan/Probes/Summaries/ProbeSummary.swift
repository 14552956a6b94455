// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// A function that turns the results of a probe into named facts about all its targets together.
///
/// It is part of an expression, so real runs, the simulator and the verifier all make the same calculation.
package struct ProbeSummary: Sendable {
    package static let all: [ProbeSummary] = [.zookeeper, .kraft, .kraftLog, .kafka]

    package let name: String
    package let text: String
    package let fields: [ProbeField]
    /// Whether a list of nodes follows the results.
    package let takesNodes: Bool
    /// The only result fields that the calculation is given, so that the verifier knows which ones matter.
    let inputs: Set<String>
    let declaration: CELFunctionDeclaration
    private let source: @Sendable ([SummarizedResult]) -> any CELFieldSource

    init<Subject: Sendable>(
        _ name: String,
        of probe: ProbeDescriptor,
        _ text: String,
        inputs: Set<String>,
        takesNodes: Bool = false,
        subject: @escaping @Sendable ([SummarizedResult]) -> Subject,
        fields: [SummaryField<Subject>]
    ) {
        (self.name, self.text, self.inputs) = (name, text, inputs.union(["problem", "target"]))
        (self.fields, self.takesNodes) = (fields.map(\.field), takesNodes)
        let type = ResultTypes.record(name, self.fields.map { ($0.name, $0.type) })
        let nodes: [CELType] = takesNodes ? [.list(.record(ResultTypes.node))] : []
        self.declaration = .function(name, [.list(.record(probe.resultType))] + nodes, .record(type))
        self.source = { SummaryFields(subject($0), fields) }
    }

    package static func named(_ name: String) -> ProbeSummary? {
        self.all.first { $0.name == name }
    }

    /// Takes the results, and the list of nodes if the summary has one.
    func value(of arguments: [CELValue]) throws(CELEvaluationError) -> CELValue {
        if let unknown = arguments.lazy.compactMap(\.uncertainty).first {
            return .unknown(unknown)
        }
        let mistake = CELEvaluationError(.hostFunction, "'\(self.name)' needs the results of a probe of nodes")
        guard case .list(let elements)? = arguments.first else {
            throw mistake
        }
        var results: [SummarizedResult] = []
        for element in elements {
            guard case .record(let record) = element, var result = SummarizedResult(record, inputs: self.inputs) else {
                throw mistake
            }
            // Even a silent node has a problem, so this probe was not sent, as in a dry run.
            if let unknown = record["problem"]?.uncertainty, result.flag("answered") == nil {
                return .unknown(unknown)
            }
            if case .list(let nodes)? = arguments.dropFirst().first {
                result.isListed = nodes.contains {
                    if case .record(let node) = $0 { node.identity == result.name } else { false }
                }
            }
            results.append(result)
        }
        return .record(CELRecord(self.name, source: self.source(results)))
    }
}

/// A documented field of a summary, with its calculation.
struct SummaryField<Subject: Sendable>: Sendable {
    let field: ProbeField
    let value: @Sendable (Subject) -> CELValue

    static func flag(_ name: String, _ text: String, _ value: @escaping @Sendable (Subject) -> Bool) -> Self {
        Self(field: ProbeField(name, .bool, text)) { .bool(value($0)) }
    }

    static func text(_ name: String, _ text: String, _ value: @escaping @Sendable (Subject) -> String) -> Self {
        Self(field: ProbeField(name, .string, text)) { .string(value($0)) }
    }

    static func nodes(
        _ name: String,
        _ text: String,
        _ value: @escaping @Sendable (Subject) -> [SummarizedResult]
    ) -> Self {
        Self(field: ProbeField(name, .list(.record(ResultTypes.node)), text)) { .list(value($0).map(\.node)) }
    }
}

/// Computes only the fields that are read.
private final class SummaryFields<Subject: Sendable>: CELFieldSource {
    private let subject: Subject
    private let fields: [SummaryField<Subject>]

    init(_ subject: Subject, _ fields: [SummaryField<Subject>]) {
        (self.subject, self.fields) = (subject, fields)
    }

    var names: [String] { self.fields.map(\.field.name) }

    func value(of field: String) -> CELValue? {
        self.fields.first { $0.field.name == field }?.value(self.subject)
    }
}
