// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
import ProblemTracking
package import RunCore
import RunExecutor
import RunPlan
import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import SystemIO

/// A run that no engine is driving, whose state is read from its journal.
package struct StoredRun: ReachableRun {
    package let id: RunID
    private let store: any Store
    private let audit: AuditTrail?
    private let notices: (@Sendable (RunIncident) -> RunNotices)?
    /// The engine's holds, if there is an engine.
    var holds: HoldStore?

    /// Creates a run; `audit` and `notices` are needed only to submit events.
    init(id: RunID, store: any Store, audit: AuditTrail? = nil, notices: (@Sendable (RunIncident) -> RunNotices)? = nil)
    {
        self.notices = notices
        self.audit = audit
        self.id = id
        self.store = store
    }

    /// Creates a run of a store that no engine holds; its notifications wait for the next engine.
    package init(id: RunID, audit: AuditTrail, configuration: SelfhealConfiguration) {
        self.init(id: id, store: audit.store, audit: audit) {
            RunNotices(of: $0, configuration: { configuration }, dispatcher: nil)
        }
    }

    package func machine() async throws -> RunMachine {
        try self.machine(of: try await self.store.journal(of: self.id, audit: self.audit?.keys))
    }

    package func awaitsResume() async throws -> Bool {
        try await self.store.awaitsResume(self.id)
    }

    private func machine(of journal: RunJournal) throws(ControlFailure) -> RunMachine {
        do {
            return try journal.machine()
        } catch {
            throw ControlFailure(
                .conflict,
                "this version cannot continue run \(self.id) (\(error)); "
                    + "'selfheal resume \(self.id)' or the next daemon ends it without sending anything, "
                    + "and 'selfheal retry \(self.id)' then continues its work"
            )
        }
    }

    /// Appends the event to the journal.
    ///
    /// Its effects start when an engine resumes the run.
    package func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws -> Bool {
        try await self.store.convert(self.id, audit: self.audit?.keys)
        let journal = try await self.store.journal(of: self.id)
        let (machine, count) = (try self.machine(of: journal), journal.entries.count)
        let event = event(SystemWallClock().now)
        var endedAt: Instant?
        if machine.outcome != nil {
            // A doubt can be resolved after the run has ended. This is only recorded and has no effects.
            guard case .settled = event, !machine.leftInDoubt.isEmpty else {
                return false
            }
            endedAt = Instant(milliseconds: try await self.store.run(self.id.text).summary.updatedAt)
        }
        guard count > 0 else {
            throw EngineError("run \(self.id) has not started; start it with 'selfheal resume \(self.id)'")
        }
        var copy = machine
        var entry = try copy.entry(for: event)
        entry.position = copy.position
        let log = StoreLog(store: self.store, audit: self.audit).notifying(
            self.notices?(RunIncident(machine.binding, remarks: RunRemarks(of: journal)))
        )
        .holding(in: self.holds ?? HoldStore(store: self.store), for: machine.binding)
        try await log.append(
            [entry],
            to: self.id,
            from: Int64(count) + 1,
            update: RunStatus(of: copy, at: endedAt ?? event.moment)
        )
        return true
    }
}
