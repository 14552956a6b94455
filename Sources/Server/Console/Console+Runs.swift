// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// A run's page, acknowledging, cancelling and settling.
extension Console {
    /// The number of timeline lines that ``RemoteControl`` returns at once.
    private static let timelinePage = 500
    /// The number of commands on a run's page.
    private static let commandLimit = 200

    func runPage(_ visit: Visit) async throws -> HTTPAnswer {
        let (principal, from) = (visit.principal, visit[query: "from"].flatMap { Int($0) })
        let run = try await self.control.run(visit[path: "run"], from: from, as: principal)
        let (id, runbook) = (run.summary.run, run.summary.runbook)
        func may(_ action: Permission.Action) -> Bool {
            principal.may(action, on: runbook, inEach: run.summary.clusters)
        }
        let chart = try await self.control.chart(ofRun: id, as: principal)
        let (first, end) = (run.timeline.first?.number ?? run.timelineLength, run.timeline.last.map { $0.number + 1 })
        let gates = run.gates.map { gate -> Fields in
            [
                "step": gate.title, "count": gate.approvedBy.count, "needed": gate.needed,
                "question": gate.answers == nil ? nil : gate.heading,
                "address": "runs/\(id)/approval?step=\(gate.step.percentEncoded)",
            ]
        }
        let doubts = run.doubts.map { doubt -> Fields in
            [
                "step": doubt.step, "title": run.commands.last { $0.step == doubt.step }?.title ?? doubt.step,
                "target": doubt.target, "reason": doubt.reason.printableLines,
            ]
        }
        let parameters = run.parameters.keys.sorted().map { name -> Fields in
            ["parameter": name, "node": Fields.nodeLink(run.parameters[name] ?? "", in: chart)]
        }
        let commands = run.commands.indices.suffix(Self.commandLimit).map {
            Fields(run.commands[$0], number: run.omittedCommands + $0, in: chart)
        }
        let omitted = run.omittedCommands + run.commands.count - commands.count
        let hasEndedEarly = run.summary.outcome.map { $0 != "succeeded" && $0 != "not_needed" } ?? false
        let fields: Fields = [
            "run": Fields(run.summary), "cause": run.cause?.printableLines, "reason": run.reason?.printableLines,
            "problem": run.problem,
            "isRuns": true, "commit": run.commit.map { String($0.prefix(12)) }, "filesDiffer": run.filesDiffer == true,
            "parameters": parameters, "gates": gates, "doubts": doubts, "commands": commands,
            "omitted": omitted > 0 ? omitted : nil, "timeline": run.timeline.map { Fields($0) },
            "failure": hasEndedEarly ? Fields(failureOf: run, in: chart) : nil,
            "isUnfinished": run.summary.outcome == nil, "isAdHoc": run.isAdHoc ?? false,
            "earlier": first > 0 ? max(0, first - Self.timelinePage) : nil,
            "later": end == run.timelineLength ? nil : end,
            "axis": chart.flatMap { $0.rows.isEmpty ? nil : Fields(axisOf: $0) },
            "loops": chart.map { chart in chart.loops.map { Fields($0, in: chart) } },
            "omittedLoops": chart.flatMap { $0.omittedLoops > 0 ? $0.omittedLoops.counted("earlier loop") : nil },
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

    func acknowledge(_ visit: Visit) async throws -> HTTPAnswer {
        let request = OperatorRequest.acknowledge(run: visit[path: "run"], because: "")
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)?done=acknowledged")
    }

    func cancel(_ visit: Visit) async throws -> HTTPAnswer {
        let (run, reason) = (visit[path: "run"], visit.form["reason"] ?? "")
        let request: OperatorRequest =
            visit.form["undo"] == nil ? .cancel(run: run, because: reason) : .undo(run: run, because: reason)
        let done =
            switch try await self.control.perform(request, as: visit.principal) {
            case .cancellingWithoutUndo: "cancelled_without_undo"
            case .pausedWithoutUndo: "paused_without_undo"
            default: "cancelled"
            }
        return visit.redirect(to: "runs/\(request.run.percentEncoded)?done=\(done)")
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
