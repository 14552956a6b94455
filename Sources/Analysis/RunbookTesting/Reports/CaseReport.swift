// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunSimulator
import RunVocabulary
package import RunbookSource

/// The result of one test case.
package struct CaseReport: Hashable, Sendable {
    /// An expectation that did not hold.
    package struct Failure: Hashable, Sendable {
        package var message: String
        /// The position of the expectation.
        package var span: SourceSpan
    }

    package var name: Spanned<String>
    /// The random seed with which the case failed, or the first one.
    package var seed: UInt64
    package var result: SimulationResult
    package var failures: [Failure]
    /// The expected and actual events, side by side.
    package var comparison: [ComparisonRow]
    /// The transitions covered by all simulations of the case.
    package var walked: Set<Transition>

    package var isPassed: Bool {
        self.failures.isEmpty
    }
}

extension TestCase {
    /// Simulates the case with each of its random seeds, stopping at the first failure.
    ///
    /// - Returns: The report and any diagnostics. There is no report if the case cannot be simulated.
    package func run(_ plan: Plan) -> (report: CaseReport?, diagnostics: [Diagnostic]) {
        var first: CaseReport?
        var walked: Set<Transition> = []
        var assumptions: [String] = []
        var used: Set<SourceSpan> = []
        var diagnostics: [Diagnostic] = []
        let scenario = self.scenario.fixingAssumptions(for: plan)
        for seed in self.seeds {
            let (result, found) = Simulation.run(plan, in: scenario, seed: seed)
            if diagnostics.isEmpty {
                diagnostics = found.filter { !$0.isDecidedByExpectations }
            }
            guard let result else {
                return (nil, diagnostics)
            }
            used.formUnion(result.usedEntries)
            walked.formUnion(plan.walked(by: result))
            assumptions += result.assumptions.filter { !assumptions.contains($0) }
            let judged = ExpectationChecker(self.expectation, result, at: self.name.span)
            var report = CaseReport(
                name: self.name,
                seed: seed,
                result: result,
                failures: judged.failures,
                comparison: judged.rows,
                walked: walked
            )
            if let pages = self.expectation.pages, self.scenario.escalation == nil {
                let message = "'pages' needs the escalation policies of a configuration; add '--config FILE'"
                report.failures = [CaseReport.Failure(message: message, span: pages.span)]
            }
            guard report.isPassed, seed < self.seeds.upperBound else {
                if report.isPassed, let first {
                    report = first
                    report.walked = walked
                }
                (report.result.assumptions, report.result.usedEntries) = (assumptions, used)
                return (report, diagnostics)
            }
            first = first ?? report
        }
        return (nil, diagnostics)
    }
}

extension Diagnostic {
    /// Whether this simulation problem may be the subject of a test case, so that the case's expectations decide.
    var isDecidedByExpectations: Bool {
        switch self.code.number {
        // The run does not end, its trigger does not fire, or a selection is empty.
        case 610, 612, 616: true
        default: false
        }
    }
}

/// Checks a simulation against a case's expectations.
struct ExpectationChecker {
    private(set) var failures: [CaseReport.Failure] = []
    private(set) var rows: [ComparisonRow] = []
    private let expectation: Expectation
    private let result: SimulationResult
    private let span: SourceSpan

    init(_ expectation: Expectation, _ result: SimulationResult, at span: SourceSpan) {
        self.expectation = expectation
        self.result = result
        self.span = span
        self.judgeEnding()
        self.judgeTime()
        self.judgeHarm()
        var comparison = Comparison(result)
        self.judge(expectation.path, "path", "step", &comparison) { if case .entered = $0 { true } else { false } }
        self.judgeAvoided(&comparison)
        self.judge(expectation.commands, "commands", "command", &comparison) {
            if case .sent = $0 { true } else { false }
        }
        self.judge(expectation.notices, "notices", "notice", &comparison) {
            if case .notified = $0 { true } else { false }
        }
        self.judge(expectation.pages, "pages", "page", &comparison) { if case .paged = $0 { true } else { false } }
        self.rows = comparison.rows(expectation)
    }

    private mutating func fail(_ message: String, at span: SourceSpan) {
        self.failures.append(CaseReport.Failure(message: message, span: span))
    }

    private mutating func judgeEnding() {
        let ending = self.result.endingWord
        if let wanted = self.expectation.ending, wanted.value != ending {
            let why = self.result.endingReason
            self.fail(
                "expected the outcome \(wanted.value.rawValue), but it was \(ending.rawValue)"
                    + (why.isEmpty ? "" : ": \(why)"),
                at: wanted.span
            )
        } else if let wanted = self.expectation.ending {
            // A simulated daemon can start several runs, and each must have the expected ending.
            let words = self.result.runs.map { $0.ending?.word ?? ending }
            if let index = words.firstIndex(where: { $0 != wanted.value }) {
                let which = "run \(index + 1) of \(words.count)"
                self.fail(
                    "expected the outcome \(wanted.value.rawValue), but \(which) was \(words[index].rawValue)",
                    at: wanted.span
                )
            }
        }
        if let wanted = self.expectation.reason, !self.result.endingReason.contains(wanted.value.onOneLine) {
            let reason = self.result.endingReason
            self.fail(
                "expected '\(wanted.value)' in the reason, which is " + (reason.isEmpty ? "empty" : "'\(reason)'"),
                at: wanted.span
            )
        }
        // A run that never ends fails the case, even if its path was right.
        if self.expectation.ending == nil, ending == .unfinished || ending == .notStarted {
            self.fail("the run did not finish: \(self.result.verdict)", at: self.span)
        }
    }

    private mutating func judgeTime() {
        let length = self.result.duration
        let shortest = self.result.runs.map(\.duration).min()
        let hasEnded = if case .unfinished = self.result.ending { false } else { true }
        if let most = self.expectation.endsWithin, length.map({ $0 > most.value || !hasEnded }) ?? true {
            let what = length.map { hasEnded ? "took \($0)" : "had not finished after \($0)" } ?? "did not start"
            self.fail("expected the run to end within \(most.value), but it \(what)", at: most.span)
        }
        if let least = self.expectation.endsAfter, shortest.map({ $0 < least.value }) ?? true {
            self.fail(
                "expected the run to take at least \(least.value), but it "
                    + (shortest.map { "took \($0)" } ?? "did not start"),
                at: least.span
            )
        }
    }

    private mutating func judgeHarm() {
        let isExpected = self.expectation.harm?.value ?? false
        if let harm = self.result.harms.first, !isExpected {
            self.fail("the run caused harm at T+\(harm.at.sinceScenarioStart): \(harm.text)", at: self.span)
        }
        if isExpected, self.result.harms.isEmpty, let span = self.expectation.harm?.span {
            self.fail("expected harm, but the run caused none", at: span)
        }
    }

    private mutating func judge(
        _ list: ExpectedEvents?,
        _ key: String,
        _ noun: String,
        _ comparison: inout Comparison,
        _ isMember: (SimulationResult.Moment.What) -> Bool
    ) {
        guard let list else {
            return
        }
        let indices = self.result.moments.indices.filter { isMember(self.result.moments[$0].what) }
        let wanted = list.elements.map(\.value)
        let alignment = Alignment(wanted, indices.map { self.result.moments[$0].what })
        comparison.add(alignment, wanted, at: indices)
        guard !alignment.isExact else {
            return
        }
        // Report one failure per list, because the first difference explains the rest.
        let missing = alignment.missing.first
        let surprise = alignment.marks.firstIndex(of: .unexpected)
        if let missing, surprise.map({ missing.before <= $0 }) ?? true {
            let next =
                indices.indices.contains(missing.before) ? self.text(at: indices[missing.before]) : "nothing more"
            let wanted = list.elements[missing.wanted]
            self.fail("\(key): expected the \(noun) '\(wanted.value.text)', but found \(next)", at: wanted.span)
        } else if let surprise {
            self.fail("\(key): unexpected \(self.text(at: indices[surprise]))", at: list.span)
        }
    }

    private mutating func judgeAvoided(_ comparison: inout Comparison) {
        for avoided in self.expectation.avoids {
            let index = self.result.moments.firstIndex { avoided.value.fits($0.what) }
            guard let index, avoided.value != .gap else {
                continue
            }
            comparison.refuse(index)
            self.fail(
                "avoids: \(self.text(at: index)) was entered at T+\(self.result.moments[index].at.sinceScenarioStart)",
                at: avoided.span
            )
        }
    }

    private func text(at index: Int) -> String {
        "'\(self.result.moments[index].what.text)'"
    }
}

extension SimulationResult {
    package var endingWord: Expectation.Ending {
        self.ending.word
    }

    /// The reason on one line.
    ///
    /// For an unfinished run, it is what the run waits for.
    package var endingReason: String {
        switch self.ending {
        case .ended(_, let reason), .notStarted(let reason): reason.onOneLine
        case .unfinished(let waits): "waiting for \(waits.joined(separator: ", "))".onOneLine
        }
    }
}

extension SimulationResult.Ending {
    fileprivate var word: Expectation.Ending {
        switch self {
        case .ended(let outcome, _):
            switch outcome {
            case .succeeded: .succeeded
            case .notNeeded: .notNeeded
            case .failed: .failed
            case .escalated: .escalated
            case .cancelled: .cancelled
            }
        case .notStarted: .notStarted
        case .unfinished: .unfinished
        }
    }
}

extension Instant {
    /// The time since the start of the scenario.
    var sinceScenarioStart: String {
        self.elapsed(since: Instant(milliseconds: 0)).description
    }
}
