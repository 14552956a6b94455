// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// The list of runs, a run's page, acknowledging, cancelling and settling.
extension Console {
    private static let stateFilters = [
        "unfinished", "waiting_for_approval", "waiting_for_answer", "paused", "in_doubt", "succeeded", "not_needed",
        "failed", "escalated",
        "cancelled",
    ]
    /// The number of timeline lines that ``RemoteControl`` returns at once.
    private static let timelinePage = 500

    func runList(_ visit: Visit) async throws -> HTTPAnswer {
        var query = RunQuery(
            runbook: visit[query: "only"],
            state: visit[query: "state"],
            before: visit[query: "before"]
        )
        (query.search, query.node) = (visit[query: "runbook"], visit[query: "node"])
        (query.since, query.until) = (visit[query: "since"], visit[query: "until"])
        let page = try await self.control.runs(query, as: visit.principal)
        func address(before: String?) -> String {
            let pairs = ["only", "runbook", "state", "node", "since", "until"].compactMap { name in
                visit[query: name].map { "\(name)=\($0.percentEncoded)&" }
            }
            return "runs?\(pairs.joined())before=\((before ?? "").percentEncoded)"
        }
        let fields: Fields = [
            "isRuns": true, "list": Self.table(page.runs), "older": page.next.map { address(before: $0) },
            "filter": query.search ?? query.runbook, "node": query.node, "since": query.since, "until": query.until,
            "note": page.note,
            "states": Self.stateFilters.map { state -> Fields in
                ["value": state, "state": Fields.state(state), "isSelected": state == query.state]
            },
        ]
        // A node filter reads journals, which is too slow to repeat after every event.
        return visit.page("runs", title: "Runs", fields, live: query.node == nil ? address(before: query.before) : nil)
    }

    func runPage(_ visit: Visit) async throws -> HTTPAnswer {
        let (principal, from) = (visit.principal, visit[query: "from"].flatMap { Int($0) })
        let run = try await self.control.run(visit[path: "run"], from: from, as: principal)
        let (id, runbook) = (run.summary.run, run.summary.runbook)
        func may(_ action: Permission.Action) -> Bool {
            principal.may(action, on: runbook, inEach: run.summary.clusters)
        }
        let graph = try await self.control.graph(of: .run(id), as: principal)
        let (first, end) = (run.timeline.first?.number ?? run.timelineLength, run.timeline.last.map { $0.number + 1 })
        let gates = run.gates.map { gate -> Fields in
            [
                "step": gate.title, "count": gate.approvedBy.count, "needed": gate.needed,
                "question": gate.answers == nil ? nil : gate.heading,
                "address": "runs/\(id)/approval?step=\(gate.step.percentEncoded)",
            ]
        }
        let doubts = run.doubts.map { doubt -> Fields in
            ["step": doubt.step, "target": doubt.target, "reason": doubt.reason.printableLines]
        }
        let fields: Fields = [
            "run": Fields(run.summary), "cause": run.cause?.printableLines, "reason": run.reason?.printableLines,
            "problem": run.problem,
            "parameters": Fields.pairs(run.parameters), "gates": gates, "doubts": doubts,
            "commands": run.commands.enumerated().map { Self.fields(of: $1, number: run.omittedCommands + $0) },
            "omitted": run.omittedCommands > 0 ? run.omittedCommands : nil, "timeline": run.timeline.map { Fields($0) },
            "earlier": first > 0 ? max(0, first - Self.timelinePage) : nil,
            "later": end == run.timelineLength ? nil : end,
            "graph": GraphLayout(graph, states: Self.stepStates(of: run), iterations: run.iterations ?? [:]).fields,
            "mayCancel": run.summary.outcome == nil && may(.cancel),
            "isPaging": run.isPaging, "mayAcknowledge": may(.approve),
            "maySettle": may(.settle), "steering": Self.steering(of: run, for: principal),
        ]
        return visit.page(
            "run",
            title: run.summary.title,
            fields,
            live: "runs/\(id)" + (from.map { "?from=\($0)" } ?? "")
        )
    }

    /// Returns the state of each entered step, in which a step that waits for a person does not count as running.
    private static func stepStates(of run: RunDetail) -> [String: String] {
        let isIdle = run.pause != nil && !run.commands.contains { $0.state == "running" }
        let current = run.summary.outcome != nil ? "interrupted" : isIdle ? "paused" : "running"
        var states = run.steps.mapValues { $0 == "running" ? current : $0 }
        for (key, state) in run.gates.map({
            ($0.step, $0.answers == nil ? "waiting_for_approval" : "waiting_for_answer")
        })
            + run.doubts.map({ ($0.step, "in_doubt") })
        {
            // A key such as `loop[0]/ask#2` names one visit of the step `ask`.
            states[String((key.split(separator: "/").last ?? "").prefix { $0 != "[" && $0 != "#" })] = state
        }
        return states
    }

    private static func fields(of command: CommandDetail, number: Int) -> Fields {
        let output = command.state == "succeeded" || command.stderr.isEmpty ? command.stdout : command.stderr
        return [
            "number": number, "step": command.title ?? command.step, "host": command.target ?? "local",
            "command": command.command.printableLines,
            "state": Fields.state(command.state), "result": command.result?.printableLines,
            "lastLine": output.split(whereSeparator: \.isNewline).last?.printable,
            "stdout": command.stdout.printableLines, "stderr": command.stderr.printableLines,
        ]
    }

    func acknowledge(_ visit: Visit) async throws -> HTTPAnswer {
        let request = OperatorRequest.acknowledge(run: visit[path: "run"], because: "")
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)?done=acknowledged")
    }

    func cancel(_ visit: Visit) async throws -> HTTPAnswer {
        let (run, reason) = (visit[path: "run"], visit.form["reason"] ?? "")
        let request: OperatorRequest =
            visit.form["undo"] == nil ? .cancel(run: run, because: reason) : .undo(run: run, because: reason)
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)?done=cancelled")
    }

    func settle(_ visit: Visit) async throws -> HTTPAnswer {
        guard let happened = Bool(visit.form["happened"] ?? "") else {
            throw ControlFailure(.invalid, "the field 'happened' must be 'true' or 'false'")
        }
        let request = OperatorRequest.settle(
            run: visit[path: "run"],
            step: try visit.form.required("step"),
            target: visit.form["target"],
            happened: happened,
            because: try visit.form.required("reason")
        )
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)?done=settled")
    }
}
