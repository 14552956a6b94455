// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunSimulator
package import RunbookSource

/// The results of several test files.
package struct TestReport: Hashable, Sendable {
    /// The results of one file's cases, in file order.
    package struct FileReport: Hashable, Sendable {
        package var path: String
        package var runbook: String
        package var cases: [CaseReport]
        /// The errors that kept the file from being fully tested.
        package var mistakes: [Diagnostic] = []

        package init(path: String, runbook: String, cases: [CaseReport], mistakes: [Diagnostic] = []) {
            self.path = path
            self.runbook = runbook
            self.cases = cases
            self.mistakes = mistakes
        }
    }

    package var files: [FileReport] = []
    /// The coverage of each runbook, in order of first test.
    ///
    /// Empty if only some of the cases were run.
    package var coverage: [Coverage] = []

    package init() {}

    package var cases: [CaseReport] {
        self.files.flatMap(\.cases)
    }

    package var failed: Int {
        self.cases.count { !$0.isPassed }
    }

    package var neverWalked: Int {
        self.coverage.reduce(0) { $0 + $1.neverWalked.count }
    }

    /// The diagnostics for exemptions that a case contradicts.
    package var refuted: [Diagnostic] {
        self.coverage.flatMap(\.refuted)
    }

    /// Runs the cases of a file whose names match the filter.
    ///
    /// - Returns: The file's errors, other than structural ones.
    package mutating func run(
        _ file: TestFile,
        at path: String,
        of plan: Plan,
        only part: String? = nil
    ) -> [Diagnostic] {
        var diagnostics = file.problems(against: plan)
        guard !diagnostics.hasErrors else {
            diagnostics = file.mistakes(against: plan)
            self.files.append(FileReport(path: path, runbook: plan.source, cases: [], mistakes: diagnostics))
            return diagnostics
        }
        let chosen = file.cases.filter { test in part.map { test.name.value.contains($0) } ?? true }
        var coverage = self.coverage.first { $0.plan.source == plan.source } ?? Coverage(of: plan)
        var reports: [CaseReport] = []
        for test in chosen {
            let (report, found) = test.run(plan)
            diagnostics += found.filter { !diagnostics.contains($0) }
            if let report {
                coverage.add(report.walked, by: report.name.value)
                reports.append(report)
            }
        }
        // An entry in `given` needs to be used by only one case, so all cases must have run.
        if reports.count == file.cases.count {
            let used = Set(reports.flatMap(\.result.usedEntries))
            for test in file.cases {
                diagnostics += test.scenario.unusedResults(besides: used, in: plan).filter { !diagnostics.contains($0) }
            }
        }
        for exemption in file.exemptions {
            coverage.add(exemption)
        }
        let errors = diagnostics.filter { $0.severity == .error }
        self.files.append(FileReport(path: path, runbook: plan.source, cases: reports, mistakes: errors))
        if part == nil {
            self.coverage.removeAll { $0.plan.source == plan.source }
            self.coverage.append(coverage)
        }
        return diagnostics.inSourceOrder()
    }
}
