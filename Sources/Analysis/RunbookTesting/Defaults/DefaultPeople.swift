// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The `people` of a scenario that has none: each person that a gate names, and enough with the roles that gates name.
struct DefaultPeople {
    private static let usualDelay = Milliseconds.minutes(3)
    /// The timeout that is assumed for a gate that computes its own.
    private static let computedTimeout = Milliseconds.minutes(1)

    /// The lines of the key `people`; none if the runbook asks no one.
    let lines: [String]

    init(for plan: Plan) {
        var (roles, names, needed) = (Set<String>(), Set<String>(), 0)
        var delay = Self.usualDelay.count
        for (_, state) in plan.states where state.action.gate != nil || state.asks != nil {
            needed = max(needed, state.action.gate?.needed ?? 1)
            if let gate = state.action.gate {
                delay = min(delay, (state.timeout == nil ? gate.timeout : Self.computedTimeout).count / 2)
            }
            for approver in state.addressees {
                switch approver {
                case .role(let role): roles.insert(role)
                case .person(let name): names.insert(name.text)
                }
            }
        }
        let others = (0..<needed).map { "approver\($0 + 1)" }.filter { !names.contains($0) }
        let after = "{ min: \(Milliseconds(delay / 6)), max: \(Milliseconds(delay)) }"
        let entries = (names.sorted() + others).map {
            "  \($0.yamlText): { roles: \(roles.sorted().yamlList), after: \(after) }"
        }
        self.lines = entries.isEmpty ? [] : ["people:"] + entries
    }
}
