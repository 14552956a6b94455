// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Finds out whether a plan treats all ZooKeeper members alike.
///
/// It does if it only counts them, or asks whether all or some of them serve. Initial states that differ only in which
/// member has which state then lead to the same runs, so one of them is enough.
struct MemberSymmetry {
    /// The fields that say nothing about which member it is.
    private static let anonymousFields: Set<String> = ["serving", "health", "answered", "open"]

    /// The names that stand for all members, or for their results.
    private var names: Set<String>

    /// Returns one initial state of each class.
    static func representatives(of states: [AbstractCluster], _ plan: Plan, _ rules: ClusterModel) -> [AbstractCluster]
    {
        let members = rules.members.map { rules.inventory.nodes[$0] }
        guard members.allSatisfy({ $0.isVoter && $0.roles.count == 1 }), Self.holds(in: plan) else {
            return states
        }
        var seen: Set<AbstractCluster> = []
        return states.filter { state in
            var sorted = state
            for (index, bits) in zip(rules.members, rules.members.map { state[$0].bits }.sorted()) {
                sorted.nodes[index] = bits
            }
            return seen.insert(sorted).inserted
        }
    }

    private static func holds(in plan: Plan) -> Bool {
        let selections = plan.allSelections.filter { $0.role == nil || $0.role == RoleTraits.zookeeper.name }
        guard selections.allSatisfy(\.isWholeRole) else {
            return false
        }
        let symmetry = MemberSymmetry(names: Set(selections.map(\.name)))
        let states = plan.states.map(\.state)
        let read = Set(states.flatMap { $0.conditions + $0.lists }.flatMap(\.cel.referencedPaths).map(\.path))
        for case .neverStep(_, let condition) in plan.properties where !symmetry.isSymmetric(condition.cel.root) {
            return false
        }
        return !plan.properties.contains { if case .neverInTruth = $0 { true } else { false } }
            && states.allSatisfy { state in
                guard case .wait(let wait) = state.action, case .global(let name)? = wait.targets?.nodes.cel.root.kind,
                    symmetry.names.contains(name)
                else {
                    return (state.conditions + state.lists).allSatisfy { symmetry.isSymmetric($0.cel.root) }
                }
                let inner = MemberSymmetry(names: symmetry.names.union(["results", "result"]))
                return state.conditions.allSatisfy { inner.isSymmetric($0.cel.root) }
                    && !read.contains { $0[0] == "steps" && ($0.count == 1 || $0[1] == state.step.text) }
            }
    }

    private func isSymmetric(_ node: CELNode) -> Bool {
        switch node.kind {
        case .call(let call)
        where ["size", "has_quorum"].contains(call.name) && node.children.allSatisfy(self.isMembers):
            return true
        case .select(let selection) where self.isMembers(selection.operand):
            return Self.anonymousFields.contains(selection.field)
        case .macro(let macro) where [.all, .exists].contains(macro.name) && self.isMembers(macro.target):
            let inner = MemberSymmetry(names: self.names.union([macro.variable]))
            return macro.second == nil && macro.predicate.map(inner.isSymmetric) ?? true
        default: return !self.isMembers(node) && node.children.allSatisfy(self.isSymmetric)
        }
    }

    private func isMembers(_ node: CELNode) -> Bool {
        switch node.kind {
        case .global(let name), .local(let name, _): self.names.contains(name)
        default: false
        }
    }
}

extension Selection {
    /// Whether it has every node of a role.
    var isWholeRole: Bool {
        self.role != nil && self.nodes == nil && self.computedNodes == nil && self.parameter == nil
            && self.labels == nil && self.datacenter == nil
    }
}
