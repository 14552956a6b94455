// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
package import RunbookSource
import RunbookYAML

/// The steps at which `allow` comments waive a ``SharedRule``.
///
/// They are not part of the plan, because a comment must not change its digest.
package struct Waivers: Hashable, Sendable, Codable {
    private struct Entry: Hashable, Sendable, Codable {
        let rule: SharedRule
        let runbook: String
        /// The line of the step's name.
        let line: Int
    }

    private var entries: Set<Entry> = []

    package init() {}

    /// Reads the comments of a runbook's files, which include its scripts and the runbooks that it calls.
    package init(in files: [SourceFile]) {
        let loader = RunbookLoader { path in files.first { $0.path == path } }
        for file in files where file.text.holds("# selfheal:") {
            let document = YAMLDocument.parse(file)
            guard let syntax = loader.parse(document).syntax else {
                continue
            }
            let steps = syntax.steps + (syntax.onFailure?.steps ?? []) + (syntax.finally ?? [])
            for (code, line) in Suppressions.allowed(in: file, document.root) {
                let path = Self.steps(around: line, among: steps)
                let loop = path.last { if case .forEach = $0.verb { true } else { false } }
                for rule in SharedRule.allCases where rule.codes.contains(code.number) {
                    // `check` points at the start or the wait of a roll, and `verify` at the next iteration's stop.
                    if let step = rule == .backBeforeNext ? loop ?? path.last : path.last {
                        self.entries.insert(
                            Entry(rule: rule, runbook: syntax.name.value, line: step.name.span.start.line)
                        )
                    }
                }
            }
        }
    }

    /// Whether the rule is waived for the step at this line, and so for the steps inside it.
    package func waive(_ rule: SharedRule, in runbook: String, line: Int) -> Bool {
        self.entries.contains(Entry(rule: rule, runbook: runbook, line: line))
    }

    /// Whether the rule is waived for any of the runbook's own steps.
    package func waive(_ rule: SharedRule, in runbook: String) -> Bool {
        self.entries.contains { $0.rule == rule && $0.runbook == runbook }
    }

    /// Returns the steps that contain a line, outermost first.
    private static func steps(around line: Int, among steps: [StepSyntax]) -> [StepSyntax] {
        // The steps of a branch or a handler are in the same list as the step that contains them.
        let around = steps.filter { $0.span.start.line <= line && line <= $0.span.end.line }
        guard let step = around.max(by: { $0.span.start.line < $1.span.start.line }) else {
            return []
        }
        var inner: [StepSyntax] = []
        step.eachList { inner += $0 }
        return [step] + self.steps(around: line, among: inner)
    }
}
