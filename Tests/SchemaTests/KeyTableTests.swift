// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunSimulator
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookTesting
import RunbookYAML
import SelfhealConfiguration
import Testing

@Suite struct KeyTableTests {
    private static let formats: [String: FileFormat] = [
        "runbook": .runbook, "configuration": .configuration, "scenario": .scenario, "test": .test,
    ]

    @Test(arguments: formats.keys.sorted())
    func `tables have distinct names, and every key has a description`(kind: String) throws {
        let tables = try #require(Self.formats[kind]).tables.map(\.table)
        #expect(Set(tables.map(\.name)).count == tables.count)
        for table in tables {
            for key in table.keys {
                #expect(key.description.hasSuffix("."), "\(table.name).\(key.name)")
            }
        }
    }

    // A reader accepts every key of its table, so a key that it never looks at would be ignored silently.
    @Test(arguments: formats.keys.sorted())
    func `every key is read, so a value of the wrong shape is reported`(kind: String) throws {
        var samples = WrongValues()
        let format = try #require(Self.formats[kind])
        samples.visit(.table(format.keys)) { $0 }
        #expect(samples.files.count > 100)
        for (key, file) in samples.files {
            let text = file.text
            let pair = try #require(text.utf8.firstRange(of: "\"\(key)\":\(WrongValues.value.text)".utf8))
            let start = text.utf8.distance(from: text.startIndex, to: pair.lowerBound)
            let place = start..<start + text.utf8[pair].count
            let codes = try Self.diagnostics(kind, text).filter { place.contains($0.span.start.offset) }
                .map(\.code.number)
            #expect(!codes.isEmpty && !codes.contains(102) && !codes.contains(601), "\(codes) for '\(key)' in \(text)")
        }
    }

    private static func diagnostics(_ kind: String, _ text: String) throws -> [Diagnostic] {
        let document = YAMLDocument.parse(SourceFile(path: "x.yaml", text: text), features: .configuration)
        let root = try #require(document.root)
        return switch kind {
        case "runbook": RunbookParser.parse(root).diagnostics
        case "scenario": ScenarioReader.read(root).diagnostics
        case "test": TestFileReader.read(root).diagnostics
        default: SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc").diagnostics
        }
    }
}

/// For each key and alias of a format, a file in which it has a value that no key accepts.
private struct WrongValues {
    static let value: JSON = [["wrong"]]

    /// Keys that are read only beside another one, which no rule of their table says.
    private static let companions = [
        "public_key": "agent", "unless": "notifies", "else": "ensure", "if_unknown": "ensure",
    ]

    private(set) var files: [(key: String, file: JSON)] = []
    private var seen: Set<String> = []

    mutating func visit(_ type: ValueType, in file: (JSON) -> JSON) {
        for type in type.alternatives {
            if let elements = type.elements {
                self.visit(elements) { file([$0]) }
            } else if let values = type.mapValues {
                self.visit(values) { file(["a": $0]) }
            } else if let table = type.table, self.seen.insert(table.name).inserted {
                for key in table.keys {
                    let others = Self.members(of: table, beside: key.name)
                    for name in [key.name] + key.aliases {
                        self.files.append((name, file(.object(others + [JSONMember(name, Self.value)]))))
                    }
                    self.visit(key.type) { file(.object(others + [JSONMember(key.name, $0)])) }
                }
            }
        }
    }

    /// The keys that a mapping needs in order to have the given one.
    private static func members(of table: KeyTable, beside name: String = "") -> [JSONMember] {
        var names = Set(table.keys.filter(\.isRequired).map(\.name))
        for case .key(name, let other) in table.rules {
            names.insert(other)
        }
        names.formUnion([name, self.companions[name] ?? name])
        for rule in table.rules {
            if case .exactlyOne(let groups) = rule {
                names.formUnion(groups.first { !names.isDisjoint(with: $0) } ?? groups[0])
            } else if case .atLeastOne(let keys) = rule, names.isDisjoint(with: keys) {
                names.insert(keys[0])
            }
        }
        return table.keys.filter { names.contains($0.name) && $0.name != name }
            .map { JSONMember($0.name, self.sample(of: $0.type)) }
    }

    private static func sample(of type: ValueType) -> JSON {
        switch type.alternatives[0].kind {
        case .word(let words, _): .string(words[0])
        case .int(let range): range.lowerBound.settingJSON
        case .list(let element): [self.sample(of: element)]
        case .table(let table): .object(self.members(of: table()))
        default: type.alternatives[0].label?.hasPrefix("duration") == true ? "1h" : "a"
        }
    }
}
