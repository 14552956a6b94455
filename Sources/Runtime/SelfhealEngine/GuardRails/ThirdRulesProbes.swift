// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// The probes that a run of version 0.3.0 leaves to the engine, for as long as such a run is unfinished.
final class ThirdRulesProbes: Sendable {
    private let probes: AdmissionProbes
    /// The latest check of premises, which the commands of one batch share.
    private let premiseCheck = Mutex<(premises: Premises, lapse: Task<String?, Never>)?>(nil)

    init?(for binding: RunBinding, _ probes: AdmissionProbes) {
        guard binding.follows(.leavesProbesToEngine) else {
            return nil
        }
        self.probes = probes
    }

    /// Probes the premises of a change after a delay, and describes those that no longer hold.
    func lapse(before act: Action) async -> String? {
        guard let premises = act.premises else {
            return nil
        }
        let check = self.premiseCheck.withLock { [probes = self.probes] check in
            if let check, check.premises == premises {
                return check.lapse
            }
            let lapse = Task {
                premises.lapse(given: await probes.runner.observe(premises.nodes, in: probes.inventory))
            }
            check = (premises, lapse)
            return lapse
        }
        return await check.value
    }

    /// Returns the nodes that are serving; one that does not answer is asked twice.
    func serving(among nodes: [NodeName]) async -> [NodeName] {
        let first = await self.probes.runner.observe(nodes, in: self.probes.inventory)
        let silent = first.filter { $0.facts["serving"] == nil }.compactMap(\.target)
        let second = await self.probes.runner.observe(silent, in: self.probes.inventory)
        return (first + second).filter { $0.facts["serving"] == .bool(true) }.compactMap(\.target)
    }
}
