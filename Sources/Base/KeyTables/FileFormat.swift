// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A kind of YAML file, defined by the key table of its top level.
package struct FileFormat: Sendable {
    package let title: String
    package let description: String
    package let keys: KeyTable

    package init(title: String, description: String, keys: KeyTable) {
        self.title = title
        self.description = description
        self.keys = keys
    }

    /// Every table that a file can contain, in the order of first use, with the path of that use.
    package var tables: [(table: KeyTable, path: String)] {
        var found: [(table: KeyTable, path: String)] = []
        func visit(_ type: ValueType, at path: String) {
            for type in type.alternatives {
                if let elements = type.elements {
                    visit(elements, at: "\(path)[]")
                } else if let values = type.mapValues {
                    visit(values, at: "\(path).NAME")
                } else if let table = type.table, !found.contains(where: { $0.table === table }) {
                    found.append((table, path))
                    for key in table.keys {
                        visit(key.type, at: path.isEmpty ? key.name : "\(path).\(key.name)")
                    }
                }
            }
        }
        visit(.table(self.keys), at: "")
        return found
    }

    /// The JSON Schema of the format.
    package var schema: JSON {
        var writer = SchemaWriter()
        let root = writer.keywords(of: self.keys)
        let head = [
            JSONMember("$schema", "https://json-schema.org/draft/2020-12/schema"),
            JSONMember("title", .string(self.title)),
            JSONMember("description", .string(self.description)),
        ]
        return .object(head + root + [JSONMember("$defs", .object(writer.definitions))])
    }
}
