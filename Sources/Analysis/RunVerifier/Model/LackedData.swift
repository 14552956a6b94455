// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The data that a plan reads and the model lacks, which a search with guesses makes opaque.
struct LackedData: Sendable {
    /// The fields of a command's or a response's output.
    static let outputFields = Oracle.textFields.union(["stderr", "headers"])
    /// The fields that a probe reads from the disk of a node that does not answer.
    static let diskFields: Set<String> = ["needs_backup"]
    private static let runFields: Set<String> = ["now", "elapsed", "requested_by"]

    /// The other fields of probe results that the model does not vary.
    let probeFields: Set<String>
    /// The fields that simulated nodes do not have.
    let nodeFields: Set<String>
    /// The fields of all these kinds that the plan reads.
    let fields: Set<String>

    init(_ plan: Plan, isConfigured: Bool) {
        let view = PlanRelevance(of: plan)
        func read(_ fields: Set<String>) -> Set<String> {
            fields.filter { view.reads(anyOf: [$0], from: view.liveAnywhere) }
        }
        // A node's `hung` is guessed while it does not respond, and a probe's always.
        let others = Self.outputFields.union(Self.runFields).union(ResultTypes.node.fields.map(\.name))
            .subtracting(["hung"])
        self.probeFields = read(FixedReadings.constants.subtracting(others).subtracting(["output_cut"]))
        // A URL with a node's main port must still be recognized as served by that node.
        let readsOtherPorts = !read(["ports"]).isEmpty && read(["main"]).isEmpty
        self.nodeFields = isConfigured ? [] : read(["labels", "rack"]).union(readsOtherPorts ? ["ports"] : [])
        self.fields = read(Self.outputFields.union(Self.runFields)).union(self.probeFields).union(self.nodeFields)
    }

    func marking(_ inventory: Inventory) -> Inventory {
        var inventory = inventory
        for index in inventory.nodes.indices where !self.nodeFields.isEmpty {
            inventory.nodes[index].labels[OpaqueSource.nodeMarker] = self.nodeFields.sorted().joined(separator: " ")
        }
        return inventory
    }
}
