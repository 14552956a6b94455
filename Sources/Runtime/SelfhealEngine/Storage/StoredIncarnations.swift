// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import HostCommands
package import RunStorage
package import RunVocabulary
import SQLiteStorage

/// Keeps them beside the runs.
package struct StoredIncarnations: IncarnationMemory {
    private let store: any Store
    private let run: RunID
    /// What was written down with the run itself.
    private let first: FirstPin?

    package init(store: any Store, run: RunID, first: FirstPin? = nil) {
        self.store = store
        self.run = run
        self.first = first
    }

    package func incarnation(at place: String) async throws -> String? {
        if let first, first.place == place {
            return first.text
        }
        return try await self.store.value(for: StateKeys.incarnation(of: self.run, at: place))
    }

    package func justFound(at place: String) -> Bool {
        self.first.map { $0.place == place && ContinuousClock.now - $0.moment < Self.freshness } ?? false
    }

    /// How long what was found need not be looked for again; a run may wait for hours before its first command.
    private static let freshness = Duration.seconds(1)

    package func remember(_ incarnation: String, at place: String) async throws {
        try await self.store.set(StateKeys.incarnation(of: self.run, at: place), to: incarnation)
    }

    /// The receipts of the engine's own machine, as they are before a run begins: what a new run remembers of them costs no flush of its own.
    package struct FirstPin: Hashable, Sendable {
        let place: String
        let text: String
        let moment = ContinuousClock.now

        /// Nothing where nothing was ever started, or not by an engine of this term.
        package init?(receiptsIn folder: String, term: Term, of supervisor: LocalSupervisor) {
            guard let pin = supervisor.pin(ofReceiptsIn: folder, term: term) else {
                return nil
            }
            self.place = pin.place
            self.text = pin.text
        }

        package func setting(of run: RunID) throws -> StoreSetting {
            try StateKeys.incarnation(of: run, at: self.place).setting(self.text)
        }
    }

    /// The store's own name among all that may ever speak to a host; made once, and copied with the store.
    ///
    /// A store that was brought back from a backup keeps it, and so is fenced off by what its later self has sent.
    package static func family(of store: any Store) async throws -> String {
        if let known = try await store.value(for: StateKeys.receiptFamily) {
            return known
        }
        let fresh = String(Nonce.fresh().prefix(16))
        try await store.set(StateKeys.receiptFamily, to: fresh)
        return fresh
    }

    /// The name that the store in a folder has for itself; nil when no engine has sent anything yet.
    package static func knownFamily(inStoreAt folder: String) async -> String? {
        guard let store = try? SQLiteStore.open(folder: folder, mode: .readOnly) else {
            return nil
        }
        let family = try? await store.value(for: StateKeys.receiptFamily)
        await store.close()
        return family
    }
}
