// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions

/// The conditions over opaque data that one path has decided so far.
package struct Guesses: Hashable, Sendable {
    var all: [CELGuess] = []

    package init() {}

    mutating func forget(_ sources: [OpaqueSource]) {
        self.all.removeAll { guess in OpaqueSource.all(in: guess.proposition.text).contains(where: sources.contains) }
    }

    /// Adds the guesses that a later decision can depend on to a fingerprint.
    package func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live) {
        let read = self.all.filter { guess in
            OpaqueSource.all(in: guess.proposition.text).allSatisfy { live.deciding?.contains($0.word) ?? true }
        }
        for (text, truth) in read.map({ ($0.proposition.text, $0.truth) }).sorted(by: { $0.0 < $1.0 }) {
            fingerprint.mix(text)
            fingerprint.mix(truth.map { $0 ? 2 : 1 } ?? 0)
        }
    }
}
