// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary

/// An event that the run has not handled yet, because its result depends on a further choice of the search.
struct DeferredEvent: Sendable {
    enum Need: Sendable {
        /// The truth of a condition over data that the model lacks.
        case guess(Guesser.Question)
        /// The event ends a `wait` that shows these nodes to be up, so it can happen only when they are.
        case nodesUp([NodeName])
    }

    let event: RunSearchState.Event
    /// The guesses that were made for this event so far.
    let script: [Bool?]
    let need: Need

    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ live: PlanRelevance.Live) {
        switch self.event {
        case .answer(let ask, let reports):
            let digest = view.digest(of: reports, from: live)
            for word in [UInt64(ask), digest.low, digest.high] {
                fingerprint.mix(word)
            }
        case .ended(let ask, let report, let hasHappened):
            fingerprint.mix("ended \(ask) \(hasHappened)")
            fingerprint.mix(report)
        case .granted(let ask, let inputs): fingerprint.mix("granted \(ask) \(inputs.map { "\($0)=\($1)" }.sorted())")
        default: fingerprint.mix("\(self.event)")
        }
        for truth in self.script {
            fingerprint.mix(truth.map { $0 ? 2 : 1 } ?? 0)
        }
    }
}

/// An event that a run has handled, with the guesses that another machine needs to repeat it.
struct HandledEvent {
    let event: RunEvent
    let guesses: Guesses?
    let script: [Bool?]

    var guesser: Guesser? {
        self.guesses.map { Guesser($0, script: self.script, lacksRunData: true) }
    }
}
