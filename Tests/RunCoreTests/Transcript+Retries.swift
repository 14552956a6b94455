// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary

extension Transcript {
    var question: String {
        self.machine.pause?.text ?? ""
    }

    func retryPlan(from step: StepName? = nil) throws -> RetryPlan {
        try RetryPlan(after: .stored(self.events, of: self.binding), from: step)
    }

    /// Starts the retry of this run; `files` has the content of the one file that it writes on each host.
    func retry(
        from step: StepName? = nil,
        isUnattended: Bool = false,
        plan: Plan? = nil,
        inventory: Inventory? = nil,
        files: [NodeName: String] = [:]
    ) throws -> Transcript {
        var binding = self.binding
        binding.run = RunID(binding.run.text + "r")
        (binding.plan, binding.inventory) = (plan ?? binding.plan, inventory ?? binding.inventory)
        let earlier = try self.retryPlan(from: step)
        let changed = earlier.writes.filter { write in
            write.target.flatMap { files[$0] }.map { ContentDigest(of: $0.utf8).hexadecimal != write.file?.checksum }
                ?? false
        }
        let work = earlier.work(for: binding, findings: Dictionary(changed.map { ($0, "the file has changed") }) { $1 })
        // The retry reads its work from the store.
        binding.retry = try JSONDecoding.decode(from: JSONEncoding.encode(work)) as EarlierWork
        binding.retry?.isUnattended = isUnattended
        var retry = Transcript(binding: binding)
        try retry.start()
        return retry
    }

    /// Compares the preview with a retry that has asked nothing, and returns the difference, if any.
    func mismatch(ofPreviewWith retry: Transcript) throws -> String? {
        let forecast = try RetryForecast(of: retry.binding, after: self.retryPlan())
        let shown = forecast.lines.filter { $0.kind == .sent }.map(\.text)
        var sent = retry.acts.filter(\.effectClass.isMutating).map { "on \($0.target ?? ""): \($0.summary)" }[...]
        let surplus = shown.filter { line in
            guard let next = sent.first, line.contains(next) else {
                return !line.contains(", if ")
            }
            sent.removeFirst()
            return false
        }
        return sent.isEmpty && surplus.isEmpty && !forecast.willAsk
            ? nil : "the preview lacks \(sent) and adds \(surplus): \(forecast.lines.map(\.text))"
    }
}

extension Inventory {
    func changing(_ name: NodeName, _ change: (inout Node) -> Void) -> Inventory {
        var nodes = self.nodes
        for index in nodes.indices where nodes[index].name == name {
            change(&nodes[index])
        }
        return Inventory(
            clusterName: self.clusterName,
            clusterID: self.clusterID,
            nodes: nodes,
            services: self.services
        )
    }
}
