// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunReports
package import RunVocabulary

/// The outages, the pages and the open work of a period.
package struct OutageSummary {
    package enum Ending: String, CaseIterable {
        case healedAlone = "healed_alone"
        /// A run has repaired it, after a question or a page.
        case healedWithPerson = "healed_with_person"
        /// It has recovered by itself or through an operator's work, such as a retry.
        case recovered = "recovered"
        /// Its subject is no longer monitored.
        case unobserved = "unobserved"
        case open = "open"

        fileprivate var words: String {
            switch self {
            case .healedAlone: "healed alone"
            case .healedWithPerson: "healed after a question or a page"
            case .recovered: "recovered without an automatic repair"
            case .unobserved: "no longer monitored"
            case .open: "still open"
            }
        }
    }

    package struct Outage {
        let cluster: String
        let summary: String
        let nodes: [NodeName]
        let since: Instant
        /// The time until its recovery, or until now if it is open; `nil` if that is unknown.
        package var length: Milliseconds?
        package var ending = Ending.open
        package var wasPaged = false
        package var run: RunID?

        package init(cluster: String, summary: String, nodes: [NodeName], since: Instant) {
            (self.cluster, self.summary, self.nodes, self.since) = (cluster, summary, nodes, since)
        }
    }

    /// The maximum number of outages, and of lines of open work, in Markdown.
    private static let rowLimit = 50

    package var outages: [Outage] = []
    /// The number of incidents for which the daemon has paged or a run has asked a person.
    package var pages = 0
    /// The jobs that have skipped due times, with the reasons.
    package var skippedJobs: [String] = []
    package var openWork: [String] = []

    package init() {}

    /// The open ones first, and then the longest.
    private var sorted: [Outage] {
        self.outages.sorted {
            ($0.ending == .open ? 0 : 1, $1.length ?? .zero, $0.since) < (
                $1.ending == .open ? 0 : 1, $0.length ?? .zero, $1.since
            )
        }
    }

    private var lengths: [Milliseconds] { self.outages.filter { $0.ending != .open }.compactMap(\.length).sorted() }
    private var median: Milliseconds? { self.lengths.dropFirst((self.lengths.count - 1) / 2).first }

    /// The nodes with more than one outage, the most first.
    private var repeatOffenders: [(node: NodeName, count: Int)] {
        Dictionary(self.outages.flatMap(\.nodes).map { ($0, 1) }, uniquingKeysWith: +).filter { $0.value > 1 }
            .map { (node: $0.key, count: $0.value) }.sorted { ($1.count, $0.node) < ($0.count, $1.node) }
    }

    func write(to page: inout Markdown) {
        page.add("## Outages")
        let endings = Ending.allCases.compactMap { ending -> String? in
            let count = self.outages.count { $0.ending == ending }
            return count == 0 ? nil : "\(count) \(ending.words)"
        }
        let offenders = self.repeatOffenders.prefix(Self.rowLimit).map { "\($0.node) (\($0.count))" }
        page.list(
            [
                self.outages.isEmpty
                    ? "No outage was recorded."
                    : "\(self.outages.count.counted("outage")): \(endings.joined(separator: ", ")).",
                self.median.map {
                    "Time to recovery: \($0.rounded) at the median, \((self.lengths.last ?? $0).rounded) at most."
                },
                "Incidents that paged or asked a person: \(self.pages).",
                offenders.isEmpty ? nil : Markdown.plain("Repeat offenders: \(offenders.joined(separator: ", "))."),
            ].compactMap { $0 }
        )
        if !self.outages.isEmpty {
            page.table(
                ["Began", "Cluster", "Outage", "Length", "Ending", "Paged", "Run"],
                self.sorted.prefix(Self.rowLimit).map { outage in
                    let others = outage.nodes.count > 1 ? " (all: \(outage.nodes.abbreviatedList))" : ""
                    return [
                        CalendarText.utc(outage.since), outage.cluster, outage.summary + others,
                        outage.length?.rounded ?? "-",
                        outage.ending.words, outage.wasPaged ? "yes" : "no", outage.run?.text ?? "-",
                    ].map(Markdown.plain)
                }
            )
            page.list(Self.remainder(of: self.outages.count))
        }
        if !self.skippedJobs.isEmpty {
            page.add("## Skipped jobs")
            page.list(
                self.skippedJobs.prefix(Self.rowLimit).map(Markdown.plain) + Self.remainder(of: self.skippedJobs.count)
            )
        }
        page.add("## Open work")
        page.list(
            self.openWork.isEmpty
                ? ["None."]
                : self.openWork.prefix(Self.rowLimit).map(Markdown.plain) + Self.remainder(of: self.openWork.count)
        )
    }

    private static func remainder(of count: Int) -> [String] {
        count > self.rowLimit ? ["\(count - self.rowLimit) more are left out; `--json` lists all."] : []
    }

    var json: JSON {
        let outages = self.sorted.map { outage -> JSON in
            [
                "cluster": .string(outage.cluster), "summary": .string(outage.summary),
                "nodes": .strings(outage.nodes.map(\.text)), "since": .int(outage.since.milliseconds),
                "length_ms": .optional(outage.length), "ending": .string(outage.ending.rawValue),
                "paged": .bool(outage.wasPaged), "run": .optional(outage.run?.text),
            ]
        }
        return [
            "list": .array(outages), "median_length_ms": .optional(self.median), "pages": .count(self.pages),
            "repeat_offenders": .object(self.repeatOffenders.map { JSONMember($0.node.text, .count($0.count)) }),
            "open_work": .strings(self.openWork), "skipped_jobs": .strings(self.skippedJobs),
        ]
    }
}
