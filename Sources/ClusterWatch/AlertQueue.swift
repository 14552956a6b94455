// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Alerts that nobody has acted upon, for each runbook in the order in which they came.
///
/// How many there can be is limited where they are accepted.
struct AlertQueue: Hashable, Sendable {
    struct Waiting: Hashable, Sendable {
        let accepted: AcceptedAlert
        let trigger: PlanAlert
        let subject: String
        /// What the run for it will be about; nothing when that is all of its runbook.
        let concern: String?
        /// Until when it may be called off.
        let patientUntil: Instant?
        /// Before then there is no use in looking at it again.
        var restsUntil: Instant?

        init(accepted: AcceptedAlert, trigger: PlanAlert, of plan: Plan) {
            self.accepted = accepted
            self.trigger = trigger
            self.subject = accepted.alert.subject
            self.concern = accepted.alert.concern(for: trigger, of: plan)
            self.patientUntil = trigger.unless.map { accepted.at + $0.within }
            self.restsUntil = self.patientUntil
        }
    }

    private var lines: [String: [Waiting]] = [:]

    mutating func append(_ waiting: Waiting) {
        self.lines[waiting.accepted.runbook, default: []].append(waiting)
    }

    var count: Int {
        self.lines.values.reduce(0) { $0 + $1.count }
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

    /// When the one came that has waited longest.
    func firstCame(for runbook: String) -> Instant? {
        self.lines[runbook]?.first?.accepted.at
    }

    /// The first one behind a place that does not rest, nor waits for the end of a run about the same.
    func next(for runbook: String, from place: Int, at moment: Instant, busy: Set<String>) -> (Int, Waiting)? {
        guard let line = self.lines[runbook], place < line.count else {
            return nil
        }
        for index in place..<line.count {
            let waiting = line[index]
            if waiting.restsUntil.map({ $0 <= moment }) ?? true, !(waiting.concern.map(busy.contains) ?? false) {
                return (index, waiting)
            }
        }
        return nil
    }

    mutating func rest(_ index: Int, for runbook: String, until moment: Instant?) {
        self.lines[runbook]?[index].restsUntil = moment
    }

    mutating func remove(_ index: Int, for runbook: String) {
        self.lines[runbook]?.remove(at: index)
        if self.lines[runbook]?.isEmpty ?? false {
            self.lines[runbook] = nil
        }
    }

    /// Everything in line, in the order in which it came, and the line is empty.
    mutating func takeAll() -> [AcceptedAlert] {
        defer { self.lines = [:] }
        return self.lines.values.flatMap { $0.map(\.accepted) }.sorted { $0.number < $1.number }
    }

    /// When the first that still rests is to be looked at again; who has rested and waits for the end of a run is woken by that.
    func wakeAt(for runbook: String, after moment: Instant) -> Instant? {
        self.lines[runbook]?.compactMap(\.restsUntil).filter { $0 > moment }.min()
    }

    /// Takes out what of a runbook is so.
    mutating func remove(for runbook: String, _ isSo: (Waiting) -> Bool) -> [Waiting] {
        guard let line = self.lines[runbook] else {
            return []
        }
        let removed = line.filter(isSo)
        if !removed.isEmpty {
            let rest = line.filter { !isSo($0) }
            self.lines[runbook] = rest.isEmpty ? nil : rest
        }
        return removed
    }

    /// Takes out what is over.
    mutating func remove(endedBy alerts: [Alert]) -> [Waiting] {
        let ends = Dictionary(grouping: alerts, by: \.subject)
        return self.lines.keys.sorted().flatMap { runbook in
            self.remove(for: runbook) { waiting in
                ends[waiting.subject]?.contains { $0.ends(whatBegan: waiting.accepted.alert.began) } ?? false
            }
        }
    }
}
