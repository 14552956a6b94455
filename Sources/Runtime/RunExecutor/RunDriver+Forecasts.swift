// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

extension RunDriver.Dependencies {
    /// Returns the text of a gate's forecast, without the dry run if that has not ended by the deadline.
    func forecast(at gate: Gate, of machine: RunMachine, by deadline: Instant) async -> String {
        let (results, continuation) = AsyncStream<GateDryRun>.makeStream()
        // A task group would wait for a probe that ignores its cancellation.
        let dryRun = Task {
            continuation.yield(await self.dryRun(from: gate, of: machine))
        }
        let timer = Task {
            await self.clock.sleep(until: deadline)
            continuation.finish()
        }
        defer {
            dryRun.cancel()
            timer.cancel()
        }
        return GateForecast(at: gate, of: machine, approved: await results.first { _ in true }).text
    }

    private func dryRun(from gate: Gate, of machine: RunMachine) async -> GateDryRun {
        let inventory = machine.binding.inventory
        var dryRun = GateDryRun(approving: gate, of: machine)
        while !Task.isCancelled, let effect = dryRun.nextProbe() {
            if case .probe(let request, let order) = effect {
                let reports = self.secrets.mask(await self.probes.probe(order, in: inventory))
                dryRun.receive(.probed(request, reports: reports, at: dryRun.now))
            } else if case .observe(let request, let nodes) = effect {
                let reports = self.secrets.mask(await self.probes.observe(nodes, in: inventory))
                dryRun.receive(.observed(request, reports: reports, at: dryRun.now))
            }
        }
        return dryRun
    }
}
