// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
package import Monitoring
import RunCore
package import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import Synchronization
import SystemIO
import WatchSettings

extension Engine {
    /// The guard rails that each action of a run passes.
    func guardRails(
        for binding: RunBinding,
        _ clusters: RunClusters,
        after journal: RunJournal?,
        isRestored: Bool
    ) async throws -> AdmissionGuard {
        let watch = self.configuration.watch

        var admission = Admission(
            binding,
            isUnattended: binding.isUnattended,
            panicThreshold: watch.panicThreshold,
            after: journal?.changes.map(\.action) ?? []
        )
        admission.holdRules = binding.holdRules
        admission.nodesElsewhere = Set(self.configuration.nodes(outside: binding.inventory).map(\.name))
        admission.pair = self.configuration.mirroredPair(for: binding)
        let runner = self.probeRunner(for: binding)
        var probes = AdmissionProbes(runner, in: binding.inventory, timeout: watch.timeout)
        probes.coordinator = {
            // A move that has lost its lock is refused by its own check.
            await FailoverLock(of: binding, runner: runner, store: self.store)?.wasTaken == true
                ? .ownMove : runner.coordinatorState(in: binding.inventory)
        }
        try await self.completeRecords(for: admission.limits(watch.touch))
        self.holds.records.add(journal?.lastChanges ?? [:])
        return AdmissionGuard(
            admission,
            records: self.holds.records,
            probes: probes,
            limits: { self.configuration.watch.touch },
            freeze: {
                try await self.freezes.current().freeze(of: clusters.homes(changedBy: $0, in: binding.inventory))
            },
            connectivityProblem: { [monitor = self.monitor(clusters.scope)] in await monitor?.connectivityProblem() },
            // If the journal cannot be read, the run waits.
            awaitsResume: { isRestored ? (try? await self.store.awaitsResume(binding.run)) ?? true : false },
            waits: { end in self.limitEnds.withLock { $0[binding.run] = end } },
            lease: self.lease
        )
    }

    /// Returns the last change of each node of a cluster, by any run.
    package func lastChanges(in cluster: Inventory) -> [NodeName: LastChange] {
        self.holds.records.current.lastChanges.filter { cluster[$0.key] != nil }
    }

    /// Reads the recent changes of earlier engines once, and only if a limit needs them.
    func completeRecords(for limits: BlastRadiusLimits) async throws {
        if let window = limits.together?.window {
            try await self.holds.records.complete {
                try await self.store.lastChanges(within: window, before: self.clock.now)
            }
        }
    }
}
