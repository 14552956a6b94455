// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReports
import RunVocabulary

/// Records a run's commands, with less of their output the older they are.
struct CommandLog: Sendable {
    private struct Entry: Sendable {
        /// `nil` for the latest reading of a check.
        let effect: EffectID?
        let step: StepKey
        let visit: Int?
        let writesFile: Bool
        var output: RunChart.Output

        var isNotable: Bool {
            self.effect != nil && (self.output.command.state != "succeeded" || self.output.isUnverified)
        }
    }

    /// The number of commands in an answer of the API; older ones keep only their result.
    private static let listedCount = 1_000
    /// The numbers of the newest commands and of the first failed ones that keep `streamLimit` bytes of each stream.
    private static let detailedCount = 100
    private static let streamLimit = 32 << 10
    /// The number of commands in one row, and the bytes that their streams share.
    private static let rowCount = 12
    private static let rowLimit = 96 << 10

    /// The number of characters at the end of each stream in an answer of the API.
    private let listedLimit: Int
    private var entries: [Entry] = []
    /// The actions that have not ended, and the positions of those that have begun.
    private var actions: [EffectID: Action] = [:]
    private var positions: [EffectID: Int] = [:]
    private var detailedFailures: Set<Int> = []
    private var checks = ShellChecks()
    private var checkPositions: [ShellChecks.Reading.Subject: Int] = [:]

    /// The output of an ad-hoc command is its purpose, so the API lists more of it.
    init(isAdHoc: Bool) {
        self.listedLimit = isAdHoc ? 16_000 : 2_000
    }

    /// The number of commands, without the checks.
    var count: Int {
        self.entries.count - self.checkPositions.count
    }

    /// The newest commands, each with its step.
    var listed: [(step: StepKey, command: CommandDetail)] {
        self.entries.suffix(Self.listedCount).filter { $0.effect != nil }.map { entry in
            var command = entry.output.command
            command.stdout = String(command.stdout.suffix(self.listedLimit))
            command.stderr = String(command.stderr.suffix(self.listedLimit))
            return (entry.step, command)
        }
    }

    // MARK: Recording

    mutating func record(_ event: RunEvent, causing effects: [RunEffect], in steps: StepLog) {
        if case .began(let effect, _) = event, let action = self.actions[effect] {
            self.begin(action, in: steps)
        } else if case .ended(let effect, let report, _) = event, let action = self.actions.removeValue(forKey: effect),
            let index = self.positions.removeValue(forKey: effect)
        {
            self.end(action, at: index, with: report)
        }
        for case .act(let action) in effects {
            self.actions[action.effect] = action
        }
        for case .note(.targetEnded(let step, let target, let outcome, _)) in effects
        where outcome == .failed || outcome == .timedOut {
            let index = self.entries.indices.suffix(Self.listedCount).last {
                let entry = self.entries[$0]
                return entry.effect != nil && entry.step == step && entry.output.command.target == target?.text
            }
            if let index, self.entries[index].output.command.state == "succeeded" {
                self.entries[index].output.isUnverified = true
            }
        }
        for reading in self.checks.readings(in: event, causing: effects) {
            self.record(reading, in: steps)
        }
    }

    private mutating func record(_ reading: ShellChecks.Reading, in steps: StepLog) {
        let (subject, report) = (reading.subject, reading.report)
        let (index, visit) = (self.checkPositions[subject] ?? self.entries.count, steps.position(of: subject.step))
        let command = CommandDetail(
            step: subject.step.text,
            target: subject.target?.text,
            command: reading.command,
            state: "last_check",
            result: reading.result,
            stdout: report.standardOutput,
            stderr: report.standardError
        )
        var output = RunChart.Output(number: index, command: command)
        (output.cutRemark, output.iteration) = (report.cutRemark, visit.flatMap { steps.visits[$0].label.iteration })
        let entry = Entry(effect: nil, step: subject.step, visit: visit, writesFile: false, output: output)
        if self.checkPositions.updateValue(index, forKey: subject) == nil {
            self.append(entry)
        } else {
            self.entries[index] = entry
        }
        self.shorten(index)
    }

    private mutating func append(_ entry: Entry) {
        let index = self.entries.count
        self.entries.append(entry)
        for old in [index - Self.detailedCount, index - Self.listedCount] where old >= 0 {
            self.shorten(old)
        }
    }

    private mutating func begin(_ action: Action, in steps: StepLog) {
        var setting = action.setting
        if let input = setting.input?.value, input.utf8.count > CommandReport.outputLimit {
            setting.input?.value = "\(input.prefix(2_000))…"
        }
        let (line, target) = (action.command.line(with: setting), action.target?.text)
        let command = CommandDetail(
            step: action.step.text,
            target: target,
            command: line,
            state: "running",
            stdout: "",
            stderr: ""
        )
        let (index, visit) = (self.entries.count, steps.position(of: action.step))
        var output = RunChart.Output(number: index, command: command)
        (output.attempt, output.iteration) = (action.attempt, visit.flatMap { steps.visits[$0].label.iteration })
        self.positions[action.effect] = index
        self.append(
            Entry(
                effect: action.effect,
                step: action.step,
                visit: visit,
                writesFile: setting.file != nil,
                output: output
            )
        )
    }

    private mutating func end(_ action: Action, at index: Int, with report: CommandReport) {
        var output = self.entries[index].output
        output.command.state =
            switch report.ending {
            case .exited(let status): action.isDone(with: status) ? "succeeded" : "failed"
            case .signalled, .timedOut, .stopped: "failed"
            case .notSent: "not_sent"
            case .inDoubt: "in_doubt"
            }
        (output.command.result, output.cutRemark) = (action.text(of: report), report.cutRemark)
        (output.command.stdout, output.command.stderr) = (report.standardOutput, report.standardError)
        self.entries[index].output = output
        if self.entries[index].isNotable, self.detailedFailures.count < Self.detailedCount {
            self.detailedFailures.insert(index)
        }
        self.shorten(index)
    }

    /// Drops what a command of this age no longer keeps.
    private mutating func shorten(_ index: Int) {
        let age = self.detailedFailures.contains(index) ? 0 : self.entries.count - 1 - index
        guard self.entries[index].output.command.state != "running" else {
            return
        }
        if age >= Self.listedCount {
            self.entries[index].output.command.command = ""
        }
        // A character has at most four bytes.
        let listedBytes = 4 * self.listedLimit
        let limit =
            age >= Self.listedCount ? 0 : age >= Self.detailedCount ? listedBytes : max(Self.streamLimit, listedBytes)
        self.entries[index].output.keepEnd(limit) { $0 }
    }

    // MARK: Rows

    /// Returns the positions of each row's commands, given the row of each visit.
    func commandsByRow(_ homes: [Int]) -> [Int: [Int]] {
        Dictionary(grouping: self.entries.indices) { self.entries[$0].visit.map { homes[$0] } ?? 0 }
    }

    func path(ofCommand index: Int) -> String {
        self.entries[index].step.path
    }

    /// Returns the number of bytes that ``outputs(of:recent:)`` would return at most.
    func size(of commands: [Int]) -> Int {
        self.shown(of: commands).map { self.entries[$0].output.command }
            .reduce(0) { $0 + $1.command.utf8.count + $1.stdout.utf8.count + $1.stderr.utf8.count + 200 }
    }

    /// Returns the commands that a row shows, with the end of their output as printable lines.
    func outputs(of commands: [Int], recent: [EffectID: RecentOutput.Streams]) -> [RunChart.Output] {
        let shown = self.shown(of: commands)
        return shown.map { index in
            let entry = self.entries[index]
            var output = entry.output
            if output.command.state == "running", let streams = entry.effect.flatMap({ recent[$0] }) {
                (output.command.stdout, output.command.stderr) = (streams.standardOutput, streams.standardError)
                output.isPartial = streams.isPartial
            }
            // A running command is fetched every second, so it shows less.
            let most = output.command.state == "running" ? Self.streamLimit / 4 : Self.streamLimit
            output.keepEnd(min(most, Self.rowLimit / shown.count)) { $0.shownOutput(isOfFileStep: entry.writesFile) }
            return output
        }
    }

    private func shown(of commands: [Int]) -> [Int] {
        let notable = commands.filter { self.entries[$0].isNotable }
        let (running, failed) = (
            notable.filter { self.entries[$0].output.command.state == "running" }.prefix(Self.rowCount / 2),
            notable.filter { self.entries[$0].output.command.state != "running" }
        )
        var chosen = Set(running)
        // The first and the last failure tell the most.
        for index in failed.suffix(1) + failed + notable + commands.reversed() {
            guard chosen.count < Self.rowCount else {
                break
            }
            chosen.insert(index)
        }
        // A reader looks for the failure first.
        let failures = chosen.intersection(failed)
        return failures.sorted() + chosen.subtracting(failures).sorted()
    }
}

extension RunChart.Output {
    /// Keeps the lines in the last `limit` bytes of each stream, and converts them.
    fileprivate mutating func keepEnd(_ limit: Int, converting convert: (String) -> String) {
        for stream in [\CommandDetail.stdout, \.stderr] {
            var text = self.command[keyPath: stream]
            if text.utf8.count > limit {
                text = String(decoding: text.utf8.lastLines(within: limit), as: UTF8.self)
                self.isPartial = true
            }
            self.command[keyPath: stream] = convert(text)
        }
    }
}
