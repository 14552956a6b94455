// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles
import RunCore
package import RunPlan
import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine

/// Everything that some runbooks require of their nodes, derived from their plans.
package struct RunbookNeeds: Sendable {
    /// The names of the runbooks that have each need.
    private(set) var runbooks: [Need: Set<String>] = [:]

    package init() {}

    package var isEmpty: Bool { self.runbooks.isEmpty }

    /// Adds the search for the dependents of each node's units, which any runbook may stop.
    package mutating func addDependents(in inventory: Inventory) {
        for node in inventory.nodes where node.ssh != nil && node.pod == nil {
            for service in inventory.possibleServices(of: node) {
                if let unit = service.unit,
                    UnitDependents(of: [unit], on: node.name, in: inventory)?.possibleNodes.contains(where: {
                        $0 != node.name
                    }) == true
                {
                    self.runbooks[Need(node: node.name, kind: .dependents(service.name)), default: []].formUnion([])
                }
            }
        }
    }

    /// Adds a runbook and those that it calls, in the configuration's selected cluster.
    ///
    /// Parameters have their defaults, unless a trigger supplies them.
    package mutating func add(_ written: Plan, in configuration: SelfhealConfiguration) {
        let plan = ResolvedPlan(written, by: configuration).plan
        var binding = RunbookFit.binding(of: plan, requestedBy: Engine.daemonName, configuration)
        binding.parameters = binding.parametersBeforeTrigger
        let settings = Dictionary(grouping: plan.allSettings, by: \.runbook).mapValues { $0.map(\.setting) }
        var parameters = [plan.runbook: binding.parameters]
        var followsChange = false
        for step in PlanPreview.possibleSteps(of: binding) {
            if case .call(let call) = step.state.action {
                let unset = call.parameters.filter { parameter in !call.arguments.contains { $0.name == parameter.name }
                }
                parameters[call.runbook] = unset.reduce(into: [:]) { $0[$1.name] = $1.defaultValue }
            }
            let runbook = step.caller?.runbook ?? plan.runbook
            let own = StepNeeds(
                step: step,
                settings: settings[runbook] ?? [],
                parameters: parameters[runbook] ?? [:],
                inventory: binding.inventory,
                followsChange: followsChange
            )
            for need in own.all {
                self.runbooks[need, default: []].insert(plan.runbook)
            }
            followsChange = followsChange || own.mayCreateFiles
        }
    }
}
