// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import RunbookSource
import RunbookTesting
import RunbookYAML
import Testing

/// Tests the scenario and test schemas, which share one reader.
@Suite struct TestSchemaTests {
    @Test func `every shipped test file is valid by its schema`() throws {
        let schema = try Schema("test")
        var count = 0
        for directory in ["runbooks", "examples"] {
            let names = try FileManager.default.contentsOfDirectory(
                atPath: Repository.root.appending(path: directory).path()
            )
            for name in names.sorted() where name.hasSuffix(".test.yaml") {
                let root = try #require(try Repository.yaml("\(directory)/\(name)").root)
                #expect(try schema.problems(with: JSON(root)) == [], "\(name)")
                count += 1
            }
        }
        #expect(count >= 7)
    }

    @Test(arguments: [
        "{ cases: [{ case: a, expect: { outcome: failed } }] }", "{ tests: a }", "{ tests: a, cases: [] }",
        "{ tests: a, cases: [{ expect: { outcome: failed } }] }",
        "{ tests: a, cases: [{ case: a, expect: { outcome: well } }] }",
        "{ tests: a, cases: [{ case: a, expect: { path: look } }] }", "{ tests: a, cases: [{ case: a, seeds: 0 }] }",
        "{ tests: a, cases: [{ case: a, table: [] }] }", "{ tests: a, cases: [{ case: a, table: [{ seed: 1 }] }] }",
        "{ tests: a, cases: [{ case: a, expect: { ends_within: 90 } }] }",
        "{ tests: a, cases: [{ case: a, expect: { harm: maybe } }] }",
        "{ tests: a, cases: [{ case: a, expect: { notices: [{ severity: loud }] } }] }",
        "{ tests: a, cases: [{ case: a, expect: { commands: [{ a: b, c: d }] } }] }",
        "{ tests: a, cases: [{ case: a }], cannot_be_walked: [{ step: a, on: b }] }",
        "{ tests: a, given: { case: b }, cases: [{ case: a }] }",
    ])
    func `the reader refuses the test files that the schema refuses`(text: String) throws {
        let root = try #require(YAMLDocument.parse(SourceFile(path: "x.test.yaml", text: text)).root)
        #expect(!(try Schema("test").problems(with: JSON(root)).isEmpty))
        #expect(TestFileReader.read(root).diagnostics.hasErrors)
    }
}
