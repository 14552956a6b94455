// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunStorage
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Keeps the views of the long runs that were read last, so that a live page replays only the new events.
final class RunViewCache: Sendable {
    private static let runLimit = 4
    /// A shorter run is replayed quickly, and must not displace a long one.
    private static let minEvents = 200

    /// The views, least recently read first.
    private let views = Mutex<[(run: RunID, view: RunView)]>([])

    func removeAll() {
        self.views.withLock { $0 = [] }
    }

    func view(of run: RunID, in store: any Store) async throws -> RunView {
        var extended = self.views.withLock { $0.first { $0.run == run }?.view }
        if let count = extended?.eventCount {
            let events = try await store.events(of: run, after: count)
            // A vote is checked against the whole journal.
            if events.contains(where: { if case .voted = $0 { true } else { false } }) {
                extended = nil
            }
            extended?.append(events[...])
        }
        let view =
            if let extended { extended } else {
                RunView(of: try await store.binding(of: run), events: try await store.events(of: run))
            }
        if view.eventCount >= Self.minEvents, view.problem == nil {
            self.views.withLock { $0 = $0.filter { $0.run != run }.suffix(Self.runLimit - 1) + [(run, view)] }
        }
        return view
    }
}
