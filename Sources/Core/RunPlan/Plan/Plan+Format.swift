// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Plan {
    /// The oldest format that can express the plan.
    package var oldestFormat: Int {
        let isSecond =
            self.reportTo != nil
            || self.regions.contains { $0.states.contains(where: \.needsSecondFormat) }
        return isSecond ? 2 : 1
    }
}

extension PlanState {
    fileprivate var needsSecondFormat: Bool {
        if self.cleanup != nil || self.asks != nil || self.phases != nil || self.origin != nil {
            return true
        }
        return switch self.action {
        case .confirm: true
        case .choose(let action): action.form != nil
        case .call(let action): action.regions.reportTo != nil
        default: false
        }
    }
}
