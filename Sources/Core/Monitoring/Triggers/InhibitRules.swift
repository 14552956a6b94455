// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
package import RunVocabulary

/// The inhibit conditions of a runbook's triggers, from `unless: { condition: … }`.
///
/// Triggers are identified by index: the plan's conditions come first, then its alerts and schedules.
struct InhibitRules: Hashable, Sendable {
    private struct Watched: Hashable, Sendable {
        let place: Int
        var watch: TriggerEvaluator
        /// The instances whose condition is true.
        var holding: Set<TriggerEvaluator.Instance> = []
    }

    private var watched: [Watched]

    init(of plan: Plan, _ watch: (PlanTrigger) -> TriggerEvaluator) {
        let all = plan.triggers.map(\.unless) + (plan.alerts ?? []).map(\.unless)
        self.watched = all.enumerated().compactMap { place, unless in
            guard case .condition(let condition) = unless?.sign else {
                return nil
            }
            var trigger = PlanTrigger(condition: condition, holdsFor: .zero)
            trigger.forEach = plan.triggers.indices.contains(place) ? plan.triggers[place].forEach : nil
            return Watched(place: place, watch: watch(trigger))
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

    mutating func see(symptoms: [String: Fact], of node: NodeName) {
        for index in self.watched.indices {
            self.watched[index].watch.see(symptomsIn: symptoms, of: node)
        }
    }

    mutating func clockReached(at moment: Instant) {
        for index in self.watched.indices {
            for change in self.watched[index].watch.evaluate(at: moment) {
                if case .fired = change.finding {
                    self.watched[index].holding.insert(change.instance)
                } else {
                    self.watched[index].holding.remove(change.instance)
                }
            }
        }
    }

    /// Whether the trigger at this index is currently known to be inhibited.
    func hold(_ place: Int, instance: TriggerEvaluator.Instance = TriggerEvaluator.whole) -> Bool {
        self.watched.contains { $0.place == place && $0.holding.contains(instance) }
    }
}

extension Plan {
    /// How long handled alerts stay relevant for occurrence counts and inhibition, or `nil` if the plan uses neither.
    package var alertMemory: Milliseconds? {
        let alerts = self.alerts ?? []
        let inhibitRules = alerts.compactMap(\.unless) + self.triggers.compactMap(\.unless)
        return (alerts.compactMap(\.times?.window) + inhibitRules.map(\.within)).max()
    }
}

extension PlanInhibitor {
    /// A clause for the end of a sentence, naming what inhibits the trigger.
    var words: String {
        switch self.sign {
        case .condition: "'\(self.text)' holds"
        case .alert: "'\(self.text)' comes"
        }
    }

    /// Whether `alert` inhibits the trigger.
    ///
    /// `other` is the triggering alert, or `nil` for a condition or schedule.
    func isMet(by alert: Alert, for other: Alert? = nil) -> Bool {
        guard case .alert(let expected, let same) = self.sign, alert.fits(expected) else {
            return false
        }
        return other.map { other in same.allSatisfy { alert.label($0) == other.label($0) } } ?? true
    }
}
