// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// A record with text fields that may be incomplete, and that expressions then see as unknown.
protocol PartialTextSource: CELFieldSource {
    /// Returns the part of a text that was kept, whether or not it is complete.
    func keptText(of field: String) -> String?
    /// Returns a text that is complete except for a masked secret, and `nil` for any other.
    func maskedText(of field: String) -> String?
}

/// Lets messages, and only them, show the kept part of an incomplete text.
final class PartialText: CELFieldSource {
    private let record: CELRecord

    private init(_ record: CELRecord) {
        self.record = record
    }

    /// A cheap test that rules out most expressions.
    static func mayBeRead(by expression: CELExpression) -> Bool {
        OutputText.fields.contains { expression.text.contains($0) } || expression.text.contains(".json")
    }

    /// Returns the value with the kept part, cleaned, in the place of each incomplete text.
    static func revealed(_ value: CELValue) -> CELValue {
        switch value {
        case .list(let elements): .list(CutList.shown(elements).map(self.revealed))
        case .record(let record) where record.identity == nil:
            .record(CELRecord(record.typeName, source: PartialText(record)))
        default: value
        }
    }

    var names: [String] {
        self.record.source?.names ?? self.record.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        if OutputText.fields.contains(field),
            let text = (self.record.source as? any PartialTextSource)?.keptText(of: field)
        {
            return .string(text.plainOutput)
        }
        if field == "json", let body = (self.record.source as? any PartialTextSource)?.maskedText(of: "body"),
            let document = try? JSON(parsing: body)
        {
            return CELValue(document)
        }
        return self.record[field].map(Self.revealed)
    }
}

extension CommandReport {
    static let nonUTF8Flaw = "is not UTF-8 text"
    /// The report of a target that a step has not reached.
    static let neverSent = CommandReport(.notSent(reason: ""))

    /// Returns the reason that a stream, which `subject` names, is not exactly what the command printed.
    func flaw(ofErrors isError: Bool, _ subject: @autoclosure () -> String) -> String? {
        guard self.hidden == nil else {
            return "\(subject()) is hidden, because the step makes a secret"
        }
        let isMasked = self.masked?.contains(isError ? "stderr" : "stdout") == true
        return self.incompleteness(ofErrors: isError, subject()) ?? (isMasked ? "\(subject()) \(MaskedText.flaw)" : nil)
    }

    /// The standard output, if a masked secret is its only flaw.
    var maskedOutput: String? {
        let isMasked = self.masked?.contains("stdout") == true && self.incompleteness(ofErrors: false, "") == nil
        return isMasked ? self.standardOutput : nil
    }

    func incompleteness(ofErrors isError: Bool, _ subject: @autoclosure () -> String) -> String? {
        let (text, other) =
            isError ? (self.standardError, self.standardOutput) : (self.standardOutput, self.standardError)
        // One flag covers both streams. A response has no marker, because its end is dropped.
        if self.isOutputCut, text.utf8.contains(Self.gap.utf8) || !text.isEmpty && !other.utf8.contains(Self.gap.utf8) {
            return "\(subject()) was cut at the output limit; \(OutputLimit.remedy)"
        }
        if self.isOutputCut, text.isEmpty, other.isEmpty {
            return "\(subject()) was not kept on the host, because it may have held a secret"
        }
        switch self.ending {
        // A shell reports a signal as 128 plus its number. No HTTP status is in this range.
        case .exited(129...192): return "\(subject()) is incomplete, because it was killed by a signal"
        case .exited:
            let isText = self.nonUTF8?.contains(isError ? "stderr" : "stdout") != true
            return isText ? nil : "\(subject()) \(Self.nonUTF8Flaw)"
        case .notSent: return "\(subject()) is missing, because the step was not sent"
        case .signalled, .timedOut, .stopped, .inDoubt:
            return "\(subject()) is incomplete, because it was not seen to end"
        }
    }
}
