// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The decisions with which a dry run continues where a real run would wait or refuse.
///
/// In a real run, each method returns `nil` or `false` and changes nothing.
extension RunContext {
    /// The preview of a retry has no place for a long expression.
    private func words(of condition: Expression) -> String {
        self.isForecast
            ? condition.quotation ?? "the condition in line \(condition.place.line) holds" : condition.oneLine
    }

    // MARK: Conditions

    /// Lets a step with an undecided `when` run, and opens the side on which it is skipped.
    mutating func assumeGuard(_ condition: Expression, of step: StepMachine, unknown reason: String) -> Bool {
        guard self.isUndecided(because: reason) else {
            return false
        }
        let words = self.words(of: condition)
        self.mayBeSkipped(step, as: .other, runs: "if \(words)", skipped: "unless \(words)")
        return true
    }

    private mutating func mayBeSkipped(_ step: StepMachine, as kind: OpenCondition.Kind, runs: String, skipped: String)
    {
        let (runs, skipped) = (OpenCondition(runs, at: step.key, kind), OpenCondition(skipped, at: step.key))
        var side = self.side(to: .at(step.planned.state.routes.succeeded), under: [skipped])
        side.scope.keep(self.record(of: step, StepCompletion(.skipped)), isFirst: false)
        self.dryRun?.value.otherSides[step.key, default: []].append(side)
        self.dryRun?.value.ownCondition[step.key] = runs
        self.dryRun?.value.conditions[step.key, default: []].append(runs)
    }

    /// Whether an undecided `require` is assumed to hold.
    mutating func assumeRequirement(_ condition: Expression, of step: StepMachine, unknown reason: String) -> Bool {
        guard self.isUndecided(because: reason) else {
            return false
        }
        self.assume(.check(self.words(of: condition)), at: step.key)
        return true
    }

    /// Opens every side that a `choose` or an `if` may take, and assumes that an `ensure` holds.
    mutating func assumeChoice(_ action: ChooseAction, of step: StepMachine) -> StepCompletion? {
        guard self.isDryRun else {
            return nil
        }
        var open: [ChooseAction.Branch] = []
        var last = action.otherwise
        search: for branch in action.branches {
            switch self.verdict(on: branch.when) {
            case .fails: continue
            case .unknown(let reason) where self.isUndecided(because: reason): open.append(branch)
            case .unknown:
                last = action.ifUnknown ?? .fail
                break search
            case .holds:
                last = branch.next
                break search
            }
        }
        guard let first = open.first else {
            return nil
        }
        var completion = StepCompletion(.succeeded)
        completion.next = first.next
        self.dryRun?.value.assumed.insert(step.key)
        let words = open.map { self.words(of: $0.when) }
        guard action.form != .ensure || self.continues(at: last, after: step) else {
            self.assume(.check(words[0]), at: step.key)
            return completion
        }
        self.assumeGuard(in: action, of: step)
        func condition(_ text: String, holds: Bool) -> OpenCondition {
            OpenCondition(text, at: step.key, action.form == nil ? .other : .answer(holds))
        }
        let others =
            zip(open, words).dropFirst().map { ($0.next, "otherwise, if \($1)") }
            + [(last, words.count == 1 ? "unless \(words[0])" : "otherwise")]
        let sides = others.map { destination, text in
            var side = self.side(to: .at(destination), under: [condition(text, holds: false)])
            let outcome: Outcome = action.form == .ensure ? .failed : .succeeded
            side.scope.keep(self.record(of: step, StepCompletion(outcome)), isFirst: false)
            return side.withUndecidedReason(at: step.key)
        }
        self.dryRun?.value.otherSides[step.key, default: []] += sides
        self.dryRun?.value.ownCondition[step.key] = condition("if \(words[0])", holds: true)
        return completion
    }

    // MARK: Probes and waits

    /// Completes a `probe` or a `wait` with undecided results, if its probe cannot be sent or would mislead.
    mutating func assumeProbe(_ order: ProbeRequest, of step: StepMachine) -> StepCompletion? {
        guard let state = self.dryRun?.value, let probe = step.planned.state.action.probe else {
            return nil
        }
        let names: NamedValues = order.targets.first.map { ["target": NodeValue.value(of: $0, in: self)] } ?? [:]
        let isSteady = if case .generic(let call) = order.question { call.readsAddresses } else { false }
        guard
            state.hasChanged && !(isSteady && state.readsAddresses) || state.withheldProbes.contains(probe.descriptor)
                || order.targets.contains(where: \.isPlaceholder)
                || probe.templates.contains(where: { self.isUndecided($0, with: names) })
        else {
            return nil
        }
        let lookup = Lookup(order, of: step, self)
        if case .wait(let action) = step.planned.state.action {
            self.assume(.wait(order, until: self.words(of: action.until), present: nil), at: step.key, lookup: lookup)
        } else {
            self.assume(.probe(order), at: step.key, lookup: lookup)
        }
        return self.undecidedResults(of: probe, order, step)
    }

    /// Completes a wait after its first probe, unless that has already satisfied it.
    mutating func assumeWait(_ order: ProbeRequest, of step: StepMachine, results: [CELValue]) -> StepCompletion? {
        guard self.isDryRun, case .wait(let action) = step.planned.state.action else {
            return nil
        }
        let verdict = action.verdict(on: results, self)
        if case .holds = verdict {
            if action.consecutive > 1 {
                self.assume(.pause(action.every * (action.consecutive - 1)), at: step.key)
            }
            var completion = StepCompletion(.succeeded)
            completion.results = results
            return completion
        }
        let present = Lookup.text(of: verdict) { self.explanation(ofFalse: action.until, on: results) }
        self.assume(.wait(order, until: self.words(of: action.until), present: present), at: step.key)
        // If the runbook expects a timeout, the cluster may well stay as it is.
        if present != nil, !self.continues(at: step.planned.state.routes.timedOut, after: step) {
            self.assumeChange()
        }
        return self.undecidedResults(of: action.probe, order, step)
    }

    private mutating func undecidedResults(
        of probe: ProbeSpecification,
        _ order: ProbeRequest,
        _ step: StepMachine
    ) -> StepCompletion {
        let fields = probe.descriptor.resultType.fields.map(\.name)
        let targets: [NodeName?] = order.targets.isEmpty ? [nil] : order.targets
        let reports = targets.map { ProbeReport(undecided: fields, of: $0) }
        var completion = StepCompletion(.succeeded)
        completion.results = step.planned.addingOutputs(to: probe.results(from: reports, for: order.targets, self))
        self.dryRun?.value.assumed.insert(step.key)
        return completion
    }

    // MARK: Other verbs

    /// Skips a pause of undecided length; the driver skips the others, by advancing its clock.
    mutating func assumePause(_ length: Expression, of step: StepMachine) -> StepCompletion? {
        guard self.isDryRun else {
            return nil
        }
        let value = self.evaluate(length)
        if case .duration(let duration) = value, duration.nanoseconds > 0 {
            self.assume(.pause(Milliseconds(nanoseconds: duration.nanoseconds)), at: step.key)
        }
        guard self.isUndecided(value) else {
            return nil
        }
        self.assume(.pause(nil), at: step.key)
        return StepCompletion(.succeeded)
    }

    /// Evaluates the list of a loop; if that is undecided, the body runs once, for an undecided element.
    mutating func elements(of loop: ForEachAction, _ step: StepMachine) -> CELValue {
        let value = self.decideList(loop.elements)
        guard value.uncertainty != nil, self.isUndecided(value) else {
            return value
        }
        let list = self.isForecast ? loop.elements.quotation ?? "its list" : loop.elements.oneLine
        self.mayBeSkipped(step, as: .element, runs: "for each \(loop.name) in \(list)", skipped: "if \(list) is empty")
        return .list([.undecided])
    }

    /// Returns the inputs that a gate asks for; a dry run leaves them undecided unless all have a default.
    ///
    /// The forecast of a retry always does, because the approvers may have chosen other values.
    mutating func inputs(of action: ApproveAction, _ step: StepMachine) -> [ApprovalInput] {
        let inputs = action.inputs ?? []
        guard self.isDryRun else {
            return inputs
        }
        self.dryRun?.value.hidden[step.key] = [DeclaredFields.approvedBy]
        let open = inputs.filter { input in
            self.isForecast || input.valuesFrom.map { self.decidedValue(of: $0) == nil } == true
                || (try? input.resolved(in: self)).map { $0.defaultText == nil } == true
        }
        guard !open.isEmpty else {
            return inputs
        }
        self.dryRun?.value.hidden[step.key]?.append(DeclaredFields.inputs)
        self.assume(.inputs(open.map(\.name)), at: step.key)
        return []
    }
}
