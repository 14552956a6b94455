// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Checks the properties `exclusive` and `every_change`, which both concern periods between steps.
struct PeriodRules: Sendable {
    /// The sorted indices of the periods whose state differs from the initial one.
    typealias State = [Int]

    private var periods: [(property: Int, period: PlanProperty.Period)] = []
    /// The windows of `every_change`, whose indices follow those of the periods.
    private var windows: [(property: Int, after: [StepName], until: [StepName])] = []

    init(_ properties: [PlanProperty]) {
        for (index, property) in properties.enumerated() {
            if case .exclusive(let periods) = property {
                self.periods += periods.map { (index, $0) }
            } else if case .everyChange(let after, let until) = property {
                self.windows.append((index, after, until))
            }
        }
    }

    private func lasts(_ index: Int, in state: State) -> Bool {
        state.contains(index) != (index < self.periods.count && self.periods[index].period.isInitial)
    }

    private func set(_ index: Int, lasts: Bool, in state: inout State) {
        if self.lasts(index, in: state) != lasts {
            state = Set(state).symmetricDifference([index]).sorted()
        }
    }

    func succeed(_ step: StepName, in state: inout State) {
        for (index, entry) in self.periods.enumerated() where entry.period.until.contains(step) {
            self.set(index, lasts: false, in: &state)
        }
        for (index, window) in self.windows.enumerated() where window.after.contains(step) {
            self.set(self.periods.count + index, lasts: true, in: &state)
        }
    }

    /// Checks a change that the last of these nested steps sends.
    func change(by steps: [StepName], in state: inout State) -> [Finding] {
        var findings: [Finding] = []
        for (index, entry) in self.periods.enumerated() where entry.period.from.contains(where: steps.contains) {
            self.set(index, lasts: true, in: &state)
            let other = self.periods.indices.first {
                $0 != index && self.periods[$0].property == entry.property && self.lasts($0, in: state)
            }
            if let other = other.map({ self.periods[$0].period }) {
                let text = "'\(entry.period.name)' began before '\(other.name)' was known to have ended"
                findings.append(Finding(property: .own(entry.property), text: text))
            }
        }
        for (index, window) in self.windows.enumerated() where !window.after.contains(where: steps.contains) {
            if window.until.contains(where: steps.contains) {
                self.set(self.periods.count + index, lasts: false, in: &state)
            } else if !self.lasts(self.periods.count + index, in: state) {
                let ended = window.until.isEmpty ? "" : ", or \(window.until.alternatives) had been sent since"
                let text = "\(window.after.alternatives) had not succeeded\(ended)"
                findings.append(Finding(property: .own(window.property), text: text))
            }
        }
        return findings
    }
}
