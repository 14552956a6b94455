// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookLanguage
import RunbookSource
import RunbookYAML
import Testing

/// Tests that follow-up errors are recognized without their messages.
@Suite struct RewordedDiagnosticTests {
    @Test(arguments: [
        "{ id: first, pause: 1s, next: gone }\n  - { id: second, when: steps.gone.succeeded, pause: 1s }",
        "{ id: first, when: gone, pause: 1s }\n  - { id: second, when: gone, pause: 1s }",
        "{ id: First, pause: 1s }\n  - { id: second, when: steps.first.succeeded, pause: 1s }",
    ])
    func `one mistake gives one error in any wording`(steps: String) throws {
        let file = SourceFile(path: "a.yaml", text: "runbook: a\nsteps:\n  - \(steps)\n")
        let parsed = RunbookParser.parse(try #require(YAMLDocument.parse(file).root))
        let compiled = RunbookCompiler.compile(try #require(parsed.syntax), path: file.path)
        var errors = (parsed.diagnostics + compiled.diagnostics).filter { $0.severity == .error }
        for index in errors.indices {
            errors[index].message = "wording \(index)"
        }
        #expect(errors.count == 2)
        #expect(errors.withoutFollowUps().map(\.notes.count) == [1])
    }
}
