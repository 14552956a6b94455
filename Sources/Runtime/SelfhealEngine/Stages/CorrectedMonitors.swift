// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary

/// Lets a node serve for a run if either the run's own monitors or those of the current configuration say so.
///
/// A run keeps the inventory that it started with. After a change of port, only the corrected monitor sees the nodes that
/// are done, and only the old one sees the others.
struct CorrectedMonitors: ProbeRunner {
    let base: any ProbeRunner
    let current: @Sendable () -> Inventory

    var executor: (any TaskExecutor)? { self.base.executor }

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        await self.base.probe(order, in: inventory)
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        let reports = await self.base.observe(nodes, in: inventory)
        let failing = reports.filter { $0.facts["serving"] != .bool(true) }.compactMap(\.target)
        guard !failing.isEmpty else {
            return reports
        }
        let current = self.current()
        let corrected = failing.filter { name in
            guard let old = inventory[name], let new = current[name] else { return false }
            return old.host == new.host && (old.allMonitors != new.allMonitors || old.ports != new.ports)
        }
        guard !corrected.isEmpty else {
            return reports
        }
        let serving = await self.base.observe(corrected, in: current).filter { $0.facts["serving"] == .bool(true) }
        return reports.map { old in serving.first { $0.target == old.target } ?? old }
    }
}
