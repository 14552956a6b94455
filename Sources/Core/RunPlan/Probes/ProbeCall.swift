// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A kind of probe with its arguments.
///
/// `Text` is the syntax of a template in the parser, a ``Template`` in the plan, and a `String` when the probe is sent.
package struct ProbeCall<Text: Sendable>: Sendable {
    package let descriptor: ProbeDescriptor
    /// The arguments that can contain expressions, by name.
    package let texts: [String: Text]
    /// The other arguments, by name, including their defaults.
    package let literals: [String: String]

    package init(_ descriptor: ProbeDescriptor, texts: [String: Text], literals: [String: String]) {
        var literals = literals
        for argument in descriptor.arguments where !argument.type.isTemplate && literals[argument.name] == nil {
            literals[argument.name] = argument.defaultValue
        }
        self.descriptor = descriptor
        self.texts = texts
        self.literals = literals
    }

    /// The texts in the order of the descriptor's arguments.
    package var orderedTexts: [Text] {
        self.descriptor.arguments.compactMap { self.texts[$0.name] }
    }

    /// The name or number of the targets' port.
    package var port: String? {
        self.descriptor.portArgument.flatMap { self.literals[$0.name] }
    }

    /// The complete address that replaces the targets' port.
    package var address: Text? {
        self.descriptor.addressArgument.flatMap { self.texts[$0.name] }
    }

    /// The port of the node that the probe connects to; `nil` if it connects to another address.
    package var nodePort: String? {
        self.address == nil ? self.port : nil
    }

    package var needsTargets: Bool {
        self.descriptor.runsOverSSH || self.descriptor.portArgument != nil && self.address == nil
    }

    /// Transforms every text, and returns `nil` if any transformation does.
    package func resolveTexts<New>(_ transform: (Text, TextRole) -> New?) -> ProbeCall<New>? {
        var texts: [String: New] = [:]
        for argument in self.descriptor.arguments {
            let role: TextRole =
                switch argument.type {
                case .host, .hostAndPort: .address
                case .url: .url
                default: .plain
                }
            texts[argument.name] = self.texts[argument.name].flatMap { transform($0, role) }
        }
        return texts.count == self.texts.count
            ? ProbeCall<New>(self.descriptor, texts: texts, literals: self.literals) : nil
    }

    package func mapTexts<New>(_ transform: (Text) -> New?) -> ProbeCall<New>? {
        self.resolveTexts { text, _ in transform(text) }
    }
}

extension ProbeCall: Equatable where Text: Equatable {}
extension ProbeCall: Hashable where Text: Hashable {}

extension ProbeCall<String> {
    /// Creates a call from the values of the descriptor's arguments, and ignores other names.
    package init(_ descriptor: ProbeDescriptor, _ values: [String: String?]) {
        var texts: [String: String] = [:]
        var literals: [String: String] = [:]
        for argument in descriptor.arguments {
            let value = values[argument.name] ?? nil
            if argument.type.isTemplate { texts[argument.name] = value } else { literals[argument.name] = value }
        }
        self.init(descriptor, texts: texts, literals: literals)
    }

    /// The value of an argument, or its default.
    package subscript(name: String) -> String? {
        self.texts[name] ?? self.literals[name] ?? self.descriptor.arguments.first { $0.name == name }?.defaultValue
    }

    /// The value of an argument that is required or has a default.
    package subscript(required name: String) -> String {
        self[name] ?? ""
    }

    /// The text that identifies the call in scenarios and reports, such as the query or the port.
    package var subject: String {
        switch self.descriptor.samples.subject {
        case .argument(let name): self[required: name]
        case .composed(_, let compose): compose(self)
        }
    }
}

extension SecretSource {
    /// Parses the value of a secret argument: `${NAME}`, `${file:/PATH}`, `${vault:PATH#KEY}` or `${consul:KEY}`.
    package init?(reference: String) {
        guard reference.hasPrefix("${"), reference.hasSuffix("}") else {
            return nil
        }
        let name = reference.dropFirst(2).dropLast()
        if name.hasPrefix("file:/") {
            self = .file(String(name.dropFirst("file:".count)))
        } else if let key = ExternalKey(name: String(name)) {
            self = .external(key)
        } else if !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }) {
            self = .variable(String(name))
        } else {
            return nil
        }
    }
}
