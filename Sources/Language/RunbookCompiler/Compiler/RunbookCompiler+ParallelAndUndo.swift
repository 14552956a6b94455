// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles `parallel`, `undo` and `cleanup`.
extension RunbookCompiler {
    mutating func parallel(_ syntax: ParallelSyntax, _ step: StepSyntax, _ scope: RegionScope) -> PlanAction? {
        let branches = syntax.branches.map { branch in
            let list = StepList.branch(of: step.name.value, branch.name.value)
            let body = self.region(.branch, branch.steps, list, in: scope.types)
            return ParallelAction.Branch(name: branch.name.value, body: body)
        }
        guard !branches.isEmpty else {
            return nil
        }
        var join = ParallelAction.Join.all
        switch syntax.join?.value {
        case nil, .all: break
        case .any: join = .any
        case .number(let number):
            join = .number(number)
            if number > branches.count, let span = syntax.join?.span {
                self.report(.joinOfTooMany(number, have: branches.count, at: span))
            }
        }
        return .parallel(ParallelAction(branches: branches, join: join))
    }

    /// Compiles the region that contains this step's undo.
    mutating func undo(of step: StepSyntax, _ scope: RegionScope) -> RegionID? {
        step.undoKey.flatMap { self.region(.undo, step.undo.first, at: $0, beside: step, scope) }
    }

    /// Compiles the region that contains this step's cleanup.
    mutating func cleanup(of step: StepSyntax, _ scope: RegionScope) -> RegionID? {
        step.cleanupKey.flatMap { self.region(.cleanup, step.cleanup.first, at: $0, beside: step, scope) }
    }

    /// Rejects a call named `cleanup` in a plan with cleanups, because the keys of their steps could be the same.
    mutating func checkCallsNamedCleanup(in plan: Plan) {
        guard plan.hasCleanup else {
            return
        }
        for step in self.syntax.steps where step.name.value == "cleanup" {
            if case .call = step.verb {
                self.report(.reservedCallName(step.name.value, at: step.name.span))
            }
        }
    }

    private mutating func region(
        _ role: RegionRole,
        _ action: StepSyntax?,
        at key: SourceSpan,
        beside step: StepSyntax,
        _ scope: RegionScope
    ) -> RegionID? {
        var implied: Expression?
        switch step.verb {
        case .run(let run):
            // The targets are known only at run time.
            implied = run.targets == nil ? nil : Self.undone
        case .request, .call, .invalid: break
        case .probe, .wait, .approve, .confirm, .notify, .choose, .parallel, .forEach, .set, .pause, .finish:
            let help = "only 'run', 'request' and 'call' can \(role == .undo ? "be undone" : "have a cleanup")"
            self.report(.keyWithoutEffect(role.rawValue, verb: step.verb.word, at: key, help: help))
            return nil
        }
        guard let action else {
            return nil
        }
        let id = RegionID(self.regions.count)
        self.regions.append(PlanRegion(id: id, role: role, states: []))
        var types = scope.types
        types.add("undone", .list(.record(ResultTypes.node)))
        var inner = RegionScope(types: types, indices: StepIndices(), count: 1, role: role)
        inner.impliedTargets = implied
        var state = self.state(action, &inner)
        // A cleanup has the name of its step, so reports tell them apart by their positions.
        state.place = role == .cleanup ? Place(key) : state.place
        self.regions[id.index].states = [state]
        var list = RuleRegion(steps: [action])
        list.add(state.action, inner, known: self.environment.steps, regions: self.regions)
        if case .run(let run) = step.verb, let act = list.acts.first, act.syntax.local?.value != true {
            act.nodes = act.nodes ?? run.targets?.nodes
        }
        self.lists[id] = list
        return id
    }

    static let undone = CELExpression.parse("undone").0.map {
        Expression($0, place: Place(line: 1, column: 1))
    }
}

extension Diagnostic {
    static func joinOfTooMany(_ number: Int, have: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(240),
            severity: .error,
            message: "\(number) branches must succeed, but there are only \(have)",
            span: span,
            help: "write 'join: all', or a number up to \(have)"
        )
    }
}
