// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
import Outbox
import RunStorage
package import RunVocabulary
import SystemIO

/// The pages of escalation policies that have not been sent yet.
package struct PendingPages: Sendable {
    let audit: AuditTrail
    /// `nil` if no engine is running.
    let dispatcher: OutboxDispatcher?

    package init(audit: AuditTrail, dispatcher: OutboxDispatcher?) {
        self.audit = audit
        self.dispatcher = dispatcher
    }

    package func exist(for run: RunID) async throws -> Bool {
        try await self.audit.store.outbox(.escalation(run.text)).contains { $0.state == .pending }
    }

    /// Cancels the pages of a run in one transaction with the audit record, and returns whether there were any.
    @Sendable package func acknowledge(
        _ run: RunID,
        by person: PersonName,
        because reason: String,
        onlyIfPaged: Bool
    ) async throws -> Bool {
        let pages = try await self.audit.store.outbox(.escalation(run.text))
        guard pages.contains(where: { $0.state == .pending }) else {
            return false
        }
        guard !onlyIfPaged || pages.contains(where: { $0.escalation?.hasSuffix(" \(person)") == true }) else {
            throw ControlFailure(
                .forbidden,
                "\(person) cannot acknowledge run \(run): that needs an approver of its open gate, a person whom it pages, or the permission 'cancel'"
            )
        }
        let now = SystemWallClock().now
        var changes = OutboxChanges()
        changes.cancel(run.text, at: now)
        let event = AuditEvent(.escalationAcknowledged, at: now, by: person.text, run: run.text, ["reason": reason])
        try await self.audit.store.appendAudit(self.audit.rows([event]), with: nil, outbox: changes)
        self.dispatcher?.didStore(changes)
        return true
    }
}

extension Engine {
    package var pendingPages: PendingPages {
        PendingPages(audit: self.auditTrail, dispatcher: self.outbox)
    }
}
