// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import HostCommands
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration

/// Stores the incarnations next to the runs.
package struct StoredIncarnations: IncarnationMemory {
    private let store: any Store
    private let run: RunID
    /// The incarnation that was persisted together with the run.
    private let first: FirstPin?
    package let isShared: Bool

    package init(store: any Store, run: RunID, first: FirstPin? = nil, isShared: Bool = false) {
        self.store = store
        self.run = run
        self.first = first
        self.isShared = isShared
    }

    package func incarnation(at place: String) async throws -> String? {
        if let first, first.place == place {
            return first.text
        }
        return try await self.store.value(for: StateKeys.incarnation(of: self.run, at: place))
    }

    package func wasJustRead(at place: String) -> Bool {
        self.first.map { $0.place == place && $0.clock.now < $0.moment + Self.freshness } ?? false
    }

    /// How long a fresh reading stays valid.
    ///
    /// A run may wait for hours before its first command.
    private static let freshness = Milliseconds.seconds(1)

    package func remember(_ incarnation: String, at place: String) async throws {
        try await self.store.set(StateKeys.incarnation(of: self.run, at: place), to: incarnation)
    }

    /// The local receipt store's incarnation before a run starts, so that a new run can persist it without an extra
    /// flush.
    package struct FirstPin: Sendable {
        let place: String
        let text: String
        let clock: any WallClock
        let moment: Instant

        /// Fails if no engine of this term has prepared the local receipt store.
        package init?(receiptsIn directory: String, term: Term, of supervisor: LocalSupervisor, clock: any WallClock) {
            guard let pin = supervisor.pin(ofReceiptsIn: directory, term: term) else {
                return nil
            }
            self.place = pin.place
            self.text = pin.text
            self.clock = clock
            self.moment = clock.now
        }

        package func setting(of run: RunID) throws -> StoreSetting {
            try StateKeys.incarnation(of: run, at: self.place).setting(self.text)
        }
    }

    /// Returns the store's unique name on hosts, which is created once and copied with the store.
    ///
    /// A store that is restored from a backup keeps the name, so it finds the receipts of its lost history.
    package static func family(of store: any Store) async throws -> String {
        if let known = try await store.value(for: StateKeys.receiptFamily) {
            return known
        }
        let fresh = String(Nonce.fresh().prefix(16))
        try await store.set(StateKeys.receiptFamily, to: fresh)
        return fresh
    }

    /// Returns the name of the configured store, or `nil` if no engine has sent anything yet.
    package static func knownFamily(in configuration: SelfhealConfiguration) async -> String? {
        try? await StoreAccess.using(configuration, for: .reading) { try await $0.value(for: StateKeys.receiptFamily) }
    }
}
