// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// A vote in a journal whose digest belongs to no gate of its run.
///
/// The machine ignores such a vote, so an approved run would replay as unapproved. Every reader of a journal checks for this first.
/// A late vote for an earlier gate of the run is no mismatch: it was also ignored when it was cast.
package struct VoteMismatch: Hashable, Sendable {
    /// The number of the record, counted from one.
    package let record: Int
    private let step: StepKey
    private let person: PersonName

    package var message: String {
        "the recorded vote of \(self.person) at '\(self.step)' does not match the approval that this version computes. "
            + "This version cannot continue or replay the run. Read it with the version that started it, "
            + "check the affected hosts, and start a new run if needed"
    }

    /// The first mismatch in a journal, or `nil` if there is none.
    package static func first(in events: [RunEvent], of binding: RunBinding) -> VoteMismatch? {
        guard events.contains(where: { if case .voted = $0 { true } else { false } }) else {
            return nil
        }
        var machine = RunMachine(binding: binding)
        var digests: Set<String> = []
        for (index, event) in events.enumerated() {
            if case .voted(let step, let vote, _) = event, !digests.contains(vote.digest) {
                return VoteMismatch(record: index + 1, step: step, person: vote.person)
            }
            for case .openGate(let gate) in (try? machine.handle(event)) ?? [] {
                digests.insert(gate.digest)
            }
        }
        return nil
    }
}
