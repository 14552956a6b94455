// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
import RunVocabulary
package import WatchSettings

/// A runbook that starts automatically when one of its triggers fires.
package struct WatchedRunbook: Hashable, Sendable {
    private let pinned: PinnedPlan
    package let parameters: [String: Fact]
    /// The reason that it needs approval despite `autonomy: automatic`, or `nil` if its tests allow unattended runs.
    package var objection: String?
    private(set) var conditions: ConditionSet
    /// The conditions that are true or unknown.
    private(set) var states: [ConditionSet.Key: ConditionState] = [:]
    /// The time at which its conditions were last evaluated.
    ///
    /// No trigger counts as resolved before then.
    private var evaluatedAt: Instant?
    /// Whether there are new observations since then.
    private(set) var isBehind = false
    /// The minimum interval between evaluations; see ``pause(forNodes:)``.
    private let pause: Milliseconds
    /// The occurrence counts of conditions that must become true several times.
    private(set) var occurrences = OccurrenceCounter()
    private var episodes = Episodes()
    /// Whether an observation has closed an episode since the last evaluation.
    private var hasClosedEpisodes = false
    /// The time at which inherited hold times expire and leave ``memory``.
    private var inheritedUntil: Instant?
    /// The conditions that have fired and are not yet handled, one for each subject.
    private(set) var fired: [ConditionSet.Key] = []
    /// Whether the guard rails have deferred every firing since the last evaluation.
    private var isDeferred = false
    /// The conditions that have fired but can still be inhibited, with their firing times.
    private(set) var patient: [ConditionSet.Key: Instant] = [:]
    /// The time at which each condition was last inhibited; an alert inhibits the whole trigger.
    private var inhibitedAt: [ConditionSet.Key: Instant] = [:]
    private var inhibitRules: InhibitRules
    /// The conditions that are unknown.
    var silences = UnknownConditions()
    /// The minimum time that a condition must be unknown before it is reported, so that one late probe is ignored.
    private let minUnknownDuration: Milliseconds
    /// The nodes that the runbook selects.
    let scope: Set<NodeName>
    /// The held nodes that cannot fire its conditions.
    private(set) var excused: Set<NodeName> = []
    private let company: PeerGroup
    let nodeParameters: NodeParameters
    /// Whether a step changes anything, so that a run could repair an outage.
    let changesAnything: Bool

    // The following are read after every probe result, so ``summarize()`` derives them once for each change.

    /// The unhandled firings, oldest first.
    private(set) var firings: [Firing] = []
    /// The conditions that have fired and are still true, whether handled or not.
    private(set) var holding: [Firing] = []
    /// The kind that ``idleDecision(at:)`` would return.
    private(set) var idleKind = Decision.Kind.quiet
    /// The state to persist across a restart, by condition name.
    private(set) var memory: [String: ConditionSnapshot] = [:]
    /// The time at which the next hold time or inhibit delay ends.
    private var nextDeadline: Instant?
    /// The subjects of the conditions that are true or unknown; `nil` stands for any subject.
    private var openSubjects: Set<String?> = []

    /// A condition that is true or unknown.
    struct ConditionState: Hashable, Sendable {
        let finding: TriggerEvaluator.Finding
        let parameters: [String: Fact]
        /// The subject of its run, or `nil` if that is the whole runbook or unknown.
        let subject: String?
    }

    /// Creates a monitored runbook.
    ///
    /// `parameters` must have a value for every parameter that no trigger supplies.
    package init(plan: Plan, parameters: [String: Fact], inventory: Inventory, settings: MonitorSettings) {
        self.pinned = PinnedPlan(plan)
        self.parameters = parameters
        let staleAfter = settings.lifetime(watching: inventory)
        let watch = { (trigger: PlanTrigger) in
            TriggerEvaluator(
                trigger: trigger,
                of: plan,
                parameters: parameters,
                inventory: inventory,
                staleAfter: staleAfter
            )
        }
        self.conditions = ConditionSet(plan.triggers.map(watch), of: plan.runbook)
        self.inhibitRules = InhibitRules(of: plan, watch)
        self.scope = Set(plan.selectedNodes(parameters: parameters, in: inventory))
        self.company = PeerGroup(of: plan, parameters: parameters, in: inventory)
        self.nodeParameters = NodeParameters(of: plan, in: inventory)
        self.changesAnything = plan.states.contains { $0.state.action.acting?.effect.isMutating == true }
        self.pause = Self.pause(forNodes: self.scope.count)
        let readsSymptoms = plan.triggers.contains(where: \.readsSymptoms)
        self.minUnknownDuration =
            readsSymptoms ? max(staleAfter, settings.lifetime(ofSymptomsIn: inventory)) : staleAfter
    }

    /// Returns the minimum interval between evaluations for a number of nodes.
    ///
    /// A condition over 5,000 nodes takes milliseconds to evaluate, and in a large outage a thousand probe results per
    /// second change it. The interval is 500 ms for 5,000 nodes, 100 ms for 1,000, and zero below 100.
    private static func pause(forNodes count: Int) -> Milliseconds {
        count < 100 ? .zero : Milliseconds(Int64(min(count, 10_000) / 10))
    }

    /// The earliest time of the next evaluation.
    private var nextEvaluation: Instant? {
        self.evaluatedAt.map { $0 + self.pause }
    }

    package var plan: Plan {
        self.pinned.plan
    }

    /// Returns the peer group for the panic threshold of a run with these parameters.
    func company(given: [String: Fact]) -> Set<NodeName> {
        self.company.nodes(of: self.plan, parameters: self.parameters.merging(given) { $1 })
    }

    var name: String {
        self.plan.runbook
    }

    /// Whether the runbook has inhibit conditions.
    var hasInhibitRules: Bool {
        !self.inhibitRules.isEmpty
    }

    /// Records an alert, which may inhibit conditions.
    mutating func recordAlert(_ alert: Alert, at moment: Instant) {
        for (index, trigger) in self.plan.triggers.enumerated() where trigger.unless?.isMet(by: alert) ?? false {
            self.inhibitedAt[index] = moment
            for key in Array(self.patient.keys) where self.conditions.index(of: key) == index {
                self.patient[key] = nil
            }
            self.summarize()
        }
    }

    /// Returns the time at which a condition was last inhibited.
    func lastInhibition(of key: ConditionSet.Key) -> Instant? {
        [self.inhibitedAt[key], self.inhibitedAt[self.conditions.index(of: key)]].compactMap { $0 }.max()
    }

    /// Whether a condition is currently known to inhibit an alert or cron trigger.
    func isInhibited(_ trigger: PlanAlert) -> Bool {
        let place = self.plan.alerts?.firstIndex(of: trigger)
        return place.map { self.inhibitRules.hold(self.plan.triggers.count + $0) } ?? false
    }

    private var snapshots: [String: ConditionSnapshot] {
        var memory: [ConditionSet.Key: ConditionSnapshot] = [:]
        for index in self.conditions.evaluators.indices {
            for (instance, span) in self.conditions.evaluators[index].holding {
                memory[self.conditions.key(index, instance)] = ConditionSnapshot(
                    since: span.since,
                    parameters: span.parameters.isEmpty ? nil : span.parameters
                )
            }
        }
        for (key, count) in self.occurrences.counts {
            memory[key, default: ConditionSnapshot()].occurrences = count.moments
            memory[key]?.enough = count.enough
        }
        for (key, moment) in self.inhibitedAt {
            memory[key, default: ConditionSnapshot()].inhibitedAt = moment
        }
        for (key, episodes) in self.episodes.open {
            memory[key, default: ConditionSnapshot()].episodes = episodes
        }
        return Dictionary(memory.sorted { $0.key < $1.key }.map { (self.conditions.name(of: $0.key), $0.value) }) { $1 }
    }

    /// Restores a previous daemon's state.
    ///
    /// If `moment` is given, a condition that is true by then counts as continuously true.
    mutating func inherit(_ memory: [String: ConditionSnapshot], until moment: Instant?) {
        for (name, known) in memory {
            for key in self.conditions.keys(named: name) {
                self.occurrences[key] = OccurrenceCounter.Count(moments: known.occurrences, enough: known.enough)
                // An alert in the store may be newer than the persisted state.
                self.inhibitedAt[key] = [known.inhibitedAt, self.inhibitedAt[key]].compactMap { $0 }.max()
                if let moment, let since = known.since {
                    let (index, instance) = (self.conditions.index(of: key), self.conditions.instance(of: key))
                    self.conditions.evaluators[index]
                        .inherit(instance, since: since, parameters: known.parameters ?? [:], until: moment)
                }
            }
        }
        self.inheritedUntil = moment
        self.summarize()
    }

    /// Restores the open failure episodes of a previous daemon or a previous version of the runbook.
    mutating func inheritEpisodes(_ memory: [String: ConditionSnapshot], watchedUntil moment: Instant) {
        for (name, known) in memory {
            for key in self.conditions.keys(named: name) {
                self.episodes[key] = (known.episodes ?? []).filter { $0.witnesses.isSubset(of: self.scope) }
                self.episodes.interrupt(key, at: moment)
            }
        }
        self.summarize()
    }

    /// Records that a run was started for the named condition.
    mutating func started(_ run: RunID, for condition: String, about subject: String?, at moment: Instant) {
        for key in self.conditions.keys(named: condition) {
            // The condition may have changed since the start was requested.
            guard let state = self.states[key] else {
                continue
            }
            self.episodes.started(run, for: key, about: subject, on: self.conditions.node(of: key), at: moment)
            switch state.finding {
            case .fired: break
            case .quiet, .unknown, .holding: self.episodes.interrupt(key, at: moment)
            }
        }
        self.summarize()
    }

    /// Returns the time at which a true condition will reach its hold time.
    ///
    /// It changes nothing. It is `mutating` only to avoid a copy of this large value.
    mutating func wakeAt() -> Instant? {
        var soonest = Soonest()
        soonest.add(self.nextDeadline)
        if self.isBehind {
            soonest.add(self.nextEvaluation)
        }
        // A due notification that was not sent waits for the next probe result.
        if let due = self.silences.dueAt, self.evaluatedAt.map({ $0 < due }) ?? false {
            soonest.add(due)
        }
        return soonest.moment.map { max($0, self.nextEvaluation ?? $0) }
    }

    /// Returns the time at which a condition that is true, but has not fired yet, will fire for a node.
    ///
    /// The time includes the delay of `unless`. A trigger without `for_each` counts for every node in ``scope``,
    /// unless it waits for a symptom.
    func pendingUntil(for node: NodeName) -> Instant? {
        guard self.nextDeadline != nil, self.scope.contains(node) else {
            return nil
        }
        return self.conditions.evaluators.indices.compactMap { index -> Instant? in
            let trigger = self.conditions.evaluators[index].trigger
            guard let key = self.conditions.key(index, for: node), trigger.forEach != nil || !trigger.readsSymptoms
            else {
                return nil
            }
            if case .holding(_, let until)? = self.states[key]?.finding {
                return until + self.timeLimit(key)
            }
            return self.patient[key].map { $0 + self.timeLimit(key) }
        }.min()
    }

    /// Returns the time at which the first true condition that reads a symptom will fire.
    func pendingUntil(forSymptom name: String) -> Instant? {
        guard self.nextDeadline != nil else {
            return nil
        }
        return self.states.compactMap { key, state -> Instant? in
            guard self.conditions.trigger(of: key).reads(symptom: name) else {
                return nil
            }
            if case .holding(_, let until) = state.finding {
                return until + self.timeLimit(key)
            }
            return self.patient[key].map { $0 + self.timeLimit(key) }
        }.min()
    }

    mutating func excuse(_ nodes: Set<NodeName>, at moment: Instant) {
        guard nodes != self.excused else {
            return
        }
        self.excused = nodes
        for index in self.conditions.evaluators.indices {
            self.conditions.evaluators[index].excuse(nodes)
        }
        self.isBehind = true
        if self.evaluatedAt != nil {
            self.clockReached(at: moment)
        }
    }

    /// Records an observation; an excused node that is not up counts as down, even if it is unreachable.
    ///
    /// Nodes outside the runbook's scope are ignored.
    mutating func observe(_ seen: NodeObservation, isHeld: Bool, at moment: Instant) {
        guard self.scope.contains(seen.node) else {
            return
        }
        let seen = isHeld && self.excused.contains(seen.node) ? seen.withoutUnknownHealth : seen
        let mayEndEpisodes = self.episodes.see(seen)
        for index in self.conditions.evaluators.indices {
            self.conditions.evaluators[index].see(seen.node, seen.facts, health: seen.health, at: moment)
            if mayEndEpisodes, let key = self.conditions.key(index, for: seen.node),
                self.episodes.close(key, witnessedBy: seen.node)
            {
                self.hasClosedEpisodes = true
            }
        }
        self.inhibitRules.see(seen, at: moment)
        self.isBehind = true
    }

    mutating func observe(symptoms: [String: Fact], of node: NodeName) {
        guard self.scope.contains(node) else {
            return
        }
        for index in self.conditions.evaluators.indices {
            self.conditions.evaluators[index].see(symptomsIn: symptoms, of: node)
        }
        self.inhibitRules.see(symptoms: symptoms, of: node)
        self.isBehind = true
    }

    mutating func clockReached(at moment: Instant) {
        guard self.nextEvaluation.map({ $0 <= moment }) ?? true else {
            return
        }
        var hasChanged = self.hasClosedEpisodes
        if let end = self.inheritedUntil, end < moment {
            (self.inheritedUntil, hasChanged) = (nil, true)
        }
        self.evaluatedAt = moment
        (self.isBehind, self.isDeferred, self.hasClosedEpisodes) = (false, false, false)
        self.inhibitRules.clockReached(at: moment)
        for index in self.conditions.evaluators.indices {
            let changes = self.conditions.evaluators[index].evaluate(at: moment)
            guard !changes.isEmpty else {
                continue
            }
            hasChanged = true
            // An unhandled firing was for the previous state, which has ended.
            let keys = changes.map { self.conditions.key(index, $0.instance) }
            self.fired.removeAll(where: Set(keys).contains)
            for (key, change) in zip(keys, changes) {
                self.apply(change, to: key, at: moment)
            }
        }
        if !self.patient.isEmpty, self.endInhibitDelays(at: moment) {
            hasChanged = true
        }
        if hasChanged {
            self.summarize()
        }
    }

    private mutating func apply(_ change: TriggerEvaluator.Change, to key: ConditionSet.Key, at moment: Instant) {
        let trigger = self.conditions.trigger(of: key)
        let subject = change.parameters.flatMap { given in
            self.plan.concern { (given[$0] ?? self.parameters[$0])?.text }
        }
        self.states[key] =
            change.finding == .quiet
            ? nil : ConditionState(finding: change.finding, parameters: change.parameters ?? [:], subject: subject)
        self.patient[key] = nil
        if case .unknown = change.finding {
            self.silences.begin(key, timeLimit: max(trigger.holdsFor, self.minUnknownDuration), at: moment)
        } else {
            self.silences.end(key)
        }
        switch change.finding {
        case .fired(let since):
            let node = self.conditions.node(of: key)
            let firedAt = self.episodes.fired(key, about: subject, on: node, at: since + trigger.holdsFor)
            if self.occurrences.hold(key, trigger.times, since: firedAt) {
                self.patient[key] = firedAt
            }
        case .quiet: self.episodes[key] = []
        case .unknown, .holding: self.episodes.interrupt(key, at: moment)
        }
    }

    /// Returns how long a condition waits for an inhibiting alert or condition.
    private func timeLimit(_ key: ConditionSet.Key) -> Milliseconds {
        self.conditions.trigger(of: key).unless?.within ?? .zero
    }

    /// Drops the inhibited firings and releases those whose delay has passed; returns whether there were any.
    private mutating func endInhibitDelays(at moment: Instant) -> Bool {
        let count = self.patient.count
        var subjects = Set(self.fired.map { self.states[$0]?.subject })
        for (key, firedAt) in self.patient.sorted(by: { $0.key < $1.key }) {
            if self.inhibitRules.hold(self.conditions.index(of: key), instance: self.conditions.instance(of: key)) {
                self.inhibitedAt[key] = moment
            }
            if let inhibited = self.lastInhibition(of: key), inhibited >= firedAt {
                self.patient[key] = nil
            } else if firedAt + self.timeLimit(key) <= moment {
                self.patient[key] = nil
                if subjects.insert(self.states[key]?.subject).inserted {
                    self.fired.append(key)
                }
            }
        }
        return self.patient.count != count
    }

    private mutating func summarize() {
        var soonest = Soonest()
        var kind = Decision.Kind.quiet
        var holding: [ConditionSet.Key: Firing] = [:]
        for (key, state) in self.states {
            switch state.finding {
            case .holding(_, let until): soonest.add(until)
            case .unknown: kind = .unknown
            case .fired(let since): holding[key] = self.firing(key, state, since: since)
            case .quiet: break
            }
        }
        for (key, firedAt) in self.patient {
            soonest.add(firedAt + self.timeLimit(key))
        }
        self.nextDeadline = soonest.moment
        self.idleKind = soonest.moment == nil ? kind : .holding
        self.holding = holding.values.sorted { $0.place < $1.place }
        self.firings = self.fired.compactMap { holding[$0] }
        self.openSubjects = Set(self.states.values.map(\.subject))
        self.silences.update()
        self.memory = self.snapshots
    }

    /// Returns the objection of a firing's trigger now, or `nil` if the trigger has no such expression.
    func objection(to firing: Firing) -> String? {
        self.conditions.evaluators[firing.index].objection(of: self.conditions.instance(of: firing.place))
    }

    /// Returns the nodes that a firing's condition sees as down or as crashed.
    func nodesInTrouble(for firing: Firing) -> [NodeName] {
        self.conditions.evaluators[firing.index].failedNodes
    }

    /// Makes the firing that a run has consumed unhandled again, if its condition is still true.
    mutating func restoreFiring(of run: RunID) {
        self.fired += self.holding.filter { $0.run == run && !self.fired.contains($0.place) }.map(\.place)
        for (key, episodes) in self.episodes.open {
            for index in episodes.indices where episodes[index].run == run {
                self.episodes[key][index].run = nil
            }
        }
        self.summarize()
    }

    /// Consumes a firing that has been handled or dropped.
    mutating func spend(_ key: ConditionSet.Key) {
        self.fired.removeAll { $0 == key }
        self.firings.removeAll { $0.place == key }
    }

    /// Records that the guard rails have deferred every firing.
    ///
    /// The guard rails scan all nodes, so in a large cluster they are applied again only after the next evaluation.
    mutating func deferFirings() {
        self.isDeferred = self.pause > .zero
    }

    /// Returns whether the guard rails may be applied now, and otherwise schedules the evaluation that allows it.
    mutating func mayReviewFirings() -> Bool {
        self.isBehind = self.isBehind || self.isDeferred
        return !self.isDeferred
    }

    /// A condition that has been true for its hold time.
    struct Firing: Hashable, Sendable {
        let place: ConditionSet.Key
        /// The index of its trigger among the runbook's conditions.
        let index: Int
        let trigger: PlanTrigger
        /// The node, if the trigger has `for_each`.
        let node: NodeName?
        let since: Instant
        /// The parameters for its run.
        let parameters: [String: Fact]
        /// The run's subject, or `nil` for the whole runbook.
        let subject: String?
        /// A name that identifies the condition across changes to the runbook.
        let name: String
        /// The run that was already started for the same failure.
        let run: RunID?

        /// The parameters as the end of a sentence, such as `, with node kafka3`.
        var parameterText: String {
            self.parameters.map { ", with \($0.key) \($0.value.text)" }.sorted().joined()
        }

        /// Returns ``parameterText`` and then the condition's values, without naming the node twice in a row.
        func parameterText(followedBy values: String) -> String {
            let parameters = self.parameterText
            guard let name = self.parameters.values.map(\.text).first(where: { parameters.hasSuffix(" \($0)") }),
                values.hasPrefix(": \(name): ")
            else {
                return parameters + values
            }
            return parameters + String(values.dropFirst(": \(name)".count))
        }
    }

    /// The conditions that are true, including those whose hold time has not passed.
    var trueConditions: [Firing] {
        self.states.compactMap { key, state in
            switch state.finding {
            case .holding(let since, _), .fired(let since): self.firing(key, state, since: since)
            case .quiet, .unknown: nil
            }
        }
    }

    private func firing(_ key: ConditionSet.Key, _ state: ConditionState, since: Instant) -> Firing {
        Firing(
            place: key,
            index: self.conditions.index(of: key),
            trigger: self.conditions.trigger(of: key),
            node: self.conditions.node(of: key),
            since: since,
            parameters: state.parameters,
            subject: state.subject,
            name: self.conditions.name(of: key),
            run: self.episodes[key].first { $0.subject == state.subject }?.run
        )
    }

    /// The longest-unknown condition that has not been reported, with the reason.
    var silence: (since: Instant, reason: String)? {
        guard let (key, since) = self.silences.first, case .unknown(let reason)? = self.states[key]?.finding else {
            return nil
        }
        return (since, reason)
    }

    /// Describes the resolution if every condition is known to be false for the subject.
    ///
    /// Returns `nil` while one is true or unknown.
    func end(of subject: String?) -> String? {
        let isOver =
            subject == nil
            ? self.states.isEmpty : !self.openSubjects.contains(subject) && !self.openSubjects.contains(nil)
        guard isOver, self.evaluatedAt != nil, !self.plan.triggers.isEmpty else {
            return nil
        }
        return "its condition is no longer true\(subject == nil ? "" : " for these parameters")"
    }
}

/// A boxed plan.
///
/// Every probe result is applied to every runbook, and copying an unboxed plan would dominate the reference counting.
private final class PinnedPlan: Hashable, Sendable {
    let plan: Plan

    init(_ plan: Plan) {
        self.plan = plan
    }

    static func == (left: PinnedPlan, right: PinnedPlan) -> Bool {
        left === right || left.plan == right.plan
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(self.plan.runbook)
    }
}
