// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Reads the parameters of runs and the targets of their commands for a list, and remembers them.
final class RunSubjects: Sendable {
    struct Subjects: Sendable {
        let records: Int64
        let parameters: [String: String]
        /// `nil` if the journal is too long to be read for a list.
        let nodes: [String]?
    }

    private static let recordLimit = 2_000
    private static let cacheLimit = 2_000

    private let known = Mutex<[String: Subjects]>([:])

    /// Returns `nil` if the run cannot be read.
    func subjects(of run: RunSummary, in store: any Store) async -> Subjects? {
        if let known = self.known.withLock({ $0[run.id] }), known.records == run.recordCount || known.nodes == nil {
            return known
        }
        guard let binding = try? await store.binding(of: RunID(run.id)) else {
            return nil
        }
        let journal = run.recordCount > Self.recordLimit ? nil : try? await store.journal(of: binding.run)
        let subjects = Subjects(
            records: run.recordCount,
            parameters: Dictionary(binding.shownParameters.map { ($0.name, $0.text) }) { $1 },
            nodes: journal.map { Set($0.commands.compactMap(\.action.target)) }?.inNaturalOrder.map(\.text)
        )
        self.known.withLock { known in
            if known.count >= Self.cacheLimit {
                known.removeAll()
            }
            known[run.id] = subjects
        }
        return subjects
    }

}
