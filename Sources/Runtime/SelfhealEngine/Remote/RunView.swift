// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration

/// Describes a replayed run to a remote caller.
struct RunView {
    /// The maximum number of timeline lines and of commands in one answer.
    private static let lineLimit = 500
    private static let commandLimit = 1_000
    /// The number of characters at the end of each output stream that are shown.
    private static let outputLimit = 2_000

    private let report: RunReport

    init(_ report: RunReport) {
        self.report = report
    }

    private var machine: RunMachine { self.report.machine }

    func detail(of entry: RunEntry, from line: Int?) -> RunDetail {
        let lines = self.report.timeline(width: StepOutline.width)
        let first = min(max(line ?? lines.count - Self.lineLimit, 0), lines.count)
        let (commands, omitted) = self.commands
        let doubts = self.machine.outcome == nil ? self.machine.doubts : self.machine.leftInDoubt
        var entry = entry
        // The journal is read after the listing, and may be ahead of it.
        entry.outcome = self.machine.outcome?.rawValue ?? entry.outcome
        var detail = RunDetail(
            summary: entry,
            parameters: Dictionary(self.machine.binding.shownParameters.map { ($0.name, $0.text) }) { $1 },
            steps: [:],
            gates: [],
            doubts: doubts.map { DoubtDetail(step: $0.step.text, target: $0.target?.text, reason: $0.reason) },
            commands: commands,
            omittedCommands: omitted,
            timeline: lines.indices.dropFirst(first).prefix(Self.lineLimit).map {
                TimelineLine(
                    number: $0,
                    at: lines[$0].at.milliseconds,
                    weight: lines[$0].weight.rawValue,
                    text: lines[$0].text
                )
            },
            timelineLength: lines.count,
            problem: self.report.problem
        )
        for effect in self.report.chapters.lazy.flatMap(\.effects) {
            switch effect {
            case .note(.entered(let step, _, _)): detail.steps[step.stepName.text] = "running"
            case .note(.left(let step, let outcome, _)): detail.steps[step.stepName.text] = outcome.rawValue
            case .finish(_, let reason): detail.reason = reason.isEmpty ? nil : reason
            default: break
            }
        }
        return detail
    }

    private var commands: (shown: [CommandDetail], omitted: Int) {
        var actions: [EffectID: Action] = [:]
        var begun: [EffectID] = []
        var reports: [EffectID: CommandReport] = [:]
        for chapter in self.report.chapters {
            switch chapter.event {
            case .began(let id, _): begun.append(id)
            case .ended(let id, let report, _): reports[id] = report
            default: break
            }
            for case .act(let action) in chapter.effects {
                actions[action.effect] = action
            }
        }
        let shown = begun.suffix(Self.commandLimit).compactMap { id in actions[id].map { Self.command($0, reports[id]) }
        }
        return (shown, begun.count - shown.count)
    }

    private static func command(_ action: Action, _ report: CommandReport?) -> CommandDetail {
        let state =
            switch report?.ending {
            case nil: "running"
            case .exited(let status): action.isDone(with: status) ? "succeeded" : "failed"
            case .signalled, .timedOut, .stopped: "failed"
            case .notSent: "not_sent"
            case .inDoubt: "in_doubt"
            }
        return CommandDetail(
            step: action.step.text,
            target: action.target?.text,
            command: action.command.line(with: action.setting),
            state: state,
            result: report.map(action.text),
            stdout: String(report?.standardOutput.suffix(self.outputLimit) ?? ""),
            stderr: String(report?.standardError.suffix(self.outputLimit) ?? "")
        )
    }

    // MARK: Gates

    func gates(for principal: Principal, in configuration: SelfhealConfiguration) -> [GateDetail] {
        guard !self.machine.openGates.isEmpty else {
            return []
        }
        let preview = PlanPreview(of: self.machine.binding)
        return self.machine.openGates.map { open in
            var open = open
            open.void(configuration.ineligibleApprovers(of: open))
            let (gate, agreed) = (open.gate, open.agreed.texts)
            return GateDetail(
                step: gate.step.text,
                title: gate.title,
                message: gate.message,
                digest: gate.digest,
                approvers: gate.from.map(\.text),
                needed: gate.needed,
                approvedBy: open.grantedBy.map(\.text),
                deadline: gate.deadline.milliseconds,
                inputs: gate.inputs.map { ValueField($0, agreed: agreed[$0.name]) },
                steps: self.steps(after: gate, in: preview),
                worstMilliseconds: preview.worstMilliseconds,
                obstacle: self.obstacle(for: principal, at: open)
            )
        }
    }

    /// Returns the steps that the approval covers, with those inside called runbooks and their undo steps.
    private func steps(after gate: Gate, in preview: PlanPreview) -> [StepOutline] {
        let plan = self.machine.binding.plan
        let affected = gate.affectedStates
        // The depth of the listed step whose nested steps are being passed.
        var outer: Int?
        return preview.steps.filter { step in
            if let depth = outer, step.depth > depth {
                return step.state.action.acting?.effect.isMutating ?? false
            }
            let isAffected = affected.contains { $0.region == step.region && plan[$0].step == step.state.step }
            outer = isAffected ? step.depth : nil
            return isAffected
        }.map { StepOutline($0, in: plan) }
    }

    private func obstacle(for principal: Principal, at open: ApprovalGate) -> String? {
        do throws(ControlFailure) {
            try principal.requireListed()
            try principal.require(.approve, on: self.machine.binding.plan.runbook)
        } catch {
            return error.text
        }
        let vote = Vote(
            person: principal.name,
            roles: principal.roles,
            decision: .granted,
            digest: open.gate.digest,
            comment: ""
        )
        return open.refusal(of: vote).map { "\(principal.name) cannot approve: \($0.rawValue)" }
    }
}
