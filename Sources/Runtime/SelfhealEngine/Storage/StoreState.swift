// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
package import Monitoring
import RunReports
package import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration

/// Reports which process owns the store and whether a freeze is active.
///
/// Several commands print this.
package struct StoreState: Sendable {
    let configuration: SelfhealConfiguration
    /// The store, if this process has it open already.
    private let store: (any Store)?

    package init(configuration: SelfhealConfiguration, store: (any Store)? = nil) {
        self.configuration = configuration
        self.store = store
    }

    /// The process ID of the engine that owns the store, if any.
    package var engine: Int32? {
        StoreStatus.engine(ofStoreIn: self.configuration.storeDirectory)
    }

    /// Whether the process that owns the store is `selfheal serve`.
    package var isHeldByDaemon: Bool {
        guard let process = self.engine, let file = fopen("/proc/\(process)/cmdline", "re") else {
            return false
        }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 2 * Int(PATH_MAX))
        _ = fread(&bytes, 1, bytes.count, file)
        return bytes.split(separator: 0).dropFirst().first?.elementsEqual("serve".utf8) ?? false
    }

    /// Whether the store's directory belongs to another user, so that this process must ask its engine.
    package var belongsToAnotherUser: Bool {
        StoreStatus.belongsToAnotherUser(self.configuration.storeDirectory)
    }

    /// Whether an engine owns the store, on this machine or on another.
    package func hasEngine() async -> Bool {
        guard self.engine == nil else {
            return true
        }
        return await StoreAccess.leader(self.configuration) != nil
    }

    /// Whether a daemon has ever used the store.
    package func hasHadDaemon() async -> Bool {
        let keys = [StateKeys.watchedUntil(.main).name, StateKeys.watchedNodes(.main).name]
        return await self.read { store in try await [store.setting(keys[0]), store.setting(keys[1])] != [nil, nil] }
            ?? false
    }

    /// Returns the records of the nodes, which are empty if there is no store yet.
    package func nodeRecords() async -> NodeClaims {
        let inventory = self.configuration.spanningInventory
        return await self.read { try await HoldStore(store: $0, inventory: inventory).loaded() } ?? NodeClaims()
    }

    /// Describes the active freezes: the author, start time and reason of each.
    ///
    /// Returns `nil` if there is no freeze or no store yet.
    package func freeze() async -> String? {
        await self.read { try await $0.freezeStatus() } ?? nil
    }

    /// Describes each active freeze and how to lift it.
    package func freezeNotices() async -> [String] {
        do {
            return try await StoreAccess.using(self.configuration, for: .reading) { store in
                try await store.freezeNotices()
            }
        } catch let error as StoreError where error.code != .noStore && self.configuration.storePostgres != nil {
            return ["freezes and recent changes were not checked: \(error.message)"]
        } catch {
            return []
        }
    }

    func freezes() async -> Freezes {
        await self.read { try await FreezeStore(store: $0, clusters: self.configuration.clusters).current() }
            ?? Freezes()
    }

    /// The time of each target's last change within the window; empty if there is no store yet.
    func lastChanges(within window: Milliseconds, before now: Instant) async -> [NodeName: LastChange] {
        await self.read { try await $0.lastChanges(within: window, before: now) } ?? [:]
    }

    package func read<Value: Sendable>(_ body: (any Store) async throws -> Value) async -> Value? {
        if let store = self.store {
            return try? await body(store)
        }
        return try? await StoreAccess.using(self.configuration, for: .reading, body)
    }
}

extension Store {
    /// Describes each active freeze and how to lift it.
    package func freezeNotices() async throws -> [String] {
        try await FreezeStore(store: self).current().list.map { $0.notice(after: $0.status) }
    }

    /// Describes the active freezes on one line, or returns `nil` if there are none.
    package func freezeStatus() async throws -> String? {
        let list = try await FreezeStore(store: self).current().list
        return list.isEmpty ? nil : list.map(\.status).joined(separator: "; ")
    }
}

extension Freeze {
    /// A description such as `frozen by ada since 2026-11-21 03:42:10 UTC: change 1234`.
    fileprivate var status: String {
        let place = self.cluster.map { " for cluster \($0)" } ?? ""
        return "frozen by \(self.by)\(place) since \(CalendarText.utc(self.since)): \(self.because)"
    }

    /// Returns a description of the freeze, followed by its effect and the command that lifts it.
    package func notice(after description: String) -> String {
        let what = self.cluster == nil ? "anything" : "this cluster"
        return
            "\(description); commands that change \(what) wait until '\(self.remedy)'"
    }
}
