// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealEngine

/// The run that an idempotency key stands for.
struct KeyedStart: Hashable, Sendable, Codable {
    /// The digest of the caller's name and key.
    let key: String
    /// The digest of the request.
    let request: String
    let run: RunID
    let at: Instant

    private enum CodingKeys: String, CodingKey {
        case key = "key"
        case request = "request"
        case run = "run"
        case at = "at"
    }
}

/// Makes repeated start requests start one run.
///
/// The run's id is stored before the run, so a request that is repeated after a crash either finds the run or creates it.
actor KeyedStarts {
    static let keyLimit = 200
    private static let lifetime = Milliseconds.minutes(24 * 60)
    /// The maximum number of keys; beyond it the oldest is forgotten.
    private static let limit = 2_000

    private let stored: StoredList<KeyedStart>
    /// The starts in progress, which concurrent repetitions wait for.
    private var starting: [RunID: Task<Void, any Error>] = [:]

    init(store: any Store) {
        self.stored = StoredList(StateKeys.idempotencyKeys, in: store)
    }

    /// Returns the run for a key after `ensure` has created it or found that it exists.
    func run(for new: KeyedStart, ensure: @escaping @Sendable (RunID) async throws -> Void) async throws -> RunID {
        let known = try await self.stored.change { all in
            all.removeAll { $0.at + Self.lifetime <= new.at }
            if let known = all.first(where: { $0.key == new.key }) {
                return known
            }
            all = all.suffix(Self.limit - 1) + [new]
            return new
        }
        guard known.request == new.request else {
            throw ControlFailure(.conflict, "this idempotency key was used for another request; use a new key")
        }
        let task = self.starting[known.run] ?? Task { try await ensure(known.run) }
        self.starting[known.run] = task
        defer { self.starting[known.run] = self.starting[known.run] == task ? nil : self.starting[known.run] }
        try await task.value
        return known.run
    }
}
