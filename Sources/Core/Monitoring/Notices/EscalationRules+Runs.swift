// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import ProblemTracking
package import RunCore
package import RunPlan
package import RunVocabulary

/// Derives the pages of a run from its effects.
extension EscalationRules {
    package enum Change: Hashable, Sendable {
        /// Schedule the pages of a gate, or of a failed run if the gate is `nil`.
        case start(Gate?, [Page])
        /// Cancel the pages of a gate: those of one person who has voted, or else all.
        case stop(StepKey, PersonName?)
    }

    /// Returns the change to the schedule that a run's effect causes.
    package func change(
        for effect: RunEffect,
        of binding: RunBinding,
        _ remarks: RunRemarks,
        at moment: Instant
    ) -> Change? {
        switch effect {
        case .openGate(let gate):
            .start(gate, self.pages(for: gate, openedAt: moment, in: binding, asksOthers: remarks.asksOthers))
        case .note(.voteCounted(let step, let vote, _, _)): .stop(step, vote.person)
        case .closeGate(let step): .stop(step, nil)
        case .finish(let outcome, _) where remarks.isFailure(outcome) && !remarks.concernsOnlyItsStarter:
            .start(
                nil,
                self.pages(
                    of: self.policies.filter {
                        $0.covers(.failure, .init(of: binding, remarks.severityOfFailure(of: binding)))
                    }
                )
            )
        default: nil
        }
    }

    private func approvers(of gate: Gate, in binding: RunBinding) -> [Contact] {
        self.directory.contacts.filter { contact in
            // A question for any operator pages only the requester.
            (gate.from.isEmpty ? contact.name == binding.requestedBy : gate.from.contains(where: contact.fits))
                && (contact.name != binding.requestedBy || binding.requesterMayApprove || gate.kind != .approval)
        }
    }

    /// Returns the own addresses of a gate's approvers.
    func destinations(of gate: Gate, in binding: RunBinding) -> [Escalations.Destination] {
        self.destinations(of: self.approvers(of: gate, in: binding).map(\.name))
    }

    func destinations(of people: [PersonName]) -> [Escalations.Destination] {
        var level = EscalationPolicy.Level(after: .zero)
        level.recipients = [.approvers]
        return self.directory.destinations(
            of: level,
            approvers: self.directory.contacts.filter { people.contains($0.name) }
        )
    }

    /// Returns the pages of a gate; with `asksOthers`, the approvers whom no policy pages at once get their own.
    private func pages(for gate: Gate, openedAt moment: Instant, in binding: RunBinding, asksOthers: Bool) -> [Page] {
        let pages = self.pages(for: gate, openedAt: moment, in: binding)
        let paged = pages.filter(\.isFirst).map(\.destination.person)
        let others = asksOthers ? self.destinations(of: gate, in: binding).filter { !paged.contains($0.person) } : []
        return others.map(Page.init(toApprover:)) + pages
    }

    /// Returns the pages that the policies send for a gate that opens at `moment`, up to its deadline.
    private func pages(for gate: Gate, openedAt moment: Instant, in binding: RunBinding) -> [Page] {
        guard !self.policies.isEmpty else {
            return []
        }
        let approvers = self.approvers(of: gate, in: binding)
        let policies = self.policies.filter { $0.covers(.approval, .init(of: binding)) }
        let delay = self.delay(of: gate, openedAt: moment, in: binding)
        let explicit = Set(policies.filter { $0.selector.sources != nil }.map(\.name))
        return self.pages(of: policies, approvers: approvers, notified: gate.channels).map { page in
            var page = page
            if page.isFirst, self.wakingChannels.contains(page.destination.channel), !explicit.contains(page.policy) {
                page.after = delay
            }
            return page
        }
        .filter { moment + $0.after < gate.deadline }
    }

    /// Whether a message on these channels reaches people only by waking them.
    func mustWake(_ channels: [String]) -> Bool {
        channels.allSatisfy(self.wakingChannels.contains)
    }

    /// Returns the time after which an unanswered question wakes its recipients, which leaves them time to answer.
    func patience(with gate: Gate, openedAt moment: Instant) -> Milliseconds {
        min(self.patience, Milliseconds(gate.deadline.elapsed(since: moment).count / 2))
    }

    /// Returns the time for which a question wakes no one, because a person has caused it and other channels show it.
    func delay(of gate: Gate, openedAt moment: Instant, in binding: RunBinding) -> Milliseconds {
        NoticeSource(of: binding) == .manual && !self.mustWake(gate.channels)
            ? self.patience(with: gate, openedAt: moment) : .zero
    }
}
