// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReports
import RunVocabulary

/// Describes a run to a remote caller, from its stored events and decisions.
struct RunView: Sendable {
    /// The maximum number of timeline lines in one answer.
    private static let lineLimit = 500
    /// The number of open rows that have their output, and the bytes of output that the other rows share.
    private static let openRowLimit = 20
    private static let closedRowsLimit = 32 << 10

    let binding: RunBinding
    private(set) var state = RecordedState()
    private var log = StepLog()
    private var commands: CommandLog

    private var decisions = GateDecisions()
    private var timeline: Timeline
    private var lines: [Timeline.Line] = []
    private var steps: [String: String] = [:]
    /// The key with which each step was last entered, and the latest iteration of each loop.
    private var keys: [String: StepKey] = [:]
    private var iterations: [String: String] = [:]

    private var causeEnded: String?

    init(of binding: RunBinding) {
        self.binding = binding
        self.timeline = Timeline(of: binding.run, width: StepOutline.width)
        self.timeline.shownOutput = .all
        self.commands = CommandLog(isAdHoc: binding.plan.isAdHoc)
    }

    /// Takes the next entry of the journal.
    mutating func add(_ entry: JournalEntry) {
        let (event, effects) = (entry.event, entry.effects)
        self.state.add(entry)
        self.lines += self.timeline.lines(for: entry)
        if entry.gap != nil {

            self.steps = self.steps.filter { $0.value != "running" }
        }
        self.decisions.record(event, causing: effects)
        self.log.record(event, causing: effects, isPaused: self.state.isPaused)
        self.commands.record(event, causing: effects, in: self.log)
        if case .triggerCleared(let what, _) = event {
            self.causeEnded = what
        }
        for effect in effects {

            switch effect {
            case .note(.entered(let step, _, let label)): self.enter(step, in: label?.iteration)
            case .note(.left(let step, let outcome, _)) where self.keys[step.stepName.text] == step:
                self.steps[step.stepName.text] = outcome.rawValue

            default: break
            }
        }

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

    /// Returns `nil` if the run is known only from its records, because the steps that they lack would seem not to have run.
    func chart(now: Instant, opening: Set<Int>, recent: [EffectID: RecentOutput.Streams]) -> RunChart? {
        guard self.state.gap == nil else {
            return nil
        }
        let tree = StepTree(of: self.log, in: self.binding.plan)
        var chart = self.log.chart(of: self.binding.plan, as: tree, now: now.milliseconds)
        // A command or a wait of its own explains the run better.
        let isBusy =
            chart?.rows.contains { $0.state == "running" && !$0.isGroup && ($0.reason == nil || !recent.isEmpty) }
            ?? false
        chart?.awaitedNodes = !isBusy ? self.state.position.awaitedNodes.map(\.text) : []
        for (step, nodes) in self.state.laterTargets.sorted(by: { $0.key.text < $1.key.text }) {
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
        let (doubts, pause) = (self.state.position.doubts, self.state.position.pause)
        var entry = entry
        // The journal is read after the listing, and may be ahead of it.
        entry.outcome = self.state.outcome?.rawValue ?? entry.outcome
        var detail = RunDetail(
            summary: entry,
            parameters: Dictionary(self.binding.shownParameters.map { ($0.name, $0.text) }) { $1 },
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
                // Without a chart, a page has no other place for output.
                line.pageText = self.state.gap == nil ? lines[$0].pageText : nil
                return line
            },
            timelineLength: lines.count,
            problem: self.state.gapText
        )
        (detail.commit, detail.filesDiffer) = (
            self.binding.revision?.commit, self.binding.revision?.filesDiffer
        )
        detail.reason = self.state.reason.isEmpty ? nil : self.state.reason
        detail.description = self.binding.plan.description
        detail.iterations = self.iterations.isEmpty ? nil : self.iterations
        detail.isAdHoc = self.binding.plan.isAdHoc ? true : nil
        detail.causeEnded = self.causeEnded
        detail.pause = pause.map {
            PauseDetail(
                since: $0.since.milliseconds,
                causes: $0.pauses.map(\.cause.rawValue),
                reason: $0.text,
                offersSkip: $0.offersSkip
            )
        }
        detail.pause?.isRoutine = pause?.isRoutine == true ? true : nil
        let ending = self.state.summary
        (detail.nodeResults, detail.leftBehind) = (ending?.nodeLines, ending?.leftovers.lines)
        detail.canUndo = self.state.position.mayRollBack && self.binding.plan.states.contains { $0.state.undo != nil }
        detail.decisions = self.decisions.latest.isEmpty ? nil : self.decisions.latest
        detail.retryOf = self.binding.retry?.run.text
        return detail
    }
}

extension RecordedState {
    /// The reason that the views of a converted run are incomplete, if they are.
    var gapText: String? {
        self.gap.map { "from record \($0.record) on, only the run's records are shown, because \($0.text)" }
    }
}
