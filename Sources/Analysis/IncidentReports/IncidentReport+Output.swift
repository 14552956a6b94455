// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RootCauses
import RunActions
import RunCore
import RunPlan
import RunReports
package import RunVocabulary

/// Writes the report as Markdown and as JSON.
extension IncidentReport {
    /// The maximum number of commands, and of timeline lines, in Markdown.
    private static let rowLimit = 400

    package var markdown: String {
        var page = Markdown()
        page.add("# Incident report: \(Markdown.plain(self.binding.plan.title))")
        self.addSummary(to: &page)
        page.add("## Impact")
        page.add("_To be completed: who was affected, and for how long._")
        self.addDetection(to: &page)
        self.addCause(to: &page)
        self.addTime(to: &page)
        self.addApprovals(to: &page)
        self.addCommands(to: &page)
        self.addTimeline(to: &page)
        page.add("## Follow-up")
        page.list(self.followUps.map { "[ ] \(Markdown.plain($0))" })
        page.add("_To be completed: how to prevent a recurrence._")
        return page.text
    }

    private func addSummary(to page: inout Markdown) {
        let outcome = (self.outcome?.rawValue ?? "unfinished") + (self.reason.isEmpty ? "" : ": \(self.reason)")
        let items = [
            ("Run", "\(self.binding.run) of \(self.binding.plan.runbook)"),
            ("Cluster", self.binding.inventory.clusterName),
            ("Parameters", self.binding.shownParameters.map { "\($0.name)=\($0.text)" }.joined(separator: ", ")),
            ("Outcome", outcome), ("Started", CalendarText.utc(self.requestedAt)),
            (self.outcome == nil ? "Last record" : "Ended", CalendarText.utc(self.time.end)),
            ("Time to recovery", self.timeToRecovery?.rounded ?? "none; only a run that succeeded has one"),
        ]
        page.list(items.filter { !$0.1.isEmpty }.map { "**\($0.0):** \(Markdown.plain($0.1))" })
    }

    private func addDetection(to page: inout Markdown) {
        page.add("## Detection")
        let time = CalendarText.utc(self.requestedAt)
        page.add(
            self.trigger.map { "A trigger started the run at \(time): \(Markdown.plain($0))" }
                ?? "The run was started manually by \(Markdown.plain(self.binding.requestedBy.text)) at \(time)."
        )
    }

    private func addCause(to page: inout Markdown) {
        page.add("## Likely cause")
        guard let diagnosis = self.diagnosis else {
            return page.add("No diagnosis was recorded with this run.")
        }
        page.add("Diagnosed automatically at \(CalendarText.utc(diagnosis.at)). Confirm it before you publish.")
        for node in diagnosis.nodes {
            page.add("Node **\(Markdown.plain(node.node))** was \(Markdown.plain(node.status)).")
            let causes = node.causes.map { "**\(Markdown.plain($0.title)).** \(Markdown.plain($0.evidence))" }
            page.list(
                (causes.isEmpty ? [NodeFindings.noCause] : causes) + node.unchecked.map { Markdown.plain($0.text) }
            )
        }
        for note in diagnosis.notes {
            page.add(Markdown.plain(note))
        }
    }

    private func addTime(to page: inout Markdown) {
        page.add("## Where the time went")
        let total = max(1, self.duration.count)
        let rows = self.time.parts.map { part in
            [part.activity.title, part.length.rounded, "\((part.length.count * 100 + total / 2) / total)%"]
        }
        page.table(["Activity", "Time", "Share"], rows + [["Total", self.duration.rounded, "100%"]])
    }

    private func addApprovals(to page: inout Markdown) {
        page.add("## Approvals")
        let (approvals, answers) = (self.approvals.filter(\.isApproval), self.approvals.filter { !$0.isApproval })
        if approvals.isEmpty {
            let isOpen = self.state.openGates.contains { $0.kind == .approval }
            page.add(isOpen ? "No vote yet." : "No approval was requested.")
        } else {
            page.table(["Step", "Approver", "Decision", "After", "Reason"], self.rows(of: approvals))
        }
        if !answers.isEmpty {
            page.add("## Manual steps and decisions")
            page.table(["Step", "Operator", "Answer", "After", "Reason"], self.rows(of: answers))
        }
    }

    private func rows(of approvals: [Approval]) -> [[String]] {
        approvals.map { approval -> [String] in
            let vote = approval.vote
            return [
                self.report.name(of: approval.step), vote?.person.text ?? "",
                vote?.decision.rawValue ?? "closed without a decision",
                approval.after.rounded, vote?.comment ?? "",
            ].map(Markdown.plain)
        }
    }

    private func addCommands(to page: inout Markdown) {
        page.add("## Commands by host")
        guard !self.commands.isEmpty else {
            return page.add("No command was sent.")
        }
        let byHost = Dictionary(grouping: self.commands, by: \.host).sorted { $0.key < $1.key }.flatMap(\.value)
        let rows = byHost.prefix(Self.rowLimit).map { command -> [String] in
            [
                command.host, CivilDateTime(unixMilliseconds: command.began.milliseconds).timeText,
                self.report.name(of: command.action.step), command.action.command.line(with: command.action.setting),
                command.result,
                command.ending?.took.rounded ?? "",
            ].map(Markdown.plain)
        }
        page.table(["Host", "Time (UTC)", "Step", "Command", "Result", "Took"], rows)
        if byHost.count > rows.count {
            page.add("\(byHost.count - rows.count) more commands are left out; `--json` lists all.")
        }
    }

    private func addTimeline(to page: inout Markdown) {
        page.add("## Timeline")
        var lines = self.timeline.map(\.textWithTimestamp)
        if lines.count > Self.rowLimit {
            let middle = (Self.rowLimit / 2)..<(lines.count - Self.rowLimit / 2)
            lines.replaceSubrange(middle, with: ["… \(middle.count) lines are left out; 'selfheal show' has all"])
        }
        page.preformatted(lines.isEmpty ? ["The run has not started."] : lines)
    }

    // MARK: JSON

    package var json: JSON {
        let parameters = self.binding.shownParameters.map { JSONMember($0.name, .string($0.text)) }
        let time = self.time.parts.map { JSONMember($0.activity.rawValue, .int($0.length.count)) }
        let timeline = self.timeline.map { line -> JSON in
            ["at": .int(line.at.milliseconds), "text": .string(line.text)]
        }
        let diagnosis: JSON? = self.diagnosis.flatMap { try? JSONEncoding.encode($0) }
        return [
            "run": .string(self.binding.run.text), "runbook": .string(self.binding.plan.runbook),
            "title": .string(self.binding.plan.title), "cluster": .string(self.binding.inventory.clusterName),
            "parameters": .object(parameters), "requested_by": .string(self.binding.requestedBy.text),
            "requested_at": .int(self.requestedAt.milliseconds), "trigger": .optional(self.trigger),
            "outcome": .optional(self.outcome?.rawValue), "reason": .string(self.reason),
            "duration_ms": .int(self.duration.count), "time_to_recovery_ms": .optional(self.timeToRecovery),
            "time_ms": .object(time), "diagnosis": diagnosis ?? JSON.null,
            "approvals": .array(self.approvals.filter(\.isApproval).map(\.json)),
            "answers": .array(self.approvals.filter { !$0.isApproval }.map(\.json)),
            "commands": .array(self.commands.map(\.json)),
            "timeline": .array(timeline), "follow_ups": .strings(self.followUps),
        ]
    }
}

extension IncidentReport.Approval {
    fileprivate var json: JSON {
        [
            "step": .string(self.step.text), "person": .optional(self.vote?.person.text),
            "decision": .optional(self.vote?.decision.rawValue), "after_ms": .int(self.after.count),
            "comment": .optional(self.vote?.comment),
        ]
    }
}

extension IncidentReport.Command {
    fileprivate var json: JSON {
        [
            "target": .optional(self.action.target?.text), "step": .string(self.action.step.text),
            "at": .int(self.began.milliseconds),
            "command": .string(self.action.command.line(with: self.action.setting)), "result": .string(self.result),
            "took_ms": .optional(self.ending?.took),
        ]
    }
}
