// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary

/// Verifier support.
extension TargetCommandMachine {
    /// The action that is in doubt and may be queried again.
    var actInDoubt: EffectID? {
        switch self.phase {
        case .undecided(let act, _): act.value.effect
        case .verifying(let proof, _), .betweenProofs(let proof, _): proof.doubt == nil ? nil : proof.act.value.effect
        case .idle, .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .acting, .resting, .over,
            .skippedByHalt:
            nil
        }
    }

    /// Adds the state to a fingerprint.
    ///
    /// Reasons are omitted, because they affect no decision.
    func mix(
        into fingerprint: inout StateFingerprint,
        _ live: PlanRelevance.Live,
        areResultsRead: Bool,
        mayBeUndone: Bool
    ) {
        fingerprint.mix(self.target?.text ?? "")
        fingerprint.mix(self.isStopping)
        if mayBeUndone, self.outcome != .succeeded {
            fingerprint.mix(self.wasDone)
        }
        if mayBeUndone, self.wasCutOff, self.outcome != .timedOut, self.outcome != .succeeded {
            fingerprint.mix("cut off")
        }
        if !self.isOver {
            fingerprint.mix(UInt64(self.attempt - self.unsent))
        }
        if areResultsRead {
            fingerprint.mix(self.report?.value)
            fingerprint.mix(live.fields.contains("attempts") ? UInt64(self.attempt) : 0)
            fingerprint.mix(live.fields.contains("problem") ? self.reason ?? "" : "")
        }
        switch self.phase {
        case .idle: fingerprint.mix(0)
        case .checking: fingerprint.mix(1)
        case .acting(_, let hasBegun):
            fingerprint.mix(self.isSpared ? 16 : hasBegun ? 2 : 3)
            fingerprint.mix(self.isInquiring)
        case .verifying(let proof, _):
            fingerprint.mix(proof.needsFailure ? 11 : 4)
            fingerprint.mix(proof.doubt)
        case .betweenProofs(let proof, _):
            fingerprint.mix(proof.needsFailure ? 12 : 5)
            fingerprint.mix(proof.doubt)
            fingerprint.mix(proof.isKnown)
        case .resting: fingerprint.mix(6)
        case .undecided(_, let doubt):
            fingerprint.mix(7)
            fingerprint.mix(doubt)
            fingerprint.mix(self.isInquiring)
        case .over(let outcome, _):
            fingerprint.mix(8)
            fingerprint.mix(outcome.rawValue)
        case .queued: fingerprint.mix(9)
        case .skippedByHalt: fingerprint.mix(10)
        case .paused: fingerprint.mix(13)
        case .confirmingStop: fingerprint.mix(14)
        case .awaitingClearance: fingerprint.mix(15)
        }
    }

    /// The time at which `verify` times out, while it waits between two probes.
    var verifyDeadline: Instant? {
        if case .betweenProofs(let proof, _) = self.phase { proof.until } else { nil }
    }
}

extension StateFingerprint {
    fileprivate mutating func mix(_ doubt: TargetCommandMachine.Doubt?) {
        self.mix(doubt.map { $0.mayStillRun ? 2 : 1 } ?? 0 as UInt64)
    }
}
