// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// A run's page, acknowledging, cancelling and settling.
extension Console {
    /// The number of timeline lines that ``RemoteControl`` returns at once.
    private static let timelinePage = 500

    func runPage(_ visit: Visit) async throws -> HTTPAnswer {
        let (principal, from) = (visit.principal, visit[query: "from"].flatMap { Int($0) })
        let run = try await self.control.run(visit[path: "run"], from: from, as: principal)
        let (id, runbook) = (run.summary.run, run.summary.runbook)
        let opened = Set((visit[query: "open"] ?? "").split(separator: ",").compactMap { Int($0) })
        var chart = try await self.control.chart(ofRun: id, opening: opened, as: principal)
        for (index, row) in (chart?.rows ?? []).enumerated() where opened.contains(row.id) {
            chart?.rows[index].isOpen = true
        }
        func control(_ action: Permission.Action) -> Fields {
            Fields(control: action, on: runbook, inEach: run.summary.clusters, for: principal)
        }
        let (first, end) = (run.timeline.first?.number ?? run.timelineLength, run.timeline.last.map { $0.number + 1 })
        let gates = run.gates.map { gate -> Fields in
            [
                "step": gate.isStart == true ? "Approve the start" : gate.title, "count": gate.approvedBy.count,
                "needed": gate.needed,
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
        let hasEndedEarly = run.summary.outcome.map { $0 != "succeeded" && $0 != "not_needed" } ?? false
        let denial = run.decisions?.last { $0.decision == "denied" && $0.step == chart?.failure?.step }
        let undo = chart?.failedUndo.map { undo -> Fields in
            ["undoTitle": undo.title.printable, "undoRow": undo.row, "undoReason": undo.reason?.printableLines]
        }
        let failure: Fields = [
            "undo": undo, "denial": denial?.words, "favoursRetry": undo == nil && denial == nil,
            "step": chart?.failure?.title.printable, "word": chart?.failure?.state.replacing("_", with: " "),
            "row": chart?.failure?.row,
        ]
        let fields: Fields = [
            "run": Fields(run.summary), "cause": run.cause?.printableLines, "reason": run.reason?.printableLines,
            "problem": run.problem,
            "isRuns": true, "commit": run.commit.map { String($0.prefix(12)) }, "filesDiffer": run.filesDiffer == true,
            "parameters": parameters, "gates": gates, "doubts": doubts,
            "timeline": run.timeline.filter { $0.pageText != "" }.map { Fields($0) },
            "showsEvents": from != nil || run.problem != nil,
            "failure": hasEndedEarly ? failure : nil,
            "isPrinting": run.summary.outcome == nil && run.commands.contains { $0.state == "running" },
            "isUnfinished": run.summary.outcome == nil, "isAdHoc": run.isAdHoc ?? false,
            "earlier": first > 0 ? max(0, first - Self.timelinePage) : nil,
            "later": end == run.timelineLength ? nil : end,
            "axis": chart.flatMap { $0.rows.isEmpty ? nil : Fields(axisOf: $0) },
            "loops": chart.map { chart in chart.loops.map { Fields($0, in: chart) } },
            "omittedLoops": chart.flatMap { $0.omittedLoops > 0 ? $0.omittedLoops.counted("earlier loop") : nil },
            "cancel": run.summary.outcome == nil ? control(.cancel) : nil,
            "acknowledge": run.isPaging == true ? control(.approve) : nil,
            "settle": control(.settle), "steering": Self.steering(of: run, for: principal),
        ]
        return visit.page(
            "run",
            title: run.summary.title,
            fields,
            live: "runs/\(id)" + (from.map { "?from=\($0)" } ?? "")
        )
    }

    /// Returns all that was kept of a step's output as text, which a browser shows or saves.
    func output(_ visit: Visit) async throws -> HTTPAnswer {
        let (run, step) = (visit[path: "run"], visit[query: "step"] ?? "")
        let document = try await self.control.read(.output(run: run, step: step), as: visit.principal)
        let name = String("\(run)-\(step)".prefix(100).map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-" })
        let disposition = visit[query: "download"] == nil ? "inline" : "attachment"
        let header = HTTPHeader("Content-Disposition", "\(disposition); filename=\"\(name).txt\"")
        return HTTPAnswer(200, document.text + "\n", headers: [header])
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
