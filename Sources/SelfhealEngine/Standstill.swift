// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ClusterWatch
import RunCore
import RunVocabulary
import Synchronization

/// Keeps a run from changing the world, wherever: during a freeze, and while we cannot see.
///
/// What only reads is sent, and what runs already is not stopped.
final class Standstill: Safeguard {
    private let freezes: FreezeKeeper
    /// Says why our own connection is suspect; nothing where people answer for the run.
    private let blindness: (@Sendable () async -> String?)?
    private let isHalfWay: Atomic<Bool>

    init(freezes: FreezeKeeper, isHalfWay: Bool, blindness: (@Sendable () async -> String?)?) {
        self.freezes = freezes
        self.isHalfWay = Atomic(isHalfWay)
        self.blindness = blindness
    }

    func send(_ act: Act, by body: () async -> CommandReport) async -> CommandReport {
        if let reason = await self.refusal(of: act) {
            return CommandReport(.notSent(reason: reason))
        }
        let report = await body()
        if act.effectClass.changesTheWorld, !report.wasNeverSent {
            self.isHalfWay.store(true, ordering: .relaxed)
        }
        return report
    }

    /// Who cannot see begins nothing and does no harm; but what a run has stopped it must be able to start, and to tidy up.
    func refusalWhileBlind(of effect: EffectClass) async -> String? {
        let isMending = self.isHalfWay.load(ordering: .relaxed) && (effect == .starts || effect == .changes)
        return isMending ? nil : await self.blindness?()
    }

    /// Why an act must not be sent now, if it must not; a freeze that cannot be read holds.
    private func refusal(of act: Act) async -> String? {
        guard act.effectClass.changesTheWorld else {
            return nil
        }
        // This may wait for the first looks, and so comes first.
        let blindness = await self.refusalWhileBlind(of: act.effectClass)
        do {
            return try await self.freezes.current()?.refusal ?? blindness
        } catch {
            return "whether there is a freeze cannot be read: \(error)"
        }
    }
}

extension Freeze {
    /// Why an act is not sent.
    var refusal: String {
        "\(self.text); 'selfheal unfreeze' lifts it"
    }
}
