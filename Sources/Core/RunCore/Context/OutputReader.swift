// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Reads a step's declared outputs from a JSON document, or from `name=value` lines.
///
/// An output that is missing or has another type is unknown, with the reason.
struct OutputReader {
    /// The number of characters of a wrong value that a reason quotes.
    private static let quoteLimit = 60

    private let step: String
    private let text: CELValue
    private let isMasked: Bool
    private let hidden: HiddenOutput?
    private let document: OutputDocument?

    init(_ result: CELRecord, of step: String, hidden: HiddenOutput?) {
        self.step = step
        self.hidden = hidden
        let source = result.source as? any PartialTextSource
        let masked = source?.maskedText(of: "stdout") ?? source?.maskedText(of: "body")
        let whole: CELValue? = (hidden?.plain ?? masked).map { .string($0) } ?? result["stdout"] ?? result["body"]
        self.isMasked = masked != nil
        self.text = whole ?? .unknown(CELUnknown("'\(step)' has no output"))
        self.document = if case .string(let text) = self.text { OutputDocument(text) } else { nil }
    }

    func record(of outputs: [StepOutput]) -> CELValue {
        let fields = outputs.map { CELRecord.Field($0.name, self.value(of: $0)) }
        guard let hidden = self.hidden, hidden.problem == nil else {
            return .record(CELRecord(DeclaredFields.outputs, fields: fields))
        }
        let source = OutputsWithSecrets(fields, secrets: outputs.filter(\.isSecret).map(\.name), of: hidden.effect)
        return .record(CELRecord(DeclaredFields.outputs, source: source))
    }

    private func value(of output: StepOutput) -> CELValue {
        if let problem = self.hidden?.problem {
            return .unknown(CELUnknown("the outputs of '\(self.step)' were not kept, because \(problem)"))
        }
        guard !output.isSecret || self.hidden == nil && self.document == nil else {
            return .secret(output.name)
        }
        guard let document = self.document else {
            return self.text.term.map { .opaque("\($0).\(output.source)") } ?? self.text
        }
        guard let found = document[output.source] else {
            let place =
                document.isJSON ? "has no '\(output.source)'" : "is not JSON and has no line '\(output.source)=…'"
            let kind = self.hidden == nil ? "" : " that is \(output.type.expectation) without a secret"
            return .unknown(CELUnknown("the output of '\(self.step)' \(place)\(kind)"))
        }
        guard !self.isMasked || !MaskedText.affects(found) else {
            return .unknown(CELUnknown("the output '\(output.name)' of '\(self.step)' had a secret, which was masked"))
        }
        let isTooLarge = Self.isInteger(found, tooLargeFor: output.type.kind)
        guard !isTooLarge, let fact = output.type.fact(found) else {
            let shown = QuotedText(found).quotation(limit: Self.quoteLimit).printable
            let flaw =
                isTooLarge
                ? "which has too many digits for '\(output.type.kind.rawValue)'; declare 'type: string'"
                : "not \(output.type.expectation)"
            return .unknown(CELUnknown("the output '\(output.name)' of '\(self.step)' is \(shown), \(flaw)"))
        }
        return fact.value
    }

    /// Whether a text is an integer that would lose digits as a value of this kind.
    private static func isInteger(_ text: String, tooLargeFor kind: DeclaredType.Kind) -> Bool {
        guard kind == .int || kind == .number else {
            return false
        }
        switch try? JSON(parsing: text) {
        case .largeInt?: return true
        case .int(let number)?: return kind == .number && Double(exactly: number) == nil
        default: return false
        }
    }
}

extension CELValue {
    /// Adds declared outputs to one target's result.
    func adding(_ outputs: [StepOutput]?, of step: String, hidden: HiddenOutput? = nil) -> CELValue {
        guard let outputs, case .record(let record) = self else {
            return self
        }
        let value = OutputReader(record, of: step, hidden: hidden).record(of: outputs)
        if let source = record.source as? ResponseFields {
            return .record(CELRecord(record.typeName, source: source.adding(.init(DeclaredFields.outputs, value))))
        }
        guard let source = record.source as? ResultFields else {
            return .record(CELRecord(record.typeName, fields: record.fields + [.init(DeclaredFields.outputs, value)]))
        }
        return .record(CELRecord(record.typeName, source: ResultFields(source, outputs: value)))
    }
}

extension PlannedStep {
    func addingOutputs(to result: CELValue, hidden: HiddenOutput? = nil) -> CELValue {
        result.adding(self.state.outputs, of: self.name, hidden: hidden)
    }

    func addingOutputs(to results: [CELValue]) -> [CELValue] {
        self.state.outputs == nil ? results : results.map { self.addingOutputs(to: $0) }
    }
}
