// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Decides ``SharedRule/approvalFirst`` for one path.
///
/// An iteration is the common prefix of its steps' keys, and the empty text stands for the whole run.
package struct ApprovalRule: Hashable, Sendable {
    package enum Violation: Sendable {
        case neverGranted
        case grantedForAnotherIteration
        case lastRequestRefused
    }

    /// The iterations in which an approval was granted.
    package private(set) var grants: [String] = []
    /// Whether the last gate closed without approval.
    package private(set) var isRefused = false

    package init() {}

    package mutating func closeGate(as outcome: Outcome, in iteration: String = "") {
        guard outcome != .skipped, outcome != .cancelled else {
            return
        }
        self.isRefused = outcome != .succeeded
        if outcome == .succeeded {
            self.grant(in: iteration)
        }
    }

    /// Lets the steps after a loop rely on an approval inside it.
    package mutating func leave(loop key: String, in iteration: @autoclosure () -> String) {
        if self.grants.contains(where: { !$0.isEmpty && $0.hasPrefix("\(key)[") }) {
            self.grants.removeAll { $0.hasPrefix("\(key)[") }
            self.grant(in: iteration())
        }
    }

    /// Judges a command; an undo or a cleanup is a reversal, which the approval of its step covers.
    package func violation(by effect: EffectClass, at key: StepKey = "", isReversal: Bool) -> Violation? {
        guard effect.endangersData else {
            return nil
        }
        guard self.grants.contains(where: { key.isIn($0) }) else {
            return self.grants.isEmpty ? .neverGranted : .grantedForAnotherIteration
        }
        return self.isRefused && !isReversal ? .lastRequestRefused : nil
    }

    private mutating func grant(in iteration: String) {
        if !self.grants.contains(where: { iteration.hasPrefix($0) }) {
            self.grants = (self.grants.filter { !$0.hasPrefix(iteration) } + [iteration]).sorted()
        }
    }
}
