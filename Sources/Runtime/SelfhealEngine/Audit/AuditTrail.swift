// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import AuditLog
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import SystemIO

/// Turns events into rows of a store's audit log, according to `security.audit`.
package final class AuditTrail: Sendable {
    struct Policy: Sendable {
        let settings: AuditSettings
        let keys: AuditKeys
        /// The cipher for new records, or `nil` if they are not encrypted.
        let cipher: AuditCipher?

        init(_ configuration: SelfhealConfiguration) throws(AuditFailure) {
            self.settings = configuration.audit
            self.keys = configuration.auditKeys
            self.cipher = self.settings.isEncrypted ? try self.keys.cipher(creating: true) : nil
        }
    }

    package let store: any Store
    private let current: Mutex<Policy>

    package init(store: any Store, configuration: SelfhealConfiguration) throws {
        self.store = store
        self.current = Mutex(try Policy(configuration))
    }

    var policy: Policy {
        get { self.current.withLock { $0 } }
        set { self.current.withLock { $0 = newValue } }
    }

    package var settings: AuditSettings { self.policy.settings }
    package var keys: AuditKeys { self.policy.keys }

    package var now: Instant {
        SystemWallClock().now
    }

    /// Returns the rows to store together with a change.
    package func rows(_ events: [AuditEvent]) throws -> [AuditRow] {
        guard !events.isEmpty, case let policy = self.policy, policy.settings.isEnabled else {
            return []
        }
        return try events.map { try $0.row(encryptedBy: policy.cipher) }
    }

    /// Stores events that change nothing else in the store.
    ///
    /// A failure is ignored: the store then refuses all changes, and operators must still be able to read.
    package func record(_ events: [AuditEvent]) async {
        if let rows = try? self.rows(events), !rows.isEmpty {
            try? await self.store.appendAudit(rows, with: nil)
        }
    }
}
