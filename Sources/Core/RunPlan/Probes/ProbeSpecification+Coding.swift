// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The stored form of a probe.
///
/// It is an object with one member, whose name is the kind: `{"tcp":{"port":"client"}}`. The arguments of `http` and of the generic
/// kinds are one level deeper, under `_0`, because the first release stored them that way.
extension ProbeSpecification: Codable {
    private struct Key: CodingKey, ExpressibleByStringLiteral {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init(stringLiteral: String) { self.stringValue = stringLiteral }
        init?(intValue: Int) { nil }
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Key.self)
        guard container.allKeys.count == 1, let kind = container.allKeys.first else {
            throw DecodingError.dataCorrupted(
                DecodingError.Context(codingPath: decoder.codingPath, debugDescription: "a probe must have one kind")
            )
        }
        let body = try container.nestedContainer(keyedBy: Key.self, forKey: kind)
        switch kind.stringValue {
        case "tcp": self = .tcp(port: try body.decode(String.self, forKey: "port"))
        case "http": self = .http(try body.decode(HTTPProbeSpec.self, forKey: "_0"))
        case "zookeeper": self = .zookeeper(ask: try body.decode([ZooKeeperProbeSpec].self, forKey: "ask"))
        case "kafka": self = .kafka(ask: try body.decode([KafkaProbeSpec].self, forKey: "ask"))
        case "ssh":
            self = .ssh(
                command: try body.decode([Template].self, forKey: "command"),
                become: try body.decodeIfPresent(BecomeChoice.self, forKey: "become")
            )
        case let name:
            guard let descriptor = ProbeDescriptor.generic(named: name) else {
                let text = "this version has no probe '\(name)'"
                throw DecodingError.dataCorruptedError(forKey: kind, in: container, debugDescription: text)
            }
            self = .generic(try Self.call(of: descriptor, from: body.nestedContainer(keyedBy: Key.self, forKey: "_0")))
        }
    }

    private static func call(
        of descriptor: ProbeDescriptor,
        from container: KeyedDecodingContainer<Key>
    ) throws -> ProbeCall<Template> {
        var texts: [String: Template] = [:]
        var literals: [String: String] = [:]
        for argument in descriptor.arguments {
            let key = Key(stringValue: argument.name)
            guard argument.isRequired || container.contains(key) else {
                continue
            }
            if argument.type.isTemplate {
                texts[argument.name] = try container.decode(Template.self, forKey: key)
            } else {
                literals[argument.name] = try container.decode(String.self, forKey: key)
            }
        }
        return ProbeCall(descriptor, texts: texts, literals: literals)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: Key.self)
        var body = container.nestedContainer(keyedBy: Key.self, forKey: Key(stringValue: self.descriptor.name))
        switch self {
        case .tcp(let port): try body.encode(port, forKey: "port")
        case .http(let specification): try body.encode(specification, forKey: "_0")
        case .zookeeper(let ask): try body.encode(ask, forKey: "ask")
        case .kafka(let ask): try body.encode(ask, forKey: "ask")
        case .ssh(let command, let become):
            try body.encode(command, forKey: "command")
            try body.encodeIfPresent(become, forKey: "become")
        case .generic(let call):
            var arguments = body.nestedContainer(keyedBy: Key.self, forKey: "_0")
            for name in call.descriptor.arguments.map(\.name) {
                try arguments.encodeIfPresent(call.texts[name], forKey: Key(stringValue: name))
                try arguments.encodeIfPresent(call.literals[name], forKey: Key(stringValue: name))
            }
        }
    }
}
