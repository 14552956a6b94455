// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

extension Plan {
    /// Returns a text of the form that the runbook demands of a parameter or a setting, if `text` does not have it.
    ///
    /// The form is the first pattern with `^` that a condition matches the value against.
    func wellFormedValue(of path: String, insteadOf text: String) -> String? {
        let declared = self.parameters.first { Selection.name(ofParameter: $0.name) == path }?.pattern
        let patterns =
            (declared.map { ["^(\($0))$"] } ?? [])
            + self.states.flatMap(\.state.conditions).flatMap { $0.cel.patterns(for: path, in: $0.cel.root) }
        guard let pattern = patterns.first(where: { $0.hasPrefix("^") }), !PatternSample.matches(text, pattern) else {
            return nil
        }
        var sample = PatternSample(rest: pattern[...])
        let result = sample.sequence()
        return PatternSample.matches(result, pattern) ? result : nil
    }
}

extension CELExpression {
    /// Returns the patterns of the `matches` calls on the path, or on the elements of a list that is made from it.
    fileprivate func patterns(for path: String, in node: CELNode, isElement: Bool = false) -> [String] {
        if case .call(let call) = node.kind, call.name == "matches", let receiver = call.receiver,
            case .literal(.string(let pattern))? = call.arguments.first?.kind
        {
            return isElement || self.part(receiver).reads(path) ? [pattern] : []
        }
        let isElement =
            if case .macro(let macro) = node.kind { isElement || self.part(macro.target).reads(path) } else {
                isElement
            }
        return node.children.flatMap { self.patterns(for: path, in: $0, isElement: isElement) }
    }
}

/// Writes a short text for a regular expression: the first alternative, with each part as rarely as possible.
///
/// It knows only the usual syntax, so its result must be checked.
private struct PatternSample {
    private static let test = CELExpression.parse("text.matches(pattern)").0
    private static let characters: [Character] = ["a", "1", "A", "/", ".", "-", "_", ":", " "]

    var rest: Substring

    static func matches(_ text: String, _ pattern: String) -> Bool {
        (try? self.test?.evaluate(CELActivation(["text": .string(text), "pattern": .string(pattern)]))) == .bool(true)
    }

    /// Reads up to the end of the pattern or of a group.
    mutating func sequence() -> String {
        var (text, isFirst) = ("", true)
        while let next = self.rest.popFirst(), next != ")" {
            isFirst = isFirst && next != "|"
            let part = String(repeating: self.atom(next), count: self.count())
            text += isFirst ? part : ""
        }
        return text
    }

    private mutating func atom(_ first: Character) -> String {
        var pattern = String(first)
        switch first {
        case "^", "$": return ""
        case "(":
            self.rest = self.rest.hasPrefix("?:") ? self.rest.dropFirst(2) : self.rest
            return self.sequence()
        case "\\": pattern += self.take()
        case "[":
            while case let next = self.take(), !next.isEmpty {
                pattern += next == "\\" ? next + self.take() : next
                guard next != "]" else {
                    break
                }
            }
        case ".": break
        default: return pattern
        }
        return (Self.characters + pattern).map(String.init).first { Self.matches($0, "^\(pattern)$") } ?? ""
    }

    private mutating func count() -> Int {
        switch self.rest.first {
        case "*", "?", "+": return self.take() == "+" ? 1 : 0
        case "{":
            let least = Int(self.rest.dropFirst().prefix(while: \.isNumber)) ?? 1
            self.rest = self.rest.drop { $0 != "}" }.dropFirst()
            return min(least, 1_000)
        default: return 1
        }
    }

    private mutating func take() -> String {
        self.rest.popFirst().map(String.init) ?? ""
    }
}
