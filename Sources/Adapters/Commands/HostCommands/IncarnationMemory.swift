// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunJournal
package import RunVocabulary

/// Remembers which store of receipts each host had when a run first started a command there.
///
/// "There is no receipt" means "it never ran" only in the store in which it would have been claimed. So the name of that store is durable
/// before the first command is started, and the engine that asks after a crash asks with it.
///
/// One memory belongs to one run, whose inventory is pinned: the name of a node means one host in it, whatever another run calls so. All
/// commands of a run on a host use one store of receipts; when it was deleted and begun anew, that run starts nothing more there.
package protocol IncarnationMemory: Sendable {
    func incarnation(at place: String) async throws -> String?
    /// Returns when it is durable.
    func remember(_ incarnation: String, at place: String) async throws
    /// Whether it was found there for this very run a moment ago, and need not be looked for again.
    func justFound(at place: String) -> Bool
}

extension IncarnationMemory {
    package func justFound(at place: String) -> Bool {
        false
    }
}

/// Keeps them beside the runs.
package struct StoredIncarnations: IncarnationMemory {
    private let store: RunStore
    private let run: RunID
    /// What was written down with the run itself.
    private let first: FirstPin?

    package init(store: RunStore, run: RunID, first: FirstPin? = nil) {
        self.store = store
        self.run = run
        self.first = first
    }

    package func incarnation(at place: String) async throws -> String? {
        if let first, first.place == place {
            return first.text
        }
        return try await self.store.setting(Self.key(self.run, place))
    }

    package func justFound(at place: String) -> Bool {
        self.first.map { $0.place == place && ContinuousClock.now - $0.moment < Self.freshness } ?? false
    }

    /// How long what was found need not be looked for again; a run may wait for hours before its first command.
    private static let freshness = Duration.seconds(1)

    package func remember(_ incarnation: String, at place: String) async throws {
        try await self.store.setSetting(Self.key(self.run, place), to: incarnation)
    }

    /// The receipts of the engine's own machine, as they are before a run begins: what a new run remembers of them costs no flush of its own.
    package struct FirstPin: Hashable, Sendable {
        let place: String
        let text: String
        let moment = ContinuousClock.now

        /// Nothing where nothing was ever started, or not by an engine of this term.
        package init?(receiptsIn folder: String, term: Term, of supervisor: LocalSupervisor) {
            let receipts = LocalReceiptStore(folder: folder, term: Int64(clamping: term.number))
            let known = supervisor.spares.incarnation(of: receipts) ?? (receipts.isOurs ? receipts.incarnation : nil)
            guard let incarnation = known else {
                return nil
            }
            self.place = ReceiptCommandRunner.Place.thisMachine
            self.text = ReceiptPin(incarnation, boot: ThisMachine.boot).text
        }

        package func setting(of run: RunID) -> StoreSetting {
            StoreSetting(key: StoredIncarnations.key(run, self.place), value: self.text)
        }
    }

    /// The store's own name among all that may ever speak to a host; made once, and copied with the store.
    ///
    /// A store that was brought back from a backup keeps it, and so is fenced off by what its later self has sent.
    package static func family(of store: RunStore) async throws -> String {
        if let known = try await store.setting(Self.familyKey) {
            return known
        }
        let fresh = String(Nonce.fresh().prefix(16))
        try await store.setSetting(Self.familyKey, to: fresh)
        return fresh
    }

    /// The name that the store in a folder has for itself; nil when no engine has sent anything yet.
    package static func knownFamily(inStoreAt folder: String) async -> String? {
        guard let store = try? RunStore.open(folder: folder, mode: .readOnly) else {
            return nil
        }
        let family = try? await store.setting(Self.familyKey)
        await store.close()
        return family
    }

    private static let familyKey = "receipts family"

    fileprivate static func key(_ run: RunID, _ place: String) -> String {
        let key = RunStore.settingsPrefix(of: run.text) + place
        guard key.utf8.count > JournalLimits.identifierBytes else {
            return key
        }
        // Of no run by its name, so it stays when the run is forgotten.
        return "receipts \(ContentDigest(of: Array(key.utf8)))"
    }
}
