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

    var text: String {
        let sections = [[self.headline], self.problems, self.runs, self.overview].filter { !$0.isEmpty }
        return sections.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private var problemCount: Int { self.report.problems.count + self.report.omittedProblems }

    private var headline: String {
        let problems = self.problemCount == 0 ? "No open problems" : self.problemCount.counted("open problem")
        let verdict = self.report.needsOperator ? "An operator is needed\(self.need)" : "No operator is needed"
        return "\(problems). \(verdict)."
    }

    /// Names the runs or the freeze that need an operator; empty if a problem does.
    private var need: String {
        guard !self.report.problems.contains(where: { $0.state == "needs_operator" }) else { return "" }
        let waiting = self.report.runs.filter { $0.commands != nil && $0.state != "stopped" }
        guard let run = waiting.first else {
            return self.report.freezes.isEmpty ? "" : " to lift a freeze"
        }
        let more = waiting.count > 1 ? " and \((waiting.count - 1).counted("other run"))" : ""
        return " for a run of \(run.runbook) (\(run.state.replacing("_", with: " ")))\(more)"
    }

    /// The outages come first, and none of them is left out.
    private var listedProblems: ArraySlice<ProblemEntry> {
        let outages = self.report.problems.count { $0.harm != nil }
        return self.report.problems.prefix(self.listsAll ? .max : max(outages, Self.listLimit))
    }

    private var problems: [String] {
        let listed = self.listedProblems
        let lines = listed.flatMap { problem in
            let cluster = self.report.nodes.count > 1 ? problem.cluster.map { "[\($0)] " } ?? "" : ""
            let runbook = problem.source == "run" ? nil : problem.runbook
            let head =
                "\(problem.id)  \(problem.severity), \(self.age(of: problem.since)): \(cluster)"
                + "\(runbook.map { "\($0): " } ?? "")\(problem.summary.replacing("\n", with: " ").printable)"
            let lead = Self.leads[problem.state] ?? problem.state

            return [
                head,
                Self.indent + lead
                    + (problem.detail.isEmpty ? "" : ": \(problem.detail.replacing("\n", with: " ").printable)"),
            ]
                + self.commands(for: problem).map { Self.indent + $0 }
        }
        return lines + self.remainder(self.problemCount - listed.count)
    }

    private static let leads = [
        "pending": "Pending", "running": "Being handled", "delayed": "Delayed", "needs_operator": "Needs an operator",
    ]

    /// Returns the commands that answer a problem; those of a run that waits are listed with the run.
    private func commands(for problem: ProblemEntry) -> [String] {
        let run = self.report.runs.first { $0.run == problem.run }
        var commands: [String] = []
        if problem.state == "needs_operator", run?.commands == nil {
            commands += problem.run.map { ["To see what happened: selfheal show \($0)"] } ?? []
            if problem.isClosable {
                commands.append("When it is dealt with: selfheal close \(problem.id)")
            } else if let node = problem.nodes.first {
                commands.append("To find the cause: selfheal diagnose \(node)")
            }
        }
        if commands.isEmpty, run == nil, let subject = problem.runbook ?? problem.nodes.first {
            commands.append("For the details: selfheal why \(subject)")
        }
        return commands + (problem.isPaging == true ? ["To stop its pages: selfheal ack \(problem.id)"] : [])
    }

    private var runs: [String] {
        let all = self.report.runs.filter { $0.commands != nil } + self.report.runs.filter { $0.commands == nil }
        let listed = all.prefix(self.listsAll ? .max : Self.listLimit)
        let lines = listed.flatMap { run in
            let state = run.state.replacing("_", with: " ")
            return ["\(run.run)  \(run.runbook): \(state), started \(self.age(of: run.createdAt)) ago"]
                + (run.waitsFor.map { ["\(Self.indent)It continues by itself after this hold: \($0.printable)"] } ?? [])
                + (run.commands ?? []).filter { !self.isShownWithProblem($0) }.map { Self.indent + $0 }
        }
        return lines + self.remainder(all.count - listed.count)
    }

    private func isShownWithProblem(_ command: String) -> Bool {
        let words = command.firstRange(of: "selfheal ").map { command[$0.lowerBound...] } ?? command[...]
        return self.listedProblems.contains { $0.detail.hasSuffix(words) }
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
            lines.append("Alerts and jobs that wait to start: \(self.report.waitingAlerts)")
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
}
