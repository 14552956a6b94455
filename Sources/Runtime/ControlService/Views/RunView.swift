// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Describes a replayed run to a remote caller.
struct RunView: Sendable {
    /// The maximum number of timeline lines in one answer.
    private static let lineLimit = 500
    /// The number of open rows that have their output, and the bytes of output that the other rows share.
    private static let openRowLimit = 20
    private static let closedRowsLimit = 32 << 10

    private(set) var machine: RunMachine
    /// The number of journal records that have been applied.
    private(set) var eventCount = 0
    /// The point at which the journal contradicts the plan, if it does.
    private(set) var problem: String?
    private var log = StepLog()
    private var commands: CommandLog
    private var gatePreviews = GatePreviews()
    private var decisions = GateDecisions()
    private var timeline: Timeline
    private var lines: [Timeline.Line] = []
    private var steps: [String: String] = [:]
    /// The key with which each step was last entered, and the latest iteration of each loop.
    private var keys: [String: StepKey] = [:]
    private var iterations: [String: String] = [:]
    private var reason: String?
    private var causeEnded: String?

    init(of binding: RunBinding, events: [RunEvent]) {
        self.machine = RunMachine(binding: binding)
        self.timeline = Timeline(of: binding.run, width: StepOutline.width)
        self.timeline.shownOutput = .all
        self.commands = CommandLog(isAdHoc: binding.plan.isAdHoc)
        let mismatch = VoteMismatch.first(in: events, of: binding)
        self.append(events.prefix(mismatch.map { $0.record - 1 } ?? events.count))
        self.problem = self.problem ?? mismatch.map { "record \($0.record): \($0.message)" }
    }

    /// Applies the next events of the journal, without checking its votes.
    mutating func append(_ events: ArraySlice<RunEvent>) {
        for event in events where self.problem == nil {
            do {
                self.note(event, causing: try self.machine.handle(event))
                self.eventCount += 1
            } catch {
                self.problem = "record \(self.eventCount + 1): \(error.message)"
            }
        }
        self.gatePreviews.update()
    }

    private mutating func note(_ event: RunEvent, causing effects: [RunEffect]) {
        self.lines += self.timeline.lines(for: event)
        self.decisions.record(event, causing: effects)
        self.log.record(event, causing: effects, isPaused: self.machine.pause != nil)
        self.commands.record(event, causing: effects, in: self.log)
        if case .triggerCleared(let what, _) = event {
            self.causeEnded = what
        }
        for effect in effects {
            self.lines += self.timeline.lines(for: effect, at: event.moment)
            switch effect {
            case .note(.entered(let step, _, let label)): self.enter(step, in: label?.iteration)
            case .note(.left(let step, let outcome, _)) where self.keys[step.stepName.text] == step:
                self.steps[step.stepName.text] = outcome.rawValue
            case .finish(_, let reason): self.reason = reason.isEmpty ? nil : reason
            default: break
            }
        }
        self.gatePreviews.note(event, causing: effects, in: self.machine, self.timeline.narration)
    }

    /// Marks a step as running, and forgets the steps of the previous iteration of its loop.
    private mutating func enter(_ step: StepKey, in iteration: String?) {
        if let iteration, let current = step.enclosing.last(where: { $0.parts.last?.index != nil }) {
            let loop = current.withoutTurn
            for (name, key) in self.keys where key != loop && key.isPart(of: loop) && !key.isPart(of: current) {
                (self.steps[name], self.keys[name]) = (nil, nil)
            }
            self.iterations[current.stepName.text] = iteration
        }
        (self.steps[step.stepName.text], self.keys[step.stepName.text]) = ("running", step)
    }

    func chart(now: Instant, opening: Set<Int>, recent: [EffectID: RecentOutput.Streams]) -> RunChart? {
        let tree = StepTree(of: self.log, in: self.machine.binding.plan)
        var chart = self.log.chart(of: self.machine.binding.plan, as: tree, now: now.milliseconds)
        // A command or a wait of its own explains the run better.
        let isBusy =
            chart?.rows.contains { $0.state == "running" && !$0.isGroup && ($0.reason == nil || !recent.isEmpty) }
            ?? false
        chart?.awaitedNodes = self.machine.outcome == nil && !isBusy ? self.machine.awaitedNodes.map(\.text) : []
        for (step, nodes) in self.machine.laterTargets.sorted(by: { $0.key.text < $1.key.text }) {
            if let visit = self.log.position(of: step),
                let index = chart?.rows.firstIndex(where: { $0.id == tree.homes[visit] })
            {
                chart?.rows[index].laterNodes += nodes.map(\.text)
            }
        }
        let commands = self.commands.commandsByRow(tree.homes)
        var (openings, room) = (Self.openRowLimit, Self.closedRowsLimit)
        // The rows that the reader has opened come first, and then the latest.
        let rows = chart?.rows ?? []
        let latest = rows.indices.reversed()
        for index in latest.filter({ opening.contains(rows[$0].id) })
            + latest.filter({ !opening.contains(rows[$0].id) })
        {
            var row = rows[index]
            guard let own = commands[row.id], let first = own.first else {
                continue
            }
            (row.path, row.commandCount) = (self.commands.path(ofCommand: first), own.count)
            let (isOpen, size) = (openings > 0 && (row.isOpen || opening.contains(row.id)), self.commands.size(of: own))
            if isOpen || size <= room / 4 {
                (openings, room) = isOpen ? (openings - 1, room) : (openings, room - size)
                row.outputs = self.commands.outputs(of: own, recent: recent)
            }
            chart?.rows[index] = row
        }
        return chart
    }

    func detail(of entry: RunEntry, from line: Int?) -> RunDetail {
        let lines = self.lines
        let first = min(max(line ?? lines.count - Self.lineLimit, 0), lines.count)
        let commands = self.commands.listed.map { step, command in
            var command = command
            command.title = self.timeline.narration.caption(of: step)
            return command
        }
        let doubts = self.machine.outcome == nil ? self.machine.doubts : self.machine.leftInDoubt
        var entry = entry
        // The journal is read after the listing, and may be ahead of it.
        entry.outcome = self.machine.outcome?.rawValue ?? entry.outcome
        var detail = RunDetail(
            summary: entry,
            parameters: Dictionary(self.machine.binding.shownParameters.map { ($0.name, $0.text) }) { $1 },
            steps: self.steps,
            gates: [],
            doubts: doubts.map { DoubtDetail(step: $0.step.text, target: $0.target?.text, reason: $0.reason) },
            commands: commands,
            omittedCommands: self.commands.count - commands.count,
            timeline: lines.indices.dropFirst(first).prefix(Self.lineLimit).map {
                var line = TimelineLine(
                    number: $0,
                    at: lines[$0].at.milliseconds,
                    weight: lines[$0].weight.rawValue,
                    text: lines[$0].text,
                    source: lines[$0].source
                )
                line.pageText = lines[$0].pageText
                return line
            },
            timelineLength: lines.count,
            problem: self.problem
        )
        (detail.commit, detail.filesDiffer) = (
            self.machine.binding.revision?.commit, self.machine.binding.revision?.filesDiffer
        )
        detail.reason = self.reason
        detail.description = self.machine.binding.plan.description
        detail.iterations = self.iterations.isEmpty ? nil : self.iterations
        detail.isAdHoc = self.machine.binding.plan.isAdHoc ? true : nil
        detail.causeEnded = self.causeEnded
        detail.pause = self.machine.pause.map {
            PauseDetail(
                since: $0.since.milliseconds,
                causes: $0.pauses.map(\.cause.rawValue),
                reason: $0.text,
                offersSkip: $0.offersSkip
            )
        }
        detail.pause?.isRoutine = self.machine.pause?.isRoutine == true ? true : nil
        let ending = self.machine.summary
        (detail.nodeResults, detail.leftBehind) = (ending?.nodeLines, ending?.leftovers.lines)
        detail.canUndo = self.machine.undoResponse == .rollBack
        detail.decisions = self.decisions.latest.isEmpty ? nil : self.decisions.latest
        detail.retryOf = self.machine.binding.retry?.run.text
        return detail
    }

    // MARK: Gates

    func gates(
        for principal: Principal,
        in configuration: SelfhealConfiguration,
        withdrawn: WithdrawnApprovals
    ) -> [GateDetail] {
        guard !self.machine.openGates.isEmpty else {
            return []
        }
        let preview = PlanPreview(of: self.machine.binding)
        let clusters = configuration.clusterNames(of: self.machine.binding)
        return self.machine.openGates.map { open in
            var open = open
            open.void(configuration.ineligibleApprovers(of: open, in: self.machine.binding, withdrawn: withdrawn))
            let (gate, agreed) = (open.gate, open.agreed.texts)
            let steps = self.steps(after: gate, in: self.machine.preview(at: gate))
            let (plan, asking) = (self.machine.binding.plan, self.machine.question(of: gate))
            let changes = steps.map { PlannedChange($0, after: gate, at: asking?.state, in: plan) }
            var detail = GateDetail(
                step: gate.step.text,
                title: gate.title,
                message: gate.message,
                digest: gate.digest,
                approvers: gate.from.map(\.text),
                needed: gate.needed,
                approvedBy: open.grantedBy.map(\.text),
                deadline: gate.deadline.milliseconds,
                inputs: gate.inputs.map { ValueField($0, agreed: agreed[$0.name]) },
                steps: zip(steps, changes).map { StepOutline($0, making: $1, in: plan) },
                request: RequestDetail(RequestSummary(of: self.machine.binding)),
                laterSteps: self.laterSteps(after: gate, besides: steps),
                worstMilliseconds: preview.worstMilliseconds,
                obstacle: self.obstacle(for: principal, at: open, in: clusters)
            )
            let isStart = plan.hasEntryGate && asking?.state == StateID(region: Plan.main, index: 0)
            // The daemon writes the question of a start, with texts from hosts and alerts in it.
            let template =
                isStart || gate.kind == .failure ? nil : asking.flatMap { plan[$0.state].action.gate?.message }
            detail.question = MessagePart.parts(of: asking?.text ?? gate.message, from: template)
            (detail.changes, detail.isStart) = (changes.compactMap { $0 }, isStart)
            (detail.forecast, detail.preview) = (gate.forecast, self.gatePreviews.previews[gate.step])
            detail.kind = gate.kind.rawValue
            detail.answers = gate.kind == .approval ? nil : gate.answers.map(\.rawValue)
            return detail
        }
    }

    /// Returns the steps that the approval covers, with those inside called runbooks and their undo steps.
    private func steps(after gate: Gate, in preview: PlanPreview) -> [PlanPreview.Step] {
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
        }
    }

    private func laterSteps(after gate: Gate, besides listed: [PlanPreview.Step]) -> [String] {
        let plan = self.machine.binding.plan
        var seen: Set<String> = []
        return plan.changes(after: gate.step.stepName)
            .filter { id in !listed.contains { $0.region == id.region && $0.state.step == plan[id].step } }
            .map { id in
                let role = plan[id.region].role
                return role == .undo || role == .cleanup
                    ? "the \(role.rawValue) of \((plan.owner(of: id.region) ?? plan[id]).words)"
                    : plan[id].words
            }
            .filter { seen.insert($0).inserted }
    }

    private func obstacle(for principal: Principal, at open: ApprovalGate, in clusters: [String]) -> String? {
        let isApproval = open.gate.kind == .approval
        do throws(ControlFailure) {
            try principal.requireListed()
            if isApproval {
                try principal.require(.approve, on: self.machine.binding.plan.runbook, inEach: clusters)
            } else {
                try principal.requirePermission(toAnswer: self.machine.binding, inEach: clusters)
            }
        } catch {
            return error.text
        }
        let vote = Vote(
            person: principal.name,
            roles: principal.roles,
            decision: open.gate.answers[0],
            digest: open.gate.digest,
            comment: ""
        )
        return open.refusal(of: vote).map {
            "\(principal.name) cannot \(isApproval ? "approve" : "answer"): \($0.rawValue)"
        }
    }
}
