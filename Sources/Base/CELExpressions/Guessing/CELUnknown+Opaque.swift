// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Opaque values: data that a real run would have and that a model lacks, such as a command's output.
///
/// An opaque value is an unknown with a *term*, which says how it was computed: `int(«steps.measure».stdout)`. Equal
/// terms stand for equal values. An evaluation without a ``CELGuesser`` treats it like any other unknown.
extension CELUnknown {
    private static let opaquePrefix = "not simulated: "

    package init(opaque term: String) {
        self.init(Self.opaquePrefix + term)
    }

    /// The term of an opaque value, or `nil` if the value is unknown for another reason too.
    package var term: String? {
        guard !self.reasons.isEmpty, self.reasons.allSatisfy({ $0.utf8.starts(with: Self.opaquePrefix.utf8) }) else {
            return nil
        }
        return self.reasons.map { $0.dropFirst(Self.opaquePrefix.count) }.joined(separator: ", ")
    }
}

extension CELValue {
    package static func opaque(_ term: String) -> CELValue {
        .unknown(CELUnknown(opaque: term))
    }

    /// The term of an opaque value.
    package var term: String? {
        if case .unknown(let unknown) = self { unknown.term } else { nil }
    }

    /// A text that is the same for equal values, for use inside a term.
    var termText: String {
        switch self {
        case .unknown(let unknown): unknown.term ?? "?"
        case .string(let text): "'\(text)'"
        case .list(let elements): "[\(elements.map(\.termText).joined(separator: ", "))]"
        case .optional(let content): content?.termText ?? "none"
        case .map(let map):
            "{\(map.entries.map { "\($0.key.termText): \($0.value.termText)" }.joined(separator: ", "))}"
        case .record(let record): record.identity ?? CELValue.list(record.fields.map(\.value)).termText
        default: self.text
        }
    }
}
