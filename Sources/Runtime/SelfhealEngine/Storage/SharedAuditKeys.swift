// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import PostgresStorage
import RunStorage
import SelfhealConfiguration

/// Checks that all instances of a PostgreSQL store have the same audit keys.
///
/// The keys stay in files, because a user who can write the database must not be able to sign or decrypt the log. The
/// database holds only the fingerprint of each current key.
struct SharedAuditKeys {
    private let configuration: SelfhealConfiguration
    private let database: PostgresDatabase

    init(_ configuration: SelfhealConfiguration, _ database: PostgresDatabase) {
        self.configuration = configuration
        self.database = database
    }

    /// Records the keys of the first instance, and a new key from a file that also has the recorded one.
    func require(signing: Bool) async throws(StoreError) {
        for kind in self.kinds where signing || kind != .signing {
            let known = try await self.recorded(kind)
            let own = try self.fingerprints(kind, creating: known == nil)
            if let current = own.first, current != known {
                try await self.database.query(
                    """
                    INSERT INTO selfheal_key AS k VALUES ($1, $2) ON CONFLICT (name)
                    DO UPDATE SET fingerprint = excluded.fingerprint WHERE k.fingerprint = ANY (string_to_array($3, ' '))
                    """,
                    [kind.rawValue, current, own.joined(separator: " ")]
                )
            }
            try await self.check(kind)
        }
    }

    /// Compares the keys without creating or recording any.
    func check() async throws(StoreError) {
        for kind in self.kinds {
            try await self.check(kind)
        }
    }

    private var kinds: [AuditKeys.Kind] {
        let audit = self.configuration.audit
        return (audit.isEnabled ? [.signing] : []) + (audit.isEncrypted ? [.encryption] : [])
    }

    private func check(_ kind: AuditKeys.Kind) async throws(StoreError) {
        if let known = try await self.recorded(kind), try !self.fingerprints(kind, creating: false).contains(known) {
            throw StoreError(
                .wrongAuditKey,
                "\(self.configuration.auditKeys.file(kind)) is missing, or is not the \(kind.rawValue) key of the audit log in "
                    + "\(self.database.name); copy that file from another instance, or set 'security.audit.key_directory'"
            )
        }
    }

    private func recorded(_ kind: AuditKeys.Kind) async throws(StoreError) -> String? {
        try await self.database.query("SELECT fingerprint FROM selfheal_key WHERE name = $1", [kind.rawValue])
            .first?["fingerprint"]
    }

    private func fingerprints(_ kind: AuditKeys.Kind, creating: Bool) throws(StoreError) -> [String] {
        do {
            return try self.configuration.auditKeys.fingerprints(kind, creating: creating)
        } catch {
            throw StoreError(.cannotOpen, "\(error)")
        }
    }
}
