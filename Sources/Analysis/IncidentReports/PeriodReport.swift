// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RootCauses
import RunActions
package import RunCore
import RunPlan
import RunReports
package import RunVocabulary

/// The review of a period: its outages and open work, and the success rates and durations of its runs.
package struct PeriodReport {
    private struct Runs {
        /// The number of runs by outcome, with `nil` for the unfinished ones.
        var counts: [RunOutcome?: Int] = [:]
        var recoveries: [Milliseconds] = []
        /// The number of runs that only an approver's denial has ended, by outcome.
        var denials: [RunOutcome?: Int] = [:]

        var denied: Int { self.denials.values.reduce(0, +) }

        var total: Int { self.counts.values.reduce(0, +) }

        /// The share of successes among the runs that attempted a repair and were neither cancelled nor denied.
        var successPercent: Int? {
            let decided =
                self[.succeeded] + self[.failed] + self[.escalated] - self.denied + self.denials[.cancelled, default: 0]
            return decided == 0 ? nil : self[.succeeded] * 100 / decided
        }

        subscript(outcome: RunOutcome?) -> Int { self.counts[outcome] ?? 0 }

        /// Returns a percentile of the recovery times, by nearest rank.
        func recovery(_ percent: Int) -> Milliseconds? {
            self.recoveries.isEmpty ? nil : self.recoveries.sorted()[(self.recoveries.count * percent + 99) / 100 - 1]
        }

        mutating func add(_ outcome: RunOutcome?, took: Milliseconds?) {
            self.counts[outcome, default: 0] += 1
            self.recoveries += outcome == .succeeded ? took.map { [$0] } ?? [] : []
        }
    }

    private struct Failures {
        var count = 0
        var lastRun = ""
        var lastAt = Instant(milliseconds: 0)
        /// The number of runs by the title of their first-ranked cause.
        var causes: [String: Int] = [:]

        var usualCause: String? { self.causes.min { ($1.value, $0.key) < ($0.value, $1.key) }?.key }
    }

    /// The maximum number of nodes in Markdown.
    private static let nodeLimit = 20
    private static let outcomes: [RunOutcome?] = [.succeeded, .failed, .escalated, .notNeeded, .cancelled, nil]

    private let since: Instant
    private let until: Instant
    private var all = Runs()
    private var runbooks: [String: Runs] = [:]
    private var nodes: [String: Failures] = [:]
    /// The runs that no schedule has started, and the others, by runbook.
    private var repairs: [String: Runs] = [:]
    private var jobs: [String: Runs] = [:]
    package var outages = OutageSummary()
    package var observed = ObservedFirings()
    /// Remarks about runs that were left out.
    package var notes: [String] = []

    package init(since: Instant, until: Instant) {
        self.since = since
        self.until = until
    }

    package mutating func add(runbook: String, outcome: RunOutcome?, took: Milliseconds, isJob: Bool = false) {
        self.all.add(outcome, took: isJob ? nil : took)
        if isJob {
            self.jobs[runbook, default: Runs()].add(outcome, took: took)
        } else {
            self.repairs[runbook, default: Runs()].add(outcome, took: took)
        }
        self.runbooks[runbook, default: Runs()].add(outcome, took: took)
    }

    /// Counts a run that was added before as denied, and takes it out of the success rates.
    package mutating func addDenial(of runbook: String, endedAs outcome: RunOutcome?, isJob: Bool) {
        self.all.denials[outcome, default: 0] += 1
        self.runbooks[runbook]?.denials[outcome, default: 0] += 1
        self.jobs[runbook]?.denials[outcome, default: 0] += isJob ? 1 : 0
        self.repairs[runbook]?.denials[outcome, default: 0] += isJob ? 0 : 1
    }

    /// Counts the nodes that were failing when a run began, according to its diagnosis and its probes before any command.
    package mutating func addFailures(in run: RunID, at moment: Instant, events: [RunEvent], diagnosis: Diagnosis?) {
        let diagnosed = diagnosis?.nodes.filter { $0.facts["node.failing"] == .bool(true) } ?? []
        let down = events.firstFacts.filter { $0.value.showsFailure }.keys.map(\.text)
        for name in Set(down + diagnosed.map(\.node)) {
            var failures = self.nodes[name] ?? Failures()
            failures.count += 1
            if moment >= failures.lastAt {
                (failures.lastRun, failures.lastAt) = (run.text, moment)
            }
            if let cause = diagnosed.first(where: { $0.node == name })?.causes.first {
                failures.causes[cause.title, default: 0] += 1
            }
            self.nodes[name] = failures
        }
    }

    private var repeatedFailures: [(key: String, value: Failures)] {
        self.nodes.filter { $0.value.count > 1 }.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
    }

    package var markdown: String {
        var page = Markdown()
        page.add("# Outages and runs from \(CalendarText.utc(self.since)) to \(CalendarText.utc(self.until))")
        self.outages.write(to: &page)
        guard self.all.total > 0 else {
            page.add("No run started in this period.")
            self.observed.write(to: &page)
            page.list(self.notes.map(Markdown.plain))
            return page.text
        }
        Self.write(self.repairs, under: "Repairs and manual runs", to: &page)
        Self.write(self.jobs, under: "Scheduled jobs", to: &page)
        page.add("## Nodes that keep failing")
        let nodes = self.repeatedFailures.prefix(Self.nodeLimit).map { name, failures -> [String] in
            [
                name, "\(failures.count)", failures.usualCause ?? "-", CalendarText.utc(failures.lastAt),
                failures.lastRun,
            ]
            .map(Markdown.plain)
        }
        if nodes.isEmpty {
            page.add("No node was failing at the start of more than one run.")
        } else {
            page.table(["Node", "Runs", "Most frequent cause", "Last failure", "Last run"], nodes)
        }
        self.observed.write(to: &page)
        let more = self.repeatedFailures.count - nodes.count
        page.list(
            self.notes.map(Markdown.plain) + (more > 0 ? ["\(more) more nodes are left out; `--json` lists all."] : [])
        )
        return page.text
    }

    private static func write(_ runbooks: [String: Runs], under heading: String, to page: inout Markdown) {
        guard !runbooks.isEmpty else {
            return
        }
        page.add("## \(heading)")
        page.table(
            [
                "Runbook", "Runs", "Success rate", "Succeeded", "Failed", "Escalated", "Not needed", "Cancelled",
                "Unfinished", "Denied", "Median duration", "Longest",
            ],
            runbooks.sorted { $0.key < $1.key }.map { name, runs -> [String] in
                let rate = runs.successPercent.map { "\($0)%" } ?? "-"
                let durations = [50, 100].map { runs.recovery($0)?.rounded ?? "-" }
                let counts: [Int] = Self.outcomes.map { runs[$0] - runs.denials[$0, default: 0] } + [runs.denied]
                return [Markdown.plain(name), "\(runs.total)", rate] + counts.map { "\($0)" } + durations
            }
        )
    }

    package var json: JSON {
        let runbooks = self.runbooks.sorted { $0.key < $1.key }.map { JSONMember($0.key, Self.json(of: $0.value)) }
        let nodes = self.repeatedFailures.map { name, failures -> JSON in
            [
                "node": .string(name), "runs": .count(failures.count), "cause": .optional(failures.usualCause),
                "last_at": .int(failures.lastAt.milliseconds), "last_run": .string(failures.lastRun),
            ]
        }
        return [
            "since": .int(self.since.milliseconds), "until": .int(self.until.milliseconds),
            "all": Self.json(of: self.all), "runbooks": .object(runbooks), "failing_nodes": .array(nodes),
            "outages": self.outages.json,
            "jobs": .object(self.jobs.sorted { $0.key < $1.key }.map { JSONMember($0.key, Self.json(of: $0.value)) }),
            "observed": self.observed.json, "notes": .strings(self.notes),
        ]
    }

    private static func json(of runs: Runs) -> JSON {
        let counts = self.outcomes.map { JSONMember($0?.rawValue ?? "unfinished", .count(runs[$0])) }
        let rate: JSON? = runs.successPercent.map(JSON.count)
        let recovery: JSON = [
            "p50": .optional(runs.recovery(50)), "p95": .optional(runs.recovery(95)),
            "max": .optional(runs.recovery(100)),
        ]
        return [
            "runs": .count(runs.total), "outcomes": .object(counts), "success_percent": rate ?? JSON.null,
            "time_to_recovery_ms": recovery,
        ]
    }
}

extension [RunEvent] {
    /// The first value of each node's facts, from the probes before the run's first command.
    var firstFacts: [NodeName: [String: Fact]] {
        var facts: [NodeName: [String: Fact]] = [:]
        for event in self {
            switch event {
            case .began: return facts
            case .observed(_, let reports, _), .probed(_, let reports, _):
                for report in reports {
                    guard let target = report.target else { continue }
                    facts[target, default: [:]].merge(report.facts) { first, _ in first }
                }
            default: break
            }
        }
        return facts
    }
}

extension [String: Fact] {
    fileprivate var showsFailure: Bool {
        self["answered"] == .bool(false) || self["serving"] == .bool(false)
    }
}
