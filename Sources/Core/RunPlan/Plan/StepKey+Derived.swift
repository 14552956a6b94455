// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension StepKey {
    /// The start of the key of a step's cleanup.
    package static let cleanupPrefix = "cleanup/"

    /// The key without the `#retryN` of a retry that an operator chose.
    package var firstAttempt: StepKey {
        guard let mark = self.text.lastIndex(of: "#"), self.text[mark...].hasPrefix("#retry") else {
            return self
        }
        return StepKey(String(self.text[..<mark]))
    }

    /// Whether the key belongs to a cleanup.
    ///
    /// In a plan without cleanups, the prefix can be that of a call named `cleanup`.
    package func isCleanup(inPlanWithCleanup hasCleanup: Bool) -> Bool {
        hasCleanup && self.text.hasPrefix(Self.cleanupPrefix)
    }

    /// The step's name in a scenario, which is `cleanup/NAME` for a cleanup.
    package func scenarioName(inPlanWithCleanup hasCleanup: Bool) -> StepName {
        self.isCleanup(inPlanWithCleanup: hasCleanup)
            ? StepName(Self.cleanupPrefix + self.stepName.text) : self.stepName
    }
}
