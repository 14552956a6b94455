// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunStorage
import SQLiteStorage

/// A directory for one test's store, removed on deinitialization.
final class TemporaryStore: Sendable {
    let directory: String

    init() {
        self.directory = NSTemporaryDirectory() + "selfheal-store-\(UUID().uuidString)"
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    var database: String { "\(self.directory)/selfheal.db" }

    func open(_ mode: SQLiteStore.Mode = .engine, faults: StoreFaults = StoreFaults()) throws -> SQLiteStore {
        try SQLiteStore.open(directory: self.directory, mode: mode, faults: faults)
    }
}

extension RunRow {
    static func sample(_ id: String, state: String = "running", outcome: String? = nil) -> RunRow {
        RunRow(
            summary: RunSummary(
                id: id,
                runbook: "drain",
                title: "Drain a broker",
                planDigest: "sha256:00",
                requestedBy: "ada",
                createdAt: 1_000,
                parameters: #"{"node":"b1"}"#,
                locks: ["cluster", "rack:4"],
                state: state,
                outcome: outcome,
                updatedAt: 1_000
            ),
            plan: Array(#"{"states":[]}"#.utf8),
            source: "runbook: drain\n"
        )
    }
}

extension JournalRecord {
    static func sample(_ run: String, _ sequence: Int64, _ body: String = "{}") -> JournalRecord {
        JournalRecord(run: run, sequence: sequence, at: 1_000 + sequence, kind: "step_ended", body: Array(body.utf8))
    }
}
