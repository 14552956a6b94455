// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
import RunVocabulary

/// A runbook that starts automatically when one of its triggers fires.
package struct WatchedRunbook: Hashable, Sendable {
    private let pinned: PinnedPlan
    package let parameters: [String: Fact]
    /// The reason that it needs approval despite `autonomy: automatic`, or `nil` if its tests allow unattended runs.
    package var objection: String?
    private(set) var watches: [TriggerEvaluator]
    private(set) var findings: [TriggerEvaluator.Finding]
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
    private var episodes: Episodes
    /// The triggers that have fired and are not yet handled, one for each subject.
    private(set) var fired: [Int] = []
    /// The conditions that have fired but can still be inhibited, with their firing times.
    private(set) var patient: [Int: Instant] = [:]
    /// The time at which each condition was last inhibited.
    private(set) var inhibitedAt: [Int: Instant] = [:]
    private var inhibitRules: InhibitRules
    /// The conditions that are unknown.
    var silences = UnknownConditions()
    /// The minimum time that a condition must be unknown before it is reported, so that one late probe is ignored.
    private let minUnknownDuration: Milliseconds
    /// The nodes that the runbook selects.
    let scope: Set<NodeName>
    private let company: PeerGroup
    let nodeParameters: NodeParameters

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
        self.watches = plan.triggers.map(watch)
        self.inhibitRules = InhibitRules(of: plan, watch)
        self.findings = Array(repeating: .quiet, count: self.watches.count)
        self.episodes = Episodes(conditions: self.watches.count)
        self.scope = Set(plan.selectedNodes(parameters: parameters, in: inventory))
        self.company = PeerGroup(of: plan, parameters: parameters, in: inventory)
        self.nodeParameters = NodeParameters(of: plan, in: inventory)
        self.pause = Self.pause(forNodes: self.scope.count)
        self.minUnknownDuration = staleAfter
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

    /// Returns the trigger that matches an alert, if any.
    package func trigger(for alert: Alert) -> PlanAlert? {
        (self.plan.alerts ?? []).first { alert.fits($0) }
    }

    struct MissingLabel: Error {
        let text: String
    }

    /// Returns the parameters for a run that handles an alert: the configured values plus those from its labels.
    func parameters(from alert: Alert, _ trigger: PlanAlert) throws(MissingLabel) -> [String: Fact] {
        var values = self.parameters
        for pair in trigger.parameters {
            guard let parameter = self.plan.parameters.first(where: { $0.name == pair.name }) else {
                continue
            }
            guard let label = alert.label(pair.value) else {
                guard let value = values[pair.name] ?? parameter.defaultValue else {
                    throw MissingLabel(
                        text: "it has no label '\(pair.value)', which the parameter '\(pair.name)' needs"
                    )
                }
                values[pair.name] = value
                continue
            }
            if let problem = self.nodeParameters.problem(of: pair.name, for: label) {
                throw MissingLabel(text: "its label '\(pair.value)' (\(label.prefix(100).printable)) \(problem)")
            }
            let text = self.nodeParameters.value(of: pair.name, for: label)
            guard let fact = ParameterText.fact(text, of: parameter.kind) else {
                throw MissingLabel(
                    text: "its label '\(pair.value)' is not valid for the parameter '\(pair.name)'; expected "
                        + "\(parameter.kind.example)"
                )
            }
            guard parameter.isFixed != true || fact == parameter.defaultValue else {
                throw MissingLabel(
                    text:
                        "its label '\(pair.value)' has another value, but \(parameter.refusalToOverride(in: self.name))"
                )
            }
            values[pair.name] = fact
        }
        return values
    }

    var name: String {
        self.plan.runbook
    }

    /// Whether an alert triggers or inhibits the runbook.
    package func isConcerned(by alert: Alert) -> Bool {
        self.trigger(for: alert) != nil || self.isInhibited(by: alert)
    }

    /// The names of the alerts that can start or inhibit the runbook.
    package var alertNames: [String] {
        let alerts = self.plan.alerts ?? []
        let inhibitors = (self.plan.triggers.compactMap(\.unless) + alerts.compactMap(\.unless)).compactMap {
            if case .alert(let alert, _) = $0.sign { alert } else { nil }
        }
        return (alerts + inhibitors).map(\.name)
    }

    func isInhibited(by alert: Alert) -> Bool {
        self.plan.triggers.contains { $0.unless?.isMet(by: alert) ?? false }
            || (self.plan.alerts ?? []).contains { $0.unless?.isMet(by: alert) ?? false }
    }

    /// Whether the runbook has inhibit conditions.
    var hasInhibitRules: Bool {
        !self.inhibitRules.isEmpty
    }

    /// Records an alert, which may inhibit conditions.
    mutating func recordAlert(_ alert: Alert, at moment: Instant) {
        for (index, trigger) in self.plan.triggers.enumerated() where trigger.unless?.isMet(by: alert) ?? false {
            self.inhibitedAt[index] = moment
            self.patient[index] = nil
        }
    }

    /// Whether a condition is currently known to inhibit an alert or cron trigger.
    func isInhibited(_ trigger: PlanAlert) -> Bool {
        let place = self.plan.alerts?.firstIndex(of: trigger)
        return place.map { self.inhibitRules.hold(self.plan.triggers.count + $0) } ?? false
    }

    /// The state to persist across a restart, by condition name.
    var memory: [String: ConditionSnapshot] {
        var memory: [String: ConditionSnapshot] = [:]
        for (index, watch) in self.watches.enumerated() {
            let count = self.occurrences[index]
            let known = ConditionSnapshot(
                since: watch.holding?.since,
                parameters: watch.holding.flatMap { $0.parameters.isEmpty ? nil : $0.parameters },
                occurrences: count.moments,
                enough: count.enough,
                inhibitedAt: self.inhibitedAt[index],
                episodes: self.episodes[index].isEmpty ? nil : self.episodes[index]
            )
            if known != ConditionSnapshot() {
                memory[self.name(of: watch)] = known
            }
        }
        return memory
    }

    /// Restores a previous daemon's state.
    ///
    /// If `moment` is given, a condition that is true by then counts as continuously true.
    mutating func inherit(_ memory: [String: ConditionSnapshot], until moment: Instant?) {
        for index in self.watches.indices {
            guard let known = memory[self.name(of: self.watches[index])] else {
                continue
            }
            self.occurrences[index] = OccurrenceCounter.Count(moments: known.occurrences, enough: known.enough)
            // An alert in the store may be newer than the persisted state.
            self.inhibitedAt[index] = [known.inhibitedAt, self.inhibitedAt[index]].compactMap { $0 }.max()
            if let moment, let since = known.since {
                self.watches[index].inherit(since: since, parameters: known.parameters ?? [:], until: moment)
            }
        }
    }

    /// Restores the open failure episodes of a previous daemon or a previous version of the runbook.
    mutating func inheritEpisodes(_ memory: [String: ConditionSnapshot], watchedUntil moment: Instant) {
        for index in self.watches.indices {
            let known = memory[self.name(of: self.watches[index])]?.episodes ?? []
            self.episodes[index] = known.filter { $0.witnesses.isSubset(of: self.scope) }
            self.episodes.interrupt(index, at: moment)
        }
    }

    /// Records that a run was started for the named condition.
    mutating func started(_ run: RunID, for condition: String, about subject: String?, at moment: Instant) {
        for index in self.watches.indices where self.name(of: self.watches[index]) == condition {
            self.episodes.started(run, for: index, about: subject, at: moment)
        }
    }

    /// Returns the key of a condition's persisted state.
    ///
    /// Changing the condition or its hold time changes the key.
    private func name(of watch: TriggerEvaluator) -> String {
        "\(self.name) \(watch.trigger.holdsFor) \(watch.trigger.condition.text)"
    }

    /// Returns the time at which a true condition will reach its hold time.
    ///
    /// It changes nothing. It is `mutating` only to avoid a copy of this large value.
    mutating func wakeAt() -> Instant? {
        var soonest = Soonest()
        for case .holding(_, let until) in self.findings {
            soonest.add(until)
        }
        for (index, firedAt) in self.patient {
            soonest.add(firedAt + self.timeLimit(index))
        }
        if self.isBehind {
            soonest.add(self.nextEvaluation)
        }
        // A due notification that was not sent waits for the next probe result.
        if let due = self.silences.dueAt, self.evaluatedAt.map({ $0 < due }) ?? false {
            soonest.add(due)
        }
        return soonest.moment.map { max($0, self.nextEvaluation ?? $0) }
    }

    /// Records an observation.
    ///
    /// Nodes outside the runbook's scope are ignored.
    mutating func observe(_ seen: NodeObservation, at moment: Instant) {
        guard self.scope.contains(seen.node) else {
            return
        }
        for index in self.watches.indices {
            self.watches[index].see(seen.node, seen.facts, health: seen.health, at: moment)
        }
        self.inhibitRules.see(seen, at: moment)
        self.episodes.see(seen)
        self.isBehind = true
    }

    mutating func clockReached(at moment: Instant) {
        guard self.nextEvaluation.map({ $0 <= moment }) ?? true else {
            return
        }
        self.evaluatedAt = moment
        self.isBehind = false
        self.inhibitRules.clockReached(at: moment)
        for index in self.watches.indices {
            let finding = self.watches[index].clockReached(at: moment)
            if case .quiet = finding, case .quiet = self.findings[index], self.episodes[index].isEmpty {
                continue
            }
            self.findings[index] = finding
            if case .unknown = finding {
                let timeLimit = max(self.watches[index].trigger.holdsFor, self.minUnknownDuration)
                self.silences.begin(index, timeLimit: timeLimit, at: moment)
            } else {
                self.silences.end(index)
            }
            switch finding {
            case .fired(let since):
                let trigger = self.watches[index].trigger
                let firedAt = self.episodes.fired(index, about: self.subject(of: index), at: since + trigger.holdsFor)
                // The previous firing was for another failure, which has ended.
                self.spend(index)
                if self.occurrences.hold(index, trigger.times, since: firedAt) {
                    self.patient[index] = firedAt
                }
            case .quiet, .unknown, .holding:
                self.patient[index] = nil
                self.spend(index)
                if finding == .quiet {
                    self.episodes[index] = []
                } else {
                    self.episodes.interrupt(index, at: moment)
                }
            case .spent: break
            }
        }
        if !self.patient.isEmpty {
            self.endTimeout(at: moment)
        }
    }

    /// Returns how long a condition waits for an inhibiting alert or condition.
    private func timeLimit(_ index: Int) -> Milliseconds {
        self.watches[index].trigger.unless?.within ?? .zero
    }

    private mutating func endTimeout(at moment: Instant) {
        for (index, firedAt) in self.patient.sorted(by: { $0.key < $1.key }) {
            if self.inhibitRules.hold(index) {
                self.inhibitedAt[index] = moment
            }
            if let called = self.inhibitedAt[index], called >= firedAt {
                self.patient[index] = nil
            } else if firedAt + self.timeLimit(index) <= moment {
                self.patient[index] = nil
                if !self.fired.contains(where: { self.subject(of: $0) == self.subject(of: index) }) {
                    self.fired.append(index)
                }
            }
        }
    }

    /// Consumes a firing that has been handled or dropped.
    mutating func spend(_ trigger: Int) {
        if let place = self.fired.firstIndex(of: trigger) {
            self.fired.remove(at: place)
        }
    }

    /// A condition that has been true for its hold time.
    struct Firing {
        /// The index among the runbook's conditions.
        let place: Int
        let trigger: PlanTrigger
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
    }

    /// The unhandled firings, oldest first.
    var firings: [Firing] {
        self.fired.compactMap(self.firing)
    }

    private func firing(_ place: Int) -> Firing? {
        switch self.findings[place] {
        case .fired(let since), .spent(let since):
            let (watch, subject) = (self.watches[place], self.subject(of: place))
            return Firing(
                place: place,
                trigger: watch.trigger,
                since: since,
                parameters: watch.parameters,
                subject: subject,
                name: self.name(of: watch),
                run: self.episodes[place].first { $0.subject == subject }?.run
            )
        case .quiet, .unknown, .holding: return nil
        }
    }

    private func subject(of trigger: Int) -> String? {
        self.plan.concern { (self.watches[trigger].parameters[$0] ?? self.parameters[$0])?.text }
    }

    /// The longest-unknown condition that has not been reported, with the reason.
    var silence: (since: Instant, reason: String)? {
        guard let (index, since) = self.silences.first, case .unknown(let reason) = self.findings[index] else {
            return nil
        }
        return (since, reason)
    }

    /// The conditions that are still true, whether handled or not.
    var holding: [Firing] {
        self.watches.indices.compactMap(self.firing)
    }

    /// Describes the resolution if every condition is known to be false for the subject.
    ///
    /// Returns `nil` while one is true or unknown.
    func end(of subject: String?) -> String? {
        let isOver = self.findings.indices.allSatisfy { place in
            switch self.findings[place] {
            case .quiet: true
            case .unknown: false
            case .holding, .fired, .spent: subject != nil && self.subject(of: place) != subject
            }
        }
        guard isOver, self.evaluatedAt != nil, let condition = self.watches.first?.trigger.condition.text else {
            return nil
        }
        return
            "\(subject == nil ? "'\(condition)'" : "its condition") is no longer "
            + "true\(subject == nil ? "" : " for these parameters")"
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
