// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Checks how tests share fixtures and start programs.
@Suite struct FixtureTidyTests {
    @Test func `tests share no file through a symbolic link`() throws {
        let links = try Repository.paths(under: "Tests", ofType: .typeSymbolicLink)
        #expect(links == [], "move shared code to a module in Tests/Support")
    }

    @Test func `tests start programs only through TestProcess`() throws {
        let calls = ["Process", "posix_spawn", "system", "popen"].map { Data("\($0)(".utf8) }
        let call = /(^|[^.\w])(Foundation\.|Glibc\.)?(Process|posix_spawn|system|popen)\(/
        for file in try Repository.swiftFiles(under: "Tests") where !file.path.hasSuffix("/TestProcess+Spawn.swift") {
            // Searching bytes is much faster than matching every line.
            let bytes = Data(file.text.utf8)
            guard calls.contains(where: { bytes.range(of: $0) != nil }) else { continue }
            for (number, line) in file.lines where line.contains(call) {
                Issue.record("\(file.path):\(number): use TestProcess, whose child inherits no descriptor")
            }
        }
    }

    @Test func `the tests of pure modules need no server fixture and no program`() throws {
        let modules = try ["Base", "Language", "Core", "Analysis"].flatMap { try Repository.names(in: "Sources/\($0)") }
        // Unlike its module, FailoverTests drives real coordinators.
        let names = modules.filter { $0 != "Failover" } + ["RunExecutor", "JMXWire", "Doctor", "Tidy"]
        let targets = try Self.dependencies()
        try #require(targets["RunCoreTests"] != nil)
        for target in names.map({ "\($0)Tests" }) {
            #expect(targets[target, default: []].isDisjoint(with: ["ServerFixtures", "selfheal"]), "\(target)")
        }
    }

    @Test func `the support for pure tests depends only on the base layer`() throws {
        let dependencies = try #require(try Self.dependencies()["TestSupport"])
        #expect(dependencies.subtracting(try Repository.names(in: "Sources/Base")) == [])
    }

    /// Returns the declared dependencies of the test targets and their support modules.
    private static func dependencies() throws -> [String: Set<String>] {
        let declaration = /(?:tests\(\s*"|"Tests\/Support\/)(\w+)",\s*\[([^\]]*)\]/
        return try Repository.file("Package.swift").text.matches(of: declaration).reduce(into: [:]) { targets, match in
            targets[String(match.1)] = Set(match.2.split { !$0.isLetter && !$0.isNumber }.map(String.init))
        }
    }
}
