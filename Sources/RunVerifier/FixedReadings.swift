// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunCore
import RunPlan
import RunVocabulary

/// What a step decides by that has many values in the real world, and one or too few in the pretend one.
///
/// The conditions of waits are not looked at: whatever they read, a wait is tried with both of its ends.
struct FixedReadings {
    private static let constants: Set<String> = [
        "elapsed", "observed_at", "latency", "stderr", "output_cut", "version", "reassigning", "subject", "issuer",
    ]
    private static let partitionCounts: Set<String> = ["under_replicated", "offline", "at_min_isr", "under_min_isr"]

    /// Of the largest cluster of brokers, which has one for each of them.
    private let partitions: Int

    /// The names that something is decided by; other variables only stand in texts.
    private let names: Set<String>

    init(_ plan: Plan, _ inventory: Inventory) {
        self.names = Set(plan.states.flatMap { Self.deciding(in: $0.state) { _ in true } }.flatMap(\.cel.freeNames))
        let sites = Dictionary(grouping: inventory.nodes.filter { $0.roles.contains("kafka_broker") }, by: \.datacenter)
        self.partitions = sites.values.map(\.count).max() ?? 0
    }

    /// In words, sorted.
    func read(by state: PlanState) -> [String] {
        Set(Self.deciding(in: state, self.names.contains).flatMap { self.read(in: $0.cel.root) }).sorted()
    }

    private static func deciding(in state: PlanState, _ counts: (_ variable: String) -> Bool) -> [Expression] {
        let own: [Expression] =
            switch state.action {
            // How long a pause is makes no other way.
            case .pause: []
            case .set(let values): values.filter { counts($0.name) }.map(\.value)
            default: state.action.preparedExpressions
            }
        return [state.when, state.require].compactMap { $0 } + own
    }

    private func read(in node: CELNode) -> [String] {
        var found = node.children.flatMap(self.read)
        if let field = Self.field(node), Self.constants.contains(field) {
            found.append("'\(field)', which is not varied")
        }
        if case .binary(_, let left, let right) = node.kind {
            for (count, other) in [(left, right), (right, left)] {
                if let field = Self.field(count), Self.partitionCounts.contains(field),
                    case .literal(.int(let number)) = other.kind, number >= max(self.partitions, 1)
                {
                    found.append("'\(field)', which is never above \(self.partitions)")
                }
            }
        }
        return found
    }

    /// The field that is selected, unless the author has named it.
    private static func field(_ node: CELNode) -> String? {
        switch node.kind {
        case .select(let selection), .optionalSelect(let selection):
            switch selection.operand.kind {
            case .global("parameters"), .global("settings"), .global("steps"): nil
            case .select(let outer) where outer.field == "labels" || outer.field == "json": nil
            default: selection.field
            }
        default: nil
        }
    }
}
