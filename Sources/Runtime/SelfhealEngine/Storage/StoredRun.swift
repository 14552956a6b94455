// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
package import RunCore
import RunExecutor
import RunPlan
import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import SystemIO

/// A run that no engine is driving, whose machine is rebuilt from its journal.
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
        try await self.replayed().machine
    }

    package func awaitsResume() async throws -> Bool {
        try await self.store.awaitsResume(self.id)
    }

    private func replayed() async throws -> (machine: RunMachine, count: Int, remarks: RunRemarks) {
        var remarks = RunRemarks()
        var machine = RunMachine(binding: try await self.store.binding(of: self.id))
        let events = try await self.store.events(of: self.id)
        if let mismatch = VoteMismatch.first(in: events, of: machine.binding) {
            throw ReplayError("record \(mismatch.record) of run \(self.id): \(mismatch.message)")
        }
        for (index, event) in events.enumerated() {
            do {
                remarks.add(event, causing: try machine.handle(event))
            } catch {
                throw ReplayError("record \(index + 1) of run \(self.id): \(error.message)")
            }
        }
        return (machine, events.count, remarks)
    }

    /// Appends the event to the journal.
    ///
    /// Its effects start when an engine resumes the run.
    package func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws -> Bool {
        let (machine, count, remarks) = try await self.replayed()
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
        let effects = try copy.handle(event)
        let log = StoreLog(store: self.store, audit: self.audit).notifying(
            self.notices?(RunIncident(machine.binding, remarks: remarks))
        )
        .holding(in: self.holds ?? HoldStore(store: self.store), for: machine.binding)
        try await log.append(
            [event],
            causing: [effects],
            to: self.id,
            from: Int64(count) + 1,
            update: RunStatus(of: copy, at: endedAt ?? event.moment)
        )
        return true
    }
}
