// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunVocabulary

/// Records who has closed each gate of a run.
struct GateDecisions: Sendable {
    private static let limit = 20

    private(set) var latest: [GateDecision] = []
    /// The deadline of each open gate, and the people whose votes it has counted.
    private var open: [StepKey: (deadline: Instant, voters: [String])] = [:]

    mutating func record(_ event: RunEvent, causing effects: [RunEffect]) {
        // A denial closes its gate without being counted.
        if case .voted(let step, let vote, let moment) = event, vote.decision == .denied,
            let gate = self.open[step], moment < gate.deadline, effects.contains(.closeGate(step))
        {
            self.close(step, by: [vote.person.text], with: vote)
        }
        for effect in effects {
            switch effect {
            case .openGate(let gate):
                self.latest.removeAll { $0.step == gate.step.text }
                self.open[gate.step] = (gate.deadline, self.open[gate.step]?.voters ?? [])
            case .note(.left(let step, _, _)): self.open[step] = nil
            case .note(.voteCounted(let step, let vote, let have, let needed)):
                self.open[step]?.voters.append(vote.person.text)
                if have >= needed {
                    // An earlier vote may have been withdrawn.
                    self.close(
                        step,
                        by: Array((self.open[step]?.voters ?? [vote.person.text]).suffix(have)),
                        with: vote
                    )
                }
            default: break
            }
        }
    }

    private mutating func close(_ step: StepKey, by people: [String], with vote: Vote) {
        let decision = GateDecision(
            step: step.text,
            decision: vote.decision.rawValue,
            people: people,
            comment: vote.comment
        )
        self.latest = self.latest.suffix(Self.limit - 1) + [decision]
    }
}
