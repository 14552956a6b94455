// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
package import Outbox
package import ProblemTracking
import RunActions
package import RunCore
package import RunPlan
import RunVocabulary

/// Derives the outbox's changes from the effects of one run.
///
/// The ids of the rows depend only on the run, so an effect that is repeated after a restart adds no second row.
package struct RunMessages: Sendable {
    let binding: RunBinding
    package var routes: NoticeRoutes
    private(set) var remarks = RunRemarks()

    package init(of binding: RunBinding, routes: NoticeRoutes) {
        self.binding = binding
        self.routes = routes
    }

    private var incident: String { self.binding.incident ?? self.binding.run.text }

    /// Returns the escalation key of a gate's approval request, which is cancelled when the gate closes.
    static func key(ofGate step: StepKey, in run: RunID) -> String {
        "\(run)-\(step)-gate"
    }

    /// Adds the changes that one event and its effects cause, with the daemon's notice of a failure if there is one.
    ///
    /// `isFollowed` means that the operator who started the run sees its progress.
    package mutating func add(
        _ event: RunEvent,
        causing effects: [RunEffect],
        failure: MonitorNotice? = nil,
        isFollowed: Bool = false,
        to changes: inout OutboxChanges
    ) {
        self.remarks.wasSeen = isFollowed && self.binding.incident == nil
        let (run, moment) = (self.binding.run, event.moment)
        if case .resumed = event {
            // The earlier effects are not repeated, so a cancellation must not resolve the pages.
            self.remarks.hasActed = true
            self.remarks.hasAsked = self.binding.plan.states.contains { $0.state.action.verb == "approve" }
        }
        if var failure {
            (failure.incident, failure.run) = (self.incident, run)
            (failure.title, failure.cluster) = (self.failureHeadline, self.binding.inventory.clusterName)
            failure.source = NoticeSource(of: self.binding)
            for var row in self.routes.rows(of: failure, at: moment, cluster: self.binding.inventory.home) {
                row.message.worsening = self.worsening
                changes.added.append(row)
            }
        }
        for effect in effects {
            self.remarks.add(effect)
            defer { self.escalate(effect, at: moment, &changes) }
            switch effect {
            case .notify(let notice) where notice.reportsEnding && notice.severity == .critical:
                self.add(self.failure(notice, at: moment), to: notice.channels, &changes)
            case .notify(let notice): self.add(self.message(notice, at: moment), to: notice.channels, &changes)
            case .openGate(let gate):
                let key = Self.key(ofGate: gate.step, in: run)
                self.add(self.request(for: gate, at: moment), to: gate.channels, key: key, &changes)
            case .closeGate(let step):
                let key = Self.key(ofGate: step, in: run)
                changes.cancel(key, at: moment)
                let isApproval = self.binding.plan.states.contains {
                    $0.state.step == step.stepName && $0.state.action.verb == "approve"
                }
                let text = "\(isApproval ? "Approval" : "Question") closed: \(Self.ending(of: step, in: effects))"
                self.followUp(
                    .approvalClosed,
                    id: "\(key)-closed",
                    step: step,
                    text,
                    answers: isApproval ? nil : [],
                    at: moment,
                    &changes
                )
            case .finish(let outcome, let reason):
                // The pages of a triggered run are resolved when its problem closes.
                let isOver = self.binding.incident == nil && !self.remarks.needsOperator(outcome)
                let kind: OutboxMessage.Kind = isOver ? .runHealed : .runEnded
                let text =
                    "Run \(run) ended as \(outcome.rawValue)\(reason.isEmpty ? "" : ": \(reason)")"
                    + effects.summaryText(of: run, outcome)
                self.followUp(kind, id: "\(run)-ended", step: nil, text, at: moment, &changes)
            case .note(.cleanupStopped(let step, let reason, let own)):
                // The report of the run's ending has the same reason.
                let reported = self.binding.plan.reportTo ?? []
                let channels = (own + self.clusterChannels.filter { !own.contains($0) }).filter {
                    !reported.contains($0)
                }
                let text = "Run \(run) needs an operator: \(reason). For details: selfheal show \(run)"
                let id = NoticeID("\(run)-\(step)-cleanup")
                let notice = Notice(id: id, step: step, channels: channels, severity: .critical, message: text)
                self.add(self.failure(notice, at: moment), to: channels, &changes)
            case .note(.paused(let report)): self.remind(of: report, at: moment, &changes)
            case .observe, .probe, .act, .inquire, .stop, .note: break
            }
        }
    }

    /// Reminds people of a pause, and notifies them at once of one that no operator has caused.
    private func remind(of report: PauseReport, at moment: Instant, _ changes: inout OutboxChanges) {
        let run = self.binding.run
        let state: String
        switch report.occasion {
        case .began where report.pauses.last?.cause.isRoutine == true && report.stopped.isEmpty: return
        case .began where ![.request, .restore, .step, .obsolete].contains(report.pauses.last?.cause):
            state = "is paused"
        case .reminder: state = "has been paused for \(moment.elapsed(since: report.since).rounded)"
        case .began, .repeated: return
        }
        let notice = Notice(
            id: NoticeID("\(run)-paused-\(moment.milliseconds)"),
            step: nil,
            channels: self.clusterChannels.isEmpty ? self.binding.plan.failureChannels : self.clusterChannels,
            severity: report.stopped.isEmpty && !ProblemPhrase.dataRisk.occurs(in: report.text) ? .warning : .critical,
            message: "Run \(run) of '\(self.binding.plan.runbook)' \(state): \(report.text). \(report.remedy(for: run))"
        )
        self.add(self.message(notice, at: moment), to: notice.channels, &changes)
    }

    /// Returns the message of a notice of this run, with a link to the run's page.
    func message(_ notice: Notice, at moment: Instant) -> OutboxMessage {
        var message = OutboxMessage(
            id: notice.id.text,
            incident: self.incident,
            runbook: self.binding.plan.runbook,
            title: notice.severity == .info
                ? self.binding.plan.title : self.title(self.binding.headline ?? self.binding.plan.title),
            severity: notice.severity,
            text: notice.message,
            at: moment
        )
        message.run = self.binding.run.text
        message.step = notice.step?.text
        message.cluster = self.binding.inventory.clusterName
        message.requestedBy = self.binding.requestedBy.text
        message.link = self.routes.publicURL.map { "\($0)/runs/\(self.binding.run)" }
        message.source = NoticeSource(of: self.binding).rawValue
        message.isQuiet = notice.reportsEnding && self.remarks.concernsOnlyItsStarter ? true : nil
        return message
    }

    /// Returns the message of a notice that the run has not succeeded.
    func failure(_ notice: Notice, at moment: Instant) -> OutboxMessage {
        var message = self.message(notice, at: moment)
        (message.title, message.worsening) = (self.title(self.failureHeadline), self.worsening)
        return message
    }

    /// A person who has answered a question believes that the problem is handled, and must be paged anew.
    private var worsening: String? { self.remarks.hasAsked ? "failure of \(self.binding.run)" : nil }

    private var failureHeadline: String {
        (self.binding.headline.map { "\($0); " } ?? "") + "\(self.binding.plan.runbook) needs an operator"
    }

    private func title(_ headline: String) -> String {
        NoticeRoutes.title(headline, in: self.binding.inventory.clusterName)
    }

    /// Returns the approval request of a gate, with a link to the approval page.
    func request(for gate: Gate, at moment: Instant) -> OutboxMessage {
        var message = self.message(Notice(asking: gate, of: self.binding.run), at: moment)
        // Step names need no escaping, but the marks of loops and repeats do.
        let step = gate.step.text.replacing("[", with: "%5B").replacing("]", with: "%5D").replacing("#", with: "%23")
        message.link = message.link.map { "\($0)/approval?step=\(step)" }
        message.commands = gate.commands(in: self.binding.run)
        message.answers = gate.kind == .approval ? nil : gate.answers.map(\.rawValue)
        message.kind = .approvalRequest
        message.digest = gate.digest
        message.hasInputs = !gate.inputs.isEmpty
        return message
    }

    /// Adds a row for each channel; after a restart, a row that had failed or expired is tried again.
    private func add(
        _ message: OutboxMessage,
        to channels: [String],
        key: String? = nil,
        _ changes: inout OutboxChanges
    ) {
        let home = self.binding.inventory.home
        let rows = channels.map { OutboxRow(message, to: $0, origin: .run, cluster: home, escalation: key) }
        changes.retried += rows.map(\.id)
        changes.added += rows
    }

    private func followUp(
        _ kind: OutboxMessage.Kind,
        id: String,
        step: StepKey?,
        _ text: String,
        answers: [String]? = nil,
        at moment: Instant,
        _ changes: inout OutboxChanges
    ) {
        guard self.routes.hasFollowUps else {
            return
        }
        let notice = Notice(id: NoticeID(id), step: step, channels: [], severity: .info, message: text)
        var message = self.message(notice, at: moment)
        message.kind = kind
        message.answers = answers
        changes.add(followUp: message, cluster: self.binding.inventory.home)
    }

    /// Returns how a gate ended, such as `granted by ada`.
    private static func ending(of gate: StepKey, in effects: [RunEffect]) -> String {
        for case .note(.left(gate, let outcome, let reason)) in effects {
            return reason ?? outcome.rawValue
        }
        return "the request was withdrawn"
    }

    private var clusterChannels: [String] {
        self.routes.channels(in: self.binding.inventory.clusterName)
    }
}
