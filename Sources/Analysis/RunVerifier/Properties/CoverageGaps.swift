// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// The steps that a complete search did not exercise, each with the cause and the fix.
struct CoverageGaps {
    struct Gap: Sendable {
        enum Kind {
            case unreached
            /// The step changes something, was entered, and never sent its command.
            case idle
            case neverSucceeded
            case neverUndone
        }

        let id: StateID
        let state: PlanState
        let kind: Kind
        var cause: String?
        var help = ""
        var isDueToDefaults = false

        var name: String {
            "'\(self.state.step)' (line \(self.state.place.line))"
        }

        var summary: String {
            switch self.kind {
            case .unreached: "\(self.name) was never reached"
            case .idle: "\(self.name) never sent its command"
            case .neverSucceeded: "\(self.name) never succeeded"
            case .neverUndone: "the undo of \(self.name) never ran"
            }
        }

        var reason: String {
            self.summary + (self.cause.map { ": \($0)" } ?? "")
        }
    }

    /// The gaps that leave properties unchecked.
    private(set) var open: [Gap] = []
    /// Steps that the user's values rule out, and steps that change nothing and are for situations outside the model.
    private(set) var exempted: [Gap] = []

    private let plan: Plan
    private let exploration: Exploration
    private let isConfigured: Bool

    init(_ vacuity: Vacuity, _ exemptions: Exemptions, isConfigured: Bool) {
        self.plan = vacuity.plan
        self.exploration = vacuity.exploration
        self.isConfigured = isConfigured
        for (id, state) in self.plan.states {
            guard let kind = self.kind(of: state, at: id) else {
                continue
            }
            var gap = Gap(id: id, state: state, kind: kind)
            gap.isDueToDefaults = exemptions.isRuledOutByDefaults(.work(id))
            let isHarmless = state.action.onlyNotifiesOrFinishes || gap.isDueToDefaults && !vacuity.changes(state)
            guard !isHarmless, !exemptions.isExcused(.work(id)) else {
                self.exempted.append(gap)
                continue
            }
            let origin = kind == .unreached ? self.origin(of: id) : state
            gap.cause = kind == .neverUndone ? nil : origin.flatMap { self.cause(at: $0, isOwn: kind != .unreached) }
            gap.help = exemptions.defaultsHelp(for: .work(id)) ?? self.help(for: origin ?? state)
            self.open.append(gap)
        }
    }

    private func kind(of state: PlanState, at id: StateID) -> Gap.Kind? {
        let effect = state.action.acting?.effect ?? .reads
        guard self.exploration.reached.contains(state.step) else {
            return .unreached
        }
        guard self.plan[id.region].role != .undo else {
            let isMissed = !self.exploration.decisions.undone.contains(state.step)
            return isMissed && effect.endangersData && self.plan.undoesAnywhere ? .neverUndone : nil
        }
        if effect.isMutating, !self.exploration.acting.contains(state.step) {
            return .idle
        }
        return self.isStuck(state) ? .neverSucceeded : nil
    }

    /// Whether the step did its work on some path, and the search never followed its success.
    private func isStuck(_ state: PlanState) -> Bool {
        switch state.action {
        case .probe, .wait, .run, .request, .pause: break
        case .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .finish: return false
        }
        let outcomes = self.exploration.decisions.outcomes[state.step] ?? []
        return !outcomes.isEmpty && !outcomes.contains { state.routes.destination(of: $0) == state.routes.succeeded }
    }

    // MARK: Causes

    /// The last step that the search reached on the way to an unreached one.
    private func origin(of id: StateID) -> PlanState? {
        let reached = self.exploration.reached
        let before = self.plan.states.filter { origin, state in
            reached.contains(state.step) && self.plan.states(behind: [origin], unlessAmong: reached).contains(id)
        }.map(\.state)
        return before.first(where: self.isStuck) ?? before.last
    }

    private func cause(at state: PlanState, isOwn: Bool) -> String? {
        let decisions = self.exploration.decisions
        let outcomes = decisions.outcomes[state.step] ?? []
        let subject = isOwn ? "it" : "'\(state.step)' (line \(state.place.line))"
        let problem = decisions.problems[state.step].map { " (\($0))" } ?? ""
        if outcomes.contains(.skipped), !outcomes.contains(.succeeded), let when = state.when {
            let list = if case .forEach = state.action { ", or its list was always empty" } else { "" }
            return "\(subject) needs '\(when.text)', which was never true\(list)"
        }
        switch state.action {
        case .choose:
            let unknown = decisions.problems[state.step].map { "; on some paths \($0)" } ?? ""
            return "\(subject) never chose that branch\(unknown)"
        case .forEach(let loop) where outcomes == [.skipped]:
            return "the list '\(loop.elements.text)' of \(subject) was always empty"
        default:
            let endings = outcomes.map(\.rawValue).sorted().joined(separator: " or ")
            return outcomes.isEmpty
                ? nil : "the outcome of \(isOwn ? "the step" : subject) was always \(endings)\(problem)"
        }
    }

    private func help(for state: PlanState) -> String {
        let words = StepReads(of: state, in: self.plan).words
        let problem = self.exploration.decisions.problems[state.step] ?? ""
        if ProblemPhrase.noPort.occurs(in: problem) || ProblemPhrase.noMonitor.occurs(in: problem) {
            return "add the port or the monitor to the node in the configuration"
        }
        if ProblemPhrase.notInInventory.occurs(in: problem) {
            return "check the node names in the runbook, in '--param' and in the configuration"
        }
        if self.isConfigured, !words.isDisjoint(with: ["labels", "rack"]) {
            return "'\(state.step)' reads labels or racks; check that the configuration gives them to its nodes"
        }
        return "check the node names in '--param', use the real nodes with '--config FILE', "
            + "or allow more with '--nodes', '--begin', '--faults' or '--approvals'"
    }
}
