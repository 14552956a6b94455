// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Decides when the risks that the daemon observes are reported, and when they are over.
///
/// A risk is reported once it has lasted for the delay, and again only if its subjects change.
package struct RiskAlarms: Sendable {
    package enum Change: Hashable, Sendable {
        case raise(Risk)
        case clear(Risk.Kind)
    }

    private var since: [Risk.Kind: Instant] = [:]
    private var reported: [Risk.Kind: Set<String>] = [:]

    package init() {}

    /// Takes the risks that were found among the kinds that could be checked; the other kinds keep their state.
    package mutating func observe(
        _ risks: [Risk],
        among kinds: [Risk.Kind],
        at now: Instant,
        delay: Milliseconds
    ) -> [Change] {
        kinds.compactMap { kind in
            guard let risk = risks.first(where: { $0.kind == kind }) else {
                (self.since[kind], self.reported[kind]) = (nil, nil)
                return .clear(kind)
            }
            let since = self.since[kind] ?? now
            self.since[kind] = since
            guard now.elapsed(since: since) >= delay || kind.isCritical, self.reported[kind] != risk.subjects
            else {
                return nil
            }
            self.reported[kind] = risk.subjects
            return .raise(risk)
        }
    }
}
