// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RootCauses
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Diagnoses the nodes of a triggered run while the run proceeds, and the services of nodes that are down.
extension ClusterMonitor {
    private static let inspectionTime = Milliseconds.seconds(8)

    /// Asks a node's service manager; a repair may need the answer even if diagnoses are off.
    func inspect(_ node: NodeName, isForRepair: Bool, _ sources: ProbeSources) async {
        guard isForRepair || self.dependencies.diagnose != nil && self.engine.configuration.diagnosis.isAutomatic else {
            return
        }
        let question = ProbeRequest.Question.generic(ProbeCall(.service, [:]))
        let request = ProbeRequest(question: question, targets: [node], timeout: Self.inspectionTime)
        for report in await sources.prober.probe(request, in: sources.inventory) {
            self.inbox.yield(.event(.inspected(node, report.facts, at: self.now)))
        }
    }

    /// Queues the diagnosis and returns at once.
    func requestDiagnosis(of binding: RunBinding) {
        guard self.dependencies.diagnose != nil, self.engine.configuration.diagnosis.isAutomatic else {
            return
        }
        if self.engine.beginDiagnosis(of: binding.run) {
            self.inbox.yield(.diagnose(binding))
        } else {
            self.logMissingDiagnosis(of: binding.run, "too many diagnoses are running")
        }
    }

    func diagnose(_ binding: RunBinding) async {
        let health = self.nodeHealthTable.all
        var diagnosis: Diagnosis?
        do {
            diagnosis = try await self.dependencies.diagnose?(
                binding,
                self.engine.configuration,
                { health[$0.text] == .up },
                { await self.engine.hasBegunChanges(binding) }
            )
        } catch {
            self.logMissingDiagnosis(of: binding.run, "\(error)")
        }
        do {
            // Cancelled probes would look like failures of the nodes.
            try await self.engine.endDiagnosis(of: binding.run, with: Task.isCancelled ? nil : diagnosis)
        } catch {
            return self.logMissingDiagnosis(of: binding.run, EngineError(describing: error).message)
        }
        if let diagnosis, !diagnosis.nodes.isEmpty, !Task.isCancelled {
            let causes = diagnosis.nodes.map { "\($0.node): \($0.causes.first?.rule ?? "no cause found")" }
            let message = "run \(binding.run) was diagnosed: \(causes.joined(separator: ", "))"
            self.log(.info, "diagnosed", message, self.about(binding.run.text))
        }
    }

    private func logMissingDiagnosis(of run: RunID, _ reason: String) {
        self.log(.warning, "diagnosis_failed", "run \(run) was not diagnosed: \(reason)", self.about(run.text))
    }
}
