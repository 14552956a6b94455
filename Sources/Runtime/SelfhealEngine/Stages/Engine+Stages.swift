// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPRequests
import HostCommands
import KubernetesAPI
import Leadership
import LiveProbes
import MonitorProbes
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SystemIO
import WatchSettings

extension Engine {
    /// Returns the path that each command and request of a run takes, and the runner at its end that keeps the receipts.
    ///
    /// A new run has no `journal`.
    func pipeline(
        for binding: RunBinding,
        _ clusters: RunClusters,
        after journal: RunJournal?,
        memory: StoredIncarnations,
        probes: LiveProbeRunner,
        locks: (any LockWaiter)?
    ) async throws -> (pipeline: ActionPipeline, receipts: ReceiptCommandRunner) {
        let (run, inventory, secrets) = (binding.run, binding.inventory, self.configuration.secrets)
        let isFresh = journal == nil
        let objection = self.lastObjection(to: binding, clusters)
        let receipts = ReceiptCommandRunner(
            client: self.client,
            term: Term(self.store.term),
            family: try await self.family(),
            localDirectory: self.receiptDirectory,
            supervisor: self.supervisor,
            memory: memory,
            objection: objection
        )
        let guardRails = try await self.guardRails(
            for: binding,
            clusters,
            after: journal,
            isRestored: isFresh ? false : self.store.awaitsResume(run)
        )
        let history = isFresh ? nil : try await LostHistory(of: run, in: self.store, receipts: receipts)
        let lock = FailoverLock(of: binding, runner: probes, store: self.store)
        var actions: [String: any ActionStage] = ["kafka": KafkaCommands(inventory: inventory)]
        actions["failover"] = lock.map { FailoverCommands(lock: $0) }
        let kubernetes = inventory.kubernetes.map { KubernetesClient($0, transfer: self.transfer, secrets: secrets) }
        let departures = DepartedNodes(pinned: inventory, initial: isFresh ? self.configuration.spanningInventory : nil)
        {
            self.configuration.spanningInventory
        }

        let stages: [(any ActionStage)?] = [
            MeasuredActions(run: run, controls: self.debugControls),
            history.map { Reconciliation(history: $0, guardRails: guardRails, receipts: receipts) },
            departures,
            LinkedData(inventory: inventory, probes: probes),
            DependentUnits(binding: binding, probes: probes),
            locks,
            guardRails,
            EngineActions(registered: actions),
            lock,
            kubernetes.map {
                PodCommands(client: $0, run: run, store: self.store, clock: self.clock, objection: objection)
            },
            ServiceCommands(binding: binding, probes: probes, clock: self.clock),
        ]
        let requests = CurlRequestRunner(transfer: self.transfer, inventory: inventory, secrets: secrets)
        return (ActionPipeline(stages.compactMap { $0 }, commands: receipts, requests: requests), receipts)
    }

    /// Returns the check that runs once a connection is open, which can take until after a freeze or a hold has begun.
    private func lastObjection(to binding: RunBinding, _ clusters: RunClusters) -> @Sendable (Action) -> String? {
        var admission = Admission(
            binding,
            isUnattended: binding.isUnattended,
            panicThreshold: self.configuration.watch.panicThreshold
        )
        admission.holdRules = binding.holdRules
        return { [admission] act in
            self.lease?.enforce()
            guard act.effectClass.isMutating else {
                return nil
            }
            let freeze = self.freezes.known.freeze(of: clusters.homes(changedBy: act, in: binding.inventory))
            return admission.lastObstacle(
                to: act,
                freeze: freeze,
                records: self.holds.records.current,
                at: self.clock.now
            )?.reason
        }
    }
}
