// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles `assume:`, and checks that the assumptions refer to this runbook and are satisfiable.
extension RunbookCompiler {
    mutating func assumptions(_ syntax: AssumptionsSyntax, endings: [RegionID]) -> PlanAssumptions {
        var assumptions = PlanAssumptions()
        assumptions.faults = syntax.faults?.value
        assumptions.lies = syntax.lies?.value
        assumptions.crashes = syntax.crashes?.value
        assumptions.cancels = syntax.cancels?.value
        assumptions.approvals = syntax.approvals?.map(\.value)
        for (selection, count) in syntax.nodes where self.isSelection(selection) {
            assumptions.nodes = (assumptions.nodes ?? [:]).merging([selection.value: count.value]) { $1 }
        }
        for (selection, states) in syntax.begin where self.isSelection(selection) {
            self.check(states, of: selection.value)
            assumptions.begin = (assumptions.begin ?? [:]).merging([selection.value: states.map(\.value)]) { $1 }
        }
        assumptions.prints = syntax.prints?.map(\.value)
        assumptions.quorums = syntax.quorums.map { self.quorums($0) }
        assumptions.summarized = syntax.summarized.map { self.calledRunbooks($0) }
        assumptions.fullStop = syntax.fullStop?.filter { self.isSelection($0) }.map(\.value)
        assumptions.leftStopped = syntax.leftStopped?.filter { self.isSelection($0) }.map(\.value)
        assumptions.liveWipes = syntax.liveWipes?.filter { self.isSelection($0) }.map(\.value)
        assumptions.rollback = syntax.rollback.map { self.steps($0, in: endings) }
        assumptions.callerNotifies = syntax.callerNotifies ? true : nil
        return assumptions
    }

    private mutating func steps(_ names: [Spanned<String>], in endings: [RegionID]) -> [String] {
        let known = endings.flatMap { self.regions[$0.index].states }.map(\.step.text)
        for name in names where !known.contains(name.value) {
            self.report(.rollbackOutsideEnding(name.value, at: name.span, known: known))
        }
        return names.map(\.value)
    }

    private mutating func calledRunbooks(_ names: [Spanned<String>]) -> [String] {
        let called = self.regions.flatMap(\.states).compactMap {
            if case .call(let call) = $0.action { call.runbook } else { nil }
        }
        for name in names where !called.contains(name.value) {
            self.report(.summaryOfNoCall(name.value, at: name.span, known: called))
        }
        return Set(names.map(\.value)).sorted()
    }

    /// Checks that this runbook or a called one selects each role, and that the role is not a built-in one without a quorum.
    private mutating func quorums(_ roles: [Spanned<String>]) -> [String] {
        let called = self.regions.flatMap(\.states).flatMap { state -> [Selection] in
            if case .call(let call) = state.action { call.selections } else { [] }
        }
        let selected = Set(self.syntax.selectionRoles.compactMap(\.role) + called.compactMap(\.role)).sorted()
        for role in roles {
            if RoleTraits.builtIn(named: role.value)?.hasQuorum == false {
                self.report(.builtInRoleIsNoQuorum(role.value, at: role.span))
            } else if !selected.contains(role.value) {
                self.report(.quorumIsNotSelected(role.value, at: role.span, known: selected))
            }
        }
        return Set(roles.map(\.value)).sorted()
    }

    private mutating func isSelection(_ name: Spanned<String>) -> Bool {
        let known = self.syntax.selectionRoles.map(\.name)
        guard known.contains(name.value) else {
            self.report(.unknownSelection(name.value, at: name.span, known: known))
            return false
        }
        return true
    }

    private mutating func check(_ states: [Spanned<NodeInitialState>], of selection: String) {
        let role = self.syntax.selectionRoles.first { $0.name == selection }?.role
        if let role {
            let impossible: [NodeInitialState] =
                switch role {
                case RoleTraits.zookeeper.name: [.shortLog]
                case RoleTraits.kraftController.name: [.behind, .shortLog]
                case RoleTraits.kafkaBroker.name: [.behind, .lost, .wiped, .restored]
                default: [.behind, .lost, .wiped, .restored, .shortLog]
                }
            for state in states where impossible.contains(state.value) {
                self.report(.beginsAsNoNodeCan(state.value.rawValue, role: role, at: state.span))
            }
        }
        if let first = states.first, states.allSatisfy({ $0.value == .behind }) {
            self.report(.everybodyIsBehind(selection, at: first.span))
        }
    }
}
