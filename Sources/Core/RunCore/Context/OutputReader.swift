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
    private let document: JSON?

    init(_ result: CELRecord, of step: String) {
        self.step = step
        let source = result.source as? any PartialTextSource
        let masked = source?.maskedText(of: "stdout") ?? source?.maskedText(of: "body")
        let whole: CELValue? = masked.map { .string($0) } ?? result["stdout"] ?? result["body"]
        self.isMasked = masked != nil
        self.text = whole ?? .unknown(CELUnknown("'\(step)' has no output"))
        self.document = if case .string(let text) = self.text { try? JSON(parsing: text) } else { nil }
    }

    func record(of outputs: [StepOutput]) -> CELValue {
        .record(CELRecord(DeclaredFields.outputs, fields: outputs.map { .init($0.name, self.value(of: $0)) }))
    }

    private func value(of output: StepOutput) -> CELValue {
        guard case .string(let text) = self.text else {
            return self.text.term.map { .opaque("\($0).\(output.source)") } ?? self.text
        }
        let found =
            self.document.map { Self.text(at: output.source, in: $0) }
            ?? Self.line(output.source, in: text).map(Self.unquoted)
        guard let found else {
            let place =
                self.document == nil ? "is not JSON and has no line '\(output.source)=…'" : "has no '\(output.source)'"
            return .unknown(CELUnknown("the output of '\(self.step)' \(place)"))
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

    /// Looks for the whole path as one key first, because keys may contain dots.
    private static func text(at path: String, in document: JSON) -> String? {
        let found =
            document[path]
            ?? path.split(separator: ".").reduce(Optional(document)) { json, key in
                json?[String(key)] ?? Int(key).flatMap { json?[$0] }
            }
        return found.flatMap { $0.isNull ? nil : $0.stringValue ?? $0.text }
    }

    /// Returns the value of the last line for a key, without surrounding blanks.
    private static func line(_ key: String, in text: String) -> String? {
        guard let line = text.split(whereSeparator: \.isNewline).last(where: { $0.hasPrefix("\(key)=") }) else {
            return nil
        }
        var value = line.dropFirst(key.count + 1).drop(while: \.isWhitespace)
        while value.last?.isWhitespace == true {
            value.removeLast()
        }
        return String(value)
    }

    /// Removes one pair of quotes that encloses a whole value, and a comment after them; escapes stay as they are.
    private static func unquoted(_ value: String) -> String {
        guard let quote = value.first, quote == "\"" || quote == "'" else {
            return value
        }
        let inside = value.dropFirst()
        var isEscaped = false
        let end = inside.firstIndex { character in
            defer { isEscaped = !isEscaped && character == "\\" && quote == "\"" }
            return character == quote && !isEscaped
        }
        guard let end, case let rest = inside[end...].dropFirst(),
            rest.isEmpty || rest.first?.isWhitespace == true && rest.drop(while: \.isWhitespace).first == "#"
        else {
            return value
        }
        return String(inside[..<end])
    }
}

extension CELValue {
    /// Adds declared outputs to one target's result.
    func adding(_ outputs: [StepOutput]?, of step: String) -> CELValue {
        guard let outputs, case .record(let record) = self else {
            return self
        }
        let value = OutputReader(record, of: step).record(of: outputs)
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
    func addingOutputs(to result: CELValue) -> CELValue {
        result.adding(self.state.outputs, of: self.name)
    }

    func addingOutputs(to results: [CELValue]) -> [CELValue] {
        self.state.outputs == nil ? results : results.map { self.addingOutputs(to: $0) }
    }
}
