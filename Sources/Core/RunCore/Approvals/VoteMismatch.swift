// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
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
        var seen = History()
        var mismatches: [VoteMismatch] = []
        for (index, event) in events.enumerated() {
            if case .voted(let step, let vote, _) = event, !seen.digests.contains(vote.digest) {
                mismatches.append(VoteMismatch(record: index + 1, step: step, person: vote.person))
            }
            seen.add(event, effects: try? machine.handle(event))
        }
        // The first release also journaled votes that it rejected for their digest.
        return mismatches.first { binding.digestVersion != nil || !seen.provesRejection(at: $0.step) }
    }

    /// The gates and requests of a replay so far.
    private struct History {
        private(set) var digests: Set<String> = []
        private var gates: [StepKey: String] = [:]
        /// The gates whose digest a recorded vote quotes.
        private var confirmed: Set<StepKey> = []
        private var closed: Set<StepKey> = []
        private var requests: Set<RequestID> = []
        private var actions: Set<EffectID> = []
        private var notices: Set<NoticeID> = []
        /// False once the journal answers something that the replay did not ask for.
        private var isConsistent = true

        /// Whether the journal shows that mismatched votes at this gate never counted.
        ///
        /// Either another vote confirms the digest that we compute, or the gate closed without them and the rest of the journal agrees.
        func provesRejection(at step: StepKey) -> Bool {
            self.confirmed.contains(step) || (self.closed.contains(step) && self.isConsistent)
        }

        /// The effects are `nil` if the machine rejected the event.
        mutating func add(_ event: RunEvent, effects: [RunEffect]?) {
            self.isConsistent = self.isConsistent && effects != nil && self.wasRequested(event)
            if case .voted(let step, let vote, _) = event, self.gates[step] == vote.digest {
                self.confirmed.insert(step)
            }
            for effect in effects ?? [] {
                switch effect {
                case .openGate(let gate):
                    self.gates[gate.step] = gate.digest
                    self.digests.insert(gate.digest)
                case .closeGate(let step): self.closed.insert(step)
                case .observe(let request, _), .probe(let request, _): self.requests.insert(request)
                case .act(let action): self.actions.insert(action.effect)
                case .notify(let notice): self.notices.insert(notice.id)
                case .inquire, .stop, .note, .finish: break
                }
            }
        }

        private func wasRequested(_ event: RunEvent) -> Bool {
            switch event {
            case .observed(let request, _, _), .probed(let request, _, _): self.requests.contains(request)
            case .began(let action, _), .ended(let action, _, _): self.actions.contains(action)
            case .notified(let notice, _, _): notice.isApprovalRequest || self.notices.contains(notice)
            case .started, .refused, .resumed, .voted, .clockReached, .cancelRequested, .settled, .undoRequested,
                .pauseRequested, .continued, .triggerCleared, .forecasted:
                true
            }
        }
    }
}
