// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource

/// The text report.
extension TestReport {
    /// Formats the report.
    ///
    /// Failed cases are shown with their events, as are passed ones if `isVerbose` is set.
    package func text(isVerbose: Bool = false) -> String {
        var lines: [String] = []
        for file in self.files {
            lines.append(file.path)
            for test in file.cases {
                lines += test.lines(isVerbose: isVerbose)
            }
            if file.cases.isEmpty, file.mistakes.isEmpty {
                lines.append("  no case was run")
            }
            if !file.mistakes.isEmpty {
                // The errors themselves are printed with the other diagnostics.
                lines.append("  – not run: \(file.mistakes.count.counted("error"))")
            }
        }
        for part in self.coverage.map(\.lines) + [[self.summary]] {
            // A case that failed ends with a blank line of its own.
            lines += (lines.last == "" ? [] : [""]) + part
        }
        return lines.joined(separator: "\n")
    }

    package var summary: String {
        let passed = self.cases.count - self.failed
        let failed = self.failed == 0 ? "none failed" : "\(self.failed) failed"
        let never = self.neverWalked
        let transitions = never == 1 ? "1 transition is" : "\(never) transitions are"
        let mistaken = self.files.count { !$0.mistakes.isEmpty }
        let files = mistaken == 1 ? "1 file has errors" : "\(mistaken) files have errors"
        return "\(passed) of \(self.cases.count) cases passed, \(failed)"
            + (mistaken == 0 ? "" : "; \(files)")
            + (never == 0 ? "" : "; \(transitions) not covered")
    }
}

extension Coverage {
    fileprivate var lines: [String] {
        let never = self.neverWalked
        let exempted = self.exempted
        let counts = [
            "transition coverage: \(self.walked.count) of \(self.transitions.count)",
            exempted.isEmpty ? nil : "\(exempted.count) excluded", never.isEmpty ? nil : "not covered:",
        ]
        let head = "\(self.plan.source): \(counts.compactMap { $0 }.joined(separator: ", "))"
        let titled = self.plan.states.compactMap { _, state in state.title.map { ((state.place, state.step), $0) } }
        return [head]
            + never.map { transition in
                // An exclusion names a step by its id.
                let title = titled.first { $0.0 == (transition.place, transition.step) }?.1
                let name = title.map { "\($0) [\(transition.step)]" } ?? transition.step.text
                return "  \(self.plan.source):\(transition.place.line): \(name), \(transition.exit.text)"
                    + " → \(transition.destination)"
            }
    }
}

extension CaseReport {
    fileprivate func lines(isVerbose: Bool) -> [String] {
        let mark = self.isPassed ? "✔" : "✘"
        var lines = ["  \(mark) \(self.name.value): \(self.result.verdict)"]
        lines += self.result.assumptions.map { "      assumed: \($0)" }
        guard !self.isPassed || isVerbose else {
            return lines + self.pageLines
        }
        for failure in self.failures {
            lines.append("      \(failure.span.path):\(failure.span.start.line): \(failure.message)")
        }
        lines += self.isPassed ? [] : self.result.advice.map { "      help: \($0)" }
        if self.seed != 1 {
            lines.append("      with random seed \(self.seed)")
        }
        return lines + [""] + self.comparison.table.map { "      " + $0 } + [""]
    }

    /// A line with the time at which each recipient is first paged, if any is.
    private var pageLines: [String] {
        var paged: Set<String> = []
        let firsts = self.result.moments.compactMap { moment -> String? in
            guard case .paged(let page) = moment.what, paged.insert(page.destination.name).inserted else {
                return nil
            }
            return "\(page.destination.name) at T+\(moment.at.sinceStart)"
        }
        return firsts.isEmpty ? [] : ["      paged: \(firsts.joined(separator: ", "))"]
    }
}

extension [ComparisonRow] {
    /// The maximum width of a message line.
    private static let widest = 100
    private static let widestExpectation = 44
    /// The maximum number of rows.
    ///
    /// The start of a looping run is enough.
    private static let longest = 300

    /// A two-column table with the differences marked.
    var table: [String] {
        let shown = self.prefix(Self.longest)
        let moments = shown.map { $0.at.map { "T+\($0.sinceScenarioStart)" } ?? "" }
        let left = shown.map { $0.expected.shortened(to: Self.widestExpectation) }
        let width = (left + ["expected"]).map(\.count).max() ?? 0
        let momentWidth = moments.map(\.count).max() ?? 0
        var lines = ["  \("expected".padded(to: width)) │ actual"]
        for ((row, moment), text) in zip(zip(shown, moments), left) {
            let happened = row.mark == .missing ? "–" : row.happened.shortened(to: Self.widest)
            lines.append(
                "\(row.mark.sign) \(text.padded(to: width)) │ \(moment.padded(to: momentWidth)) \(happened)"
            )
        }
        if self.count > shown.count {
            lines.append("  … and \(self.count - shown.count) more")
        }
        return lines
    }
}

extension ComparisonRow.Mark {
    fileprivate var sign: String {
        switch self {
        case .free: " "
        case .met: "="
        case .missing: "-"
        case .unexpected: "+"
        }
    }
}

extension String {
    fileprivate func padded(to width: Int) -> String {
        self + String(repeating: " ", count: Swift.max(0, width - self.count))
    }

    fileprivate func shortened(to limit: Int) -> String {
        self.count > limit ? "\(self.prefix(limit - 1))…" : self
    }
}
