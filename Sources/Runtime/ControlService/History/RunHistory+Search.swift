// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Finds the runs that match a query.
extension RunHistory {
    struct Matches {
        var runs: [(summary: RunSummary, clusters: RunClusters)] = []
        /// The last run that was examined, if there are older ones.
        var next: String?
        /// The limit at which the search ended early, or `nil`.
        var limit: String?
        var unreadable: [String] = []

        var note: String? {
            let damage = self.unreadable.first.map {
                "the node filter skipped \(self.unreadable.count.counted("unreadable journal")), such as \($0)"
            }
            let notes = [self.limit, damage].compactMap { $0 }
            return notes.isEmpty ? nil : notes.joined(separator: "; ")
        }
    }

    /// The number of runs whose journals one search reads for a node filter.
    private static let journalLimit = 1_000
    /// The number of runs that are read from the store at once, after the first read.
    private static let chunk = 500
    /// The longest text that is passed to the store, which limits the length of a pattern.
    private static let storeTextLimit = 1_000

    /// Returns the newest matching runs that the caller may read.
    ///
    /// The store selects by time, runbook, state and text. Of its results, at most ``JournalLimits/runsPerListing`` are examined.
    func search(_ query: RunQuery, limit: Int) async throws -> Matches {
        try self.reader?.require(.read, on: query.runbook, in: .anyCluster)
        let period = try query.period(at: SystemWallClock().now)
        let home = try query.cluster.map { try self.configuration.cluster(named: $0).inventory.home }
        let readable = self.reader?.permissions.filter { $0.allows(.read, on: nil) }.map(\.resource)
        let runbooks =
            query.runbook.map { [$0] } ?? (readable?.contains(Permission.everything) == true ? nil : readable)
        let wanted = (query.search ?? "").drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()
        let text = String(wanted).lowercased()
        // The stores know the cases of ASCII letters only, so other texts are compared here.
        let isPlain = text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F }
        let storeText: String? = isPlain && (1...Self.storeTextLimit).contains(text.count) ? text : nil
        var matches = Matches()
        var (before, size) = (query.before, min(limit, Self.chunk) + 1)
        var (examined, journals) = (0, 0)
        while true {
            let page = try await self.store.runs(
                .page(
                    before: before,
                    runbooks: runbooks,
                    state: query.state,
                    created: period,
                    text: storeText,
                    limit: size
                )
            )
            for summary in page {
                guard matches.runs.count < limit, examined < JournalLimits.runsPerListing, journals < Self.journalLimit
                else {
                    let count = journals < Self.journalLimit ? examined : journals
                    matches.limit = matches.runs.count < limit ? "the search ended after \(count) runs" : nil
                    matches.next = before
                    return matches
                }
                (before, examined) = (summary.id, examined + 1)
                guard
                    text.isEmpty || storeText != nil
                        || [summary.runbook, summary.title].contains(where: { $0.lowercased().contains(text) })
                else {
                    continue
                }
                let clusters = try await self.store.clusters(ofRun: summary.id)
                let names = clusters.names(in: self.configuration)
                guard home.map(clusters.owners.contains) ?? true,
                    self.reader?.may(.read, on: summary.runbook, inEach: names) ?? true
                else {
                    continue
                }
                if let isWanted = query.scheduled {
                    let isScheduled =
                        try await self.store.trigger(ofRun: summary.id)?.hasPrefix(Alert.cronTextPrefix) == true
                    guard isScheduled == isWanted else { continue }
                }
                if let node = query.node {
                    journals += 1
                    let isAbout = try await self.isAbout(NodeName(node), RunID(summary.id))
                    matches.unreadable += isAbout == nil ? [summary.id] : []
                    guard isAbout == true else { continue }
                }
                matches.runs.append((summary, clusters))
            }
            guard page.count == size else {
                return matches
            }
            size = Self.chunk
        }
    }

    /// Returns whether a parameter names the node or a command was meant for it, or `nil` if the run cannot be read.
    private func isAbout(_ node: NodeName, _ run: RunID) async throws -> Bool? {
        do {
            let binding = try await self.store.binding(of: run)
            guard binding.inventory[node] != nil else {
                return false
            }
            guard !binding.parameters.values.contains(.string(node.text)) else {
                return true
            }
            return try await self.store.journal(of: run).commands.contains {
                $0.action.target == node || $0.action.changedTarget(in: binding.inventory) == node
            }
        } catch  where error.indicatesCorruption {
            return nil
        }
    }
}
