// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
package import RunVocabulary

/// The name and stored format of one value of the daemon's state.
package struct StateKey<Value: Sendable>: Sendable {
    package let name: String
    fileprivate let encode: @Sendable (Value) throws -> String
    fileprivate let decode: @Sendable (String) throws -> Value?

    /// Returns the row that stores a value, for writing it in the same transaction as a run.
    package func setting(_ value: Value) throws -> StoreSetting {
        StoreSetting(key: self.name, value: try self.encode(value))
    }
}

extension StateKey where Value == String {
    package init(text name: String) {
        self.init(name: name, encode: { $0 }, decode: { $0 })
    }
}

extension StateKey where Value: Codable {
    /// Creates a key for a value that is stored as JSON; reading a damaged value throws.
    ///
    /// `migrate` gives the value its current shape in memory, for a store that no engine has migrated yet.
    package init(json name: String, migrate: @escaping @Sendable (JSON) -> JSON = { $0 }) {
        self.init(
            name: name,
            encode: { try JSONEncoding.encode($0).text },
            decode: { try JSONDecoding.decode(from: migrate(JSON(parsing: $0))) as Value }
        )
    }

    /// Creates a key for a value that can be rebuilt, and that counts as absent if it is damaged.
    package init(rebuildableJSON name: String, migrate: @escaping @Sendable (JSON) -> JSON = { $0 }) {
        let strict = Self(json: name, migrate: migrate)
        self.init(name: name, encode: strict.encode, decode: { try? strict.decode($0) })
    }
}

extension Store {
    package func value<Value>(for key: StateKey<Value>) async throws -> Value? {
        guard let text = try await self.setting(key.name), !text.isEmpty else {
            return nil
        }
        return try key.decode(text)
    }

    /// Stores a value, or clears it for `nil`, in one transaction with the audit records and notifications of the change.
    package func set<Value>(
        _ key: StateKey<Value>,
        to value: Value?,
        audit: [AuditRow] = [],
        outbox: OutboxChanges? = nil
    ) async throws {
        let text = try value.map(key.encode) ?? ""
        guard audit.isEmpty, outbox?.isEmpty ?? true else {
            return try await self.appendAudit(
                audit,
                with: StoreSetting(key: key.name, value: text),
                outbox: outbox ?? OutboxChanges()
            )
        }
        try await self.setSetting(key.name, to: text)
    }
}

/// A named value that persists across restarts.
package struct StoreSetting: Hashable, Sendable {
    package var key: String
    package var value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }

    /// The prefix of the keys that belong to one run, and are pruned with it.
    package static func prefix(ofRun run: String) -> String {
        "receipts of \(run) at "
    }

    /// Returns the prefix of a key that belongs to a run.
    static func prefix(ofKey key: String) -> String {
        String(key[..<(key.firstRange(of: " at ")?.upperBound ?? key.startIndex)])
    }

    /// The endings of a run's only keys that can be written after the run has ended.
    package enum LateKey: String, CaseIterable {
        case retry = "(retry)"
        case restart = "(restart)"
        case successor = "(successor)"

    }
}
