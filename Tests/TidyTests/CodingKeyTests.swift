// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Stored bytes must not depend on Swift names.
@Suite struct CodingKeyTests {
    /// A struct, enum or extension in formatted source.
    private struct Declaration {
        let place: String
        let isEnum: Bool
        let name: String
        let conformances: [Substring]
        /// The declaration's own members, without indentation and modifiers.
        let members: [String]
        let nested: [Declaration]

        static func all(in lines: [Substring], indent: String = "", path: String) -> [Declaration] {
            let header = /(?:\w+ )*(struct|enum|extension) (\w+)(?:<[^>]*>)?(?:: ([^{]*))? \{(?: (.*) \})?/
            return lines.indices.compactMap { index in
                let line = lines[index]
                guard line.hasPrefix(indent),
                    ["struct ", "enum ", "extension "].contains(where: { line.contains($0) }),
                    let match = line.dropFirst(indent.count).wholeMatch(of: header)
                else {
                    return nil
                }
                let inner = indent + "    "
                let body = match.4.map { [inner + $0] } ?? Array(lines[(index + 1)...].prefix { $0 != indent + "}" })
                let members = body.indices.filter { body[$0].hasPrefix(inner) && !body[$0].hasPrefix(inner + " ") }
                return Declaration(
                    place: "\(path): \(match.2)",
                    isEnum: match.1 == "enum",
                    name: String(match.2),
                    conformances: match.3?.split(separator: ", ") ?? [],
                    members: members.map { number in
                        let words = body[number].split(separator: " ").drop { Self.modifiers.contains($0) }
                        let isObserved = body.dropFirst(number + 1).first?.contains("didSet") ?? false
                        return words.dropLast(isObserved ? 1 : 0).joined(separator: " ")
                    },
                    nested: self.all(in: body, indent: inner, path: path)
                )
            }
        }

        private static let modifiers: Set<Substring> = [
            "package", "private", "fileprivate", "private(set)", "indirect",
        ]

        var withNested: [Declaration] { [self] + self.nested.flatMap(\.withNested) }
        var cases: [String] { self.members.filter { $0.hasPrefix("case ") }.map { String($0.dropFirst(5)) } }
        var hasRawStrings: Bool { self.isEnum && self.conformances.first == "String" }
        var rawValues: [Substring] { self.cases.compactMap { $0.split(separator: "\"").dropFirst().first } }

        var properties: [String] {
            self.members.filter { ($0.hasPrefix("var ") || $0.hasPrefix("let ")) && !$0.contains("{") }
                .map { Self.identifier($0.dropFirst(4)) }
        }

        static func identifier(_ text: some StringProtocol) -> String {
            String(text.prefix { $0.isLetter || $0.isNumber || $0 == "_" })
        }

        /// The keys that are left to the compiler, or that are missing and so are not stored at all.
        var problems: [String] {
            if self.hasRawStrings {
                return self.cases.filter { !$0.contains(" = \"") }.map { "\(self.place).\($0) needs a raw value" }
            }
            guard self.conformances.first != "Int", !self.members.contains(where: { $0.hasPrefix("func encode(") })
            else {
                return []
            }
            guard self.isEnum else {
                return self.problems(self.properties, in: "CodingKeys")
            }
            return self.problems(self.cases.map(Self.identifier), in: "CodingKeys")
                + self.cases.flatMap { text in
                    let name = Self.identifier(text)
                    let values = text.dropFirst(name.count + 1).split(separator: ", ")
                    let labels = values.enumerated().map { $1.contains(":") ? Self.identifier($1) : "_\($0)" }
                    return self.problems(labels, in: name.prefix(1).uppercased() + name.dropFirst() + "CodingKeys")
                }
        }

        private func problems(_ names: [String], in keys: String) -> [String] {
            let explicit = self.nested.first { $0.name == keys }?.cases.filter { $0.contains(" = \"") } ?? []
            return names.filter { !explicit.map(Self.identifier).contains($0) }.map {
                "\(self.place).\(keys) needs 'case \($0) = \"…\"'"
            }
        }
    }

    /// The modules whose `Codable` types are stored.
    ///
    /// Those of other modules only travel between processes of one version.
    private static let modules = [
        "RunVocabulary", "RunPlan", "RunCore", "RunPorts", "RunStorage", "SQLiteStorage", "Monitoring",
        "ProblemTracking", "RootCauses",
        "RunActions", "RunExecutor", "WatchSettings", "KafkaAssessment",
    ]

    private static func declarations(in file: Repository.File) -> [Declaration] {
        Declaration.all(in: file.lines.map(\.text), path: file.path).flatMap(\.withNested)
    }

    private static func problems(in file: Repository.File) -> [String] {
        self.declarations(in: file).filter { type in
            // A generic type conforms in a conditional extension.
            type.conformances.contains { ["Codable", "Encodable", "Decodable"].contains($0) }
                || (type.isEnum && type.conformances.contains("CodingKey"))
                || file.text.contains("extension \(type.name): Codable where")
                || file.text.contains("extension \(type.name): Codable {}")
        }.flatMap(\.problems)
    }

    private static func files() throws -> [Repository.File] {
        try self.modules.flatMap { try Repository.swiftFiles(ofModule: $0) }
    }

    @Test func `every stored type has explicit coding keys`() throws {
        for problem in try Self.files().flatMap(Self.problems) {
            Issue.record("\(problem)")
        }
    }

    /// The released keys of probes, which now come from descriptors; `StoredProbeTests` checks their bytes.
    private static let probeKeys: [Substring] =
        [
            "tcp http zookeeper kafka tls prometheus dns jmx kubernetes ssh", "port", "ask", "ask", "command",
            "address port name", "url query", "name type server", "url port mbean attribute path",
            "namespace pod selector",
        ] + Array(repeating: "_0", count: 6)

    /// The keys that `OldState` removes from what releases have stored.
    private static let migratedKeys: Set<Substring> = ["recovered_nodes", "was_covered", "confirmed_at", "harm_since"]

    /// The keys of rules that no longer exist, which decoding ignores; `uncertain` is read as a doubt.
    private static let retiredKeys: Set<Substring> = [
        "digestVersion", "ruleVersion", "knownUnits", "baselines", "changedNodes", "uncertain", "isPausing",
    ]
    /// The keys of the entries of `baselines`.
    private static let retiredType: Substring = "place target facts"

    /// Each line lists the keys of one released type.
    ///
    /// The fixture stores do not contain every key.
    @Test(arguments: ["16be4cd", "0e9e6711", "5a0b4fb5", "9406f5c0", "7795d37f", "646b9a0a"])
    func `every released key keeps its spelling`(release: String) throws {
        let current = try Self.files().flatMap(Self.declarations).filter(\.hasRawStrings).map { Set($0.rawValues) }
        let released = try Repository.file("Tests/CompatibilityTests/Fixtures/\(release)/coding-keys.txt")
        var lines = released.text.split(separator: "\n").filter { $0 != Self.retiredType }
        for line in Self.probeKeys where release == "16be4cd" {
            lines.remove(at: try #require(lines.firstIndex(of: line)))
        }
        let sets = lines.map { Set($0.split(separator: " ")) }
        for line in Set(lines) {
            let keys = line.split(separator: " ").filter { !Self.migratedKeys.union(Self.retiredKeys).contains($0) }
            let needed = sets.count { $0.isSuperset(of: keys) }
            #expect(current.count { $0.isSuperset(of: keys) } >= needed, "a type lost or respelled one of: \(line)")
        }
    }

    @Test func `missing keys are found`() {
        let text = """
            package struct Host: Codable {
                package var name: String
                var added: Int?
                var computed: Int { 1 }

                enum Kind: String, Codable {
                    case plain
                }

                enum Source: Codable {
                    case file(String, mode: Int)

                    enum CodingKeys: String, CodingKey { case file = "file" }
                    enum FileCodingKeys: String, CodingKey { case mode = "mode" }
                }

                private enum CodingKeys: String, CodingKey {
                    case name = "name"
                }
            }
            """
        let expected = [
            "a: Host.CodingKeys needs 'case added = \"…\"'", "a: Kind.plain needs a raw value",
            "a: Source.FileCodingKeys needs 'case _0 = \"…\"'",
        ]
        #expect(Self.problems(in: Repository.File(path: "a", text: text)) == expected)
    }
}
