// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The unhandled alerts of each runbook, in arrival order.
///
/// The queue's size is limited where alerts are accepted.
struct AlertQueue: Hashable, Sendable {
    struct Waiting: Hashable, Sendable {
        var accepted: AcceptedAlert
        let trigger: PlanAlert
        let subject: String
        /// The subject of the run that it will start, or `nil` for the whole runbook.
        let concern: String?
        /// The texts that its labels give to parameters, with hosts replaced by node names.
        let values: [String: String]
        /// The end of the period in which the alert can be inhibited.
        let inhibitableUntil: Instant?
        /// The earliest time at which to evaluate the alert again.
        var deferredUntil: Instant?

        init(accepted: AcceptedAlert, trigger: PlanAlert, of runbook: WatchedRunbook) {
            self.accepted = accepted
            self.trigger = trigger
            self.subject = accepted.alert.subject
            self.concern = accepted.alert.concern(for: trigger, of: runbook.plan, nodes: runbook.nodeParameters)
            let values = trigger.parameters.compactMap { pair in
                accepted.alert.label(pair.value).map {
                    (pair.name, runbook.nodeParameters.value(of: pair.name, for: $0))
                }
            }
            self.values = Dictionary(values) { $1 }
            self.inhibitableUntil = trigger.unless.map { accepted.at + $0.within }
            self.deferredUntil = self.inhibitableUntil
        }

        /// The moment at which it expires unless it is repeated; `nil` for webhooks and cron times, which never repeat.
        ///
        /// The time that a trigger waits for its `unless` does not count.
        func expiry(after limit: Milliseconds) -> Instant? {
            let start = max(self.accepted.lastSeen, self.inhibitableUntil ?? self.accepted.lastSeen)
            return self.trigger.kind == .alert ? start + min(self.accepted.alert.validFor ?? limit, limit) : nil
        }
    }

    private var lines: [String: [Waiting]] = [:]
    /// No alert expires before this moment, so the queue is not searched after every event.
    private(set) var nextExpiry: Instant?

    mutating func append(_ waiting: Waiting, expiringAfter limit: Milliseconds) {
        self.lines[waiting.accepted.runbook, default: []].append(waiting)
        self.nextExpiry = [self.nextExpiry, waiting.expiry(after: limit)].compactMap { $0 }.min()
    }

    /// Gives an alert that waits again its place before those that arrived after it.
    mutating func moveToFront(_ alert: Alert, for runbook: String) {
        if let line = self.lines[runbook], let last = line.last, last.accepted.alert == alert {
            self.lines[runbook] = [last] + line.dropLast()
        }
    }

    /// Whether a webhook with the same `identified_by` labels and parameters is already waiting.
    func hasEarlierDelivery(of later: Waiting) -> Bool {
        guard later.trigger.identifiedBy != nil, let line = self.lines[later.accepted.runbook] else {
            return false
        }
        return line.contains {
            $0.concern == later.concern
                && later.accepted.alert.hasIdentity(of: $0.accepted.alert, for: later.trigger) == true
                && $0.trigger == later.trigger
        }
    }

    /// Records that the sender has repeated these alerts.
    mutating func refresh(_ alerts: [Alert], at moment: Instant, expiringAfter limit: Milliseconds) {
        let repeats = Dictionary(grouping: alerts, by: \.subject)
        self.lines = self.lines.mapValues { line in
            line.map { waiting in
                var waiting = waiting
                if let alert = repeats[waiting.subject]?.last(where: { $0.began == waiting.accepted.alert.began }) {
                    (waiting.accepted.alert, waiting.accepted.lastSeen) = (alert, moment)
                }
                return waiting
            }
        }
        self.updateNextExpiry(after: limit)
    }

    /// Removes the expired alerts and returns them, one list for each runbook.
    mutating func removeExpired(at moment: Instant, after limit: Milliseconds) -> [[Waiting]] {
        guard let next = self.nextExpiry, next <= moment else {
            return []
        }
        defer { self.updateNextExpiry(after: limit) }
        return self.lines.keys.sorted().map { runbook in
            self.remove(for: runbook) { $0.expiry(after: limit).map { $0 <= moment } ?? false }
        }
    }

    private mutating func updateNextExpiry(after limit: Milliseconds) {
        self.nextExpiry = self.lines.values.joined().compactMap { $0.expiry(after: limit) }.min()
    }

    var count: Int {
        self.lines.values.reduce(0) { $0 + $1.count }
    }

    /// The alerts of all runbooks.
    var all: some Sequence<Waiting> {
        self.lines.values.joined()
    }

    var isEmpty: Bool {
        self.lines.isEmpty
    }

    func isEmpty(for runbook: String) -> Bool {
        self.lines[runbook] == nil
    }

    func runbooks(withMoreThan count: Int) -> [String] {
        self.lines.compactMap { $0.value.count > count ? $0.key : nil }
    }

    /// Returns the alerts with a higher number, oldest first.
    func waiting(for runbook: String, after number: Int64) -> [Waiting] {
        (self.lines[runbook] ?? []).reversed().prefix { $0.accepted.number > number }.reversed()
    }

    /// Returns the arrival time of the oldest waiting alert.
    func oldestArrival(for runbook: String) -> Instant? {
        self.lines[runbook]?.first?.accepted.at
    }

    /// Returns the first alert from index `place` on that is not deferred and has no active run with the same subject.
    func next(for runbook: String, from place: Int, at moment: Instant, busy: Set<String>) -> (Int, Waiting)? {
        guard let line = self.lines[runbook], place < line.count else {
            return nil
        }
        for index in place..<line.count {
            let waiting = line[index]
            if waiting.deferredUntil.map({ $0 <= moment }) ?? true, !(waiting.concern.map(busy.contains) ?? false) {
                return (index, waiting)
            }
        }
        return nil
    }

    mutating func rest(_ index: Int, for runbook: String, until moment: Instant?) {
        self.lines[runbook]?[index].deferredUntil = moment
    }

    mutating func remove(_ index: Int, for runbook: String) {
        self.lines[runbook]?.remove(at: index)
        if self.lines[runbook]?.isEmpty ?? false {
            self.lines[runbook] = nil
        }
    }

    /// Removes and returns all alerts, in arrival order.
    mutating func takeAll() -> [AcceptedAlert] {
        defer { self.lines = [:] }
        return self.lines.values.flatMap { $0.map(\.accepted) }.sorted { $0.number < $1.number }
    }

    /// Returns the earliest time at which a deferred alert is due.
    ///
    /// Alerts that wait for a run are reevaluated when that run ends.
    func wakeAt(for runbook: String, after moment: Instant) -> Instant? {
        self.lines[runbook]?.compactMap(\.deferredUntil).filter { $0 > moment }.min()
    }

    /// Removes and returns the runbook's alerts that match the predicate.
    mutating func remove(for runbook: String, _ predicate: (Waiting) -> Bool) -> [Waiting] {
        guard let line = self.lines[runbook] else {
            return []
        }
        let removed = line.filter(predicate)
        if !removed.isEmpty {
            let rest = line.filter { !predicate($0) }
            self.lines[runbook] = rest.isEmpty ? nil : rest
        }
        return removed
    }

    /// Removes and returns the waiting alerts that `alerts` resolve.
    mutating func remove(endedBy alerts: [Alert]) -> [Waiting] {
        let ends = Dictionary(grouping: alerts, by: \.subject)
        let webhooks = alerts.filter { $0.kind == .webhook }
        return self.lines.keys.sorted().flatMap { runbook in
            self.remove(for: runbook) { waiting in
                let firing = waiting.accepted.alert
                return ends[waiting.subject]?.contains { $0.ends(incidentStart: firing.began) } ?? false
                    || webhooks.contains { $0.isRecovery(of: firing, for: waiting.trigger) }
            }
        }
    }
}
