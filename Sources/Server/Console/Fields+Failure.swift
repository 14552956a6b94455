// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of commands, and of the summary with which the page of a failed run opens.
extension Fields {
    /// The number of commands whose output the summary shows, and of lines of each stream.
    private static let failedCommandLimit = 3
    private static let failureLineLimit = 12

    init(_ command: CommandDetail, number: Int, in chart: RunChart?) {
        let output = command.state == "succeeded" || command.stderr.isEmpty ? command.stdout : command.stderr
        self = [
            "number": number, "step": command.title ?? command.step, "host": command.target ?? "local",
            "node": command.target.map { Fields.nodeLink($0, in: chart) }, "command": command.command.printableLines,
            "state": Fields.state(command.state), "result": command.result?.printableLines,
            "lastLine": output.split(whereSeparator: \.isNewline).last?.printable,
            "stdout": command.stdout.printableLines, "stderr": command.stderr.printableLines,
        ]
    }

    init(failureOf run: RunDetail, in chart: RunChart?) {
        // A target's last attempt decides, and a failed `verify` follows a command that succeeded.
        var seen: Set<String?> = []
        let commands = (chart?.failure?.earlierCommands ?? []) + run.commands
        let attempts = commands.reversed().filter {
            $0.step == chart?.failure?.step && seen.insert($0.target).inserted
        }
        let failed = attempts.filter { $0.state != "succeeded" }
        let outputs = (failed.isEmpty ? attempts : failed).prefix(Self.failedCommandLimit).map { command -> Fields in
            var fields = Fields(command, number: 0, in: chart)
            fields["stdout"] = Self.lastLines(of: command.stdout)
            fields["stderr"] = Self.lastLines(of: command.stderr)
            return fields
        }
        self = [
            "step": chart?.failure?.title.printable, "word": chart?.failure?.state.replacing("_", with: " "),
            "outputs": outputs, "moreOutputs": failed.count > outputs.count ? failed.count - outputs.count : nil,
        ]
    }

    private static func lastLines(of output: String) -> String {
        let lines = output.printableLines.split(separator: "\n")
        return (lines.count > Self.failureLineLimit ? "…\n" : "")
            + lines.suffix(Self.failureLineLimit).joined(separator: "\n")
    }
}
