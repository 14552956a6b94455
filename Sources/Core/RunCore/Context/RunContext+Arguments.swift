// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Renders the words of a command, of which `${{ ...list }}` becomes one argument for each element.
extension RunContext {
    /// Returns the arguments that one word stands for, or `nil` if they cannot be determined.
    func outgoingArguments(of word: Template, with extra: NamedValues) -> [String]? {
        guard let list = word.cel.spreadList else {
            return self.outgoingText(of: word, with: extra, as: .argument).map { [$0] }
        }
        let value = self.evaluate(list, with: extra)
        guard !self.isUndecided(value), self.placeholder(for: value) == nil else {
            return [list.spreadPlaceholder]
        }
        guard self.uncertainty(of: value) == nil else {
            return nil
        }
        return self.trimmingOutputs(in: value, of: list, with: extra).outgoingArguments(
            sealed: self.sealedValue(of: list, plain: value, with: extra)
        )
    }

    /// Returns the reason that `${{ ...list }}` has no arguments to send, or `nil` for any other word.
    func problem(spreading word: Template, _ extra: NamedValues) -> String? {
        guard let list = word.cel.spreadList, self.outgoingArguments(of: word, with: extra) == nil else {
            return nil
        }
        return self.uncertainty(of: self.evaluate(list, with: extra))?.description
            ?? "'\(list.spreadPlaceholder)' needs a list of single values, such as texts, numbers or nodes"
    }
}

extension CELValue {
    /// The text of each element, or `nil` unless this is a list of known, single values.
    var arguments: [String]? {
        guard case .list(let elements) = self, elements.allSatisfy(\.isArgument) else {
            return nil
        }
        return elements.map(\.text)
    }

    /// Returns ``arguments`` with every reference escaped that is not sealed in `sealed`, a copy of this list.
    func outgoingArguments(sealed: CELValue?) -> [String]? {
        let copies = sealed?.arguments ?? []
        return self.arguments?.enumerated().map { index, text in
            ReferenceText.outgoing(text, sealed: index < copies.count ? copies[index] : nil)
        }
    }

    private var isArgument: Bool {
        switch self {
        case .string, .int, .uint, .double, .bool, .duration, .timestamp: true
        case .record(let record): record.identity != nil
        case .null, .bytes, .type, .optional, .list, .map, .unknown, .interval, .partialList: false
        }
    }
}
