// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// Tracks a recorded run's pending requests, to check that each record answers one.
///
/// Operator events can occur at any time. Every other record follows from a decision, and so shows whether the replay
/// decided the same.
package struct PendingRequests {
    private var questions: Set<RequestID> = []
    private var notices: Set<NoticeID> = []
    /// The actions whose *began* records must come next, in this order.
    private var toBegin: [EffectID] = []
    private var begun: Set<EffectID> = []
    /// The digests of all gates so far, and the record that last opened the gate of each step.
    private var digests: Set<String> = []
    private var gates: [StepKey: Int] = [:]
    private var count = 0

    package init() {}

    /// Returns the record that opened the gate of a vote, or `nil` for another event.
    func origin(ofVote event: RunEvent) -> Int? {
        if case .voted(let step, _, _) = event { self.gates[step] } else { nil }
    }

    /// Returns the reason that the event cannot follow from the decisions so far, or `nil` if it can.
    package func complaint(about event: RunEvent, wakeAt: Instant?) -> String? {
        switch event {
        // An operator can steer a run that no engine drives, whose commands then wait for its resumption.
        case .started, .refused, .resumed, .cancelRequested, .settled, .undoRequested, .pauseRequested, .continued,
            .triggerCleared, .forecasted, .abandoned:
            return nil
        case .voted(let step, let vote, _):
            // A late vote for an earlier gate was also ignored when it was cast.
            return self.digests.contains(vote.digest)
                ? nil : "the vote of \(vote.person) at '\(step)' is for a question that this version would not ask"
        case .began(let effect, _):
            guard self.toBegin.first == effect else {
                let instead = self.toBegin.first.map { "the replay sends '\($0)'" } ?? "the replay sends nothing"
                return "the recorded run sent '\(effect)', but \(instead)"
            }
            return nil
        case .observed(let request, _, _), .probed(let request, _, _):
            guard self.questions.contains(request) else {
                return "the recorded run has a result for probe \(request.number), but the replay does not send it"
            }
        case .ended(let effect, _, _):
            guard self.begun.contains(effect) else {
                return "the recorded run has a result for '\(effect)', but the replay does not send it"
            }
        case .notified(let notice, _, _):
            guard notice.isApprovalRequest || self.notices.contains(notice) else {
                return "the recorded run sent the notification '\(notice)', but the replay does not"
            }
        case .clockReached(let at):
            guard let wakeAt, wakeAt <= at else {
                return "a timer fired in the recorded run, but the replay has no timer at that time"
            }
        }
        return self.toBegin.first.map { "the recorded run sent nothing, but the replay sends '\($0)'" }
    }

    package mutating func take(_ event: RunEvent, _ effects: [RunEffect]) {
        self.count += 1
        switch event {
        case .resumed:
            // The previous engine's unjournaled requests were lost with it.
            self.questions = []
            self.notices = []
            self.toBegin = []
        case .began(let effect, _):
            self.toBegin.removeAll { $0 == effect }
            self.begun.insert(effect)
        case .ended(let effect, _, _): self.begun.remove(effect)
        case .observed(let request, _, _), .probed(let request, _, _): self.questions.remove(request)
        case .notified(let notice, _, _): self.notices.remove(notice)
        case .started, .refused, .voted, .clockReached, .cancelRequested, .settled, .undoRequested, .pauseRequested,
            .continued, .triggerCleared, .forecasted, .abandoned:
            break
        }
        for effect in effects {
            switch effect {
            case .observe(let request, _), .probe(let request, _): self.questions.insert(request)
            case .act(let act): self.toBegin.append(act.effect)
            case .inquire(let act): self.begun.insert(act.effect)
            case .notify(let notice): self.notices.insert(notice.id)
            case .openGate(let gate):
                self.digests.insert(gate.digest)
                self.gates[gate.step] = self.count
            case .stop, .closeGate, .note, .finish: break
            }
        }
    }
}
