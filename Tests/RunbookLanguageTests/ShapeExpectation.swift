// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML
import TestSupport
import Testing

/// Returns the structural diagnostics of a text in source order.
func shapeProblems(in source: MarkedSource) -> [Diagnostic] {
    let document = YAMLDocument.parse(source.file, features: .runbook)
    let shape = document.root.map { RunbookParser.parse($0).diagnostics } ?? []
    return (document.diagnostics + shape).inSourceOrder()
}

/// Expects exactly one diagnostic, under the mark ❶, and a note, if there is one, under ❷.
func expectProblem(
    _ code: UInt16,
    _ message: String,
    help: String?,
    note: String? = nil,
    in marked: String,
    at location: Testing.SourceLocation = #_sourceLocation
) {
    let source = MarkedSource(marked)
    var expected = Diagnostic(
        code: Diagnostic.Code(code),
        severity: .error,
        message: message,
        span: source["❶"],
        notes: note.map { [Diagnostic.Note(message: $0, span: source["❷"])] } ?? [],
        help: help
    )
    let found = shapeProblems(in: source)
    let text = found.map { source.render($0) }.joined(separator: "\n")
    expected.typo = found.first?.typo
    expected.cause = found.first?.cause
    #expect(found == [expected], "\(text)", sourceLocation: location)
}

/// Returns a runbook with one step made of these lines.
func runbook(withStep lines: String) -> String {
    let indented = lines.split(separator: "\n", omittingEmptySubsequences: false).map { "    \($0)" }
    return "runbook: mend\nsteps:\n  - id: look\n" + indented.joined(separator: "\n") + "\n"
}

/// Returns a no-op runbook with these lines in its header.
func runbook(withHead lines: String) -> String {
    "runbook: mend\n\(lines)\nsteps:\n  - id: done\n    finish: { outcome: succeeded }\n"
}
