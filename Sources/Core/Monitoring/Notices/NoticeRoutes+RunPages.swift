// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Outbox
import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary

/// Schedules and cancels the pages that escalation policies send for a run.
///
/// Their keys are hierarchical: the run, then the gate, then the person. Cancelling a key cancels all below it.
extension NoticeRoutes {
    func escalate(_ effect: RunEffect, of run: RunIncident, at moment: Instant, _ changes: inout OutboxChanges) {
        let (id, home) = (run.binding.run, run.binding.inventory.home)
        switch (self.escalation.change(for: effect, of: run.binding, run.remarks, at: moment), effect) {
        case (.stop(let step, let person), _): changes.cancel(Self.pageKey(id, step, person), at: moment)
        case (.start(let gate?, let pages), _):
            let message = self.page(.asked(run, gate), of: run, at: moment)
            let rows = pages.map {
                $0.row(of: message, key: Self.pageKey(id, gate.step, nil), cluster: home, from: moment)
            }
            changes.added += rows
            if run.remarks.hasClosedGate {
                let patience = self.escalation.patience(with: gate, openedAt: moment)
                changes.added += self.reminders(of: rows.filter { $0.dueAt == moment }, after: patience)
            }
        case (.start(nil, let pages), .finish(let outcome, _)):
            var message = self.page(.failed(run, outcome), of: run, at: moment)
            var key = Self.pageKey(id, nil, nil)
            // The failures of a job share their rows, so that a further one neither restarts the levels nor undoes an `ack`.
            if run.binding.isJob == true {
                (message.id, key) = ("\(message.incident)-failed", Self.jobKey(of: message.incident))
            }
            changes.added += pages.map { $0.row(of: message, key: key, cluster: home, from: moment) }
        case (.start, _), (nil, _): break
        }
    }

    static func pageKey(_ run: RunID, _ step: StepKey?, _ person: PersonName?) -> String {
        "\(run) \(step?.text ?? "(end)")" + (person.map { " \($0)" } ?? "")
    }

    static func jobKey(of incident: String) -> String {
        "\(incident) (job)"
    }

    private func page(_ event: IncidentEvent, of run: RunIncident, at moment: Instant) -> OutboxMessage {
        var message = self.message(event, of: run, at: moment)
        message.footer = "(To stop these pages: selfheal ack \(run.binding.run))"
        return message
    }
}
