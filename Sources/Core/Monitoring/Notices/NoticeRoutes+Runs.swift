// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
package import Outbox
package import ProblemTracking
import RunActions
package import RunCore
import RunPlan
import RunVocabulary

/// Gives the events of a run their channels.
///
/// The ids of the rows depend only on the run, so an effect that is repeated after a restart adds no second row.
extension NoticeRoutes {
    /// The daemon that drives a run.
    package struct Driver: Sendable {
        /// Whether the operator who started the run sees its progress.
        let isFollowed: Bool
        /// The name of the run's cluster, if there are several.
        let label: String?
        /// Whether that cluster has an outage.
        let hasOutage: Bool

        package init(isFollowed: Bool = false, label: String? = nil, hasOutage: Bool = false) {
            (self.isFollowed, self.label, self.hasOutage) = (isFollowed, label, hasOutage)
        }
    }

    /// Adds the changes that one event of a run causes, and returns the notices that the daemon must log.
    ///
    /// Without a `daemon`, the command that drives the run shows it.
    @discardableResult
    package func add(
        _ event: RunEvent,
        causing effects: [RunEffect],
        of run: inout RunIncident,
        daemon: Driver?,
        to changes: inout OutboxChanges
    ) -> [IncidentNotice] {
        run.remarks.isAdHoc = run.binding.plan.runbook == Plan.adHocRunbook
        run.remarks.wasSeen = daemon?.isFollowed != false && run.binding.incident == nil
        run.remarks.add(event)
        var logged: [IncidentNotice] = []
        for effect in effects {
            for fact in run.follow(effect, among: effects, of: event) {
                logged += self.address(fact, of: run, daemon, at: event.moment, &changes)
            }
            if case .note(.unpaused) = effect {
                changes.cancel(run.pauseKey, at: event.moment)
            }
            self.escalate(effect, of: run, at: event.moment, &changes)
        }
        return logged
    }

    private func address(
        _ event: IncidentEvent,
        of run: RunIncident,
        _ daemon: Driver?,
        at moment: Instant,
        _ changes: inout OutboxChanges
    ) -> [IncidentNotice] {
        let (id, plan) = (run.binding.run, run.binding.plan)
        let watching = self.channels(in: run.binding.inventory.clusterName)
        let isUnseen = daemon?.isFollowed == false
        var message = self.message(event, of: run, at: moment)
        switch event {
        case .authored(let notice), .reported(_, let notice):
            (message.id, message.step) = (notice.id.text, notice.step?.text)
            message.purpose = message.purpose ?? (self.escalation.mustWake(notice.channels) ? .requested : nil)
            // The channels that are paged for an outage must learn why its repair has failed.
            let isFailedRepair = message.purpose == .failure && NoticeSource(of: run.binding) == .outage
            let others = isFailedRepair ? watching.filter { !notice.channels.contains($0) } : []
            let record = notice.reportsEnding && !isFailedRepair ? self.channels(lackingRecordOf: run) : []
            run.add(message, to: notice.channels + others + record.filter { !notice.channels.contains($0) }, &changes)
        case .asked(_, let gate):
            let delay = self.escalation.delay(of: gate, openedAt: moment, in: run.binding)
            message.isQuiet = delay == .zero ? nil : true
            if run.remarks.asksOthers, self.escalation.destinations(of: gate, in: run.binding).isEmpty {
                // An update of the open alert would wake no one who could call these approvers.
                message.worsening = "question for \(gate.from.map(\.text).joined(separator: ", "))"
            }
            let rows = run.add(message, to: gate.channels, key: run.key(ofGate: gate.step), &changes)
            let isUrgent =
                !run.isManual || run.remarks.hasSentChange || plan.severity == .critical || daemon?.hasOutage == true
            if isUrgent, delay != .zero || run.remarks.hasClosedGate {
                changes.added += self.reminders(of: rows, after: self.escalation.patience(with: gate, openedAt: moment))
            }
        case .gateClosed(_, let step, let isApproval, _, _):
            changes.cancel(run.key(ofGate: step), at: moment)
            (message.id, message.step) = ("\(run.key(ofGate: step))-closed", step.text)
            (message.kind, message.answers) = (.approvalClosed, isApproval ? nil : [])
        case .paused(_, let report, _):
            message.id = "\(id)-paused-\(moment.milliseconds)"
            let rows = run.add(message, to: watching.isEmpty ? plan.failureChannels : watching, &changes)
            if report.hasLostReason, report.occasion == .began {
                changes.added += self.rows(of: message, toApproversOf: run, besides: rows.map(\.channel))
            }
            if message.isQuiet == true, !report.isHarmlessWait, !run.isHarmlessChoice(report) {
                changes.added += self.reminders(of: rows, after: self.escalation.patience, key: run.pauseKey)
            }
        case .slow(_, let step, _, _):
            (message.id, message.step) = ("\(id)-\(step)-slow-\(message.severity.rawValue)", step.text)
            run.add(message, to: watching.isEmpty ? plan.failureChannels : watching, &changes)
        case .cleanupFailed(_, let step, _, let own):
            (message.id, message.step) = ("\(id)-\(step)-cleanup", step.text)
            // The report of the run's ending has the same reason.
            let channels = (own + watching.filter { !own.contains($0) }).filter { plan.reportTo?.contains($0) != true }
            run.add(message, to: channels, &changes)
        case .failed where run.remarks.hasNotified || !isUnseen && (daemon == nil || !run.remarks.hasLeftDrain):
            // The report of a denial woke no one, and the run has then turned out to leave harm.
            let reported = run.remarks.isDenied ? plan.reportTo ?? [] : []
            run.add(message, to: reported, &changes)
        case .failed, .refused:
            // No probe pages for a drain, so it concerns more people than the operator who has seen it.
            guard let daemon, isUnseen || run.remarks.hasLeftDrain else { break }
            var notice = IncidentNotice(event)
            notice.runbook = plan.runbook
            message.text = Self.prefix(for: daemon.label) + message.text
            changes.added += watching.map {
                OutboxRow(message, to: $0, origin: .daemon, cluster: run.binding.inventory.home)
            }
            return [notice]
        case .ended(_, let outcome):
            if outcome == .succeeded, plan.reportTo == nil {
                message.id = "\(id)-record"
                run.add(message, to: self.channels(lackingRecordOf: run), &changes)
            }
            // The daemon resolves an incident that is more than this run when its last problem closes.
            let isWholeIncident = message.incident == id.text || daemon == nil && run.isManual && !outcome.isEarly
            message.id = "\(id)-ended"
            message.kind = isWholeIncident && !run.remarks.needsOperator(outcome) ? .runHealed : .runEnded
            if outcome.isEarly, !self.escalation.wakingChannels.isEmpty {
                changes.cancel(run.pauseKey, at: moment)
            }
        default: break
        }
        if message.kind.isFollowUp, self.hasFollowUps {
            changes.add(followUp: message, cluster: run.binding.inventory.home)
        }
        return []
    }

    /// Returns the site's channels that wake no one, and have not heard of a repair that has changed something.
    private func channels(lackingRecordOf run: RunIncident) -> [String] {
        guard run.remarks.hasActed, NoticeSource(of: run.binding) == .outage else {
            return []
        }
        return self.channels(in: run.binding.inventory.clusterName).filter {
            !self.escalation.wakingChannels.contains($0) && !run.remarks.toldChannels.contains($0)
        }
    }

    /// Returns the rows for the channels of a run's approval and for the people who granted it; they wake no one.
    private func rows(of message: OutboxMessage, toApproversOf run: RunIncident, besides told: [String]) -> [OutboxRow]
    {
        let home = run.binding.inventory.home
        let shared = run.remarks.approvalChannels.filter { !told.contains($0) }.map {
            OutboxRow(message, to: $0, origin: .run, cluster: home)
        }
        let personal = self.escalation.destinations(of: run.remarks.grantedBy).map { destination in
            var message = message
            message.id += "-to-\(destination.name)"
            let addresses = destination.address.map { [$0] } ?? []
            return OutboxRow(message, to: destination.channel, origin: .run, cluster: home, recipients: addresses)
        }
        return (shared + personal).filter { !self.escalation.wakingChannels.contains($0.channel) }
    }

    /// Returns the copies of a question's rows that wake its recipients if it stays unanswered.
    func reminders(of rows: [OutboxRow], after delay: Milliseconds, key: String? = nil) -> [OutboxRow] {
        rows.filter { self.escalation.wakingChannels.contains($0.channel) }.map { row in
            var message = row.message
            message.id += "-unanswered"
            (message.at, message.isQuiet, message.purpose) = (message.at + delay, nil, .question)
            return OutboxRow(
                message,
                to: row.channel,
                origin: row.origin == .run ? .daemon : row.origin,
                cluster: row.cluster,
                recipients: row.recipients,
                notBefore: message.at,
                escalation: key ?? row.escalation,
                level: row.level
            )
        }
    }

    /// Returns the message of an event, with a link to the run's page or to its approval page.
    func message(_ event: IncidentEvent, of run: RunIncident, at moment: Instant) -> OutboxMessage {
        let (notice, binding) = (IncidentNotice(event), run.binding)
        let isRoutine = notice.severity == .info && notice.purpose != .failure
        let headline = isRoutine ? run.subject : notice.title ?? binding.headline ?? binding.plan.title
        var message = OutboxMessage(
            id: "\(binding.run)-failed",
            incident: binding.incidentKey,
            runbook: binding.plan.runbook,
            title: headline.map { Self.title($0, in: binding.inventory.clusterName) } ?? binding.plan.title,
            severity: notice.severity,
            text: notice.message,
            at: moment
        )
        (message.run, message.cluster) = (binding.run.text, binding.inventory.clusterName)
        (message.requestedBy, message.source) = (binding.requestedBy.text, NoticeSource(of: binding).rawValue)
        (message.isQuiet, message.purpose) = (notice.isQuiet ? true : nil, notice.purpose)
        message.link = self.publicURL.map { "\($0)/runs/\(binding.run)" }
        // To start a retry is to answer the alert.
        message.worsening = notice.purpose == .failure && binding.retry != nil ? "failure of \(binding.run)" : nil
        guard case .asked(_, let gate) = event else {
            return message
        }
        // Step names need no escaping, but the marks of loops and repeats do.
        let step = gate.step.text.replacing("[", with: "%5B").replacing("]", with: "%5D").replacing("#", with: "%23")
        message.link = message.link.map { "\($0)/approval?step=\(step)" }
        (message.id, message.step, message.kind) = (run.key(ofGate: gate.step), gate.step.text, .approvalRequest)
        (message.digest, message.hasInputs) = (gate.digest, !gate.inputs.isEmpty)
        message.commands = gate.commands(in: binding.run)
        message.answers = gate.kind == .approval ? nil : gate.answers.map(\.rawValue)
        message.purpose = message.purpose ?? (self.escalation.mustWake(gate.channels) || run.isManual ? .question : nil)
        return message
    }
}

extension RunIncident {
    /// The key of the rows that are cancelled when the run continues.
    fileprivate var pauseKey: String { "\(self.binding.run) (pause)" }

    /// The runbook and the nodes of a triggered run, or `nil` if its parameters name no node.
    fileprivate var subject: String? {
        let nodes = self.binding.parameters.values.map { NodeName($0.text) }.filter {
            self.binding.inventory[$0] != nil
        }
        return self.isManual || nodes.isEmpty
            ? nil : "\(self.binding.plan.runbook) on \(nodes.sorted().abbreviatedList)"
    }

    /// Returns the id of a gate's request, and the key of the rows that are cancelled when the gate closes.
    fileprivate func key(ofGate step: StepKey) -> String {
        "\(self.binding.run)-\(step)-gate"
    }

    /// Adds a row for each channel; after a restart, a row that had failed or expired is tried again.
    @discardableResult
    fileprivate func add(
        _ message: OutboxMessage,
        to channels: [String],
        key: String? = nil,
        _ changes: inout OutboxChanges
    ) -> [OutboxRow] {
        let rows = channels.map {
            OutboxRow(message, to: $0, origin: .run, cluster: self.binding.inventory.home, escalation: key)
        }
        changes.retried += rows.map(\.id)
        changes.added += rows
        return rows
    }
}
