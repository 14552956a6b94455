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

    private let store: any Store
    private let stored: StoredList<KeyedStart>
    /// The starts in progress, which concurrent repetitions wait for.
    private var starting: [RunID: Task<Void, any Error>] = [:]

    init(store: any Store) {
        self.store = store
        self.stored = StoredList(StateKeys.idempotencyKeys, in: store)
    }

    static func digest(of key: String, from principal: Principal) -> String {
        ContentDigest(ofCanonical: [.string(principal.name.text), .string(key)]).description
    }

    /// Returns the run that the digest of a key has started.
    func run(startedWith key: String, at now: Instant) async throws -> RunID? {
        guard
            let run = try await self.stored.elements().first(where: { $0.key == key && now < $0.at + Self.lifetime })?
                .run
        else {
            return nil
        }
        return try await self.exists(run) ? run : nil
    }

    private func exists(_ run: RunID) async throws -> Bool {
        try await !self.store.runs(.identifierPrefix(run.text)).isEmpty
    }

    /// Returns the run for a key, which `launch` creates unless it exists.
    ///
    /// A key whose start was refused may be used for another request, such as a forced one. It keeps its run's id.
    func run(for new: KeyedStart, launch: @escaping @Sendable (RunID) async throws -> Void) async throws -> RunID {
        let known = try await self.stored.change { all in
            all.removeAll { $0.at + Self.lifetime <= new.at }
            if let known = all.first(where: { $0.key == new.key }) {
                return known
            }
            all = all.suffix(Self.limit - 1) + [new]
            return new
        }
        let isOther = known.request != new.request
        let conflict = ControlFailure(.conflict, "this idempotency key was used for another request; use a new key")
        guard !isOther || self.starting[known.run] == nil else {
            throw conflict
        }
        let task =
            self.starting[known.run]
            ?? Task {
                guard try await !self.exists(known.run) else {
                    if isOther { throw conflict } else { return }
                }
                let taken = KeyedStart(key: new.key, request: new.request, run: known.run, at: known.at)
                try await self.stored.change { all in all = all.map { $0.key == new.key ? taken : $0 } }
                try await launch(known.run)
            }
        self.starting[known.run] = task
        defer { self.starting[known.run] = self.starting[known.run] == task ? nil : self.starting[known.run] }
        try await task.value
        return known.run
    }
}
