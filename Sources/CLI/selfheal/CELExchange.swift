// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Converts expression values to and from typed JSON, such as `{"type": "int", "value": "1"}`.
///
/// Integers are strings because JSON numbers lose digits. Maps are lists of keys and values because JSON names must be
/// strings.
enum CELExchange {
    struct ParseError: Error {
        let message: String
        let span: SourceSpan
    }

    // MARK: Writing

    static func json(_ value: CELValue) -> JSON {
        switch value {
        case .null: self.typed("null", .null)
        case .bool(let value): self.typed("bool", .bool(value))
        case .int(let value): self.typed("int", .string("\(value)"))
        case .uint(let value): self.typed("uint", .string("\(value)"))
        case .double(let value): self.typed("double", .double(value))
        case .string(let value): self.typed("string", .string(value))
        case .bytes(let value): self.typed("bytes", .string(Base64.text(value)))
        case .timestamp(let value): self.typed("timestamp", .string(value.text))
        case .duration(let value): self.typed("duration", .string(value.secondsText))
        case .type(let name): self.typed("type", .string(name))
        case .list(let elements): self.typed("list", .array(elements.map { self.json($0) }))
        case .map(let map):
            self.typed(
                "map",
                .array(
                    map.entries.map {
                        .object([JSONMember("key", self.json($0.key)), JSONMember("value", self.json($0.value))])
                    }
                )
            )
        case .optional(let content): self.typed("optional", content.map { self.json($0) } ?? .null)
        // Values bound here are never records or unknown.
        case .record, .unknown, .partialList, .interval: self.typed(value.typeName, .string(value.text))
        }
    }

    private static func typed(_ type: String, _ value: JSON) -> JSON {
        .object([JSONMember("type", .string(type)), JSONMember("value", value)])
    }

    // MARK: Reading

    static func bindings(_ root: YAMLNode) throws(ParseError) -> [(name: String, value: CELValue)] {
        guard let pairs = root.mapping else {
            throw ParseError(
                message: "bindings must be a mapping of names to values, not \(root.kindName)",
                span: root.span
            )
        }
        var bindings: [(name: String, value: CELValue)] = []
        for pair in pairs {
            bindings.append((pair.key.text, try self.value(pair.value)))
        }
        return bindings
    }

    private static let typeNames: Set<String> = [
        "null", "null_type", "bool", "int", "uint", "double", "string", "bytes", "timestamp", "duration", "list", "map",
        "type", "optional", "google.protobuf.Timestamp", "google.protobuf.Duration",
    ]

    /// Reads a value.
    ///
    /// A mapping with exactly a known `type` and a `value` is typed, and anything else is plain.
    private static func value(_ node: YAMLNode) throws(ParseError) -> CELValue {
        switch node.kind {
        case .scalar(let scalar):
            switch scalar.resolved {
            case .null: return .null
            case .bool(let value): return .bool(value)
            case .int(let value): return .int(value)
            // An integer beyond the `int` range may still be a `uint`.
            case .double(let value): return UInt64(scalar.text).map { .uint($0) } ?? .double(value)
            case .string(let value): return .string(value)
            }
        case .sequence(let nodes):
            return .list(try nodes.map { node throws(ParseError) in try self.value(node) })
        case .mapping(let pairs):
            if pairs.count == 2, let type = node["type"]?.scalar?.text, let value = node["value"],
                self.typeNames.contains(type)
            {
                return try self.value(value, as: type)
            }
            var members: [(String, CELValue)] = []
            for pair in pairs {
                members.append((pair.key.text, try self.value(pair.value)))
            }
            return .map(CELMap(strings: members))
        }
    }

    private static func value(_ node: YAMLNode, as type: String) throws(ParseError) -> CELValue {
        let text = node.scalar?.text ?? ""
        let value: CELValue? =
            switch type {
            case "null", "null_type": node.isNull ? .null : nil
            case "bool": if case .bool(let value) = node.scalar?.resolved { .bool(value) } else { nil }
            case "int": Int64(text).map { .int($0) }
            case "uint": UInt64(text).map { .uint($0) }
            case "double": self.double(node)
            case "string": node.scalar.map { .string($0.text) }
            case "bytes": Base64.bytes(text).map { .bytes($0) }
            case "timestamp", "google.protobuf.Timestamp": CELTimestamp(parsing: text).map { .timestamp($0) }
            case "duration", "google.protobuf.Duration": CELDuration(parsing: text).map { .duration($0) }
            case "type": node.scalar.map { .type($0.text) }
            case "list":
                try node.sequence.map { nodes throws(ParseError) in
                    .list(try nodes.map { node throws(ParseError) in try self.value(node) })
                }
            case "map": try node.sequence.map { nodes throws(ParseError) in try self.map(nodes, at: node.span) }
            default: .optional(node.isNull ? nil : try self.value(node))
            }
        guard let value else {
            throw ParseError(message: "'\(text.prefix(64))' is not a valid \(type)", span: node.span)
        }
        return value
    }

    private static func double(_ node: YAMLNode) -> CELValue? {
        switch (node.scalar?.text, node.scalar?.resolved) {
        case ("NaN", _): .double(.nan)
        case ("Infinity", _): .double(.infinity)
        case ("-Infinity", _): .double(-.infinity)
        case (_, .double(let value)): .double(value)
        case (_, .int(let value)): .double(Double(value))
        default: nil
        }
    }

    private static func map(_ nodes: [YAMLNode], at span: SourceSpan) throws(ParseError) -> CELValue {
        var entries: [CELMap.Entry] = []
        for node in nodes {
            guard let key = node["key"], let value = node["value"] else {
                throw ParseError(message: "a map entry needs a 'key' and a 'value'", span: node.span)
            }
            entries.append(CELMap.Entry(try self.value(key), try self.value(value)))
        }
        do throws(CELEvaluationError) {
            return .map(try CELMap(entries))
        } catch {
            throw ParseError(message: error.message, span: span)
        }
    }
}
