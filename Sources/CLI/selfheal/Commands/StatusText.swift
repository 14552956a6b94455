// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The output of `selfheal status` for people.
struct StatusText {
    /// The problems, and the runs, that are listed unless all are requested.
    private static let listLimit = 5
    private static let indent = "    "

    let report: StatusReport
    let listsAll: Bool
    /// The width at which lines are wrapped, or `nil` for none.
    let width: Int?

    var text: String {
        let sections = [[self.headline], self.problems, self.runs, self.overview].filter { !$0.isEmpty }
        return sections.map { $0.flatMap(self.wrapped).joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private var problemCount: Int { self.report.problems.count + self.report.omittedProblems }

    private var headline: String {
        let problems = self.problemCount == 0 ? "No open problems" : self.problemCount.counted("open problem")
        return "\(problems). \(self.report.needsOperator ? "An operator is needed." : "No operator is needed.")"
    }

    private var problems: [String] {
        // The outages come first, and none of them is left out.
        let outages = self.report.problems.count { $0.harm != nil }
        let listed = self.report.problems.prefix(self.listsAll ? .max : max(outages, Self.listLimit))
        let lines = listed.flatMap { problem in
            let cluster = self.report.nodes.count > 1 ? problem.cluster.map { "[\($0)] " } ?? "" : ""
            let runbook = problem.source == "run" ? nil : problem.runbook
            let head =
                "\(problem.id)  \(problem.severity), \(self.age(of: problem.since)): \(cluster)"
                + "\(runbook.map { "\($0): " } ?? "")\(problem.summary.replacing("\n", with: " ").printable)"
            let lead = Self.leads[problem.state] ?? problem.state
            let close = problem.isClosable && problem.state == "needs_operator"
            return [
                head,
                Self.indent + lead
                    + (problem.detail.isEmpty ? "" : ": \(problem.detail.replacing("\n", with: " ").printable)"),
            ]
                + (close ? ["\(Self.indent)When it is dealt with: selfheal close \(problem.id)"] : [])
                + (problem.isPaging == true ? ["\(Self.indent)To stop its pages: selfheal ack \(problem.id)"] : [])
        }
        return lines + self.remainder(self.problemCount - listed.count)
    }

    private static let leads = [
        "pending": "Pending", "running": "Being handled", "delayed": "Delayed", "needs_operator": "Needs an operator",
    ]

    private static let nextCommands = [
        "waiting_for_approval": "approve", "waiting_for_answer": "show", "paused": "show", "in_doubt": "show",
        "ended_in_doubt": "show",
        "stopped": "show",
    ]

    private var runs: [String] {
        let waiting = self.report.runs.filter { Self.nextCommands[$0.state] != nil }
        let all = waiting + self.report.runs.filter { Self.nextCommands[$0.state] == nil }
        let listed = all.prefix(self.listsAll ? .max : Self.listLimit)
        let lines = listed.flatMap { run in
            let state = run.state.replacing("_", with: " ")
            return ["\(run.run)  \(run.runbook): \(state), started \(self.age(of: run.createdAt)) ago"]
                + (Self.nextCommands[run.state].map { ["\(Self.indent)selfheal \($0) \(run.run)"] } ?? [])
        }
        return lines + self.remainder(all.count - listed.count)
    }

    private func remainder(_ count: Int) -> [String] {
        count == 0 ? [] : ["… and \(count) more\(self.listsAll ? "" : "; to list them: selfheal status --all")"]
    }

    private var overview: [String] {
        var lines = self.report.nodes.map { nodes in
            let failed = [(nodes.down, "down"), (nodes.unknown, "unknown")].filter { !$0.0.isEmpty }.map {
                "\($0.count) \($1) (\($0.map { NodeName($0) }.abbreviatedList))"
            }
            let unmonitored = nodes.unmonitored == 0 ? [] : ["\(nodes.unmonitored) not monitored"]
            return "Nodes of \(nodes.cluster): " + (["\(nodes.up) up"] + failed + unmonitored).joined(separator: ", ")
        }
        if self.report.waitingAlerts > 0 {
            lines.append("Waiting alerts: \(self.report.waitingAlerts)")
        }
        lines += self.report.freezes.map { freeze in
            "\(freeze.cluster.map { "Cluster \($0) is" } ?? "All clusters are") frozen, \(self.age(of: freeze.since)) ago, by "
                + "\(freeze.by): \(freeze.reason.printable). To lift it: selfheal unfreeze"
                + (freeze.cluster.map { " --cluster \($0)" } ?? "")
        }
        if self.report.freezes.isEmpty {
            lines.append("Freezes: none")
        }
        let holds = self.report.holds.prefix(self.listsAll ? .max : Self.listLimit)
        lines +=
            holds.map { "Maintenance: \($0.text.printable)" } + self.remainder(self.report.holds.count - holds.count)
        let instances = self.report.instances.map { "\($0.id) (\($0.isAlive ? $0.role : "missing"))" }
        return lines + (instances.isEmpty ? [] : ["Instances: \(instances.joined(separator: ", "))"])
    }

    private func age(of moment: Int64) -> String {
        Milliseconds(max(1_000, self.report.at - moment) / 1_000 * 1_000).rounded
    }

    /// Breaks a line between words, and indents its continuation.
    private func wrapped(_ line: String) -> [String] {
        var (rest, lines) = (line[...], [String]())
        while let width = self.width, rest.count > width,
            let space = rest.prefix(width + 1).dropFirst(Self.indent.count + 1).lastIndex(of: " ")
        {
            lines.append(String(rest[..<space]))
            rest = (Self.indent + rest[space...].drop { $0 == " " })[...]
        }
        return lines + [String(rest)]
    }
}
