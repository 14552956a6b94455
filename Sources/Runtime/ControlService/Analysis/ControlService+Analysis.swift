// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunCore
import RunPlan
import RunStorage
import RunVerifier
import RunVocabulary
import RunbookCompiler
import SelfhealConfiguration
import SelfhealEngine

/// Verifies and simulates runbooks for remote callers.
extension ControlService {
    package func properties(
        of subject: AnalysisSubject,
        as principal: Principal
    ) async throws(ControlFailure) -> PropertyReport {
        var input = try await self.input(of: subject, as: principal)
        input.plan = input.plan.withoutEntryGate
        // A stored run has no comments. Those of the loaded file apply if its steps are still on the same lines.
        func lines(of plan: Plan) -> Set<String> { Set(plan.states.map { "\($0.state.step):\($0.state.place.line)" }) }
        let loaded = self.loadedRunbooks.first {
            $0.plan.runbook == input.plan.runbook && lines(of: $0.plan) == lines(of: input.plan)
        }
        input.waivers = Waivers(in: loaded?.files ?? [])
        return await self.verifier.report(on: input) { self.analysisMemoryBytes }
    }

    package func simulate(
        _ runbook: String,
        _ options: SimulationOptions,
        as principal: Principal
    ) async throws(ControlFailure) -> SimulationSummary {
        try principal.require(.read, on: runbook, in: .anyCluster)
        // Only a binding gives the inventory, and it needs every parameter. The scenario states its own choices.
        let (plan, given) = (try self.copies(of: runbook, for: principal)[0].plan, options.parameters ?? [:])
        let cluster = try? self.configuration.cluster(
            named: options.cluster ?? self.clusters(servedBy: self.copies(of: runbook, for: principal)).first
        )
        let chosen = SyntheticInventory.chosenParameters(
            for: plan,
            besides: Set(given.keys),
            counts: [:],
            from: cluster?.inventory(for: plan)
        )
        let parameters = given.merging(chosen.mapValues(ParameterText.text)) { own, _ in own }
        let subject = AnalysisSubject.runbook(runbook, RunOptions(cluster: options.cluster, parameters: parameters))
        let nodes =
            principal.may(.read, on: Self.nodesResource, in: .anyCluster) ? try await self.nodes(as: principal) : []
        let down = Set(nodes.filter { $0.health == "down" }.map(\.name))
        let input = try await self.input(of: subject, as: principal)
        return try await self.simulator.simulate(input, options, down: down, memoryBytes: self.analysisMemoryBytes)
    }

    private var analysisMemoryBytes: Int {
        AnalysisProcess.memoryBytes(daemonLimit: self.configuration.memoryLimitBytes)
    }

    private func input(
        of subject: AnalysisSubject,
        as principal: Principal
    ) async throws(ControlFailure) -> AnalysisInput {
        switch subject {
        case .run(let id):
            try principal.require(.read, on: nil)
            return try await ControlFailure.describing {
                let summary = try await self.findRun(id, for: principal)
                try principal.require(.read, on: summary.runbook, inEach: try await self.entry(of: summary).clusters)
                let binding = try await self.store.binding(of: RunID(summary.id))
                return AnalysisInput(plan: binding.plan, parameters: binding.parameters, inventory: binding.inventory)
            }
        case .runbook(let name, let options):
            let binding = try await self.binding(toRead: name, options, as: principal)
            return AnalysisInput(plan: binding.plan, parameters: binding.parameters, inventory: binding.inventory)
        }
    }
}
