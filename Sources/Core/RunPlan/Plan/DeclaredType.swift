// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
import RunVocabulary

/// The type of a step's output or of an approver's input.
package struct DeclaredType: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case string = "string"
        case int = "int"
        case number = "number"
        case bool = "bool"
        case choice = "enum"
        /// A list of strings, which only an output can be.
        case list = "list"
        /// A text that is sent and never shown, which only the output of a command or a request can be.
        case secret = "secret"

        package var celType: CELType {
            switch self {
            case .string, .choice, .secret: .string
            case .int: .int
            case .number: .double
            case .bool: .bool
            case .list: .list(.string)
            }
        }
    }

    package var kind: Kind
    /// The values of an enum.
    package var values: [String]

    package init(_ kind: Kind, values: [String] = []) {
        self.kind = kind
        self.values = values
    }

    /// Returns the value that a text stands for, or `nil` if the text is not of this type.
    ///
    /// A list is written as a JSON array.
    package func fact(_ text: String) -> Fact? {
        switch self.kind {
        case .string, .secret: .string(text)
        case .int: Int64(text).map { .int($0) }
        case .number: Double(text).flatMap { $0.isFinite ? .double($0) : nil }
        case .bool: Bool(text).map { .bool($0) }
        case .choice: self.values.contains(text) ? .string(text) : nil
        case .list: (try? JSON(parsing: text))?.arrayValue.map { .strings($0.map { $0.stringValue ?? $0.text }) }
        }
    }

    /// Describes the valid values, such as `a whole number`.
    package var expectation: String {
        switch self.kind {
        case .string, .secret: "text"
        case .int: "a whole number"
        case .number: "a number"
        case .bool: "true or false"
        case .choice: "one of \(self.values.joined(separator: ", "))"
        case .list: "a list"
        }
    }

    private enum CodingKeys: String, CodingKey {
        case kind = "kind"
        case values = "values"
    }
}

/// A typed value that a step reads from its command's output or its response.
package struct StepOutput: Hashable, Sendable, Codable {
    package var name: String
    package var type: DeclaredType
    /// The key in the output, or a path of JSON keys and indices that are separated by dots.
    package var source: String

    package init(name: String, type: DeclaredType, source: String) {
        self.name = name
        self.type = type
        self.source = source
    }

    package var isSecret: Bool {
        self.type.kind == .secret
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case type = "type"
        case source = "source"
    }
}

extension [StepOutput] {
    /// Returns an output that yields these texts, which are given by the outputs' names.
    package func text(giving values: [String: String]) -> String {
        let members = self.compactMap { output in
            values[output.name].map { text in
                let isText = output.type.kind.celType == .string
                return JSONMember(output.source, (isText ? nil : try? JSON(parsing: text)) ?? .string(text))
            }
        }
        return JSON.object(members).text
    }
}

/// A value that the approvers of a gate choose.
package struct ApprovalInput: Hashable, Sendable, Codable {
    /// The maximum length of a value, in bytes.
    package static let lengthLimit = 1_000
    /// The maximum number of values that an expression may offer.
    package static let choiceLimit = 100

    package var name: String
    package var type: DeclaredType
    /// Computes the values of an enum when the gate opens.
    package var valuesFrom: Expression?
    package var defaultText: String?
    package var description: String?

    package init(name: String, type: DeclaredType) {
        self.name = name
        self.type = type
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case type = "type"
        case valuesFrom = "valuesFrom"
        case defaultText = "default"
        case description = "description"
    }
}
