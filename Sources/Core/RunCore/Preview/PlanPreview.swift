// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
package import RunPlan
package import RunVocabulary

/// A static preview of what a plan would do with an inventory, computed without probing.
///
/// It renders commands with the same code as real runs. A value that depends on a probe is shown as its expression and
/// a bound.
package struct PlanPreview: Sendable {
    var context: RunContext
    /// The current runbook's selections whose nodes are known.
    var selections: Set<String> = []
    private let plan: Plan
    private let maxProbeDuration: Milliseconds
    var bounds: ListBound
    package private(set) var steps: [Step] = []
    /// The calls that are certain to be refused because of an argument.
    package private(set) var refusedCalls: [(place: Place, reason: String, help: String)] = []
    private var caller: Caller?
    /// The worst-case duration of the main list, without `on_failure` and `finally`.
    package private(set) var worst = Milliseconds.zero
    private var worstOfCleanup = Milliseconds.zero
    /// The worst-case duration of all undo steps in sequence.
    private var worstOfUndoing = Milliseconds.zero
    /// How long the last visited step can continue after being stopped, because a called runbook runs its cleanup
    /// lists.
    private var cleanupTime = Milliseconds.zero
    private var cleanupTimeOfMain = Milliseconds.zero
    /// The step that contributes most to the worst case.
    package private(set) var dominating: StepName?
    /// The duration of the whole run if everything succeeds, made up of pauses and the hold times of waits.
    package private(set) var shortest = Milliseconds.zero
    /// The minimum time until a `finish`, for each visited list.
    private var finishings: [RegionID: Milliseconds] = [:]
    /// The durations that make the worst case unbounded.
    var unbounded: [Unbounded] = []
    /// Variables that can grow each time they are set.
    let growing: Set<String>
    private let unsettled: Set<StepName>
    /// `nil` if only parameters, settings and selections count as known.
    var known: KnownValues?
    /// The outcomes of conditions that are the same in every run; `nil` unless the preview covers all runs.
    var decisions: [StateID: Decision]?

    /// The nodes that a selection names and the inventory does not have.
    package func unknownNodes(of selection: Selection) -> [NodeName] {
        self.context.unknownNodes(selectedBy: selection.name)
    }

    /// The labels that a selection asks for, as `key=value`, if their values are known and no node matches.
    package func unmatchedLabels(of selection: Selection) -> [String]? {
        let texts = (selection.labels ?? []).compactMap { label in
            self.context.exactText(of: label.value).map { "\(label.name)=\($0)" }
        }
        return texts.count == selection.labels?.count && self.context.nodes(selectedBy: selection.name).isEmpty
            ? texts : nil
    }

    /// The value of a selection's `cluster` key and its meaning, or `nil` if it has none or the value is not known yet.
    package func cluster(of selection: Selection) -> (name: String, scope: ClusterScope)? {
        selection.cluster.flatMap { self.context.exactText(of: $0) }.map { ($0, self.context.scope(of: selection)) }
    }

    /// The settings that the runbook's triggers need and the inventory lacks.
    package var triggerNeeds: [UnmetNeed] {
        InventoryNeeds(context: self.context, bounds: self.bounds).unmetByTriggers
    }

    /// Creates a preview.
    ///
    /// The `unsettled` steps are assumed to wait in doubt indefinitely.
    package init(of binding: RunBinding, unsettled: Set<StepName> = []) {
        self.init(of: binding, unsettled: unsettled, known: nil)
    }

    /// Creates a preview for people, whose commands also have the values of variables and loops where those are known.
    package init(showing binding: RunBinding) {
        self.init(of: binding, unsettled: [], known: KnownValues(in: binding.plan))
    }

    init(of binding: RunBinding, unsettled: Set<StepName>, known: KnownValues?, coversAllRuns: Bool = false) {
        self.decisions = coversAllRuns ? [:] : nil
        self.known = known
        self.unsettled = unsettled
        var context = RunContext(binding: binding)
        context.resolveSelections()
        self.context = context
        self.plan = binding.plan
        self.maxProbeDuration = binding.inventory.maxProbeDuration
        self.growing = binding.plan.growingVariables
        self.bounds = ListBound(inventory: binding.inventory.nodes.count, names: [:])
        self.know(binding.plan.selections)
        self.walk()
        if self.plan.jumpsBack {
            // Make a second pass, now that the variables set by later steps are known.
            self.walk()
        }
    }

    /// Records the selections.
    ///
    /// One that depends on run-time values may contain any node, unless `arguments` bounds it.
    private mutating func know(_ selections: [Selection], arguments: [String: ListBound.Extent] = [:]) {
        self.selections = []
        self.bounds = ListBound(inventory: self.bounds.inventory, names: [:])
        for selection in selections {
            let templates =
                (selection.computedNodes ?? []) + [selection.datacenter, selection.cluster].compactMap { $0 }
                + (selection.labels ?? []).map(\.value)
            let isKnown = templates.allSatisfy { self.context.exactText(of: $0) != nil }
            if isKnown {
                self.selections.insert(selection.name)
            }
            if !isKnown, self.decisions != nil {
                self.bounds.names[selection.name] = arguments[selection.name] ?? self.widestExtent(of: selection)
            } else if isKnown || self.context.frame == nil {
                let nodes = self.context.nodes(selectedBy: selection.name)
                self.bounds.names[selection.name] = ListBound.Extent(most: nodes.count, nodes: Set(nodes))
            } else {
                let listed = selection.nodes.map { $0.count + (selection.computedNodes?.count ?? 0) }
                self.bounds.names[selection.name] =
                    arguments[selection.name] ?? ListBound.Extent(most: listed ?? self.bounds.inventory, nodes: nil)
            }
        }
    }

    private mutating func walk() {
        (self.steps, self.unbounded, self.refusedCalls) = ([], [], [])
        (self.worstOfCleanup, self.worstOfUndoing) = (.zero, .zero)
        self.cleanupTime = .zero
        self.context.scopes = self.known == nil ? [] : [Scope()]
        let main = self.add(Plan.main, depth: 0)
        self.cleanupTimeOfMain = self.cleanupTime
        (self.worst, self.dominating, self.shortest) = (
            main.worst, main.dominating, min(main.best, self.plan.deadline ?? main.best)
        )
        if self.plan.deadline != nil, self.cleanupTime != Self.endless {
            self.unbounded = []
        }
        for region in [self.plan.onFailure, self.plan.finally].compactMap({ $0 }) {
            let list = self.add(region, depth: 0)
            self.worstOfCleanup = self.worstOfCleanup + list.worst
            self.shortest = self.shortest + (region == self.plan.finally ? list.best : .zero)
        }
    }

    /// The reason that the worst case is unbounded and how to fix it, or `nil` if it is bounded.
    package var unboundedReason: String? {
        guard self.longest == Self.endless else {
            return nil
        }
        let why = self.unbounded.first.map { "the duration of '\($0.step)' depends on '\($0.expression)'" }
        return "unbounded: \(why ?? "a step has no time limit"); add a 'deadline' to limit it"
    }

    /// The worst-case duration of the whole run: the main list, capped by the run's deadline, plus undo, `on_failure`
    /// and `finally`.
    ///
    /// Commands in flight at a deadline get time to stop. Only the deadline bounds the wait for an operator to resolve
    /// a command in doubt.
    package var longest: Milliseconds {
        let main = self.plan.deadline.map { min(self.worst, $0 + Self.stopping + self.cleanupTimeOfMain) } ?? self.worst
        return main + self.worstOfCleanup + (self.plan.undoesAnywhere ? self.worstOfUndoing : .zero)
            + self.plan.runbookRegions.reportingTime
    }

    // MARK: Regions

    private typealias Length = (best: Milliseconds, worst: Milliseconds, dominating: StepName?)

    /// Returns the minimum time until a `finish` inside the step ends its runbook, or `endless` if there is none.
    private func finishing(inside state: PlanState) -> Milliseconds {
        if case .call = state.action {
            return Self.endless
        }
        return state.action.regions.compactMap { self.finishings[$0] }.min() ?? Self.endless
    }

    private mutating func add(_ region: RegionID, depth: Int) -> Length {
        let states = self.plan[region].states
        var times: [(best: Milliseconds, worst: Milliseconds)] = []
        var cleanups = Milliseconds.zero
        let outside = (self.context.scopes, self.known)
        defer {
            // `on_failure` and `finally` see the values of the main list.
            if region != Plan.main {
                (self.context.scopes, self.known) = outside
            }
        }
        self.known?.enter(region, of: self.plan, &self.context)
        for (place, state) in states.enumerated() {
            let elements = self.elements(of: state.action)
            let targets = elements?.targets ?? self.targets(of: state.action)
            self.decide(state, StateID(region: region, index: place))
            self.remember(state, targets)
            self.rememberValues(of: state)
            let index = self.steps.count
            self.steps.append(
                Step(
                    state: state,
                    region: region,
                    depth: depth,
                    isUndo: self.plan[region].role == .undo,
                    isCleanup: self.plan[region].role == .cleanup,
                    targets: targets,
                    elements: elements?.most,
                    commands: self.renderer.commands(of: state, targets),
                    possible: self.renderer.possibleCommands(of: state, targets),
                    probeCommand: self.renderer.probeCommand(of: state.action),
                    tools: self.context.tools(of: state),
                    toolSites: (targets?.candidates ?? []).reduce(into: [:]) {
                        $0[$1] = self.context.toolSite(of: state, on: $1)
                    },
                    needs: InventoryNeeds(context: self.context, bounds: self.bounds).unmet(by: state, targets).map {
                        UnmetNeed(place: self.caller?.place ?? $0.place, message: $0.message, help: $0.help)
                    },
                    best: .zero,
                    worst: .zero,
                    caller: self.caller
                )
            )
            self.addWidth(to: index)
            self.steps[index].emptiness = self.decisions == nil ? nil : self.emptiness(of: state, targets)
            let known = self.unbounded.count
            let tidyingOfOthers = exchange(&self.cleanupTime, with: .zero)
            let undoingOfOthers = exchange(&self.worstOfUndoing, with: .zero)
            var (best, worst) = self.times(of: state, targets, batch: self.steps[index].batch)
            if let inside = self.times(inside: state, elements, depth) {
                (best, worst) = inside
            }
            let planned = self.context.step(StateID(region: region, index: place))
            worst = worst + self.maxProbeDuration * planned.maxProbeRounds(onTargets: targets?.most ?? 1, in: self.plan)
            worst = self.unsettled.contains(state.step) ? Self.endless : worst
            if let deadline = state.deadline {
                worst = self.cut(worst, of: state, at: deadline, known)
                best = min(best, deadline)
            }
            if let asks = state.asks {
                let question = asks.map(\.timeout).max() ?? .zero
                worst = (worst + question) * (1 + (asks.map(\.retries).max() ?? 0))
            }
            self.cleanupTime = max(self.cleanupTime, tidyingOfOthers)
            if let cleanup = state.cleanup {
                let worst = self.add(reversal: cleanup, after: targets, depth: depth + 1)
                // No deadline ends its wait for a command in doubt.
                cleanups = cleanups + (self.unsettled.isEmpty ? worst : Self.endless) * state.maxVisits
            }
            if let undo = state.undo {
                // An undo runs at the end of the run, if at all.
                let worst = self.add(reversal: undo, after: targets, depth: depth + 1)
                self.worstOfUndoing = self.worstOfUndoing + worst
            }
            self.worstOfUndoing = undoingOfOthers + self.worstOfUndoing * state.maxVisits
            if state.when != nil {
                best = .zero
            }
            self.steps[index].best = best
            self.steps[index].worst = worst
            times.append((best, worst))
        }
        let (worst, dominating) = DurationBounds.longest(states, times.map(\.worst))
        let exits = states.map { state -> Milliseconds in
            if case .finish = state.action { .zero } else { self.finishing(inside: state) }
        }
        self.finishings[region] = DurationBounds.shortest(states, times.map(\.best), exits: exits, end: Self.endless)
        let best = DurationBounds.shortest(states, times.map(\.best), exits: exits, end: .zero)
        self.cleanupTime = self.cleanupTime + cleanups
        return (best == Self.endless ? .zero : best, worst + cleanups, dominating)
    }

    /// Computes a step's `batch` or `serial`, as far as it is the same in every run.
    private mutating func addWidth(to index: Int) {
        var step = self.steps[index]
        do throws(ComputedKeyProblem) {
            if case .run(let action) = step.state.action {
                step.batch = try action.batch.resolved(by: self.knownValue)
            } else if case .forEach(let loop) = step.state.action, step.elements != 0 {
                step.serial = try loop.serial(by: self.knownValue)
            }
        } catch {
            step.refusal = error.reason
        }
        self.steps[index] = step
    }

    /// Adds the cleanup or the undo of a step with these targets, and returns its worst-case duration.
    private mutating func add(reversal: RegionID, after targets: TargetPreview?, depth: Int) -> Milliseconds {
        let outside = self.bounds
        defer { self.bounds = outside }
        self.bounds.names["undone"] = targets.map { ListBound.Extent(most: $0.most, nodes: Set($0.candidates)) }
        return self.add(reversal, depth: depth).worst
    }

    /// Returns the durations of the step lists inside an action, or `nil` if it has none.
    private mutating func times(
        inside state: PlanState,
        _ elements: Elements?,
        _ depth: Int
    ) -> (best: Milliseconds, worst: Milliseconds)? {
        switch state.action {
        case .forEach(let loop): return self.times(of: loop, state, elements, depth)
        case .parallel(let parallel):
            let branches = parallel.branches.map { self.add($0.body, depth: depth + 1) }
            self.cleanupTime = self.cleanupTime * (self.serializesActions(state) ? branches.count : 1)
            let needed = parallel.join.needed(of: branches.count)
            let ends = branches.map(\.best).sorted()
            let worst = branches.map(\.worst).reduce(.zero) { self.serializesActions(state) ? $0 + $1 : max($0, $1) }
            return (ends.prefix(max(needed, 1)).last ?? .zero, worst)
        case .call(let call): return self.times(of: call, state, depth)
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .set, .pause, .finish: return nil
        }
    }

    /// Returns the durations of a called runbook, using its own parameters, settings and selections.
    private mutating func times(
        of call: CallAction,
        _ state: PlanState,
        _ depth: Int
    ) -> (best: Milliseconds, worst: Milliseconds) {
        let outside = (self.context, self.bounds, self.selections, self.caller)
        defer { (self.context, self.bounds, self.selections, self.caller) = outside }
        let place = self.caller?.place ?? state.place
        self.caller = Caller(place: place, runbook: call.runbook)
        let frame = Frame(of: call, in: self.context) { self.certainValue(of: $0) }
        if let reason = frame.refusalToOverride(of: call) {
            self.refusedCalls.append((place, reason, "pass the fixed value, or leave the parameter out"))
        } else if state.when == nil, let reason = self.wrongNode(in: call) {
            self.refusedCalls.append((place, reason, "pass an available node"))
        }
        let arguments = self.extents(ofArgumentsOf: call)
        self.context.scopes.append(Scope(frame: frame))
        let iterations = self.known?.iterations ?? []
        defer { self.known?.iterations = iterations }
        self.known?.iterations = []
        self.know(call.selections, arguments: arguments)
        let known = self.unbounded.count
        var main = self.add(call.regions.main, depth: depth + 1)
        if let deadline = call.regions.deadline {
            main.worst = self.cut(main.worst, of: state, at: deadline, known)
        }
        let inside = self.cleanupTime
        let rest = [call.regions.onFailure, call.regions.finally, call.outputs?.region].compactMap { $0 }
            .reduce(call.regions.reportingTime) { $0 + self.add($1, depth: depth + 1).worst }
        self.cleanupTime = inside + rest
        return (main.best, main.worst + rest)
    }

    private mutating func times(
        of loop: ForEachAction,
        _ state: PlanState,
        _ elements: Elements?,
        _ depth: Int
    ) -> (best: Milliseconds, worst: Milliseconds) {
        let pause = state.pause.map { self.length($0, of: state) } ?? loop.pause
        // A width that is known only at run time can be anything from one to all.
        let serial = try? loop.serial(by: self.knownValue)
        let (narrowest, widest) = (serial ?? .number(1), serial ?? .percent(100))
        let outside = self.known
        let list = self.list(loop.elements)
        self.known?.iterate(loop.name, over: list)
        let body = self.add(loop.body, depth: depth + 1)
        self.known = outside
        if self.serializesActions(state) {
            self.cleanupTime = self.cleanupTime * max(widest.resolved(of: elements?.most ?? Int(Int32.max)), 1)
        }
        let undoing = self.worstOfUndoing
        let round = body.worst + pause
        guard let most = elements?.most else {
            self.worstOfUndoing = undoing == .zero ? .zero : Self.endless
            guard round > .zero || undoing > .zero else {
                return (.zero, .zero)
            }
            self.unbounded.append(Unbounded(step: state.step, expression: loop.elements.text))
            return (.zero, round == .zero ? .zero : Self.endless)
        }
        self.worstOfUndoing = undoing * most
        let isCertain = elements?.isExact ?? false
        // If the width is a percentage, fewer elements can take more rounds.
        let rounds = Self.most(upTo: most, isCertain: isCertain) { count in
            let width = max(narrowest.resolved(of: count), 1)
            return (count + width - 1) / width
        }
        let best = isCertain && serial != nil ? body.best * rounds + pause * max(rounds - 1, 0) : .zero
        // Each ending iteration restarts the pause for all slots, so they drift apart.
        let staggered = body.worst * (rounds + 1) + pause * most
        let together = pause > .zero ? min(staggered, round * most) : round * rounds
        return (best, self.serializesActions(state) ? round * most : together)
    }

    /// Returns the maximum number of rounds for up to `count` items.
    ///
    /// Counts above 1,000 need not be tried, because they take no more rounds for any percentage.
    static func most(upTo count: Int, isCertain: Bool, _ rounds: (Int) -> Int) -> Int {
        isCertain || count < 1 ? rounds(count) : (1...min(count, 1_000)).reduce(rounds(count)) { max($0, rounds($1)) }
    }

    /// Whether the step contains a mutating action with `require`.
    ///
    /// Such an action waits for all others, which can serialize parallel work.
    private func serializesActions(_ state: PlanState) -> Bool {
        self.plan.holds(in: state) { $0.require != nil && $0.action.acting?.effect.isMutating ?? false }
    }

    /// Caps the last visited step's worst case at a deadline, and drops the unbounded durations that were found inside
    /// it.
    private mutating func cut(
        _ worst: Milliseconds,
        of state: PlanState,
        at deadline: Milliseconds,
        _ known: Int
    ) -> Milliseconds {
        if self.cleanupTime != Self.endless {
            self.unbounded.removeSubrange(known...)
        }
        let stopping = self.plan.holds(in: state) { $0.action.acting != nil } ? Self.stopping : .zero
        return min(worst, deadline + stopping + self.cleanupTime)
    }
}
