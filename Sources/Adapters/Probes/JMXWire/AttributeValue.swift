// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The part of an attribute that a path selects.
package enum AttributeValue: Hashable, Sendable {
    case integer(Int64)
    case double(Double)
    case bool(Bool)
    /// A string, or the name of an enum's constant.
    case text(String)
    case null
    /// A composite value, a table or a map, with its first keys.
    case composite(keys: [String])
    case list(count: Int)
    /// A value of a class that metrics do not use.
    case unsupported(className: String)
    /// The path names a part that does not exist; `keys` are the first that do.
    case missing(part: String, keys: [String])
}

extension RemoteReply {
    /// The most parts in a path, which can otherwise follow a cycle for long.
    private static let pathLimit = 16
    /// The most keys that are listed for a composite value.
    private static let keyLimit = 20

    /// Returns the returned value, or the part of it at `path`.
    ///
    /// The path has Jolokia's syntax: `/` separates keys and indices, and `!` escapes the next character.
    package func attribute(at path: String?) -> AttributeValue {
        var value = self.value
        for (depth, part) in Self.parts(of: path ?? "").enumerated() {
            guard depth < Self.pathLimit else { return .missing(part: part, keys: []) }
            if let elements = self.graph.elements(of: value), let index = Int(part), elements.indices.contains(index) {
                value = elements[index]
                continue
            }
            let members = self.graph.members(of: value) ?? []
            guard let member = members.first(where: { $0.key.utf8.elementsEqual(part.utf8) }) else {
                return .missing(part: part, keys: members.prefix(Self.keyLimit).map(\.key))
            }
            value = member.value
        }
        if let members = self.graph.members(of: value) {
            return .composite(keys: members.prefix(Self.keyLimit).map(\.key))
        }
        return self.graph.elements(of: value).map { .list(count: $0.count) } ?? self.graph.scalar(value)
    }

    private static func parts(of path: String) -> [String] {
        var parts = [""]
        var rest = path[...]
        while let character = rest.popFirst() {
            if character == "/" {
                parts.append("")
            } else {
                parts[parts.count - 1].append(character == "!" ? rest.popFirst() ?? character : character)
            }
        }
        return parts.filter { !$0.isEmpty }
    }
}

/// Interprets the classes that metrics use.
extension ObjectGraph {
    private static let boxes: Set<String> = [
        "java.lang.Boolean", "java.lang.Byte", "java.lang.Short", "java.lang.Integer", "java.lang.Long",
        "java.lang.Float", "java.lang.Double", "java.util.concurrent.atomic.AtomicInteger",
        "java.util.concurrent.atomic.AtomicLong",
    ]
    private static let maps: Set<String> = ["java.util.HashMap", "java.util.LinkedHashMap", "java.util.TreeMap"]
    /// The most rows of a table that can be selected.
    private static let rowLimit = 1_000

    fileprivate func scalar(_ value: JavaValue) -> AttributeValue {
        var value = value
        if let object = self.object(value) {
            guard Self.boxes.contains(object.className) else { return .unsupported(className: object.className) }
            value = object["value"]
        }
        switch value {
        case .null: return .null
        case .bool(let bool): return .bool(bool)
        case .integer(let integer): return .integer(integer)
        case .double(let double): return .double(double)
        case .reference: return self.text(value).map { .text($0) } ?? .unsupported(className: "java.lang.Class")
        }
    }

    fileprivate func elements(of value: JavaValue) -> [JavaValue]? {
        let view = self.object(value).flatMap { $0.className == "java.util.Collections$UnmodifiableList" ? $0 : nil }
        switch self[view?["list"] ?? value] {
        case .array(let elements): return elements
        case .object(let list) where list.className == "java.util.ArrayList": return list.extraValues
        case .object(let list) where list.className == "java.util.Arrays$ArrayList":
            if case .array(let elements) = self[list["a"]] { return elements }
            return nil
        default: return nil
        }
    }

    fileprivate func members(of value: JavaValue) -> [(key: String, value: JavaValue)]? {
        guard let object = self.object(value) else { return nil }
        let pairs: [(key: JavaValue, value: JavaValue)]? =
            switch object.className {
            case "javax.management.openmbean.CompositeDataSupport": self.pairs(ofMap: object["contents"])
            case "javax.management.openmbean.TabularDataSupport": self.rows(of: object)
            default: self.pairs(ofMap: value)
            }
        return pairs?.compactMap { pair in self.text(pair.key).map { ($0, pair.value) } }
    }

    private func pairs(ofMap value: JavaValue, limit: Int = .max) -> [(key: JavaValue, value: JavaValue)]? {
        guard let map = self.object(value), Self.maps.contains(map.className) else { return nil }
        let values = map.extraValues
        return (0..<min(limit, values.count / 2)).map { (values[2 * $0], values[2 * $0 + 1]) }
    }

    /// Returns the rows by their only index; a row of `key` and `value`, as MXBeans make of maps, becomes its value.
    private func rows(of table: JavaObject) -> [(key: JavaValue, value: JavaValue)]? {
        self.pairs(ofMap: table["dataMap"], limit: Self.rowLimit)?.compactMap { index, row in
            guard let key = self.elements(of: index), key.count == 1 else { return nil }
            let columns = self.object(row).flatMap { self.pairs(ofMap: $0["contents"], limit: 3) } ?? []
            let isMapEntry = columns.map { self.text($0.key) } == ["key", "value"]
            return (key[0], isMapEntry ? columns[1].value : row)
        }
    }
}
