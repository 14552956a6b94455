// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
import RunVocabulary

/// A runbook that starts by itself when one of its triggers fires.
package struct WatchedRunbook: Hashable, Sendable {
    private let pinned: PinnedPlan
    package let parameters: [String: Fact]
    /// Why people are asked before it starts, although it says 'automatic'; nothing when it was rehearsed well.
    package var objection: String?
    private var watches: [TriggerEvaluator]
    private var findings: [TriggerEvaluator.Finding]
    /// When its conditions were last worked out; before that, nothing is known to be over.
    private var judgedAt: Instant?
    /// Whether something was seen since then.
    private(set) var isBehind = false
    /// How long its conditions are then left alone; see ``pause(forNodes:)``.
    private let pause: Milliseconds
    /// When its conditions came to hold, where that is counted.
    private var comings = OccurrenceCounter()
    private var episodes: Episodes
    /// Which triggers have fired and not been acted upon: one for each subject.
    private(set) var fired: [Int] = []
    /// Conditions that have come and may still be called off, and when they came.
    private var patient: [Int: Instant] = [:]
    /// When conditions were last called off.
    private var calledOff: [Int: Instant] = [:]
    private var callOffs: InhibitRules
    /// Which conditions cannot be told.
    var silences = UnknownConditions()
    /// No silence is spoken of before it has lasted for so long: one look that comes late is none.
    private let leastSilence: Milliseconds
    /// The nodes that the runbook is about.
    let scope: Set<NodeName>
    private let company: PeerGroup
    let nodeParameters: NodeParameters

    /// Takes a value for every parameter that no trigger gives.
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
        self.callOffs = InhibitRules(of: plan, watch)
        self.findings = Array(repeating: .quiet, count: self.watches.count)
        self.episodes = Episodes(conditions: self.watches.count)
        self.scope = Set(plan.selectedNodes(parameters: parameters, in: inventory))
        self.company = PeerGroup(of: plan, parameters: parameters, in: inventory)
        self.nodeParameters = NodeParameters(of: plan, in: inventory)
        self.pause = Self.pause(forNodes: self.scope.count)
        self.leastSilence = staleAfter
    }

    /// A condition over five thousand nodes takes milliseconds to work out, and in a large failure each of a thousand looks a second changes it.
    ///
    /// So it is worked out every half second then, over a thousand nodes every tenth, and with each look where there are less than a hundred.
    private static func pause(forNodes count: Int) -> Milliseconds {
        count < 100 ? .zero : Milliseconds(Int64(min(count, 10_000) / 10))
    }

    /// When its conditions may be worked out again.
    private var nextJudgement: Instant? {
        self.judgedAt.map { $0 + self.pause }
    }

    package var plan: Plan {
        self.pinned.plan
    }

    /// The nodes among which the panic threshold is counted, for a run that is given these values.
    func company(given: [String: Fact]) -> Set<NodeName> {
        self.company.nodes(of: self.plan, parameters: self.parameters.merging(given) { $1 })
    }

    /// The trigger of the runbook that an alert fits, if one does.
    package func trigger(for alert: Alert) -> PlanAlert? {
        (self.plan.alerts ?? []).first { alert.fits($0) }
    }

    struct MissingLabel: Error {
        let text: String
    }

    /// The values for a run that answers an alert: what its labels say, and what is there without it.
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
            values[pair.name] = fact
        }
        return values
    }

    var name: String {
        self.plan.runbook
    }

    /// Whether an alert asks for the runbook, or calls off what does.
    package func isConcerned(by alert: Alert) -> Bool {
        self.trigger(for: alert) != nil || self.isCalledOff(by: alert)
    }

    /// The names of the alerts that can start or inhibit the runbook.
    package var alertNames: [String] {
        let alerts = self.plan.alerts ?? []
        let inhibitors = (self.plan.triggers.compactMap(\.unless) + alerts.compactMap(\.unless)).compactMap {
            if case .alert(let alert, _) = $0.sign { alert } else { nil }
        }
        return (alerts + inhibitors).map(\.name)
    }

    func isCalledOff(by alert: Alert) -> Bool {
        self.plan.triggers.contains { $0.unless?.isMet(by: alert) ?? false }
            || (self.plan.alerts ?? []).contains { $0.unless?.isMet(by: alert) ?? false }
    }

    /// Whether conditions call anything off.
    var hasCallOffs: Bool {
        !self.callOffs.isEmpty
    }

    /// Takes in that an alert came, which may call conditions off.
    mutating func hear(_ alert: Alert, at moment: Instant) {
        for (index, trigger) in self.plan.triggers.enumerated() where trigger.unless?.isMet(by: alert) ?? false {
            self.calledOff[index] = moment
            self.patient[index] = nil
        }
    }

    /// Whether it is known now that an alert, or a time, is called off by a condition.
    func isCalledOff(_ trigger: PlanAlert) -> Bool {
        let place = self.plan.alerts?.firstIndex(of: trigger)
        return place.map { self.callOffs.hold(self.plan.triggers.count + $0) } ?? false
    }

    /// What the next watch has to know of its conditions, by their names.
    var memory: [String: ConditionSnapshot] {
        var memory: [String: ConditionSnapshot] = [:]
        for (index, watch) in self.watches.enumerated() {
            let count = self.comings[index]
            let known = ConditionSnapshot(
                since: watch.holding?.since,
                parameters: watch.holding.flatMap { $0.parameters.isEmpty ? nil : $0.parameters },
                comings: count.moments,
                enough: count.enough,
                calledOff: self.calledOff[index],
                episodes: self.episodes[index].isEmpty ? nil : self.episodes[index]
            )
            if known != ConditionSnapshot() {
                memory[self.name(of: watch)] = known
            }
        }
        return memory
    }

    /// Goes on with what an earlier watch knew; a condition that holds by `moment` has held all the time, if it is given.
    mutating func inherit(_ memory: [String: ConditionSnapshot], until moment: Instant?) {
        for index in self.watches.indices {
            guard let known = memory[self.name(of: self.watches[index])] else {
                continue
            }
            self.comings[index] = OccurrenceCounter.Count(moments: known.comings, enough: known.enough)
            // An alert that the store has may be later than what was last known.
            self.calledOff[index] = [known.calledOff, self.calledOff[index]].compactMap { $0 }.max()
            if let moment, let since = known.since {
                self.watches[index].inherit(since: since, parameters: known.parameters ?? [:], until: moment)
            }
        }
    }

    /// Goes on with the failures that an earlier watch, or the runbook as it was before, had not seen end.
    mutating func inheritEpisodes(_ memory: [String: ConditionSnapshot], watchedUntil moment: Instant) {
        for index in self.watches.indices {
            let known = memory[self.name(of: self.watches[index])]?.episodes ?? []
            self.episodes[index] = known.filter { $0.witnesses.isSubset(of: self.scope) }
            self.episodes.interrupt(index, at: moment)
        }
    }

    /// Takes in that a run was started for a condition that fired, by its name.
    mutating func started(_ run: RunID, for condition: String, about subject: String?, at moment: Instant) {
        for index in self.watches.indices where self.name(of: self.watches[index]) == condition {
            self.episodes.started(run, for: index, about: subject, at: moment)
        }
    }

    /// Another condition, or another time for which it must hold, is none that an earlier watch knew.
    private func name(of watch: TriggerEvaluator) -> String {
        "\(self.name) \(watch.trigger.holdsFor) \(watch.trigger.condition.text)"
    }

    /// When a condition that holds will have held for long enough.
    ///
    /// Changes nothing; a runbook is large, and would be copied for whoever only reads it.
    mutating func wakeAt() -> Instant? {
        var soonest = Soonest()
        for case .holding(_, let until) in self.findings {
            soonest.add(until)
        }
        for (index, came) in self.patient {
            soonest.add(came + self.patience(index))
        }
        if self.isBehind {
            soonest.add(self.nextJudgement)
        }
        // What is due and was not told waits for the next look.
        if let due = self.silences.dueAt, self.judgedAt.map({ $0 < due }) ?? false {
            soonest.add(due)
        }
        return soonest.moment.map { max($0, self.nextJudgement ?? $0) }
    }

    /// Takes in what was seen; of other nodes than its own it need not know.
    mutating func observe(_ seen: NodeObservation, at moment: Instant) {
        guard self.scope.contains(seen.node) else {
            return
        }
        for index in self.watches.indices {
            self.watches[index].see(seen.node, seen.facts, health: seen.health, at: moment)
        }
        self.callOffs.see(seen, at: moment)
        self.episodes.see(seen)
        self.isBehind = true
    }

    mutating func clockReached(at moment: Instant) {
        guard self.nextJudgement.map({ $0 <= moment }) ?? true else {
            return
        }
        self.judgedAt = moment
        self.isBehind = false
        self.callOffs.clockReached(at: moment)
        for index in self.watches.indices {
            let finding = self.watches[index].clockReached(at: moment)
            if case .quiet = finding, case .quiet = self.findings[index], self.episodes[index].isEmpty {
                continue
            }
            self.findings[index] = finding
            if case .unknown = finding {
                let patience = max(self.watches[index].trigger.holdsFor, self.leastSilence)
                self.silences.begin(index, patience: patience, at: moment)
            } else {
                self.silences.end(index)
            }
            switch finding {
            case .fired(let since):
                let trigger = self.watches[index].trigger
                let came = self.episodes.fired(index, about: self.subject(of: index), at: since + trigger.holdsFor)
                // What it had fired for before was something else, and is over.
                self.spend(index)
                if self.comings.hold(index, trigger.times, since: came) {
                    self.patient[index] = came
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
            self.endPatience(at: moment)
        }
    }

    /// How long what calls a condition off is waited for.
    private func patience(_ index: Int) -> Milliseconds {
        self.watches[index].trigger.unless?.within ?? .zero
    }

    private mutating func endPatience(at moment: Instant) {
        for (index, came) in self.patient.sorted(by: { $0.key < $1.key }) {
            if self.callOffs.hold(index) {
                self.calledOff[index] = moment
            }
            if let called = self.calledOff[index], called >= came {
                self.patient[index] = nil
            } else if came + self.patience(index) <= moment {
                self.patient[index] = nil
                if !self.fired.contains(where: { self.subject(of: $0) == self.subject(of: index) }) {
                    self.fired.append(index)
                }
            }
        }
    }

    /// What fired has been acted upon, or never will be.
    mutating func spend(_ trigger: Int) {
        if let place = self.fired.firstIndex(of: trigger) {
            self.fired.remove(at: place)
        }
    }

    /// A condition that has held for long enough.
    struct Firing {
        /// Among the runbook's conditions.
        let place: Int
        let trigger: PlanTrigger
        let since: Instant
        /// What it gives to its run.
        let parameters: [String: Fact]
        /// What that run is about; nothing when that is all of the runbook.
        let subject: String?
        /// By which it is known over a change of the runbook.
        let name: String
        /// What was started for the same failure before.
        let run: RunID?
    }

    /// Those that wait to be acted upon, the oldest first.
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

    /// The condition that nobody can tell for longest, and why, if people do not know of it.
    var silence: (condition: String, since: Instant, reason: String)? {
        guard let (index, since) = self.silences.first, case .unknown(let reason) = self.findings[index] else {
            return nil
        }
        return (self.watches[index].trigger.condition.text, since, reason)
    }

    /// The conditions that still hold, whether they were acted upon or not.
    var holding: [Firing] {
        self.watches.indices.compactMap(self.firing)
    }

    /// In words what is over, if it is known that no condition holds of the subject; nothing while one does or it cannot be told.
    func end(of subject: String?) -> String? {
        let isOver = self.findings.indices.allSatisfy { place in
            switch self.findings[place] {
            case .quiet: true
            case .unknown: false
            case .holding, .fired, .spent: subject != nil && self.subject(of: place) != subject
            }
        }
        guard isOver, self.judgedAt != nil, let condition = self.watches.first?.trigger.condition.text else {
            return nil
        }
        return
            "\(subject == nil ? "'\(condition)'" : "its condition") is no longer "
            + "true\(subject == nil ? "" : " for these parameters")"
    }

    /// What ``idleDecision(at:)`` will be.
    var idleKind: Decision.Kind {
        guard self.patient.isEmpty else {
            return .holding
        }
        var kind = Decision.Kind.quiet
        for finding in self.findings {
            switch finding {
            case .holding: return .holding
            case .unknown: kind = .unknown
            case .quiet, .fired, .spent: break
            }
        }
        return kind
    }

    /// What there is to say while nothing has fired.
    func idleDecision(at moment: Instant) -> Decision {
        for (watch, finding) in zip(self.watches, self.findings) {
            if case .holding(let since, let until) = finding {
                let held = moment.elapsed(since: since)
                return self.decision(
                    .holding,
                    at: moment,
                    "'\(watch.trigger.condition.text)' is pending for \(held.rounded) of "
                        + "\(watch.trigger.holdsFor) (\(until.elapsed(since: moment).rounded) left)"
                )
            }
        }
        if let (index, came) = self.patient.min(by: { $0.key < $1.key }),
            let unless = self.watches[index].trigger.unless
        {
            let rest = (came + unless.within).elapsed(since: moment).rounded
            let condition = self.watches[index].trigger.condition.text
            return self.decision(
                .holding,
                at: moment,
                "'\(condition)' is true; the run starts in \(rest) unless \(unless.words)"
            )
        }
        for (watch, finding) in zip(self.watches, self.findings) {
            if case .unknown(let reason) = finding {
                return self.decision(
                    .unknown,
                    at: moment,
                    "'\(watch.trigger.condition.text)' is unknown: \(reason)"
                )
            }
        }
        let conditions = self.watches.indices.map { index in
            let trigger = self.watches[index].trigger
            let counted = self.comings.text(index, trigger.times, at: moment)
            return (counted ?? self.idleWords(of: index)).map { "'\(trigger.condition.text)' \($0)" }
                ?? self.watches[index].explanation
        }
        let alerts = (self.plan.alerts ?? []).map {
            $0.kind == .cron ? "'\($0.text)' is not due" : "no '\($0.text)' is waiting"
        }
        return self.decision(.quiet, at: moment, (conditions + alerts).joined(separator: ", "))
    }

    /// Why a condition that holds starts nothing; `nil` if it does not hold.
    private func idleWords(of index: Int) -> String? {
        guard let since = self.watches[index].holdsSince else {
            return nil
        }
        let came = since + self.watches[index].trigger.holdsFor
        guard let unless = self.watches[index].trigger.unless, let called = self.calledOff[index], called >= came else {
            return "is true, and was already handled"
        }
        return "is true, but was inhibited by '\(unless.text)'"
    }

    func decision(_ kind: Decision.Kind, at moment: Instant, _ reason: String) -> Decision {
        Decision(runbook: self.name, kind: kind, at: moment, reason: reason)
    }
}

/// A plan behind one reference: each look is held against every runbook, and a plan has more parts to count than the rest of a runbook.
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

extension Plan {
    /// Why a run of it cannot be started by itself, if it cannot.
    package func obstacleToWatching(_ settings: MonitorSettings) -> String? {
        let alerts = self.alerts ?? []
        guard !self.triggers.isEmpty || !alerts.isEmpty else {
            return "it has no 'triggers:', so nothing would ever start it"
        }
        if let parameter = self.parameterWithoutGiver {
            let what = parameter.kind == .secret ? "is a secret" : "has no default"
            return "the parameter '\(parameter.name)' \(what), and no trigger provides it"
        }
        guard self.autonomy != .approve || !settings.askFrom.isEmpty else {
            return "'autonomy: approve' needs approvers; add 'watch: { ask: { from: [role:on_call] } }' to the "
                + "configuration"
        }
        return nil
    }
}
