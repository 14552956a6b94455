// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// Which parts of a run's memory can still decide something, and what the run can still come to.
///
/// Worked out once from the plan: what a later condition, target or command reads is told apart, the rest is not. The texts of
/// messages decide nothing. A field counts as read when its name stands anywhere in a deciding expression, which is more than is read
/// and never less. (Two whole results that are compared with `==` would be compared by all their fields; nodes, which are compared,
/// have an identity.)
package struct PlanRelevance: Sendable {
    /// What can matter from one place of the plan on.
    package final class Live: Sendable {
        let steps: [(name: StepName, parts: StepParts)]
        let variables: [String]
        let fields: Set<String>
        /// The same, sorted.
        let fieldList: FieldList
        /// With what properties read of nodes when an act is decided, sorted.
        let seenFieldList: FieldList
        /// Which of ``fieldList`` results of commands have, each with its place there.
        let commandFields: [(place: Int, field: CommandResult.Field)]
        /// Which of ``seenFieldList`` expressions see of nodes, by both places.
        let observedFields: [(place: Int, index: Int)]
        /// Whether what was known of a node when a result came in is read from the result.
        let readsTargetFacts: Bool
        /// Whether an expression reads what is known of nodes by themselves.
        let readsNodes: Bool
        /// Everything that can still be under way, this place itself among it.
        package let states: Set<StateID>
        /// The same, by region and place in it.
        private let places: [[Bool]]
        /// Whether an act can still be decided, or end.
        package let canAct: Bool
        /// The selections from which nodes can still be looked at or acted upon; nothing when it can be any node.
        package let selections: Set<String>?

        /// `entering` is what is read if the step begins anew: the nodes that it is about are worked out then.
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
            self.readsNodes = reads.readsTargetFacts || !reads.roots.isSubset(of: NodeSources.withoutNodes)
            self.states = reads.states
            self.places = plan.regions.map { region in
                region.states.indices.map { reads.states.contains(StateID(region: region.id, index: $0)) }
            }
            self.canAct = reads.states.contains { plan[$0].action.acting != nil }
            self.selections = sources.selections(behind: entering)
        }

        /// Whether the state can still be under way.
        package func isAhead(_ state: StateID) -> Bool {
            self.places[state.region.index][state.index]
        }

        /// Whether the status that an act of the step ends with is read.
        package func readsStatus(of step: StepName) -> Bool {
            !self.fields.isDisjoint(with: ["exit_status", "status"]) && self.parts(of: step).contains(.results)
        }

        /// What of a step is read.
        func parts(of step: StepName) -> StepParts {
            self.steps.first { $0.name == step }?.parts ?? []
        }
    }

    private struct Place: Sendable {
        /// Before the step has begun its work.
        var entering: Live
        /// Once it is at it: what was worked out when it began is not worked out again.
        var working: Live
    }

    /// By region and place in it.
    private var places: [[Place?]]
    let liveAtTheEnd: Live
    let liveAnywhere: Live
    private(set) var readsReason = false
    private(set) var readsElapsed = false
    private(set) var readsStaleFacts = false
    /// Whether what happened may be undone, so that it must be remembered.
    let undoes: Bool
    private var regionsEnteredAgain: Set<RegionID> = []
    /// What properties read of nodes when an act is decided.
    private let judged: Set<String>

    package init(of plan: Plan) {
        self.places = plan.regions.map { Array(repeating: nil, count: $0.states.count) }
        var judged = StateReads()
        for case .neverStep(_, let condition) in plan.properties {
            judged.add(condition.cel)
        }
        // Whether an act takes a quorum away is judged whatever the runbook says.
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
                self.regionsEnteredAgain.insert(id.region)
            }
            if case .run(let action) = state.action, let verify = action.verify, !verify.expect.reads.isEmpty {
                self.readsStaleFacts = true
            }
        }
        self.readsReason = everything.readsReason
        self.readsElapsed = everything.readsElapsed
        self.undoes = plan.undoesSomewhere
        let sources = NodeSources(plan)
        let walk = LivenessAnalysis(plan: plan, entries: entries, works: works)
        var end = StateReads()
        for region in [plan.onFailure, plan.finally].compactMap({ $0 }) {
            end.join(walk.all(in: region))
        }
        for undo in self.undoes ? plan.states.compactMap(\.state.undo) : [] {
            end.join(walk.all(in: undo))
        }
        self.liveAtTheEnd = Live(end, entering: end, sources, plan, judged: judgedFields)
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

    /// Whether a field of one of these names is read from this place on, by the run or by a property of an act that can still come.
    package func reads(anyOf names: Set<String>, from live: Live) -> Bool {
        !live.fields.isDisjoint(with: names) || live.canAct && !self.judged.isDisjoint(with: names)
    }

    /// All that a run can make of these reports from a place on: two that agree in it lead it to the same.
    ///
    /// That a target said something at all is known by more than one fact.
    package func digest(of reports: [ProbeReport], from live: Live) -> StateFingerprint {
        var digest = StateFingerprint()
        for report in reports {
            digest.mix(report.target?.text ?? "")
            digest.mix(report.facts.count > 1)
            // Why something is not known can become the reason of what the run does, and a reason can be read, too.
            digest.mix(report.facts, self.readsReason ? FieldList(report.facts.keys) : live.seenFieldList)
        }
        return digest
    }

    /// Whether a state of the region can be come to again, so that its count of visits matters.
    func isEnteredAgain(_ region: RegionID) -> Bool {
        self.regionsEnteredAgain.contains(region)
    }
}

/// Names of fields, sorted, with the place of each.
struct FieldList: Sendable {
    let names: [String]
    private let places: [String: Int]

    init(_ names: some Sequence<String>) {
        self.names = names.sorted()
        self.places = Dictionary(uniqueKeysWithValues: zip(self.names, self.names.indices))
    }

    /// Calls `body` with those facts that have one of the names, in the order of the names.
    ///
    /// Many fields are read of one thing or another, and each thing has few.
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

/// Goes through the lists of steps from their ends, and gathers what comes later.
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
            for body in state.action.regions {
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
        var own: [StateReads] = []
        for (index, state) in states.enumerated() {
            var reads = after
            reads.join(self.works[StateID(region: region, index: index)])
            for body in state.action.regions {
                reads.join(self.all(in: body))
            }
            own.append(reads)
        }
        var (entering, working) = (own, own)
        var isSettled = false
        // Steps lead on, as a rule: from the end of the list once is enough, and once more for each jump back into another.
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
                // Further iterations may come, so that all of the body is still ahead.
                self.add(body, after: working[index], to: &found)
            }
        }
    }
}

extension Plan {
    /// Whether this runbook, or one that it calls, undoes what happened when it fails.
    package var undoesSomewhere: Bool {
        self.undoesOnFailure ?? false
            || self.states.contains { _, state in
                if case .call(let action) = state.action { action.regions.undoes } else { false }
            }
    }
}

extension PlanState {
    /// The states of its region that it can lead to.
    package var destinations: [Int] {
        var all: [Destination] = [self.routes.failed, self.routes.timedOut, self.routes.refused]
        all += self.routes.inDoubt.map { [$0] } ?? []
        switch self.action {
        case .choose(let action):
            all += action.branches.map(\.next) + [action.otherwise] + (action.ifUnknown.map { [$0] } ?? [])
        case .finish: break
        case .probe, .wait, .run, .request, .approve, .notify, .parallel, .forEach, .call, .set, .pause:
            all.append(self.routes.succeeded)
        }
        // A 'when' that does not hold goes on as if the step had succeeded, whatever the step is.
        if self.when != nil {
            all.append(self.routes.succeeded)
        }
        return all.compactMap { if case .state(let index) = $0 { index } else { nil } }
    }
}
