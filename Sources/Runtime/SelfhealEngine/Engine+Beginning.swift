// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostCommands
import Monitoring
package import RunPlan
package import RunPorts
import RunReports
import RunStorage
package import RunVocabulary
import SelfhealConfiguration

/// Runs that begin the moment they are written down.
extension Engine {
    /// Where commands on the engine's own machine leave their receipts.
    var receiptFolder: String {
        "\(self.configuration.storeFolder.absolutePath)/effects"
    }

    /// Writes a new run down together with the first thing that happens in it, and drives it to its end.
    ///
    /// One flush does for both: either the run is there and its first commands have begun, or nothing is. `founded` is called in between, and not at all
    /// when the run could not be written down.
    package func begin(
        _ binding: RunBinding,
        source: String,
        answering alert: Int64?,
        observer: any RunObserver,
        waitsForLock: @Sendable (Bool) -> Void,
        founded: @escaping @Sendable () -> Void
    ) async throws -> RunOutcome {
        guard binding.plan.locks.isEmpty else {
            // Others must see the run that they wait for.
            try await self.create(binding, source: source, answering: alert)
            founded()
            return try await self.drive(binding.run, observer: observer, waitsForLock: waitsForLock)
        }
        let refusal = try await self.leftInDoubt(by: binding.plan.runbook).first?.text
        let pin = StoredIncarnations.FirstPin(
            receiptsIn: self.receiptFolder,
            term: Term(self.store.term),
            of: self.supervisor
        )
        let founding = StoreLog.NewRun(
            row: try self.row(of: binding, source),
            alert: alert,
            settings: try pin.map { [try $0.setting(of: binding.run)] } ?? [],
            isDone: founded
        )
        return try await self.stopping(binding.run) {
            try await self.carryOut(
                binding,
                secrets: try SecretReader.read(binding.secrets ?? [:]),
                isFresh: true,
                refusal: refusal,
                log: StoreLog(store: self.store, founding: founding),
                memory: StoredIncarnations(store: self.store, run: binding.run, first: pin),
                observer: observer
            )
        }
    }

    /// Why the store takes nothing more, if it does not.
    package var storeFailure: String? {
        self.store.fault?.message
    }

    /// Checkpoints the store and calls `completion` with the failure, if any; nothing is written while it runs.
    package func checkpoint(then completion: @escaping @Sendable (_ failure: String?) -> Void) {
        self.store.checkpoint { completion($0?.message) }
    }

    /// Gets ready to start commands on this machine, so that the first does not wait for it; what goes wrong is said when one is started.
    package func prepareLocalCommands() async {
        self.supervisor.prepare()
        _ = try? await self.family()
        try? await self.completeLedger(for: self.configuration.watch.touch.unattended)
        await ReceiptCommandRunner.prepareReceipts(
            in: self.receiptFolder,
            term: Term(self.store.term),
            supervisor: self.supervisor
        )
    }
}
