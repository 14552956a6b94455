// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Evaluations that decide the run's path, which guess at opaque data if the driver has supplied a ``Guesser``.
///
/// Messages and explanations never guess, so the wording of a run does not change its states.
extension RunContext {
    /// The maximum length of an opaque list that a loop or a gate is given.
    private static let listLimit: Int64 = 2

    /// Evaluates an expression whose value is passed on, as by `set`.
    func decide(_ expression: Expression) -> CELValue {
        self.decide(
            expression,
            with: [:],
            isWanted: { $0.uncertainty == nil && $0 != .list([]) },
            then: { value, _ in value }
        )
    }

    func decideCondition(_ expression: Expression, with extra: NamedValues) -> CELValue {
        self.decide(
            expression,
            with: extra,
            isWanted: { $0 == .bool(true) },
            then: { value, guess in
                value.term.map { .guessed(CELProposition($0), guess) } ?? value
            }
        )
    }

    /// Evaluates a list; an opaque one gets up to two opaque elements.
    func decideList(_ expression: Expression, of sizes: ClosedRange<Int>? = nil) -> CELValue {
        func isWanted(_ value: CELValue) -> Bool {
            if case .list(let elements) = value { (sizes ?? 1...Int.max).contains(elements.count) } else { false }
        }
        return self.decide(expression, with: [:], isWanted: isWanted) { value, guess in
            guard let term = value.term else {
                return value
            }
            var size: Int64 = 0
            while size < Self.listLimit {
                guard let isEnd = guess(CELProposition("size(\(term))", .lessOrEqual, .int(size))) else {
                    return .missing
                }
                guard !isEnd else {
                    break
                }
                size += 1
            }
            return .list((0..<size).map { .opaque("\(term)[\($0)]") })
        }
    }

    /// Evaluates an argument of a call; the opaque name of a node is one of the inventory's.
    func decideArgument(_ expression: Expression, isNode: Bool) -> CELValue {
        self.decide(
            expression,
            with: [:],
            isWanted: { $0.uncertainty == nil },
            then: { value, guess in
                guard isNode, let term = value.term else {
                    return value
                }
                let names = self.pinned.nodeNames.map { CELValue.string($0.text) }
                return names.first { guess(CELProposition(term, .equal, $0)) == true } ?? .missing
            }
        )
    }

    /// Evaluates a duration; an opaque one is a minute.
    func decideDuration(_ expression: Expression) -> CELValue {
        self.decide(
            expression,
            with: [:],
            isWanted: { $0.uncertainty == nil },
            then: { value, _ in
                value.term == nil ? value : Fact.span(.minutes(1)).value
            }
        )
    }

    private func decide(
        _ expression: Expression,
        with extra: NamedValues,
        isWanted: (CELValue) -> Bool,
        then finish: (CELValue, CELGuesser) -> CELValue
    ) -> CELValue {
        guard let guesser = self.guesser, !self.isSealing else {
            return self.evaluate(expression, with: extra)
        }
        return guesser.decide(expression.text, isWanted: isWanted) { guess in
            finish(self.plainValue(of: expression.cel, with: extra, self.pinned.functions.with(guess: guess)), guess)
        }
    }

    /// Returns a text that stands for an opaque value in a command or a message, or `nil` for any other value.
    func placeholder(for value: CELValue) -> CELValue? {
        guard self.guesser != nil, let term = value.innerUncertainty?.term else {
            return nil
        }
        return .string("<\(term.withoutMarks.filter { $0 != "/" })>")
    }

    /// Whether the scheme, the host or the port of a URL is opaque, for which a placeholder would be refused.
    func hasOpaqueAddress(_ url: Template, _ extra: NamedValues) -> Bool {
        var slashes = 0
        for part in url.cel.parts where slashes < 3 {
            let value: CELValue =
                switch part {
                case .literal(let text): .string(text)
                case .expression(let interpolation): self.evaluate(interpolation.expression, with: extra)
                }
            guard value.term == nil else {
                return true
            }
            slashes += value.text.count { $0 == "/" }
        }
        return false
    }

    /// Evaluates a value that is sent to a host.
    func sentValue(of expression: CELExpression, with extra: NamedValues) -> CELValue {
        let value = self.evaluate(expression, with: extra)
        return self.placeholder(for: value) ?? value
    }
}

extension RunEvent {
    /// The sources for which the event brings new data, so that earlier guesses about them no longer hold.
    var opaqueSources: [OpaqueSource] {
        switch self {
        case .ended(_, let report, _): report.opaqueSource.map { [$0] } ?? []
        case .probed(_, let reports, _):
            reports.flatMap(\.facts.values).compactMap(\.value.term).flatMap(OpaqueSource.all)
        default: []
        }
    }
}
