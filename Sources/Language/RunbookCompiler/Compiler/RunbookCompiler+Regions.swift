// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// The context for compiling the steps of one region.
struct RegionScope {
    var types: TypeScope
    let indices: StepIndices
    let count: Int
    let role: RegionRole
    /// The default targets of an undo or a cleanup: the nodes on which the undone action ran.
    var impliedTargets: Expression?
    /// The step being compiled.
    var current = 0
    /// The commands of the last compiled `run` step.
    var commands: [RuleRegion.Command] = []
    /// The variables that the region's own steps have set so far.
    var ownNames: Set<String> = []

    /// Returns the scope of a probe, in which `target` is defined if the step has targets.
    func withTarget(if hasTargets: Bool) -> RegionScope {
        var scope = self
        scope.types = hasTargets ? self.types.with(.target) : self.types
        return scope
    }

    /// The default successor of the step being compiled, if it is not the one below.
    var laidOutSuccessor: Destination?

    var following: Destination {
        self.laidOutSuccessor ?? (self.current + 1 < self.count ? .state(self.current + 1) : .end)
    }
}

/// The index of each step of a region, by name.
///
/// It is built when a step first names another, which most long runbooks never do.
final class StepIndices {
    private let steps: [StepSyntax]
    private(set) lazy var byName = Dictionary(zip(self.steps.lazy.map(\.name.value), self.steps.indices)) { first, _ in
        first
    }

    init(_ steps: [StepSyntax] = []) {
        self.steps = steps
    }
}

extension RunbookCompiler {
    /// Compiles a step list.
    ///
    /// The region's id is reserved before its nested regions get theirs.
    mutating func region(
        _ role: RegionRole,
        _ steps: [StepSyntax],
        _ place: StepList,
        in outer: TypeScope? = nil
    ) -> RegionID {
        let id = RegionID(self.regions.count)
        self.regions.append(PlanRegion(id: id, role: role, states: []))
        var types = outer ?? self.outerScope(of: role)
        types.addSteps(of: place)
        var scope = RegionScope(
            types: types,
            indices: StepIndices(steps),
            count: steps.count,
            role: role
        )
        var states: [PlanState] = []
        states.reserveCapacity(steps.count)
        var graph = StateGraph(capacity: steps.count)
        var list = RuleRegion(steps: steps)
        let hadLostJump = self.hasUnknownJumpTarget
        self.hasUnknownJumpTarget = false
        for index in steps.indices {
            (scope.current, scope.laidOutSuccessor) = (index, nil)
            scope.laidOutSuccessor = steps[index].following.map { self.destination($0, scope) }
            let state = self.state(steps[index], &scope)
            list.add(state.action, scope, known: self.environment.steps, regions: self.regions)
            graph.append(state)
            states.append(state)
        }
        if place == .main {
            self.scopeAfterSteps = scope.types
        }
        self.checkFlow(&states, steps, graph)
        // This comes second, so that a step which only such a route reaches is not reported as unreachable.
        self.removeDefaultsAroundGates(&states, steps, &graph, role: role)
        (list.states, list.graph) = (states, graph)
        self.lists[id] = list
        self.hasUnknownJumpTarget = hadLostJump
        self.regions[id.index].states = states
        return id
    }

    /// Returns the outer scope of a region.
    ///
    /// Regions that run after the main steps can read their results.
    private func outerScope(of role: RegionRole) -> TypeScope {
        var scope = self.environment.selectionsOnly
        switch role {
        case .main, .called, .loop, .branch, .undo, .cleanup: break
        case .onFailure, .finally: scope.addSteps(of: .main)
        }
        return scope
    }

    mutating func state(_ step: StepSyntax, _ scope: inout RegionScope) -> PlanState {
        let around = (self.isInEnding, self.outerDeadline)
        defer { (self.isInEnding, self.outerDeadline) = around }
        if scope.role == .undo || scope.role == .cleanup {
            (self.isInEnding, self.outerDeadline) = (true, nil)
        }
        if let deadline = step.deadline?.value {
            self.outerDeadline = min(deadline, self.outerDeadline ?? deadline)
        }
        self.names?.record(step, scope.types)
        let when = step.when.flatMap { self.expression($0, expecting: .bool, in: scope.types) }
        let action = self.action(step, &scope)
        var state = PlanState(
            step: StepName(step.name.value),
            place: Place(step.name.span),
            // A plan with errors is discarded, so use a placeholder that keeps the flow intact.
            action: action ?? .set(values: []),
            routes: self.routes(step, scope)
        )
        state.title = step.title?.value
        state.phases = step.phases.isEmpty ? nil : step.phases
        state.origin = step.origin
        state.severity = self.severity(of: step)
        state.rollsBack = self.rollsBack(step, state.action) ? true : nil
        state.when = when
        state.require = step.require.flatMap { self.expression($0, expecting: .bool, in: scope.types) }
        state.deadline = step.deadline?.value
        state.maxVisits = step.maxVisits?.value ?? 1
        // A timeout on a verb that has none gets only that diagnostic.
        if Self.canTimeOut(step.verb) {
            state.timeout = step.computedTimeout.flatMap { self.expression($0, expecting: .duration, in: scope.types) }
        }
        if case .forEach(let loop) = step.verb {
            state.pause = loop.computedPause.flatMap { self.expression($0, expecting: .duration, in: scope.types) }
        }
        state.outputs = self.outputs(of: step)
        state.maxOutput = self.maxOutput(of: step)
        state.uses = action.flatMap { self.uses(of: step, $0) }
        self.addTraffic(of: step, to: &state, scope)
        state.undo = self.undo(of: step, scope)
        state.cleanup = self.cleanup(of: step, scope)
        state.asks = self.asks(of: step, &state.routes)
        Self.markTimeoutRoute(of: step, in: &state)
        state.retry = step.retry.flatMap { self.retry($0, of: step) }
        state.undo = state.undo ?? self.impliedUndo(of: state)
        self.checkKeys(step)
        return state
    }

    /// Whether it is a failing `finish` among the main steps of a runbook with `on_failure: undo`.
    private func rollsBack(_ step: StepSyntax, _ action: PlanAction) -> Bool {
        guard case .finish(.failed, _) = action, let handler = self.syntax.onFailure, handler.undoes else {
            return false
        }
        let endings = (handler.steps ?? []) + (self.syntax.finally ?? [])
        return !endings.contains { $0.span.contains(step.span) }
    }

    private mutating func severity(of step: StepSyntax) -> Severity? {
        guard case .finish(let finish) = step.verb, let severity = finish.severity else {
            return nil
        }
        if self.syntax.reportTo.isEmpty {
            let help = "it applies to the report of the run's ending; add 'report_to: [CHANNEL]' to the runbook"
            self.report(.keyWithoutEffect("severity", verb: step.verb.word, at: severity.span, help: help))
        }
        return severity.value
    }

    private static func canTimeOut(_ verb: VerbSyntax) -> Bool {
        switch verb {
        case .probe, .wait, .run, .request: true
        case .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish, .invalid: false
        }
    }

    // MARK: Routes

    private mutating func routes(_ step: StepSyntax, _ scope: RegionScope) -> Routes {
        let next = step.next.map { self.destination($0, scope) } ?? scope.following
        guard !step.routes.isEmpty else {
            // A failed notification is recorded but must not stop the run.
            if case .notify = step.verb {
                return Routes(succeeded: next, otherwise: next)
            }
            return Routes(succeeded: next, otherwise: .fail)
        }
        var failed: Destination = .fail
        let destinations = step.routes.map { (outcome: $0.outcome, destination: self.destination($0.step, scope)) }
        if let route = destinations.first(where: { $0.outcome == .failed }) {
            failed = route.destination
        } else if case .notify = step.verb {
            failed = next
        }
        var routes = Routes(succeeded: next, otherwise: failed)
        for route in destinations {
            switch route.outcome {
            case .timedOut: routes.timedOut = route.destination
            case .refused: routes.refused = route.destination
            case .inDoubt: routes.inDoubt = route.destination
            case .succeeded, .failed, .skipped, .cancelled: break
            }
        }
        return routes
    }

    /// Records a wait's own `if_timed_out: continue` if the routes cannot show it, because a failure continues too.
    private static func markTimeoutRoute(of step: StepSyntax, in state: inout PlanState) {
        guard case .wait(var action) = state.action, state.routes.timedOut == state.routes.succeeded,
            state.routes.timedOut == state.routes.failed,
            step.routes.contains(where: { $0.outcome == .timedOut && $0.continues })
        else {
            return
        }
        action.statesTimeoutRoute = true
        state.action = .wait(action)
    }

    mutating func destination(_ step: Spanned<String>, _ scope: RegionScope) -> Destination {
        if let index = scope.indices.byName[step.value] {
            return .state(index)
        }
        // Searching for suggestions a thousand times would make a broken file slow to check.
        if step.value == ListExit.end || step.value == ListExit.fail {
            return step.value == ListExit.end ? .end : .fail
        }
        guard self.diagnostics.count < Self.diagnosticLimit else {
            self.hasUnknownJumpTarget = true
            return scope.following
        }
        let indices = scope.indices.byName
        // Use file order, which needs no sorting.
        var known = Array(repeating: "", count: (indices.values.max() ?? 0) + 1)
        for (name, index) in indices {
            known[index] = name
        }
        known.removeAll { $0.isEmpty || self.environment.steps.step(named: $0)?.origin != nil }
        let meant = DidYouMean.suggestion(for: step.value, among: known)
        let near = meant.flatMap { indices[$0] }
        let shown = Set(known.prefix(12) + [meant].compactMap { $0 }).sorted()
        // A step without a name was already reported, and may be the intended one.
        if near != nil || indices[""] == nil {
            let isElsewhere = self.environment.steps.contains(step.value)
            self.report(
                .unknownStep(step.value, at: step.span, known: shown, elsewhere: isElsewhere ? scope.role : nil)
            )
        }
        self.hasUnknownJumpTarget = self.hasUnknownJumpTarget || near == nil
        // Treat the probable destination as reached, so that one typo gives one message.
        return near.flatMap { $0 > scope.current ? .state($0) : nil } ?? scope.following
    }

    private mutating func retry(_ syntax: RetrySyntax, of step: StepSyntax) -> Retry? {
        switch step.verb {
        case .run(let run):
            if run.repeating?.value == .never {
                self.report(.retryOfNever(at: syntax.span, repeating: run.repeating?.span))
            }
        case .request(let request):
            if !self.isRepeatable(request), !self.isUnreadable("repeat", in: step) {
                self.report(.retryOfNever(at: syntax.span, repeating: request.repeating?.span ?? step.verbSpan))
            }
        case .probe, .wait, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish,
            .invalid:
            return nil
        }
        var backoff = Retry.Backoff.fixed
        if let word = syntax.backoff {
            if let known = Retry.Backoff(rawValue: word.value) {
                backoff = known
            } else {
                let words = Retry.Backoff.allCases.map(\.rawValue)
                self.report(.unknownWord(word.value, for: "backoff", at: word.span, known: words))
            }
        }
        let initial = syntax.initial?.value ?? .seconds(1)
        var retry = Retry(
            attempts: syntax.attempts?.value ?? (syntax.within == nil ? 1 : Self.attemptLimit),
            backoff: backoff,
            initial: initial,
            max: syntax.max?.value ?? max(initial, .minutes(1)),
            jitter: syntax.jitter
        )
        retry.within = syntax.within?.value
        return retry
    }

    /// The maximum number of attempts of a command that has only a time budget.
    private static let attemptLimit = 100

    /// Rejects keys that do not apply to the step's verb.
    ///
    /// Ignoring them would suggest a guard that does not exist.
    private mutating func checkKeys(_ step: StepSyntax) {
        if case .invalid = step.verb {
            return
        }
        let isRun =
            switch step.verb {
            case .run, .request: true
            default: false
            }
        let verb = step.verb.word
        if let require = step.require, !isRun {
            self.report(.keyWithoutEffect("require", verb: verb, at: require.span, help: "use 'when' to skip the step"))
        }
        if let retry = step.retry, !isRun {
            let help = "only 'run' and 'request' can be retried; 'wait' repeats its probe automatically"
            self.report(.keyWithoutEffect("retry", verb: verb, at: retry.span, help: help))
        }
        if let verify = step.verify, !isRun {
            self.report(
                .keyWithoutEffect("verify", verb: verb, at: verify.span, help: "only 'run' and 'request' are verified")
            )
        }
        if let timeout = step.timeout?.span ?? step.computedTimeout?.span, !Self.canTimeOut(step.verb) {
            let help =
                switch step.verb {
                case .approve: "write 'timeout' inside 'approve', beside 'on_timeout'"
                case .confirm: "write 'timeout' inside 'confirm'"
                default: "use 'deadline' to limit the whole step"
                }
            self.report(.keyWithoutEffect("timeout", verb: verb, at: timeout, help: help))
        }
        if case .finish = step.verb, let next = step.next {
            self.report(.keyWithoutEffect("next", verb: verb, at: next.span, help: "'finish' ends the run"))
        }
        if case .choose = step.verb, let next = step.next {
            self.report(
                .keyWithoutEffect("next", verb: verb, at: next.span, help: "each branch sets its own next step")
            )
        }
    }
}
