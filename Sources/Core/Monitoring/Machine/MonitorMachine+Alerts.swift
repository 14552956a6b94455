// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Handles alerts and webhooks.
///
/// An alert stays queued until its runbook may start. A blocked subject does not block other subjects, but a blocked
/// runbook blocks its whole queue. Every alert that leaves the queue gets an answer: a run, or a reason in the store.
extension MonitorMachine {
    /// Replays the alerts that a previous daemon accepted, in arrival order, to restore the occurrence counts.
    mutating func recall(_ answered: [AcceptedAlert], beside waiting: [AcceptedAlert]) {
        let numbers = Set(answered.map(\.number))
        for accepted in (answered + waiting).sorted(by: { $0.number < $1.number }) {
            guard numbers.contains(accepted.number) else {
                self.take([accepted], areNew: true)
                continue
            }
            if let index = self.runbooks.firstIndex(where: { $0.name == accepted.runbook }) {
                _ = self.inhibit(by: accepted, index)
                if let trigger = self.runbooks[index].trigger(for: accepted.alert) {
                    _ = self.belowThresholdReason(accepted, trigger, self.runbooks[index])
                }
            }
        }
    }

    /// Queues alerts.
    ///
    /// Those that are not new were already counted when they arrived.
    mutating func take(_ alerts: [AcceptedAlert], areNew: Bool = false) {
        let known = Dictionary(self.unmatchedAlerts.map { ($0.accepted.number, $0.until) }) { $1 }
        if !areNew {
            self.unmatchedAlerts = []
        }
        for accepted in alerts {
            let index = self.runbooks.firstIndex { $0.name == accepted.runbook }
            let callsOff = areNew ? index.flatMap { self.inhibit(by: accepted, $0) } : nil
            guard let runbook = index.map({ self.runbooks[$0] }), let trigger = runbook.trigger(for: accepted.alert)
            else {
                if let callsOff {
                    self.effects.append(.answer([accepted.number], callsOff))
                } else if accepted.alert.kind == .cron {
                    self.effects.append(.answer([accepted.number], "the schedule has been changed or removed"))
                } else {
                    let end = known[accepted.number] ?? max(self.now, accepted.at) + Self.unmatchedGracePeriod
                    self.unmatchedAlerts.append(Stray(accepted: accepted, until: end))
                }
                continue
            }
            if areNew, let text = self.belowThresholdReason(accepted, trigger, runbook) {
                self.decide(Decision(runbook: runbook.name, kind: .quiet, at: self.now, reason: text))
                self.effects.append(.answer([accepted.number], text))
                continue
            }
            let waiting = AlertQueue.Waiting(accepted: accepted, trigger: trigger, of: runbook)
            if areNew, self.alerts.hasEarlierDelivery(of: waiting) {
                self.effects.append(.answer([accepted.number], "deduplicated: the same event is already waiting"))
                continue
            }
            self.alerts.append(waiting, expiringAfter: self.settings.alertExpiry)
            if let unless = trigger.unless, let end = waiting.inhibitableUntil, end > self.now {
                let rest = end.elapsed(since: self.now).rounded
                let reason = "\(self.reason(waiting)); it starts in \(rest) unless \(unless.words)"
                self.decide(Decision(runbook: runbook.name, kind: .holding, at: self.now, reason: reason))
            }
        }
    }

    /// The grace period for fixing a runbook or configuration error that leaves an alert unmatched.
    ///
    /// An answered alert is not accepted again, however often it is sent.
    private static let unmatchedGracePeriod = Milliseconds.minutes(60)

    /// Keeps a problem open while alerts wait without a runbook.
    mutating func observeUnmatchedAlerts() {
        guard !self.unmatchedAlerts.isEmpty || self.problems.count(of: .daemon) > 0 else {
            return
        }
        let name = self.ownName(Self.unmatched)
        guard let first = self.unmatchedAlerts.first?.accepted else {
            return self.problems.clear(name, "No alert waits without a runbook any more.")
        }
        let more = self.unmatchedAlerts.count > 1 ? " and others" : ""
        self.problems.raise(
            name,
            .critical,
            "No loaded runbook has a trigger for the waiting \(first.alert.text)\(more). It will be dropped "
                + "unless such a runbook is loaded within \(Self.unmatchedGracePeriod)."
        )
    }

    mutating func giveUpStrays() {
        let over = self.unmatchedAlerts.filter { $0.until <= self.now }.map(\.accepted)
        if !over.isEmpty {
            self.unmatchedAlerts.removeAll { [now = self.now] in $0.until <= now }
            let text = "no loaded runbook has a trigger for it any more"
            self.effects.append(.answer(over.map(\.number), text))
            for accepted in over {
                self.dropProblem(of: accepted, text)
            }
        }
    }

    /// Answers the waiting alerts that `accepted` inhibits.
    ///
    /// Returns a description of the effect if it is an inhibiting alert.
    private mutating func inhibit(by accepted: AcceptedAlert, _ index: Int) -> String? {
        guard self.runbooks[index].isInhibited(by: accepted.alert) else {
            return nil
        }
        self.runbooks[index].recordAlert(accepted.alert, at: accepted.at)
        let over = self.alerts.remove(for: accepted.runbook) { waiting in
            waiting.inhibitableUntil.map { accepted.at <= $0 } ?? false
                && waiting.trigger.unless?.isMet(by: accepted.alert, for: waiting.accepted.alert) ?? false
        }
        self.answerCalledOff(over)
        return "it inhibited a waiting trigger"
    }

    private mutating func answerCalledOff(_ over: [AlertQueue.Waiting]) {
        guard let last = over.last, let unless = last.trigger.unless else {
            return
        }
        let text = "inhibited by '\(unless.text)' within \(unless.within)"
        let runbook = last.accepted.runbook
        let isLast = self.alerts.isEmpty(for: runbook)
        let reason = "\(self.reason(last)); \(text)\(isLast ? "" : "; other alerts are still waiting")"
        self.decide(Decision(runbook: runbook, kind: isLast ? .quiet : .holding, at: self.now, reason: reason))
        self.effects.append(.answer(over.map(\.accepted.number), text))
        for waiting in over {
            self.dropProblem(of: waiting.accepted, text)
        }
    }

    /// Returns the reason that an alert starts no run yet, if its trigger needs more occurrences.
    private mutating func belowThresholdReason(
        _ accepted: AcceptedAlert,
        _ trigger: PlanAlert,
        _ runbook: WatchedRunbook
    ) -> String? {
        guard let times = trigger.times, let place = runbook.plan.alerts?.firstIndex(of: trigger) else {
            return nil
        }
        let concern = accepted.alert.concern(for: trigger, of: runbook.plan, nodes: runbook.nodeParameters)
        let key = Start(runbook: runbook.name, subject: concern)
        if self.occurrences[key] == nil, self.occurrences.count >= MonitorSettings.alertLimit {
            // The older half is forgotten.
            let newer = self.occurrences.sorted { $0.value.latest > $1.value.latest }.prefix(
                MonitorSettings.alertLimit / 2
            )
            self.occurrences = Dictionary(uniqueKeysWithValues: newer.map { ($0.key, $0.value) })
        }
        let isEnough = self.occurrences[key, default: OccurrenceCounter()].recordOccurrence(
            place,
            times,
            at: accepted.at
        )
        let text = self.occurrences[key]?.text(place, times, at: accepted.at) ?? ""
        return isEnough ? nil : "'\(trigger.text)' \(text)"
    }

    /// Drops the waiting alerts that have resolved, and ends the causes of their problems.
    mutating func resolve(_ alerts: [Alert]) {
        let subjects = Dictionary(alerts.map { ($0.subject, $0) }) { $1 }
        self.unmatchedAlerts.removeAll {
            subjects[$0.accepted.alert.subject]?.ends(incidentStart: $0.accepted.alert.began) ?? false
        }
        for waiting in self.alerts.remove(endedBy: alerts) {
            let text = waiting.accepted.alert.text
            let reason = "\(text) resolved before a run started"
            self.decide(Decision(runbook: waiting.accepted.runbook, kind: .quiet, at: self.now, reason: reason))
        }
        self.observeRecoveries(alerts)
    }

    /// Starts the runs that may start, and returns whether any alert is still waiting.
    mutating func evaluateAlerts(_ index: Int) -> Bool {
        let name = self.runbooks[index].name
        self.alertHoldUntil[name] = nil
        guard !self.alerts.isEmpty(for: name) else {
            return false
        }
        if self.runbooks[index].hasInhibitRules {
            let runbook = self.runbooks[index]
            self.answerCalledOff(
                self.alerts.remove(for: name) { waiting in
                    waiting.inhibitableUntil.map { self.now <= $0 } ?? false && runbook.isInhibited(waiting.trigger)
                }
            )
        }
        guard self.ensureGuardRailInputs() else {
            return true
        }
        let busy = Set(
            self.runs.filter { $0.runbook == name && $0.ended == nil }.compactMap(\.subject)
                + self.starting.keys.filter { $0.runbook == name }.compactMap(\.subject)
        )
        var taken = busy
        var place = 0
        while let (index, waiting) = self.alerts.next(for: name, from: place, at: self.now, busy: taken) {
            let start = self.start(of: self.runbooks[self.position(of: name)], TriggeredStart.Cause(waiting))
            let obstacle = start.obstacle()
            if let obstacle, let wait = obstacle.wait {
                self.note(obstacle, toJobsFrom: waiting)
                self.hold(
                    waiting,
                    wait,
                    isExcused: start.namedNode(in: .underWork) != nil,
                    isPlanned: obstacle.isPlanned
                )
                self.decide(
                    Decision(
                        runbook: name,
                        kind: .held,
                        at: self.now,
                        reason: "\(self.reason(waiting)); \(wait.reason)"
                    ),
                    by: obstacle
                )
                guard wait.isForSubject else {
                    self.reportAlerts(behind: waiting, because: wait.reason, isPlanned: obstacle.isPlanned)
                    self.alertHoldUntil[name] = wait.time
                    return true
                }
                self.alerts.rest(index, for: name, until: wait.time)
                place = index + 1
                continue
            }
            self.alerts.remove(index, for: name)
            place = index
            if self.follow(obstacle, waiting), let concern = waiting.concern {
                taken.insert(concern)
                place = self.answerDuplicates(of: waiting) ? 0 : place
            }
        }
        self.alertHoldUntil[name] = self.alerts.wakeAt(for: name, after: self.now)
        return !self.alerts.isEmpty(for: name)
    }

    /// Answers with one run all queued alerts that differ only in labels that the runbook does not read.
    ///
    /// Returns whether there were any.
    private mutating func answerDuplicates(of first: AlertQueue.Waiting) -> Bool {
        let duplicateAlerts = self.alerts.remove(for: first.accepted.runbook) {
            $0.concern == first.concern && $0.subject != first.subject && $0.trigger == first.trigger
                && $0.trigger.kind == .alert
        }
        if !duplicateAlerts.isEmpty {
            let keys = duplicateAlerts.map { self.problem(of: $0) }.filter { $0.source == .alert }
            self.starting[Start(runbook: first.accepted.runbook, subject: first.concern)]?.problems += keys
            self.problems.expectRun(for: keys)
            self.effects.append(
                .answer(
                    duplicateAlerts.map(\.accepted.number),
                    "deduplicated: the run for \(first.accepted.alert.text) also covers it"
                )
            )
        }
        return !duplicateAlerts.isEmpty
    }

    /// Describes the occurrence counts of the alerts that must occur several times, for the latest subject.
    func alertCounts(of runbook: String) -> [String] {
        (self.runbooks.first { $0.name == runbook }?.plan.alerts ?? []).enumerated().compactMap { place, trigger in
            self.occurrences.lazy.filter { $0.key.runbook == runbook }.map(\.value).max { $0.latest < $1.latest }?
                .text(place, trigger.times, at: self.now).map { "'\(trigger.text)' \($0)" }
        }
    }

    /// The runbooks with so many waiting alerts that they must leave queue capacity to others.
    package var crowdedRunbooks: [String] {
        self.alerts.runbooks(withMoreThan: MonitorSettings.alertReserve / 10)
    }

    private func position(of runbook: String) -> Int {
        self.runbooks.firstIndex { $0.name == runbook } ?? 0
    }

    private mutating func hold(_ waiting: AlertQueue.Waiting, _ wait: Rules.Wait, isExcused: Bool, isPlanned: Bool) {
        let key = self.problem(of: waiting)
        if self.isSilenced(key) || isExcused || self.isQuietJob(waiting, wait) {
            self.problems.obstruct(key, .delayed, wait.reason)
        } else if self.problems.wait(
            key,
            because: wait.reason,
            isForRun: wait.end == .soon,
            hasKnownEnd: wait.time != nil,
            isPlanned: isPlanned
        ) {
            let start = self.facts(ofWaiting: waiting, for: key, isPlanned: isPlanned)
            self.problems.record(.startWaits(start, reason: wait.reason, isBrief: self.isBrief(wait)), of: key)
        }
    }

    /// A webhook's job that waits for planned work is only information, as every schedule that waits is.
    private func facts(
        ofWaiting waiting: AlertQueue.Waiting,
        for key: Problem.Key,
        isPlanned: Bool
    ) -> IncidentEvent.Start {
        let runbook = self.runbooks[self.position(of: waiting.accepted.runbook)]
        var start = self.facts(ofStartFor: key, runbook, self.reason(waiting), namesNodes: false)
        start.isJob = start.isJob || waiting.trigger.isJob && isPlanned
        return start
    }

    /// Opens the problems of the alerts that are queued behind one whose wait has been reported.
    private mutating func reportAlerts(behind first: AlertQueue.Waiting, because why: String, isPlanned: Bool) {
        let name = first.accepted.runbook
        guard let head = self.problems.open[Problem.Key(of: first.accepted.alert, for: name)], head.isReported else {
            return
        }
        for waiting in self.alerts.waiting(for: name, after: self.lastQueuedAlert[name] ?? -1) {
            self.lastQueuedAlert[name] = waiting.accepted.number
            let key = Problem.Key(of: waiting.accepted.alert, for: name)
            if self.problems.open[key] == nil, waiting.inhibitableUntil == nil,
                self.problems.count(of: key.source) < Self.alertProblemLimit
            {
                _ = self.problem(of: waiting)
                self.problems.obstruct(key, .delayed, "it waits behind earlier alerts")
                let start = self.facts(ofWaiting: waiting, for: key, isPlanned: isPlanned)
                self.problems.record(.startWaits(start, reason: why, isBrief: true), of: key)
            }
        }
    }

    /// Applies the rules' answer, and returns whether it requested a start.
    private mutating func follow(_ obstacle: Rules.Obstacle?, _ waiting: AlertQueue.Waiting) -> Bool {
        let runbook = self.runbooks[self.position(of: waiting.accepted.runbook)]
        let reason = self.reason(waiting)
        switch obstacle?.answer {
        case nil, .pass, .named, .ask: break
        case .refuse where obstacle?.rule is Rules.Observation:
            self.answer(waiting, .observed, "\(reason); \(Decision.observationText)")
            let parameters = try? runbook.parameters(from: waiting.accepted.alert, waiting.trigger)
            self.reportPlannedRun(for: self.problem(of: waiting), runbook, parameters ?? runbook.parameters, reason)
            return false
        case .refuse(let why):
            self.answer(waiting, .refused, "\(reason); \(why)", by: obstacle)
            self.refuse(self.problem(of: waiting), of: runbook, reason, why)
            return false
        case .wait: preconditionFailure("an alert that waits stays in its queue")
        }
        do throws(WatchedRunbook.MissingLabel) {
            let parameters = try runbook.parameters(from: waiting.accepted.alert, waiting.trigger)
            guard self.launch(runbook, parameters, for: .alert(waiting), asking: obstacle, reason) else {
                self.effects.append(
                    .answer([waiting.accepted.number], "the start needs approval, but no approver is configured")
                )
                return false
            }
            return true
        } catch {
            self.answer(waiting, .refused, "\(reason); \(error.text)")
            self.refuse(self.problem(of: waiting), of: runbook, reason, error.text)
            return false
        }
    }

    private mutating func answer(
        _ waiting: AlertQueue.Waiting,
        _ kind: Decision.Kind,
        _ reason: String,
        by obstacle: Rules.Obstacle? = nil
    ) {
        self.decide(Decision(runbook: waiting.accepted.runbook, kind: kind, at: self.now, reason: reason), by: obstacle)
        self.effects.append(.answer([waiting.accepted.number], reason))
    }

    private func reason(_ waiting: AlertQueue.Waiting) -> String {
        let age = self.now.elapsed(since: waiting.accepted.at).rounded
        return "\(waiting.accepted.alert.text) arrived \(age) ago"
    }
}
