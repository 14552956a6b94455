// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A comparison of an opaque value with a constant, which is the only kind of condition that is guessed.
package struct CELProposition: Hashable, Sendable {
    package enum Relation: String, Hashable, Sendable {
        case equal = "=="
        case less = "<"
        case lessOrEqual = "<="
    }

    /// The term of the opaque value.
    package let subject: String
    package let relation: Relation
    package let constant: CELValue

    package init(_ subject: String, _ relation: Relation = .equal, _ constant: CELValue = .bool(true)) {
        self.subject = subject
        self.relation = relation
        self.constant = constant
    }

    package var text: String {
        self.constant == .bool(true)
            ? self.subject : "\(self.subject) \(self.relation.rawValue) \(self.constant.termText)"
    }
}

/// Returns the truth of a proposition, or `nil` if its data is missing or malformed.
package typealias CELGuesser = @Sendable (CELProposition) -> Bool?

/// A proposition and the truth that was chosen for it.
package struct CELGuess: Hashable, Sendable {
    package let proposition: CELProposition
    /// `nil` if the data is missing or malformed.
    package let truth: Bool?

    package init(_ proposition: CELProposition, _ truth: Bool?) {
        self.proposition = proposition
        self.truth = truth
    }
}

extension [CELGuess] {
    /// Returns the truths of a proposition that agree with these guesses about the same subject.
    package func options(for proposition: CELProposition) -> [Bool?] {
        let related = self.filter { $0.proposition.subject == proposition.subject }
        guard !related.contains(where: { $0.truth == nil }) else {
            return [nil]
        }
        let samples = Sample.all(around: related.map(\.proposition) + [proposition])
        let options: [Bool?] = [true, false].filter { truth in
            let all = related + [CELGuess(proposition, truth)]
            return samples.contains { sample in all.allSatisfy(sample.satisfies) }
        }
        return related.isEmpty ? options + [nil] : options
    }
}

/// A possible value of a subject: a constant, or a value just below or just above it.
private struct Sample {
    let value: CELValue
    let side: CELOrder

    /// Returns a sample of each set of values that the propositions can distinguish.
    static func all(around propositions: [CELProposition]) -> [Sample] {
        let subject = propositions.first?.subject ?? ""
        let isSize = subject.hasPrefix("size(") && subject.hasSuffix(")")
        let isWhole = isSize || subject.hasPrefix("int(") && subject.hasSuffix(")")
        return propositions.flatMap { proposition -> [Sample] in
            guard isWhole, case .int(let number) = proposition.constant else {
                return [.ascending, .same, .descending].map { Sample(value: proposition.constant, side: $0) }
            }
            return [number &- 1, number, number &+ 1].map { Sample(value: .int(isSize ? max($0, 0) : $0), side: .same) }
        }
    }

    func satisfies(_ guess: CELGuess) -> Bool {
        let proposition = guess.proposition
        let plain = self.value == proposition.constant ? .same : CELOrder.of(self.value, proposition.constant)
        let order = plain == .same ? self.side : plain
        switch proposition.relation {
        case .equal: return guess.truth == (order == .same)
        case .less: return order == nil || guess.truth == (order == .ascending)
        case .lessOrEqual: return order == nil || guess.truth == (order != .descending)
        }
    }
}
