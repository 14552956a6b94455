// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import AuditLog
import Outbox
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
package import SelfhealConfiguration
import SystemIO

/// The audit log's operations for the daemon.
extension Engine {
    /// Records who may do what under the current configuration, even if it has just turned the audit log off.
    package func recordConfiguration(replacing old: SelfhealConfiguration? = nil, changedRunbooks: [String] = []) async
    {
        let (new, policy) = (self.configuration, self.auditTrail.policy)
        guard new.audit.isEnabled || old?.audit.isEnabled == true else {
            return
        }
        let people = new.people.map { JSONMember($0.name.text, .array($0.roles.map { .string($0) })) }
        let permissions = new.permissions?.sorted { $0.key < $1.key }.map { role, granted in
            JSONMember(role, .array(granted.map { .string($0.text) }))
        }
        let audit: JSON = [
            "enabled": .bool(new.audit.isEnabled), "log_all_access": .bool(new.audit.logsAllAccess),
            "log_failed_attempts": .bool(new.audit.logsFailedAttempts),
            "retention_days": .int(Int64(new.audit.retentionDays)),
            "encryption_at_rest": .bool(new.audit.isEncrypted),
            "channels": .array(new.audit.channels.map { .string($0) }),
        ]
        let event = AuditEvent(
            old == nil ? .configurationLoaded : .configurationReloaded,
            at: self.clock.now,
            [
                "people": JSON.object(people).text, "permissions": permissions.map { JSON.object($0).text },
                "audit": audit.text, "oidc": new.oidc.map(Self.description),
                "changed_runbooks": changedRunbooks.isEmpty ? nil : changedRunbooks.joined(separator: ", "),
            ]
        )
        try? await self.store.appendAudit([event.row(encryptedBy: policy.cipher ?? self.formerCipher(old))], with: nil)
    }

    private static func description(of oidc: OIDCSettings) -> String {
        let groups = oidc.groupRoles.sorted { $0.key < $1.key }.map { JSONMember($0, .array($1.map { .string($0) })) }
        return (["issuer": .string(oidc.issuer), "groups": .object(groups)] as JSON).text
    }

    /// Returns the cipher of a configuration that encrypted its records.
    private func formerCipher(_ old: SelfhealConfiguration?) throws -> AuditCipher? {
        old?.audit.isEncrypted == true ? try old?.auditKeys.cipher(creating: false) : nil
    }

    package func recordRefusedConfiguration(because reason: String) async {
        await self.auditTrail.record([AuditEvent(.configurationRefused, at: self.clock.now, ["reason": reason])])
    }

    /// Signs the audit log if it has new records, and queues the checkpoint for `security.audit.channels`.
    ///
    /// A checkpoint replaces an earlier one that has not been delivered.
    package func signAuditCheckpoint() async throws {
        let (policy, now) = (self.auditTrail.policy, self.clock.now)
        var changes = OutboxChanges()
        _ = try await self.auditTrail.signCheckpoint { note in
            var message = OutboxMessage(
                id: "audit-\(ContentDigest(of: note.utf8).short)",
                incident: "audit",
                runbook: "audit",
                title: "Selfheal audit checkpoint",
                severity: .info,
                text: "\(note)\nKey: \(try policy.keys.signer().key.text)",
                at: now
            )
            message.purpose = .requested
            changes.added = policy.settings.channels.map {
                OutboxRow(message, to: $0, origin: .audit, escalation: "audit checkpoint")
            }
            return changes
        }
        self.outbox.didStore(changes)
    }

    /// Prunes a bounded part of the expired audit records, and returns whether there were any.
    package func pruneSomeAuditRecords() async throws -> Bool {
        self.configuration.audit.isEnabled ? try await self.auditTrail.pruneSome(at: self.clock.now) : false
    }
}

extension SelfhealConfiguration {
    package var auditKeys: AuditKeys {
        AuditKeys(directory: self.audit.keyDirectory ?? self.storeDirectory)
    }
}
