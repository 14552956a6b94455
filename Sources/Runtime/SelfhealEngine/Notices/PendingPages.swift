// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
package import Monitoring
import Outbox
import ProblemTracking
import RunPlan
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

    /// Whether any page is pending under the id of a run, or under an incident.
    package func exist(under key: String) async throws -> Bool {
        try await self.audit.store.outbox(.escalation(key)).contains { $0.state == .pending }
    }

    /// Cancels the pages of a run and of its problem, and returns whether there were any.
    @Sendable
    package func acknowledge(
        _ run: RunID,
        by person: PersonName,
        because reason: String,
        onlyIfPaged: Bool
    ) async throws -> Bool {
        let incident = try await self.audit.store.binding(of: run).incidentKey
        let refusal =
            "\(person) cannot acknowledge run \(run): that needs an approver of its open gate, a person whom it pages, or the permission 'cancel'"
        let event = AuditEvent(
            .escalationAcknowledged,
            at: SystemWallClock().now,
            by: person.text,
            run: run.text,
            ["reason": reason]
        )
        return try await self.cancel([run.text, incident], for: person, onlyIfPaged ? refusal : nil, recording: event)
    }

    /// Cancels the pages of a problem's incident and of its run, and returns whether there were any.
    package func acknowledge(
        _ problem: ProblemStatus,
        by person: PersonName,
        because reason: String,
        onlyIfPaged: Bool
    ) async throws -> Bool {
        let refusal =
            "\(person) cannot acknowledge problem \(problem.id): that needs a person whom it pages, or the permission 'approve' for its subject"
        let details: KeyValuePairs<String, String?> = ["problem": problem.id, "reason": reason]
        let event = AuditEvent(
            .escalationAcknowledged,
            at: SystemWallClock().now,
            by: person.text,
            run: problem.run?.text,
            details
        )
        let keys = [problem.incident, problem.run?.text]
        return try await self.cancel(keys, for: person, onlyIfPaged ? refusal : nil, recording: event)
    }

    /// Cancels pages in one transaction with the audit record; with a `refusal`, one of them must be for the person.
    private func cancel(
        _ keys: [String?],
        for person: PersonName,
        _ refusal: String?,
        recording event: AuditEvent
    ) async throws -> Bool {
        var (pages, changes) = ([OutboxRow](), OutboxChanges())
        for case let key? in keys {
            pages += try await self.audit.store.outbox(.escalation(key))
            changes.cancel(key, at: SystemWallClock().now)
        }
        guard pages.contains(where: { $0.state == .pending }) else {
            return false
        }
        if let refusal, !pages.contains(where: { $0.escalation?.hasSuffix(" \(person)") == true }) {
            throw ControlFailure(.forbidden, refusal)
        }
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
