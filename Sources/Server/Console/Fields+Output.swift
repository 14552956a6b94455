// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the part of a step's row that opens: its reason, and the output of its commands.
extension Fields {
    /// The length up to which a command of one line is not folded.
    private static let shortCommand = 120
    /// The number of hosts still to come that a step names.
    private static let laterNodeLimit = 30

    /// Returns `nil` if the step has nothing to show.
    init?(contentOf row: RunChart.Row, in chart: RunChart) {
        // The reason of a step with commands repeats their results.
        let reason =
            row.outputs.contains { ["failed", "not_sent", "in_doubt"].contains($0.command.state) } ? nil : row.reason
        guard row.path != nil || reason?.isEmpty == false || !row.laterNodes.isEmpty else {
            return nil
        }
        let outputs = row.outputs.indices.map { index -> Fields in
            let isRepeated = index > 0 && row.outputs[index - 1].command.command == row.outputs[index].command.command
            return Fields(row.outputs[index], showsCommand: !isRepeated, in: chart)
        }
        let unlisted = row.commandCount - outputs.count
        self = [
            "reason": reason?.plainOutput, "outputs": outputs, "path": row.path?.percentEncoded, "isOpen": row.isOpen,
            "isMissing": row.path != nil && outputs.isEmpty,
            "unlisted": !outputs.isEmpty && unlisted > 0 ? unlisted.counted("more command") : nil,
            "hasStoredOutput": unlisted > 0
                || row.outputs.contains {
                    $0.command.state != "running"
                        && ($0.isPartial || !$0.command.stdout.isEmpty || !$0.command.stderr.isEmpty)
                },
        ]
        let later = row.laterNodes.prefix(Self.laterNodeLimit).joined(separator: ", ").printable
        let more = row.laterNodes.count - Self.laterNodeLimit
        self["laterNodes"] = more > 0 ? "\(later) and \(more) more" : later
    }

    private init(_ output: RunChart.Output, showsCommand: Bool, in chart: RunChart) {
        let (command, line) = (output.command, showsCommand ? output.command.command.printableLines : "")
        let isLong = line.count > Self.shortCommand || line.contains("\n")
        let isOwnIteration = command.target.map { output.iteration?.hasPrefix("\($0) (") == true } ?? false
        self = [
            "number": output.number, "node": command.target.map { Fields.nodeLink($0, in: chart) },
            "iteration": isOwnIteration ? nil : output.iteration?.printable,
            "attempt": output.attempt > 1 ? output.attempt : nil,
            "state": Fields.stepState(output.isUnverified ? "not_verified" : command.state, in: chart),
            "result": command.result == "done" ? nil : command.result?.plainOutput,
            "command": isLong ? nil : line, "script": isLong ? line : nil,
            "stdout": command.stdout, "stderr": command.stderr, "isRunning": command.state == "running",
            "isPartial": output.isPartial, "cut": output.cutRemark,
        ]
    }
}
