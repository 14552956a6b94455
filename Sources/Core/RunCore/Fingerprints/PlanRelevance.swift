// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
package import RunVocabulary

/// A liveness analysis of a plan: which parts of a run's state can still affect a decision, and which steps are still
/// reachable.
///
/// It is computed once per plan. Only values that a later condition, target or command reads distinguish states.
/// Message texts affect no decision. A field counts as read if its name appears anywhere in a deciding expression,
/// which is a safe over-approximation. (Comparing two whole results with `==` would read all their fields, but nodes
/// are compared by identity.)
package struct PlanRelevance: Sendable {
    /// The state that is live from one position in the plan.
    package final class Live: Sendable {
        let steps: [(name: StepName, parts: StepParts)]
        let variables: [String]
        let fields: Set<String>
        /// The fields, sorted.
        let fieldList: FieldList
        /// The sorted fields, including those that invariants read from nodes when an action is decided.
        let seenFieldList: FieldList
        /// The command result fields in ``fieldList``, each with its index there.
        let commandFields: [(place: Int, field: CommandResult.Field)]
        /// The observed node fields in ``seenFieldList``, with their indices in both lists.
        let observedFields: [(place: Int, index: Int)]
        /// Whether an expression reads a node's facts as captured in a result.
        let readsTargetFacts: Bool
        /// Whether an expression reads node facts directly.
        let readsNodes: Bool
        /// The states that can still run, including this one.
        package let states: Set<StateID>
        /// `states` as a table by region and index.
        private let places: [[Bool]]
        /// Whether an action can still be decided or can still end.
        package let canAct: Bool
        /// The selections whose nodes can still be probed or acted on, or `nil` for any node.
        package let selections: Set<String>?
        /// The words that a decision or an invariant can still read, or `nil` for any word.
        let deciding: Set<String>?

        /// Creates the live set.
        ///
        /// `entering` holds the reads of re-entering the step, which recomputes its targets.
        fileprivate init(
            _ reads: StateReads,
            entering: StateReads,
            _ sources: NodeSources,
            _ plan: Plan,
            judged: Set<String>
        ) {
            // `steps` without a name after it reads them all.
            if reads.steps[""] != nil {
                self.steps = Set(plan.states.map(\.state.step)).sorted().map { ($0, .all) }
            } else {
                self.steps = reads.steps.sorted { $0.key < $1.key }.map { (StepName($0.key), $0.value) }
            }
            self.variables = reads.roots.sorted()
            self.fields = reads.fields
            self.fieldList = FieldList(reads.fields)
            self.seenFieldList = FieldList(reads.fields.union(judged))
            self.commandFields = self.fieldList.names.enumerated().compactMap { place, name in
                CommandResult.Field(rawValue: name).map { (place, $0) }
            }
            self.observedFields = self.seenFieldList.names.enumerated().compactMap { place, name in
                NodeSnapshot.names.firstIndex(of: name).map { (place, $0) }
            }
            self.readsTargetFacts = reads.readsTargetFacts
            self.readsNodes =
                reads.readsTargetFacts || !reads.roots.isSubset(of: NodeSources.withoutNodes)
                || !sources.nodeParameters(in: reads).isEmpty
            self.states = reads.states
            self.places = plan.regions.map { region in
                region.states.indices.map { reads.states.contains(StateID(region: region.id, index: $0)) }
            }
            self.canAct = reads.states.contains { plan[$0].action.acting != nil }
            self.selections = sources.selections(behind: entering)
            self.deciding = sources.deciding(behind: reads)?.union(judged)
        }

        /// Whether the state can still run.
        package func isAhead(_ state: StateID) -> Bool {
            self.places[state.region.index][state.index]
        }

        /// Whether the exit status or HTTP status of the step's actions is read.
        package func readsStatus(of step: StepName) -> Bool {
            !self.fields.isDisjoint(with: ["exit_status", "status"]) && self.parts(of: step).contains(.results)
        }

        /// Whether an expression reads the step's results.
        package func readsResults(of step: StepName) -> Bool {
            self.parts(of: step).contains(.results)
        }

        /// Returns the parts of a step's record that are read.
        func parts(of step: StepName) -> StepParts {
            self.steps.first { $0.name == step }?.parts ?? []
        }
    }

    private struct Place: Sendable {
        /// The live set before the step starts its work.
        var entering: Live
        /// The live set while the step is working, without the values that are computed only on entry.
        var working: Live
    }

    /// The live sets by region and index.
    private var places: [[Place?]]
    let liveInCleanup: Live
    package let liveAnywhere: Live
    /// Whether the time is opaque, so that it distinguishes no states.
    let guessesTime: Bool
    private(set) var readsReason = false
    private(set) var readsElapsed = false
    private(set) var readsStaleFacts = false
    /// Whether actions may be undone, so that they must be remembered.
    let undoes: Bool
    let cleansUp: Bool
    private var reenteredRegions: Set<RegionID> = []
    /// The node fields that invariants read when an action is decided.
    private let judged: Set<String>

    /// Whether a search may use a terse machine, because no decision of the run can depend on a reason.
    package var allowsTerseReasons: Bool {
        !self.readsReason
    }

    package init(of plan: Plan, guessesTime: Bool = false) {
        self.guessesTime = guessesTime
        self.places = plan.regions.map { Array(repeating: nil, count: $0.states.count) }
        var judged = StateReads()
        for case .neverStep(_, let condition) in plan.properties {
            judged.add(condition.cel)
        }
        // The quorum invariant reads `serving` for every runbook.
        let judgedFields = judged.fields.union(["serving"])
        self.judged = judgedFields
        var entries: [StateID: StateReads] = [:]
        var works: [StateID: StateReads] = [:]
        var everything = StateReads()
        for (id, state) in plan.states {
            works[id] = StateReads(workOf: state, id)
            entries[id] = StateReads(entryTo: state, id)
            everything.join(works[id])
            everything.join(entries[id])
            if state.destinations.contains(where: { $0 <= id.index }) {
                self.reenteredRegions.insert(id.region)
            }
            if case .run(let action) = state.action, let verify = action.verify, !verify.expect.reads.isEmpty {
                self.readsStaleFacts = true
            }
        }
        self.readsReason = everything.readsReason
        self.readsElapsed = everything.readsElapsed
        self.undoes = plan.undoesAnywhere
        self.cleansUp = plan.hasCleanup
        let sources = NodeSources(plan)
        let walk = LivenessAnalysis(plan: plan, entries: entries, works: works)
        var end = StateReads()
        for region in [plan.onFailure, plan.finally].compactMap({ $0 }) {
            end.join(walk.all(in: region))
        }
        for undo in self.undoes ? plan.states.compactMap(\.state.undo) : [] {
            end.join(walk.all(in: undo))
        }
        self.liveInCleanup = Live(end, entering: end, sources, plan, judged: judgedFields)
        self.liveAnywhere = Live(everything, entering: everything, sources, plan, judged: judgedFields)
        var found: [StateID: (entering: StateReads, working: StateReads)] = [:]
        walk.add(Plan.main, after: end, to: &found)
        for region in [plan.onFailure, plan.finally].compactMap({ $0 }) {
            walk.add(region, after: end, to: &found)
        }
        for (id, reads) in found {
            self.places[id.region.index][id.index] = Place(
                entering: Live(reads.entering, entering: reads.entering, sources, plan, judged: judgedFields),
                working: Live(reads.working, entering: reads.entering, sources, plan, judged: judgedFields)
            )
        }
    }

    func live(at state: StateID, isWorking: Bool) -> Live {
        guard let place = self.places[state.region.index][state.index] else {
            return self.liveAnywhere
        }
        return isWorking ? place.working : place.entering
    }

    /// Whether any of these fields is read from this position on, by the run or by an invariant of a later action.
    package func reads(anyOf names: Set<String>, from live: Live) -> Bool {
        !live.fields.isDisjoint(with: names) || live.canAct && !self.judged.isDisjoint(with: names)
    }

    /// Returns a digest of the parts of these reports that are live.
    ///
    /// Reports with equal digests have the same effect on the run.
    ///
    /// More than one fact shows whether a target answered at all.
    package func digest(of reports: [ProbeReport], from live: Live) -> StateFingerprint {
        var digest = StateFingerprint()
        for report in reports {
            digest.mix(report.target?.text ?? "")
            digest.mix(report.facts.count > 1)
            digest.mix(report.isUnanswered)
            // The reason for an unknown value can become `run.reason`, which expressions can read.
            digest.mix(report.facts, self.readsReason ? FieldList(report.facts.keys) : live.seenFieldList)
        }
        return digest
    }

    /// Whether a state of the region can be re-entered, so that its visit count matters.
    func isReentered(_ region: RegionID) -> Bool {
        self.reenteredRegions.contains(region)
    }
}

/// Sorted field names with their indices.
struct FieldList: Sendable {
    let names: [String]
    private let places: [String: Int]

    init(_ names: some Sequence<String>) {
        self.names = names.sorted()
        self.places = Dictionary(uniqueKeysWithValues: zip(self.names, self.names.indices))
    }

    /// Calls `body` with the facts that are in the list, in list order.
    ///
    /// The list is usually much longer than the set of facts.
    func eachFact(of facts: [String: Fact], _ body: (Int, Fact) -> Void) {
        var found: [(place: Int, fact: Fact)] = []
        found.reserveCapacity(facts.count)
        for (name, fact) in facts {
            if let place = self.places[name] {
                let index = found.firstIndex { $0.place > place } ?? found.count
                found.insert((place, fact), at: index)
            }
        }
        for (place, fact) in found {
            body(place, fact)
        }
    }
}

/// A backward pass over the step lists that collects the later reads.
private struct LivenessAnalysis {
    let plan: Plan
    let entries: [StateID: StateReads]
    let works: [StateID: StateReads]

    func all(in region: RegionID) -> StateReads {
        var all = StateReads()
        for (index, state) in self.plan[region].states.enumerated() {
            let id = StateID(region: region, index: index)
            all.join(self.entries[id])
            all.join(self.works[id])
            for body in state.action.regions + [state.cleanup].compactMap({ $0 }) {
                all.join(self.all(in: body))
            }
        }
        return all
    }

    func add(
        _ region: RegionID,
        after: StateReads,
        to found: inout [StateID: (entering: StateReads, working: StateReads)]
    ) {
        let states = self.plan[region].states
        var after = after
        for cleanup in states.compactMap(\.cleanup) {
            after.join(self.all(in: cleanup))
        }
        var own: [StateReads] = []
        for (index, state) in states.enumerated() {
            var reads = after
            reads.join(self.works[StateID(region: region, index: index)])
            for body in state.action.regions {
                reads.join(self.all(in: body))
            }
            if state.asks != nil {
                // A retry enters the step again.
                reads.join(self.entries[StateID(region: region, index: index)])
            }
            own.append(reads)
        }
        var (entering, working) = (own, own)
        var isSettled = false
        // Iterate to a fixed point. Forward edges need one pass, and each chained backward jump needs another.
        while !isSettled {
            isSettled = true
            for index in states.indices.reversed() {
                var reads = own[index]
                for next in states[index].destinations {
                    reads.join(entering[next])
                }
                working[index] = reads
                reads.join(self.entries[StateID(region: region, index: index)])
                if reads != entering[index] {
                    entering[index] = reads
                    isSettled = false
                }
            }
        }
        for (index, state) in states.enumerated() {
            found[StateID(region: region, index: index)] = (entering[index], working[index])
            for body in state.action.regions {
                // More iterations may follow, so the whole body is still live.
                self.add(body, after: working[index], to: &found)
            }
        }
    }
}

extension Plan {
    /// Whether this runbook, or one that it calls, undoes its actions on failure.
    package var undoesAnywhere: Bool {
        self.undoesOnFailure ?? false
            || self.states.contains { _, state in
                if case .call(let action) = state.action { action.regions.undoes } else { false }
            }
    }
}

extension PlanState {
    /// The successor states in its region.
    package var destinations: [Int] {
        var all: [Destination] = [self.routes.failed, self.routes.timedOut, self.routes.refused]
        all += self.routes.inDoubt.map { [$0] } ?? []
        switch self.action {
        case .choose(let action):
            all += action.branches.map(\.next) + [action.otherwise] + (action.ifUnknown.map { [$0] } ?? [])
        case .finish: break
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .parallel, .forEach, .call, .set, .pause:
            all.append(self.routes.succeeded)
        }
        // A step skipped by `when` takes its success route, whatever its verb.
        if self.when != nil {
            all.append(self.routes.succeeded)
        }
        return all.compactMap { if case .state(let index) = $0 { index } else { nil } }
    }
}
