// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension Plan {
    /// Names the engine's own checks that would apply to this plan, and that neither a proof nor a dry run models; `nil` if none would.
    package var liveOnlyChecks: String? {
        let actions = self.states.map(\.state.action)
        let effects = actions.compactMap(\.acting)
        let waits =
            effects.contains { $0.effect.takesDown }
            && effects.contains { $0.effect == .restarts || $0.effect == .starts }
        let repeats = effects.contains { $0.effect.isMutating } && actions.contains { $0.verb == "approve" }
        let checks = [
            waits ? "the wait until a restarted node is back" : nil,
            repeats ? "the checks that are repeated after an approval" : nil,
        ].compactMap { $0 }
        return checks.isEmpty ? nil : checks.joined(separator: ", and ")
    }
}

extension Plan {
    /// Whether it declares a stop of nodes on which any other node may depend.
    package var hasFullStop: Bool { self.assumptions?.fullStop?.isEmpty == false }
}
