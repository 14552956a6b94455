// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of commands, and of the summary with which the page of a failed run opens.
extension Fields {
    /// The number of commands whose output the summary shows, and of lines of each stream.
    private static let failedCommandLimit = 3
    private static let failureLineLimit = 12
    private static let halfDoneLimit = 5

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
        let changes = (chart?.rows ?? []).filter { $0.isMutating && $0.hasSucceededOnce }.map { row -> String in
            row.title.printable + (row.note.map { " (\($0))" } ?? "")
        }
        let halfDone = (chart?.loops ?? []).flatMap { Self.halfDone(in: $0, of: chart) }
        let leftBehind = (run.leftBehind ?? []).map(\.printableLines)
        self = [
            "step": chart?.failure?.title.printable, "word": chart?.failure?.state.replacing("_", with: " "),
            "outputs": outputs, "moreOutputs": failed.count > outputs.count ? failed.count - outputs.count : nil,
            "leftBehind": leftBehind, "halfDone": Array(halfDone.prefix(Self.halfDoneLimit)),
            "hasMoreHalfDone": halfDone.count > Self.halfDoneLimit,
            "hasLeftovers": !leftBehind.isEmpty || !halfDone.isEmpty,
            "changes": changes.joined(separator: "; "),
        ]
    }

    /// Describes the iterations that began to change something and did not reach their end.
    private static func halfDone(in loop: RunChart.Loop, of chart: RunChart?) -> [Fields] {
        loop.elements.filter { $0.state == "failed" || $0.state == "stopped" }.compactMap { element -> Fields? in
            let changing = loop.mutatingSteps.sorted()
            guard changing.contains(where: { !["not run", "skipped"].contains(element.cells[$0]?.state ?? "not run") })
            else {
                return nil
            }
            let steps = changing.map { index -> Fields in
                ["title": loop.steps[index].printable, "state": Fields.state(element.cells[index]?.state ?? "not_run")]
            }
            return ["node": Fields.nodeLink(element.name, in: chart), "steps": steps]
        }
    }

    private static func lastLines(of output: String) -> String {
        let lines = output.printableLines.split(separator: "\n")
        return (lines.count > Self.failureLineLimit ? "…\n" : "")
            + lines.suffix(Self.failureLineLimit).joined(separator: "\n")
    }
}
