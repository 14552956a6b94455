// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// The histories of quorums or partitions by key, which outlast the process if it has a store.
package final class StoredHistories<History: Hashable & Sendable>: Sendable {
    package typealias Load = @Sendable (_ key: String) async throws -> History?
    package typealias Save = @Sendable (_ key: String, History) async throws -> Void

    private struct Entry {
        var history: History
        var stored: History
        var isSaving = false
    }

    private let entries = Mutex<[String: Entry]>([:])
    private let empty: History
    private let load: Load
    private let save: Save

    package init(startingWith empty: History, load: @escaping Load = { _ in nil }, save: @escaping Save = { _, _ in }) {
        (self.empty, self.load, self.save) = (empty, load, save)
    }

    /// Changes a history and returns it.
    ///
    /// A slow store must not delay the probes, so one write at a time runs in the background, and the next call
    /// repeats one that has failed.
    func update(_ key: String, stores: Bool, _ change: (inout History) -> Void) async -> History {
        var loaded = self.empty
        if self.entries.withLock({ $0[key] == nil }) {
            do {
                loaded = try await self.load(key) ?? loaded
            } catch {
                return loaded
            }
        }
        let (history, isDue) = self.entries.withLock { entries in
            var entry = entries[key] ?? Entry(history: loaded, stored: loaded)
            change(&entry.history)
            let isDue = stores && !entry.isSaving && entry.history != entry.stored
            entry.isSaving = entry.isSaving || isDue
            entries[key] = entry
            return (entry.history, isDue)
        }
        if isDue {
            Task {
                let isStored = (try? await self.save(key, history)) != nil
                self.entries.withLock { entries in
                    entries[key]?.isSaving = false
                    if isStored { entries[key]?.stored = history }
                }
            }
        }
        return history
    }
}
