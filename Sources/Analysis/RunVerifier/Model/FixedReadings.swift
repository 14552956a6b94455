// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunCore
import RunPlan
import RunVocabulary

/// Finds the values that a step decides on and that the model does not vary enough.
///
/// Wait conditions are ignored, because both outcomes of a wait are always explored.
struct FixedReadings {
    /// The fields that take every value that a condition can distinguish, and those that come from the inventory.
    ///
    /// Any other result field counts as not varied, so a new field cannot be overlooked.
    private static let varied: Set<String> = [
        "name", "host", "id", "datacenter", "rack", "data_dir", "log_dir", "roles", "voter", "labels", "ports",
        "broker_id", "registered", "exited",
        "target", "answered", "serving", "open", "health", "problem", "outcome", "succeeded", "attempts", "step",
        "mode", "zxid", "epoch", "data", "cluster_id", "node_count", "synced_followers", "quorum_size",
        "controller", "alive_brokers", "quorum_leader", "synced_voters", "lag_seconds", "lag_messages",
        "exit_status", "stdout", "status", "body", "json", "trusted", "days_left", "value", "values", "text",
        "addresses", "ready", "pods", "ready_pods", "not_ready", "phase", "reason", "restarts", "trigger_resolved",
        "finding", "evidence", "repair", "objection", "focus", "start_position", "restores_writes", "unattended",
        "unattended_repairs", "left_out", "data_risk", "finding_role", "member", "first_record_time",
        "last_record_time", "start_approved",
    ]
    static let constants = ResultTypes.fieldNames.subtracting(Self.varied).subtracting(Self.partitionCounts)
        .subtracting(Self.flags).subtracting(OracleReadings.variedFields)
    private static let partitionCounts: Set<String> = [
        "under_replicated", "offline", "at_min_isr", "under_min_isr", "lagging_replicas", "need_all_replicas",
    ]
    /// Counts that are tried with 0 and 1.
    private static let flags: Set<String> = ["reassigning", "offline_replicas"]

    /// The fields that are tried around the numbers that they are compared with.
    private static let numbers = OracleReadings.variedNumbers.union([
        "lag_seconds", "lag_messages", "exit_status", "status", "days_left", "value", "pods", "ready_pods", "restarts",
    ])

    /// The partition count of the largest broker cluster, which has one partition per broker.
    private let partitions: Int

    /// The variables that affect decisions.
    ///
    /// Others appear only in texts.
    private let names: Set<String>

    private let boundaryValues: BoundaryValues

    private let hasLabels: Bool
    /// The fields that are guessed, and so need not be varied.
    private let guessed: Set<String>
    private let declared: DeclaredCandidates

    init(_ plan: Plan, _ binding: RunBinding, _ assumptions: Assumptions) {
        self.hasLabels = assumptions.isConfigured
        self.guessed = assumptions.guesses ? LackedData(plan, isConfigured: assumptions.isConfigured).fields : []
        let inventory = binding.inventory
        self.boundaryValues = BoundaryValues(binding)
        self.declared = DeclaredCandidates(self.boundaryValues, nodes: inventory.nodes)
        self.names = Set(plan.states.flatMap { Self.deciding(in: $0.state) { _ in true } }.flatMap(\.cel.freeNames))
            .union(plan.states.flatMap { $0.state.action.callOutputs?.declared.map(\.name) ?? [] })
        let sites = Dictionary(grouping: inventory.nodes.filter { $0.has(.kafkaBroker) }, by: \.datacenter)
        self.partitions = sites.values.map(\.count).max() ?? 0
    }

    /// Returns sorted descriptions of the fixed values that the step reads.
    func read(by state: PlanState) -> [String] {
        let expressions = Self.deciding(in: state, self.names.contains)
        let compared = expressions.flatMap(self.boundaryValues.comparisons).compactMap(self.shortcoming)
        let isCutShort = self.declared.isCutShort(state) && (self.guessed.isEmpty || state.outputs == nil)
        let declared = isCutShort ? ["more than \(DeclaredCandidates.limit) combinations of its outputs or inputs"] : []
        return Set(expressions.flatMap { self.read(in: $0.cel.root) } + compared + declared).sorted()
    }

    /// Returns the reason that the tried values may not cover both results of a comparison.
    private func shortcoming(of comparison: BoundaryValues.Term) -> String? {
        let (fields, most) = (comparison.fields, comparison.numbers.max() ?? 0)
        if fields.contains("approved_by"), !comparison.words.isEmpty {
            return "the names of approvers, which are not varied"
        }
        if !self.guessed.isEmpty, !fields.isDisjoint(with: self.guessed.union(["outputs"])), !fields.contains("values")
        {
            return nil
        }
        if let group = fields.intersection(["outputs", "inputs"]).min() {
            return comparison.isUnsolved ? "arithmetic on '\(group)', whose boundary values cannot be determined" : nil
        }
        if let field = fields.intersection(Self.partitionCounts).min(), most >= Double(max(self.partitions, 1)),
            !comparison.isCounted
        {
            return "'\(field)', which is never above \(self.partitions)"
        }
        if let field = fields.intersection(Self.flags).min(), most > 1, !comparison.isCounted {
            return "'\(field)', which is never above 1"
        }
        if fields.contains("node_count"), most >= Double(ClusterModel.znodes) {
            return "'node_count', which is never above \(ClusterModel.znodes)"
        }
        if fields.isSuperset(of: ["values", "labels"]) {
            return "the labels of a series, which are not simulated"
        }
        if fields.contains("not_ready"), !comparison.words.isEmpty {
            return "the names of pods, which are not varied"
        }
        let numbers = comparison.isParsed ? Self.numbers.union(Oracle.textFields) : Self.numbers
        let field = comparison.isUnsolved ? fields.intersection(numbers).min() : nil
        return field.map { "arithmetic on '\($0)', whose boundary values cannot be determined" }
    }

    private static func deciding(in state: PlanState, _ counts: (_ variable: String) -> Bool) -> [Expression] {
        let own: [Expression] =
            switch state.action {
            // The length of a pause does not affect the path.
            case .pause: []
            case .set(let values): values.filter { counts($0.name) }.map(\.value)
            default: state.action.preparedExpressions
            }
        return [state.when, state.require].compactMap { $0 } + own
    }

    private func read(in node: CELNode) -> [String] {
        var found = node.children.flatMap(self.read)
        guard Self.field(node).map(self.guessed.contains) != true else {
            return found
        }
        if let field = Self.field(node), Self.constants.contains(field) {
            found.append("'\(field)', which is not varied")
        }
        if !self.hasLabels, let field = Self.field(node), ["labels", "rack", "ports"].contains(field) {
            found.append("'\(field)', which simulated nodes do not have; pass '--config FILE'")
        }
        return found
    }

    /// Returns the selected field, unless it is a name that the runbook defines.
    private static func field(_ node: CELNode) -> String? {
        switch node.kind {
        case .select(let selection), .optionalSelect(let selection):
            switch selection.operand.kind {
            case .global("parameters"), .global("settings"), .global("steps"): nil
            case .select(let outer)
            where ["labels", "ports", "json", "headers", "outputs", "inputs"].contains(outer.field): nil
            default: selection.field
            }
        default: nil
        }
    }
}
