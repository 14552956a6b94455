// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// Rewrites the ``OldState`` in a store once, when an engine or a command first takes it.
///
/// The mark that this is done is a setting, so a restored or copied store has it only if its source had. Each step can
/// be repeated after a crash.
struct StateMigration {
    private static let format = 1

    private let store: any Store
    private let now = SystemWallClock().now

    /// Closes the store if it fails.
    static func perform(in store: any Store, of configuration: SelfhealConfiguration) async throws(StoreError) {
        do {
            if try await store.value(for: StateKeys.format) ?? 0 < self.format {
                try await Self(store: store).perform(configuration)
            }
        } catch {
            await store.close()
            throw error as? StoreError ?? .invalid("the daemon's state cannot be migrated: \(error)")
        }
    }

    private func perform(_ configuration: SelfhealConfiguration) async throws {
        let rows = try await self.store.outbox(.latest)
        try await self.rewrite(StateKeys.freeze.name, OldState.freezes)
        try await self.migrateMonitors(configuration, paged: rows + self.store.pendingRows())
        try await self.migrateThreads()
        try await self.migrateAlerts()
        // An empty store must stay a valid target for a restore, and takes no time to go through again.
        let runs = try await self.store.runs(.latest(1))
        if !rows.isEmpty || !runs.isEmpty {
            try await self.store.set(StateKeys.format, to: Self.format)
        }
    }

    private func migrateMonitors(_ configuration: SelfhealConfiguration, paged rows: [OutboxRow]) async throws {
        let known = try await self.store.value(for: StateKeys.watchedClusters)
        // Releases up to 0.3.0 stored no list of their clusters.
        let homes = known ?? Set(rows.compactMap(\.cluster)).sorted()
        if known == nil, !homes.isEmpty {
            try await self.store.set(StateKeys.watchedClusters, to: homes)
        }
        for scope in Set([.main, .spanning] + configuration.monitorScopes + homes.map(MonitorScope.cluster)) {
            let (problems, nodes) = (StateKeys.problems(scope).name, StateKeys.nodes(scope).name)
            try await self.rewrite(problems, OldState.problems)
            let conditions = try await self.json(StateKeys.conditions(scope).name)
            if try await self.store.setting(nodes) == nil,
                let records = try await OldState.nodes(
                    conditions: conditions,
                    problems: self.json(problems),
                    at: self.now
                )
            {
                try await self.write(records, to: nodes)
            }
        }
    }

    private func migrateThreads() async throws {
        var changes = OutboxChanges()
        changes.threads = try await self.store.outboxThreads().compactMap { old in
            let state = OldState.thread(old.state)
            return state == old.state ? nil : OutboxThread(channel: old.channel, incident: old.incident, state: state)
        }
        if !changes.threads.isEmpty {
            try await self.store.changeOutbox(changes)
        }
    }

    private func migrateAlerts() async throws {
        let rows = try await self.store.waitingAlerts().compactMap { stored -> AlertRow? in
            guard let old = try? JSON(parsing: stored.row.body),
                case let new = OldState.waitingAlert(old, at: self.now),
                new != old
            else {
                return nil
            }
            // A repeat replaces the body of an alert that waits.
            var row = stored.row
            (row.body, row.isRepeated) = (new.text, true)
            return row
        }
        for start in stride(from: 0, to: rows.count, by: JournalLimits.recordsPerAppend) {
            _ = try await self.store.acceptAlerts(
                Array(rows[start...].prefix(JournalLimits.recordsPerAppend)),
                beforeFlush: nil
            )
        }
    }

    /// Returns `nil` for a damaged value too, which is left to its reader.
    private func json(_ key: String) async throws -> JSON? {
        try await self.store.setting(key).flatMap { try? JSON(parsing: $0) }
    }

    private func rewrite(_ key: String, _ migrate: (JSON) -> JSON) async throws {
        if let old = try await self.json(key), case let new = migrate(old), new != old {
            try await self.write(new, to: key)
        }
    }

    /// Skips a value that has outgrown the limit; the daemon rebuilds it, or migrates it in memory.
    private func write(_ value: JSON, to key: String) async throws {
        if case let text = value.text, text.utf8.count <= JournalLimits.valueBytes {
            try await self.store.setSetting(key, to: text)
        }
    }
}
