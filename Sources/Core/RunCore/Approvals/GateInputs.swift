// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// The value that an approver gave to an input.
package struct InputValue: Hashable, Sendable {
    package let name: String
    package let value: Fact
}

/// The reason that a gate cannot open, or that an approver's values are invalid.
package struct InputProblem: Error, Hashable, Sendable {
    package let message: String
}

extension ApprovalInput {
    /// Returns the input with the values of `values_from`, and without a default that is not among them.
    func resolved(in context: RunContext) throws(InputProblem) -> ApprovalInput {
        guard let expression = self.valuesFrom else {
            return self
        }
        let result = context.decideList(expression)
        let subject = "the values of the input '\(self.name)'"
        guard result.uncertainty == nil, case .list(let elements) = result else {
            throw InputProblem(message: "\(subject) are unknown: \(result.uncertainty.map { "\($0)" } ?? "not a list")")
        }
        guard (1...Self.choiceLimit).contains(elements.count) else {
            throw InputProblem(message: "\(subject) must be 1 to \(Self.choiceLimit), but there are \(elements.count)")
        }
        var input = self
        for element in elements {
            guard case .string(let text) = context.placeholder(for: element) ?? element, Self.isPlain(text) else {
                throw InputProblem(message: "\(subject) must be \(Self.plainText)")
            }
            input.type.values += input.type.values.contains(text) ? [] : [text]
        }
        input.defaultText = self.defaultText.flatMap { input.type.values.contains($0) ? $0 : nil }
        return input
    }

    private static let plainText = "text of at most \(Self.lengthLimit) bytes, without control characters"

    /// Whether later approvers can read the text exactly as commands will receive it.
    private static func isPlain(_ text: String) -> Bool {
        text.utf8.count <= Self.lengthLimit && !text.contains(where: \.isNewline) && text.printable == text
    }

    /// Parses an approver's text.
    package func value(of text: String) throws(InputProblem) -> InputValue {
        guard Self.isPlain(text) else {
            throw InputProblem(message: "the input '\(self.name)' must be \(Self.plainText)")
        }
        guard !text.isEmpty || self.type.kind != .string || self.defaultText != nil else {
            throw InputProblem(message: "the input '\(self.name)' is required, and must not be empty")
        }
        guard let fact = self.type.fact(text) else {
            throw InputProblem(message: "the input '\(self.name)' must be \(self.type.expectation), not '\(text)'")
        }
        return InputValue(name: self.name, value: fact)
    }

    /// The line that describes the input to approvers.
    package var line: String {
        let description = self.description.map { "\($0); " } ?? ""
        return
            "\(self.name): \(description)\(self.type.expectation)\(self.defaultText.map { " (default: \($0))" } ?? "")"
    }
}

extension Gate {
    /// Parses a vote's inputs, in the order of their declaration, with defaults for those that it leaves out.
    package func values(of given: [String: String]) throws(InputProblem) -> [InputValue] {
        let names = self.inputs.map(\.name)
        if let unknown = given.keys.sorted().first(where: { !names.contains($0) }) {
            let known = names.isEmpty ? "it has no inputs" : "available: \(names.joined(separator: ", "))"
            throw InputProblem(message: "'\(self.step)' has no input '\(unknown.printable)'; \(known)")
        }
        return try self.inputs.map { input throws(InputProblem) in
            guard let text = given[input.name] ?? input.defaultText else {
                throw InputProblem(
                    message: "'\(self.step)' needs --input \(input.name)=VALUE, which is \(input.type.expectation)"
                )
            }
            return try input.value(of: text)
        }
    }
}

extension [ApprovalInput] {
    /// The text below a gate's question, which is empty if there are no inputs.
    var paragraph: String {
        self.isEmpty ? "" : (["\nInputs:"] + self.map(\.line)).joined(separator: "\n  ")
    }
}

extension [InputValue] {
    /// The values as a vote carries them.
    package var texts: [String: String] {
        Dictionary(self.map { ($0.name, $0.value.text) }) { first, _ in first }
    }
}

extension Vote {
    /// The vote's inputs for a timeline, such as ` with limit=5`; empty if there are none.
    package var inputsText: String {
        let words = self.inputs.sorted { $0.key < $1.key }.map { "\($0.key)=\(ShellWords.quote($0.value))" }
        return words.isEmpty ? "" : " with \(words.joined(separator: ", "))"
    }
}
