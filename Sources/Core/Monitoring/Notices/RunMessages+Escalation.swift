// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Schedules and cancels the pages of escalation policies.
///
/// Their keys are hierarchical: the run, then the gate, then the person. Cancelling a key cancels all below it.
extension RunMessages {
    func escalate(_ effect: RunEffect, at moment: Instant, _ changes: inout OutboxChanges) {
        let run = self.binding.run
        switch self.routes.escalation.change(for: effect, of: self.binding, at: moment) {
        case .start(_, []), nil: break
        case .start(nil, _) where self.remarks.concernsOnlyItsStarter: break
        case .start(let gate, let pages):
            var message = gate.map { self.request(for: $0, at: moment) } ?? self.failure(effect, at: moment)
            message.footer = "(To stop these pages: selfheal ack \(run))"
            let (key, home) = (Self.pageKey(run, gate?.step, nil), self.binding.inventory.home)
            changes.added += pages.map { $0.row(of: message, key: key, cluster: home, from: moment) }
        case .stop(let step, let person): changes.cancel(Self.pageKey(run, step, person), at: moment)
        }
    }

    static func pageKey(_ run: RunID, _ step: StepKey?, _ person: PersonName?) -> String {
        "\(run) \(step?.text ?? "(end)")" + (person.map { " \($0)" } ?? "")
    }

    private func failure(_ effect: RunEffect, at moment: Instant) -> OutboxMessage {
        var text = "Action needed: run \(self.binding.run) did not succeed"
        if case .finish(let outcome, let reason) = effect {
            text =
                "Action needed: run \(self.binding.run) ended as \(outcome.rawValue)"
                + (reason.isEmpty ? "" : ": \(reason)")
        }
        text += (text.last == "." ? "" : ".") + "\nFor details: selfheal show \(self.binding.run)"
        let id = NoticeID("\(self.binding.run)-failed")
        return self.failure(Notice(id: id, step: nil, channels: [], severity: .critical, message: text), at: moment)
    }
}
