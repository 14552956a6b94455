// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunCore
import RunPlan
package import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine

/// Answers the requests about recorded runs, in the daemon or in a command that has opened the store itself.
package struct RunHistory: Sendable {
    let store: any Store
    let configuration: SelfhealConfiguration
    /// The caller whose permissions limit the answers, or `nil` for one who can read the store's files.
    let reader: Principal?
    /// Whether an engine holds the store.
    let isDriven: Bool
    /// The engine that has the output of running commands.
    var engine: Engine?

    package init(_ store: any Store, _ configuration: SelfhealConfiguration, for reader: Principal?, isDriven: Bool) {
        self.store = store
        self.configuration = configuration
        self.reader = reader
        self.isDriven = isDriven
    }

    /// Answers a request; only a diagnosis needs `diagnoser`.
    package func read(_ request: ReadRequest, diagnoser: LiveDiagnoser? = nil) async throws(ControlFailure) -> Document
    {
        try self.reader?.require(.read, on: nil)
        return try await ControlFailure.describing {
            switch request {
            case .runList(let query, let width, let isJSON): try await self.list(query, width: width, isJSON: isJSON)
            case .catalogue(let entries, let query, let isJSON):
                Document(try await self.catalogue(of: entries.filter(self.isReadable), query).text(isJSON: isJSON))
            case .timeline(let run, let isBrief, let isAbsolute, let showsExpressions, let width, let isJSON):
                try await self.timeline(
                    of: self.run(run),
                    isBrief: isBrief,
                    isAbsolute: isAbsolute,
                    showsExpressions: showsExpressions,
                    width,
                    isJSON: isJSON
                )
            case .output(let run, let step): try await self.output(of: step, in: self.run(run))
            case .runReport(let run, let isJSON): try await self.report(on: self.run(run), isJSON: isJSON)
            case .runTest(let run, let isJSON): try await self.test(of: self.run(run), isJSON: isJSON)
            case .periodReport(let length, let isJSON): try await self.report(onPeriodOf: length, isJSON: isJSON)
            case .diagnosis(let target, let isFresh, let showsFacts, let isJSON):
                try await DiagnosisQuery(target: target, isFresh: isFresh, showsFacts: showsFacts, isJSON: isJSON)
                    .answer(in: self.configuration, for: self.reader, by: diagnoser) { self.store }
            case .storeCounts: try await self.counts()
            case .dryRun, .setup: throw ControlFailure.noDaemon
            }
        }
    }

    private func isReadable(_ entry: RunbookEntry) -> Bool {
        entry.clusters.contains { self.reader?.may(.read, on: entry.name, in: .cluster($0)) ?? true }
    }

    func journal(of summary: RunSummary) async throws -> RunJournal {
        try await self.store.journal(of: RunID(summary.id), audit: self.configuration.auditKeys)
    }

    /// Returns the run with this id or prefix, or the newest that the caller may read.
    private func run(_ prefix: String?) async throws -> RunSummary {
        guard let prefix else {
            guard let newest = try await self.search(RunQuery(), limit: 1).runs.first else {
                throw ControlFailure(.notFound, "there are no runs yet")
            }
            return newest.summary
        }
        let summary = try await self.store.findRun(prefix, for: self.reader, in: self.configuration)
        let clusters = try await self.store.clusters(ofRun: summary.id).names(in: self.configuration)
        try self.reader?.require(.read, on: summary.runbook, inEach: clusters)
        return summary
    }
}
