// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
import RunPlan
package import RunVocabulary

/// All the output that a run's journal has kept of one step, with a heading for each command.
package struct StepOutput {
    private struct Command {
        let step: StepKey
        /// The host, with the attempt or the word for a check.
        let place: String
        var writesFile = false
        var result = "still running; its output is stored when it ends"
        var report: CommandReport?
    }

    private let story: RunReport
    private var commands: [Command] = []
    /// The paths of the steps that have sent a command, in order.
    package private(set) var steps: [String] = []

    /// Collects the commands of the step with this path, id or title, or of the steps inside it.
    ///
    /// `newest` returns the output of a command that has not ended, if an engine has it.
    package init(of step: String, in story: RunReport, newest: (EffectID) -> CommandReport? = { _ in nil }) {
        self.story = story
        var (actions, positions) = ([EffectID: Action](), [EffectID: Int]())
        var (checks, checkPositions) = (ShellChecks(), [ShellChecks.Reading.Subject: Int]())
        for entry in story.journal.entries {
            if case .began(let effect, _) = entry.event, let action = actions[effect] {
                let place =
                    (action.target?.text ?? "this machine") + (action.attempt > 1 ? ", attempt \(action.attempt)" : "")
                positions[effect] = self.commands.count
                self.commands.append(Command(step: action.step, place: place, writesFile: action.setting.file != nil))
            } else if case .ended(let effect, let report, _) = entry.event,
                let action = actions.removeValue(forKey: effect),
                let index = positions.removeValue(forKey: effect)
            {
                (self.commands[index].result, self.commands[index].report) = (action.text(of: report), report)
            }
            for case .act(let action) in entry.effects {
                actions[action.effect] = action
            }
            for reading in checks.readings(in: entry.event, causing: entry.effects) {
                let place = "\(reading.subject.target?.text ?? "this machine"), last check"
                let check = Command(
                    step: reading.subject.step,
                    place: place,
                    result: reading.result,
                    report: reading.report
                )
                let index = checkPositions[reading.subject] ?? self.commands.count
                checkPositions[reading.subject] = index
                self.commands.replaceSubrange(index..<min(index + 1, self.commands.count), with: [check])
            }
        }
        for (effect, index) in positions {
            if let report = newest(effect) {
                (self.commands[index].result, self.commands[index].report) = (
                    "still running; this is its newest output", report
                )
            }
        }
        var seen: Set<String> = []
        self.steps = self.commands.map(\.step.path).filter { seen.insert($0).inserted }
        let tests: [(StepKey) -> Bool] = [
            { $0.text == step || $0.path == step }, { $0.stepName.text == step || $0.path.hasPrefix(step + "/") },
            { story.label(of: $0)?.words.lowercased() == step.lowercased() },
        ]
        let all = self.commands
        self.commands = tests.lazy.map { test in all.filter { test($0.step) } }.first { !$0.isEmpty } ?? []
    }

    package var isEmpty: Bool {
        self.commands.isEmpty
    }

    package var text: String {
        self.commands.map(self.text).joined(separator: "\n\n")
    }

    private func text(of command: Command) -> String {
        let report = command.report
        var parts = ["==> \(self.story.name(of: command.step)) on \(command.place): \(command.result)".printable]
        let output = report?.standardOutput.shownOutput(isOfFileStep: command.writesFile) ?? ""
        let errors = report?.standardError.shownOutput(isOfFileStep: false) ?? ""
        parts += output.isEmpty ? [] : [output]
        parts += errors.isEmpty ? [] : ["--> standard error", errors]
        parts += report?.cutRemark.map { ["--> \($0)"] } ?? []
        return parts.joined(separator: "\n")
    }
}

extension Action {
    func shown(_ stream: String) -> String {
        stream.shownOutput(isOfFileStep: self.setting.file != nil)
    }
}

extension String {
    /// Returns a stream of output for people: without control sequences, the last line feed, and the name of a file's copy.
    package func shownOutput(isOfFileStep: Bool) -> String {
        var text = self.plainOutput
        if isOfFileStep {
            let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            text = lines.filter { !$0.namesSavedCopy }.joined(separator: "\n")
        }
        return text.utf8.last == UInt8(ascii: "\n") ? String(text.dropLast()) : text
    }
}

extension Substring {
    /// Whether this line of a `file` step's output is for the engine.
    var namesSavedCopy: Bool {
        self.hasPrefix("copy=")
    }
}

extension CommandReport {
    /// The amount of output that was not kept, and the reason or the key that raises the limit; `nil` if it is complete.
    package var cutRemark: String? {
        guard self.isOutputCut else {
            return self.hidden.map { _ in "The output is hidden, because the step makes a secret." }
        }
        let kept = self.standardOutput.utf8.count + self.standardError.utf8.count
        guard kept > 0 else {
            return "The output was not kept on the host, because it may have held a secret."
        }
        let omitted =
            self.printedBytes.map { "about \(ByteCount.text(Int64(max($0 - kept, 1))))" } ?? "an unknown amount"
        return "The output was cut: \(ByteCount.text(Int64(kept))) was kept, and \(omitted) was omitted. "
            + "To keep more, \(OutputLimit.remedy)."
    }
}
