// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

extension RunDriver.Dependencies {
    /// Returns a gate's forecast and the answers to its probes, without the dry run if that has not ended by the deadline.
    func forecast(
        at gate: Gate,
        of machine: RunMachine,
        by deadline: Instant
    ) async -> (text: String, answers: [[ProbeReport]]?) {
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
        let approved = await results.first { _ in true }
        return (GateForecast(at: gate, of: machine, approved: approved).text, approved?.answers)
    }

    private func dryRun(from gate: Gate, of machine: RunMachine) async -> GateDryRun {
        let inventory = machine.binding.inventory
        var dryRun = GateDryRun(approving: gate, of: machine)
        // A dry run neither waits nor changes anything between its probes, so a repeated probe gets the same answer.
        var answers: [ProbeRequest: [ProbeReport]] = [:]
        while !Task.isCancelled, let effect = dryRun.nextProbe() {
            if case .probe(_, let order) = effect {
                if answers[order] == nil {
                    answers[order] = self.secrets.mask(await self.probes.probe(order, in: inventory))
                }
                dryRun.receive(answers[order] ?? [], for: effect)
            } else if case .observe(_, let nodes) = effect {
                dryRun.receive(self.secrets.mask(await self.probes.observe(nodes, in: inventory)), for: effect)
            }
        }
        return dryRun
    }
}
