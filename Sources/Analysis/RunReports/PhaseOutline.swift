// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
import RunCore
package import RunPlan
import RunVocabulary

/// A runbook on one page: each phase with its commands, its approvers and its way back.
package struct PhaseOutline {
    private static let width = 110
    private static let fewestPhases = 3

    private let plan: Plan
    private let states: [PlanState]
    private let actions: [Action]
    /// The indices of the steps of each phase.
    private var phases: [(title: String, steps: [Int])] = []

    /// `actions` are those of a dry run; it returns `nil` unless the runbook has several groups of steps.
    package init?(of plan: Plan, sending actions: [Action]) {
        (self.plan, self.states, self.actions) = (
            plan, plan[Plan.main].states, actions.filter(\.effectClass.isMutating)
        )
        // The steps of a branch are indented further than their `if`, and those of the runbook's `if_failed` less.
        let margin = self.states.first { $0.phases == nil }?.place.column ?? 0
        for (index, state) in self.states.enumerated() where state.place.column >= margin {
            let group = state.phases?.first
            if let group, group == self.phases.last?.title {
                self.phases[self.phases.count - 1].steps.append(index)
            } else if group != nil || state.place.column == margin || self.phases.isEmpty {
                self.phases.append((group ?? state.title ?? state.step.text, [index]))
            } else {
                self.phases[self.phases.count - 1].steps.append(index)
            }
        }
        guard self.phases.count(where: { $0.steps.count > 1 }) >= Self.fewestPhases else {
            return nil
        }
    }

    package var lines: [String] {
        var (lines, number, hasChanged) = ([String](), 0, false)
        for (title, steps) in self.phases {
            let (questions, commands) = (steps.map(self.question), steps.map(self.commands))
            let body = zip(questions, commands).flatMap { $0 + $1 }
            guard !body.isEmpty || !hasChanged else { continue }
            (number, hasChanged) = (number + 1, hasChanged || !commands.joined().isEmpty)
            let back = hasChanged ? self.wayBack(from: steps) : "nothing has changed"
            lines += ["\(number). \(title)"] + (body + ["Way back: \(back)"]).map { "   \($0)" }
        }
        return lines.flatMap { line -> [String] in
            guard line.count > Self.width, let colon = line.firstRange(of: ": ") else { return [line] }
            let rest = "       " + line[colon.upperBound...]
            return [
                line[..<colon.lowerBound] + ":", rest.count > Self.width ? rest.prefix(Self.width - 1) + "…" : rest,
            ]
        }
    }

    private func question(at index: Int) -> [String] {
        let state = self.states[index]
        let who: String
        switch state.action {
        case .approve(let gate): who = "\(gate.needed) of \(gate.from.map(\.text).joined(separator: ", "))"
        case .confirm(let step): who = step.from.isEmpty ? "an operator" : step.from.map(\.text).joined(separator: ", ")
        default: return []
        }
        return ["? \(state.title ?? state.step.text) (\(who))"]
    }

    /// Returns a line for each command of a step and of the runbooks that it calls, without its repetitions.
    private func commands(at index: Int) -> [String] {
        let state = self.states[index]
        let own = self.actions.filter { $0.step.names.first == state.step }
        var seen: Set<String> = []
        return own.filter { seen.insert($0.outline).inserted }.map { first in
            let alike = own.filter { $0.outline == first.outline }
            let hosts = Set(alike.compactMap(\.target)).sorted()
            let place = hosts.isEmpty ? "" : " on \(hosts.abbreviatedList)"
            return "~ \(state.title ?? state.step.text)\(place): \(first.outline)"
        }
    }

    /// Describes what a failure in these steps leads to.
    private func wayBack(from steps: [Int]) -> String {
        let endings = [self.plan.onFailure, self.plan.finally].compactMap { $0 }.flatMap { self.plan[$0].states }
        let rollback = endings.filter { self.plan.assumptions?.rollback?.contains($0.step.text) == true }
        // A rollback that applies only while some step has not been reached ends there.
        let conditions = endings.flatMap { [$0.when].compactMap { $0 } + $0.action.preparedExpressions }
            .flatMap(\.cel.root.unreachedSteps)
        let end = self.states.firstIndex { conditions.contains($0.step.text) } ?? self.states.count
        if !rollback.isEmpty, steps.allSatisfy({ $0 < end }) {
            return rollback.map { ($0.title ?? $0.step.text).lowercasingFirstWord }.joined(separator: "; ")
        }
        let isUndone = self.plan.undoesOnFailure == true && self.states.contains { $0.undo != nil }
        return isUndone
            ? "the steps are undone in reverse order" : "none; after a failure, continue with 'selfheal retry'"
    }
}

extension Action {
    /// The command, without the text of an inline script.
    fileprivate var outline: String {
        guard case .arguments(let words) = self.command else {
            return self.summary
        }
        let isScript = words.starts(with: ["sh", "-c"]) && words.count > 3
        let shown = isScript ? words[3...].prefix { !$0.isEmpty && !$0.contains("${{") } : words[...]
        return ((isScript ? ["(script)"] : []) + shown.map { $0.contains("${{") ? "…" : ShellWords.quote($0) }).joined(
            separator: " "
        )
    }
}

extension CELNode {
    /// The steps of which its clauses say `steps.NAME.outcome == ''`.
    fileprivate var unreachedSteps: [String] {
        if case .all(let clauses) = self.kind {
            return clauses.flatMap(\.unreachedSteps)
        }
        guard case .binary(.equal, let left, let right) = self.kind, case .literal(.string("")) = right.kind,
            case .select(let outcome) = left.kind, outcome.field == "outcome",
            case .select(let step) = outcome.operand.kind
        else {
            return []
        }
        return [step.field]
    }
}

extension String {
    fileprivate var lowercasingFirstWord: String { self.prefix(1).lowercased() + self.dropFirst() }
}
