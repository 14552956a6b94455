// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import SQLiteStorage
import TestSupport
import Testing

@Suite struct AuditMigrationTests {
    @Test func `a released store is read without a migration, and its run continues in the audit log`() async throws {
        let store = try await ReleasedStore("in_doubt")
        func schema() async -> Int? {
            guard case .there(let schema, _, _, _) = await StoreStatus.of(directory: "\(store.directory)/store").state
            else {
                return nil
            }
            return schema
        }
        try await store.selfheal("runs")
        #expect(try await store.selfheal("audit", "export").output.hasPrefix("{\"checkpoint\""))
        #expect(await schema() == 3)
        try await store.selfheal("settle", store.run, "slow", "--happened", "--because", "checked")
        try await store.selfheal("resume")
        #expect(await schema() == SQLiteStore.schemaVersion)
        #expect(store.ledger == "after\n")
        let kinds = try await store.selfheal("audit", "export").output.split(separator: "\n").compactMap {
            try JSON(parsing: String($0))["record"]?["kind"]?.stringValue
        }
        #expect(
            kinds.first == "command.settled" && kinds.contains("command.began") && kinds.last == "run.ended",
            "\(kinds)"
        )
    }
}
