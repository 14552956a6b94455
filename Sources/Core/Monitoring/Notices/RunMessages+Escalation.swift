// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Outbox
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
        case .start(let gate, let pages):
            let message = gate.map { self.request(for: $0, at: moment) } ?? self.failure(effect, at: moment)
            changes.added += pages.map { self.row(of: $0, message, step: gate?.step, from: moment) }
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
        text += "\nFor details: selfheal show \(self.binding.run)"
        let id = NoticeID("\(self.binding.run)-failed")
        return self.message(Notice(id: id, step: nil, channels: [], severity: .critical, message: text), at: moment)
    }

    /// Returns a row whose id depends only on the run and the page, so that a resumed gate schedules no page twice.
    private func row(of page: Page, _ message: OutboxMessage, step: StepKey?, from start: Instant) -> OutboxRow {
        var message = message
        message.id += "-\(page.policy)-\(page.level)-\(page.reminder)"
        message.at = start + page.after
        let age = page.after == .zero ? "" : "No answer for \(page.after). "
        message.text = age + message.text
        message.footer = "(To stop these pages: selfheal ack \(self.binding.run))"
        return OutboxRow(
            message,
            to: page.destination.channel,
            origin: .escalation,
            cluster: self.binding.inventory.home,
            recipients: page.destination.address.map { [$0] } ?? [],
            notBefore: message.at,
            escalation: Self.pageKey(self.binding.run, step, page.destination.person),
            level: page.level
        )
    }
}
