// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The rules of the version that has started a run.
struct AnyObligationRules: Hashable, Sendable {
    var rules: any ObligationRules

    init?(of binding: RunBinding) {
        if binding.follows(.tracksObligations) {
            self.rules = Obligations()
        } else if binding.follows(.tracksReturnsAndPremises) {
            self.rules = ThirdRules()
        } else {
            return nil
        }
    }

    static func == (left: Self, right: Self) -> Bool {
        AnyHashable(left.rules) == AnyHashable(right.rules)
    }

    func hash(into hasher: inout Hasher) {
        self.rules.hash(into: &hasher)
    }
}

extension RunContext {
    /// Follows a run without obligations, in which a node is back as soon as its start has succeeded.
    mutating func trackWithoutProbes(_ progress: RunProgress) {
        switch progress {
        case .sending(let act, let step): self.beginStops(on: act.target, by: step)
        case .notSent(let target, let step): self.withdrawStops(on: target, by: step)
        case .ended(let lane, let step, let outcome):
            for node in self.settleStops(lane, of: step, as: outcome) {
                self.releaseStarted(node)
            }
        case .succeeding: self.releaseRunningNodes()
        default: break
        }
    }
}
