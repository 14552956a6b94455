// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RootCauses
import RunActions
package import RunCore
import RunPlan
import RunReports
package import RunVocabulary

/// A draft of the post-incident report about one run, built from its journal.
package struct IncidentReport {
    /// An approval, or the answer to another question.
    struct Approval {
        let step: StepKey
        var isApproval = true
        /// `nil` if the gate closed without a vote, or is still open.
        var vote: Vote?
        /// The time since the gate opened.
        var after: Milliseconds
    }

    struct Command {
        let action: Action
        let began: Instant
        var ending: (report: CommandReport, took: Milliseconds)?

        var host: String { self.action.target?.text ?? "this machine" }
        var result: String { self.ending.map { self.action.text(of: $0.report) } ?? "running" }
    }

    let binding: RunBinding
    let requestedAt: Instant
    let trigger: String?
    let diagnosis: Diagnosis?
    let report: RunReport
    let time: TimeBreakdown
    private(set) var approvals: [Approval] = []
    private(set) var commands: [Command] = []
    /// The facts that need an operator's attention.
    private(set) var followUps: [String] = []

    /// Creates the report; `trigger` is the reason that a trigger started the run, if one did.
    package init(_ journal: RunJournal, requestedAt: Instant, trigger: String?, diagnosis: Diagnosis?) {
        self.binding = journal.binding
        self.requestedAt = requestedAt
        self.trigger = trigger
        self.diagnosis = diagnosis
        self.report = RunReport(journal)
        self.time = TimeBreakdown(self.report.journal.entries, requestedAt: requestedAt)
        self.collectApprovals()
        self.collectCommands()
        self.collectFollowUps()
    }

    var state: RecordedState { self.report.journal.state }

    var outcome: RunOutcome? { self.state.outcome }
    var duration: Milliseconds { self.time.end.elapsed(since: self.requestedAt) }
    var timeToRecovery: Milliseconds? { self.outcome == .succeeded ? self.duration : nil }

    /// The reason for the outcome; a successful run may still hold that of an earlier branch.
    var reason: String { self.outcome == .succeeded ? "" : self.state.reason }

    /// The timeline without the details of each step.
    var timeline: [Timeline.Line] {
        self.report.timeline(width: 200).filter { $0.weight != .detail }
    }

    private mutating func collectApprovals() {
        var opened: [StepKey: Instant] = [:]
        var questions: Set<StepKey> = []
        for entry in self.report.journal.entries {
            let now = entry.event.moment
            if let (step, vote) = entry.countedVote {
                let after = now.elapsed(since: opened[step] ?? now)
                self.approvals.append(
                    Approval(step: step, isApproval: !questions.contains(step), vote: vote, after: after)
                )
            }
            for effect in entry.effects {
                if case .openGate(let gate) = effect {
                    opened[gate.step] = opened[gate.step] ?? now
                    questions.formUnion(gate.kind == .approval ? [] : [gate.step])
                } else if case .note(.left(let step, _, _)) = effect, let since = opened[step],
                    entry.countedVote?.step != step
                {
                    self.approvals.append(
                        Approval(
                            step: step,
                            isApproval: !questions.contains(step),
                            vote: nil,
                            after: now.elapsed(since: since)
                        )
                    )
                }
            }
        }
    }

    private mutating func collectCommands() {
        var positions: [EffectID: Int] = [:]
        for entry in self.report.journal.entries {
            if case .ended(let effect, let report, let at) = entry.event, let index = positions[effect] {
                let took = at.elapsed(since: self.commands[index].began)
                self.commands[index].ending = (report, took)
            }
            for case .act(let action) in entry.effects where positions[action.effect] == nil {
                positions[action.effect] = self.commands.count
                self.commands.append(Command(action: action, began: entry.event.moment))
            }
        }
    }

    private mutating func collectFollowUps() {
        for doubt in self.state.position.doubts {
            let place = doubt.target.map { " on \($0)" } ?? ""
            self.followUps.append("Settle \(doubt.step)\(place), which is in doubt: \(doubt.reason)")
        }
        for case .notified(_, let deliveries, _) in self.report.journal.entries.map(\.event) {
            for delivery in deliveries {
                let text = delivery.problem.map { "Check the channel \(delivery.channel): \($0)" }
                self.followUps += text.flatMap { self.followUps.contains($0) ? nil : [$0] } ?? []
            }
        }
        for node in self.diagnosis?.nodes ?? [] {
            self.followUps += node.causes.prefix(1).map { "On \(node.node): \($0.recommendation)" }
        }
    }
}

extension JournalEntry {
    var countedVote: (step: StepKey, vote: Vote)? {
        self.event.countedVote(causing: self.effects)
    }
}

extension RunEvent {
    /// Returns the event's vote, unless the run ignored it.
    func countedVote(causing effects: [RunEffect]) -> (step: StepKey, vote: Vote)? {
        guard case .voted(let step, let vote, _) = self else {
            return nil
        }
        return effects.contains { if case .note(.ignored) = $0 { true } else { false } } ? nil : (step, vote)
    }
}
