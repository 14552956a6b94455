// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import HostCommands
import Leadership
import Monitoring
import RunCore
package import RunExecutor
package import RunPlan
import RunReports
import RunStorage
package import RunVocabulary
import SecretMasking
import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Starts runs in the same flush that creates them.
extension Engine {
    /// The directory for the receipts of local commands.
    var receiptDirectory: String {
        "\(self.configuration.storeDirectory.absolutePath)/effects"
    }

    /// Persists a new run together with its first event, and drives it to its end.
    ///
    /// One flush covers both, so either the run exists and its first commands have begun, or nothing exists.
    /// `onPersisted` is called in between, and only if the run was persisted.
    @_optimize(none)  // The optimizer of Swift 6.3 crashes on this function.
    package func begin(
        _ binding: RunBinding,
        source: String,
        cause: String? = nil,
        answering alert: Int64?,
        observer: any RunObserver,
        waitsForLock: @Sendable (Bool) -> Void,
        onPersisted: @escaping @Sendable () -> Void
    ) async throws -> RunOutcome {
        guard binding.plan.locks.isEmpty else {
            // The run must be visible to others while it waits.
            try await self.create(binding, source: source, cause: cause, answering: alert)
            onPersisted()
            return try await self.drive(binding.run, observer: observer, waitsForLock: waitsForLock)
        }
        let doubt = try await self.doubtAgainstStart(of: binding)
        let refusal = binding.refusalToStart ?? doubt
        let pin = StoredIncarnations.FirstPin(
            receiptsIn: self.receiptDirectory,
            term: Term(self.store.term),
            of: self.supervisor,
            clock: self.clock
        )
        let row = try self.row(of: binding, source)
        let founding = StoreLog.NewRun(
            row: row,
            alert: alert,
            settings: try (pin.map { [try $0.setting(of: binding.run)] } ?? [])
                + self.storedSettings(of: binding, cause: cause),
            audit: try self.auditTrail.rows([AuditEvent(creating: row.summary, of: binding, cause: cause)]),
            isDone: onPersisted
        )
        return try await self.stopping(binding.run) {
            try await self.execute(
                binding,
                secrets: try await RunSecrets.read(for: binding, configured: self.configuration.secrets),
                isFresh: true,
                refusal: refusal,
                log: StoreLog(store: self.store, audit: self.auditTrail, founding: founding),
                memory: StoredIncarnations(
                    store: self.store,
                    run: binding.run,
                    first: pin,
                    isShared: self.lease != nil
                ),
                observer: observer
            )
        }
    }

    /// Returns the reason that an earlier run's command in doubt keeps a run from starting, or `nil`.
    func doubtAgainstStart(of binding: RunBinding) async throws -> String? {
        let doubt = try await self.leftInDoubt(by: binding.plan.runbook, inCluster: binding.inventory.home).first
        return RunStart(binding.holdRules, doubt: doubt?.text, at: self.clock.now).obstacle?.reason
    }

    /// A number that identifies the write in progress, or `nil` if there is none.
    package var currentStoreWrite: Int? {
        self.store.currentWrite
    }

    /// The reason that the store accepts no more writes, or `nil`.
    package var storeFailure: String? {
        self.store.fault?.message
    }

    /// Checkpoints the store and calls `completion` with the failure, if any; nothing is written while it runs.
    package func checkpoint(then completion: @escaping @Sendable (_ failure: String?) -> Void) {
        self.store.checkpoint { completion($0?.message) }
    }

    /// Starts the local command supervisor in advance, so that the first command does not wait.
    ///
    /// Errors are reported when a command starts.
    package func prepareLocalCommands() async {
        self.supervisor.prepare()
        _ = try? await self.family()
        try? await self.completeRecords(for: self.configuration.watch.touch.unattended)
        await ReceiptCommandRunner.prepareReceipts(
            in: self.receiptDirectory,
            term: Term(self.store.term),
            supervisor: self.supervisor
        )
    }
}
