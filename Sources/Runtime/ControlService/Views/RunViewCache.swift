// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Keeps the views of the long runs that were read last, so that a live page reads only the new entries.
final class RunViewCache: Sendable {
    private struct Cached {
        let run: RunID
        var view: RunView
        var reader: DecisionReader
        /// The view of its questions, and the number of entries that it was made from.
        var gates: (view: GateView?, count: Int)?
    }

    private static let runLimit = 4
    /// A shorter run is read quickly, and must not displace a long one.
    private static let minEntries = 200

    /// The views, least recently read first.
    private let views = Mutex<[Cached]>([])

    func removeAll() {
        self.views.withLock { $0 = [] }
    }

    func view(of run: RunID, in store: any Store, audit: AuditKeys) async throws -> RunView {
        var cached: Cached
        if let known = self.cached(run) {
            cached = known
        } else {
            let binding = try await store.binding(of: run)
            cached = Cached(run: run, view: RunView(of: binding), reader: DecisionReader(of: binding))
        }
        let stored = try await store.entries(of: run, after: cached.view.state.count, with: &cached.reader)
        let entries = if let stored { stored } else { try await store.journal(of: run, audit: audit).entries }
        for entry in entries {
            cached.view.add(entry)
        }
        if stored != nil, cached.view.state.count >= Self.minEntries {
            self.keep(cached)
        }
        return cached.view
    }

    /// Returns the open questions of the run that a view shows, or `nil` if it has none.
    func gates(of view: RunView, in store: any Store) async throws -> GateView? {
        guard !view.state.openGates.isEmpty else {
            return nil
        }
        var cached = self.cached(view.binding.run)
        if let known = cached?.gates, known.count == view.state.count {
            return known.view
        }
        let gates = GateView(of: try await store.journal(of: view.binding.run))
        cached?.gates = (gates, view.state.count)
        cached.map(self.keep)
        return gates
    }

    private func cached(_ run: RunID) -> Cached? {
        self.views.withLock { $0.first { $0.run == run } }
    }

    private func keep(_ cached: Cached) {
        self.views.withLock { $0 = $0.filter { $0.run != cached.run }.suffix(Self.runLimit - 1) + [cached] }
    }
}
