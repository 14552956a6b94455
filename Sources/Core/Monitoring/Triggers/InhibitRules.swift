// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary

/// The conditions that call a runbook's triggers off: `unless: { condition: … }`.
///
/// A trigger is known by its place: first come the plan's conditions, then its alerts and times.
struct InhibitRules: Hashable, Sendable {
    private struct Watched: Hashable, Sendable {
        let place: Int
        var watch: TriggerEvaluator
        var holds = false
    }

    private var watched: [Watched]

    init(of plan: Plan, _ watch: (PlanTrigger) -> TriggerEvaluator) {
        let all = plan.triggers.map(\.unless) + (plan.alerts ?? []).map(\.unless)
        self.watched = all.enumerated().compactMap { place, unless in
            guard case .condition(let condition) = unless?.sign else {
                return nil
            }
            return Watched(place: place, watch: watch(PlanTrigger(condition: condition, holdsFor: .zero)))
        }
    }

    var isEmpty: Bool {
        self.watched.isEmpty
    }

    mutating func see(_ seen: NodeObservation, at moment: Instant) {
        for index in self.watched.indices {
            self.watched[index].watch.see(seen.node, seen.facts, health: seen.health, at: moment)
        }
    }

    mutating func clockReached(at moment: Instant) {
        for index in self.watched.indices {
            switch self.watched[index].watch.clockReached(at: moment) {
            case .fired, .spent: self.watched[index].holds = true
            case .quiet, .unknown, .holding: self.watched[index].holds = false
            }
        }
    }

    /// Whether it is known now that the trigger of this place is called off.
    func hold(_ place: Int) -> Bool {
        self.watched.contains { $0.place == place && $0.holds }
    }
}

extension Plan {
    /// For how long alerts count that have an answer, because several must come or one calls others off; nothing if there is none of that.
    package var alertMemory: Milliseconds? {
        let alerts = self.alerts ?? []
        let callOffs = alerts.compactMap(\.unless) + self.triggers.compactMap(\.unless)
        return (alerts.compactMap(\.times?.window) + callOffs.map(\.within)).max()
    }
}

extension PlanInhibitor {
    /// Ends a sentence: `'alert: KafkaBrokerUp' comes`.
    var words: String {
        switch self.sign {
        case .condition: "'\(self.text)' holds"
        case .alert: "'\(self.text)' comes"
        }
    }

    /// Whether an alert calls off what came; nothing came but a condition or a time if there is no other alert.
    func isMet(by alert: Alert, for other: Alert? = nil) -> Bool {
        guard case .alert(let expected, let same) = self.sign, alert.fits(expected) else {
            return false
        }
        return other.map { other in same.allSatisfy { alert.label($0) == other.label($0) } } ?? true
    }
}
