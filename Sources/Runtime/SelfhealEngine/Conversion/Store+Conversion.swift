// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary

/// Gives the runs that versions up to 0.5.0 stored their decisions; their own rows never change.
extension Store {
    /// Converts a run unless it has its decisions, which it needs before anything is added to its journal.
    func convert(_ run: RunID, audit keys: AuditKeys?) async throws {
        guard try await self.lacksDecisions(run) else {
            return
        }
        try await self.addDecisions(try await self.journal(of: run, audit: keys).decisions, to: run.text)
    }

    func lacksDecisions(_ run: RunID) async throws -> Bool {
        try await self.records(of: run.text, from: 1, limit: 1).contains { $0.decisions == nil }
    }

    /// Converts runs with one reading of the audit log; one that is damaged or was pruned is left as it is.
    ///
    /// A conversion is final, so none is stored while the key of an audit record is missing.
    func convert(_ runs: [RunSummary], audit keys: AuditKeys) async throws {
        let audited = try await self.audited(runs, keys: keys, requiringKey: true)
        // The writes share their commits, and each run is converted whole or not at all.
        try await withThrowingDiscardingTaskGroup { writes in
            for summary in runs where !Task.isCancelled {
                var decisions: [[UInt8]]?
                try await Self.unlessUnreadable {
                    let row = try await self.run(summary.id)
                    var run = try await self.unconverted(row, row.binding)
                    run.audit = audited[RunID(summary.id)] ?? AuditedRun()
                    decisions = run.converted().decisions
                }
                if let decisions {
                    writes.addTask {
                        try await Self.unlessUnreadable { try await self.addDecisions(decisions, to: summary.id) }
                    }
                }
            }
        }
    }

    /// Returns a run as its row has it; an older daemon may have added records since that was read.
    func unconverted(_ row: RunRow, _ binding: RunBinding) async throws -> UnconvertedRun {
        let summary = row.summary
        let events = try await self.events(of: RunID(summary.id)).prefix(Int(summary.recordCount))
        var run = UnconvertedRun(of: binding, events: Array(events)) { row.bindingDigest }
        run.outcome = summary.outcome.flatMap { RunOutcome(rawValue: $0) }
        run.updatedAt = Instant(milliseconds: summary.updatedAt)
        run.wait =
            switch RunState(rawValue: summary.state) {
            case .waitingForApproval, .waitingForAnswer: .answer
            case .paused: .resume
            case .inDoubt, .endedInDoubt: .settle
            case .running, .waitingForLock, .ended, .stopped, nil: nil
            }
        return run
    }

    private static func unlessUnreadable(_ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch {
            if case .unknownRun? = (error as? StoreError)?.code {
                return
            }
            guard error.indicatesCorruption else {
                throw error
            }
        }
    }
}

extension RunJournal {
    fileprivate var decisions: [[UInt8]] {
        var writer = DecisionWriter()
        return zip(self.entries, 1...).map { writer.bytes(of: $0, record: $1) }
    }
}
