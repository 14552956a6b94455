// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunVocabulary

/// Summarizes the visits as one row for each phase and step, however often a step ran.
extension StepLog {
    /// The numbers of the latest rows that the run has reached, and of the next ones.
    private static let rowLimit = 200
    private static let laterRowLimit = 60
    /// Gaps shorter than this fraction of the run are closed, which bounds the number of spans in a row.
    private static let resolution: Int64 = 250

    /// Returns `nil` if the run has not started.
    func chart(of plan: Plan, as tree: StepTree, now: Int64) -> RunChart? {
        guard let period = self.period else {
            return nil
        }
        var chart = RunChart(start: period.start, end: self.outcome == nil ? max(now, period.end) : period.end)
        chart.totals = self.totals
        chart.totals[self.activity, default: 0] += chart.end - period.end
        chart.hasSucceeded = self.outcome?.isEarly == false
        let rows = self.rows(of: tree, from: chart.start, to: chart.end)
        let (reached, ahead) = (rows.filter { !$0.isAhead }.map(\.id), rows.filter(\.isAhead).map(\.id))
        let listed = Set(reached.suffix(Self.rowLimit) + ahead.prefix(Self.laterRowLimit))
        chart.rows = rows.filter { listed.contains($0.id) }
        chart.omittedRows = max(0, reached.count - Self.rowLimit)
        chart.omittedLaterRows = max(0, ahead.count - Self.laterRowLimit)
        (chart.loops, chart.omittedLoops) = self.loops(of: plan, until: chart.end)
        func failure(at index: Int) -> RunChart.Failure {
            let visit = self.visits[index]
            let title = [visit.title, visit.label.iteration].compactMap { $0 }.joined(separator: " · ")
            return RunChart.Failure(
                row: tree.homes[index],
                title: title,
                state: visit.state,
                step: visit.label.key.text,
                reason: visit.reason
            )
        }
        (chart.failure, chart.failedUndo) = (self.failedVisit.map(failure), self.failedUndo.map(failure))
        return chart
    }

    // MARK: Rows

    private func rows(of tree: StepTree, from start: Int64, to end: Int64) -> [RunChart.Row] {
        let (branches, gap) = (tree.branches, (end - start) / Self.resolution)
        func rows(under parent: Int, depth: Int) -> [RunChart.Row] {
            branches[parent].parts.flatMap { index -> [RunChart.Row] in
                let (branch, visits) = (branches[index], branches[index].visits.map { self.visits[$0] })
                var row = RunChart.Row(id: index, title: branch.title, depth: depth)
                (row.isAhead, row.note) = (
                    visits.isEmpty, branch.isConditional && self.outcome == nil ? "if needed" : nil
                )
                (row.isPhase, row.isGroup) = (branch.isPhase, !branch.parts.isEmpty)
                let whole = visits.map { RunChart.Span(.work, start: $0.start, end: $0.end ?? end) }
                row.milliseconds = Self.merged(whole, gap: 0).reduce(0) { $0 + $1.end - $1.start }
                row.spans = Self.merged(row.isGroup ? whole : visits.flatMap { $0.spans(until: end) }, gap: gap)
                if !row.isGroup {
                    let failed = visits.filter(\.isFault).flatMap { $0.spans(until: end) }
                    row.faults = Self.merged(failed.filter { $0.activity == .work }, gap: gap)
                }
                if !branch.isPhase {
                    self.describe(visits, in: &row)
                    let notable = visits.last { $0.end == nil } ?? visits.last { $0.isFault }
                    row.reason = row.isGroup ? nil : (notable ?? visits.last)?.reason
                    row.isOpen = notable != nil && self.outcome?.isEarly ?? true
                }
                return [row] + rows(under: index, depth: depth + 1)
            }
        }
        return rows(under: 0, depth: 0)
    }

    /// Sets the state of a step, which in a loop is `succeeded` only if that holds for every element.
    private func describe(_ visits: [Visit], in row: inout RunChart.Row) {
        guard let last = visits.last else {
            return
        }
        guard last.isInLoop else {
            row.state = last.state
            row.note = visits.count > 1 ? "\(visits.count) times" : last.outcome == .succeeded ? last.answer : nil
            return
        }
        var latest: [[Int?]: Visit] = [:]
        for visit in visits {
            latest[[visit.owner, visit.element]] = visit
        }
        let results = latest.values.sorted { ($0.start, $0.label.key) < ($1.start, $1.label.key) }
        let succeeded = results.count { $0.outcome == .succeeded || $0.isExpectedTimeout || $0.isUndecided }
        let isOneLoop = results.allSatisfy { $0.owner == last.owner }
        let isInnerLoop = last.owner.map { self.visits[$0].isInLoop } ?? false
        let total = isOneLoop && !isInnerLoop ? last.iteration?.total : nil
        let notable = results.last { $0.end == nil } ?? results.last { $0.isFault }
        let reused = last.owner.map { self.visits[$0].reused } ?? 0
        let skipped = results.count { $0.isPassedOver }
        let (done, whole) = (succeeded - skipped, skipped == results.count ? "skipped" : "succeeded")
        row.state = notable?.state ?? (succeeded + reused == (total ?? results.count + reused) ? whole : nil)
        let count: String? = total.map { "\(done + reused) of \($0) done" } ?? (done > 0 ? done.counted("time") : nil)
        row.note = skipped > 0 ? count.map { "\($0), \(skipped) skipped" } : count
    }

    /// Joins the spans of each activity that overlap or are at most `gap` apart.
    static func merged(_ spans: [RunChart.Span], gap: Int64) -> [RunChart.Span] {
        RunChart.Activity.allCases.flatMap { activity -> [RunChart.Span] in
            var merged: [RunChart.Span] = []
            for span in spans.filter({ $0.activity == activity }).sorted(by: { $0.start < $1.start }) {
                if let last = merged.last, span.start <= last.end + gap {
                    merged[merged.count - 1].end = max(last.end, span.end)
                } else {
                    merged.append(span)
                }
            }
            return merged
        }
    }

    // MARK: The failure

    /// The first undo of an ended run whose last attempt failed.
    private var failedUndo: Int? {
        guard self.outcome?.isEarly == true else {
            return nil
        }
        let undos = self.visits.indices.filter { self.visits[$0].label.role == .undo }
        let latest = Dictionary(undos.map { (self.visits[$0].label.key.firstAttempt, $0) }) { $1 }
        return latest.values.filter { self.visits[$0].isFault }.min()
    }

    /// The innermost step whose failure ended the run, but not one that the run recovered from.
    private var failedVisit: Int? {
        guard self.outcome?.isEarly == true else {
            return nil
        }
        let outermost = self.visits.indices.filter { !self.visits[$0].isNested && self.visits[$0].isWritten }
        // A runbook may report a failure before it ends.
        let decisive = outermost.last { index in
            let visit = self.visits[index]
            let isEnding = ["notify", "finish", "set"].contains(visit.label.state.action.verb)
            return visit.label.role == .main && (!isEnding || visit.hasFailed && index == outermost.last)
        }
        let later = outermost.first { index in
            let visit = self.visits[index]
            return index > (decisive ?? -1) && visit.hasFailed && visit.label.state.action.verb != "notify"
        }
        guard var index = decisive.flatMap({ self.visits[$0].hasFailed ? $0 : nil }) ?? later else {
            return nil
        }
        while true {
            let inside = self.visits.indices.filter {
                self.visits[$0].owner == index && self.visits[$0].isNested && self.visits[$0].hasFailed
            }
            let own = inside.last { !self.visits[$0].isReversal && self.visits[$0].label.role.heading == nil }
            guard let next = own ?? inside.last else {
                return index
            }
            index = next
        }
    }
}

extension StepLog.Visit {
    /// The element and the length of its loop, from a label such as `web2 (2 of 3)`.
    var iteration: (name: String, total: Int)? {
        guard let text = self.label.iteration, let bracket = text.lastIndex(of: "("),
            let total = text[bracket...].dropLast().split(separator: " ").last.flatMap({ Int($0) })
        else {
            return nil
        }
        return (String(text[..<bracket].dropLast()), total)
    }

    fileprivate func spans(until now: Int64) -> [RunChart.Span] {
        let end = self.end ?? now
        let ends = self.activities.dropFirst().map { $0.at } + [end]
        let spans = zip(self.activities, ends).map { RunChart.Span($0.activity, start: $0.at, end: $1) }
        let lasting = spans.filter { $0.end > $0.start }
        return lasting.isEmpty ? [RunChart.Span(spans.last?.activity ?? .work, start: self.start, end: end)] : lasting
    }
}
