// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of a run's time axis and of the grids of its loops.
extension Fields {
    private static let activityNames: [RunChart.Activity: String] = [
        .work: "Work", .people: "Waiting for people", .waiting: "Pauses and waits", .interrupted: "Not observed",
    ]
    private static let stepSymbols = [
        "succeeded": "✓", "yes": "◆", "no": "◇", "skipped": "–", "running": "▶", "failed": "✗", "timed_out": "✗",
        "refused": "✗", "in_doubt": "?", "cancelled": "■", "interrupted": "■", "timed_out_as_expected": "◇",
        "undecided": "◇",
    ]
    /// The states of iterations, in the order of a loop's progress bar.
    private static let iterationTones = [
        ("done", "good"), ("undone", "plain"), ("failed", "bad"), ("stopped", "warn"), ("running", "busy"),
    ]
    /// The deepest indentation that the style sheet has.
    private static let maxStepDepth = 4

    init(axisOf chart: RunChart) {
        let axis = StepAxis(start: chart.start, end: chart.end)
        let legend = RunChart.Activity.allCases.filter { chart.totals[$0, default: 0] > 0 }.map { activity -> Fields in
            [
                "activity": activity.rawValue, "name": Self.activityNames[activity],
                "total": Fields.duration(chart.totals[activity]),
            ]
        }
        self = [
            "awaited": chart.awaitedNodes.isEmpty
                ? nil : chart.awaitedNodes.map { NodeName($0) }.abbreviatedList.printable,
            "legend": legend, "omittedRows": chart.omittedRows > 0 ? chart.omittedRows.counted("earlier row") : nil,
            "ticks": axis.ticks.map { tick -> Fields in ["x": StepAxis.percent(tick.x), "label": tick.label] },
            "rows": chart.rows.map { Self.fields(of: $0, on: axis, in: chart) },
            "omittedLaterRows": chart.omittedLaterRows > 0 ? chart.omittedLaterRows.counted("later row") : nil,
        ]
    }

    private static func fields(of row: RunChart.Row, on axis: StepAxis, in chart: RunChart) -> Fields {
        let (status, origin) = (row.state.map { Fields.stepState($0, in: chart) }, chart.start)
        func bar(_ span: RunChart.Span, as style: String) -> Fields {
            let place = axis.bar(from: span.start, to: span.end)
            return ["x": StepAxis.percent(place.x), "width": StepAxis.percent(place.width), "activity": style]
        }
        let bars =
            row.spans.map { bar($0, as: row.isGroup ? "group" : $0.activity.rawValue) }
            + row.faults.map { bar($0, as: chart.hasSucceeded ? "handled" : "fault") }
        let uses = RunChart.Activity.allCases.filter { use in !row.isGroup && row.spans.contains { $0.activity == use }
        }
        let begin = Milliseconds((row.spans.map(\.start).min() ?? origin) - origin).rounded
        return [
            "title": row.title.printable, "depth": min(row.depth, Self.maxStepDepth), "isPhase": row.isPhase,
            "status": status, "word": row.state == "succeeded" ? nil : status?["word"], "note": row.note, "bars": bars,
            "row": row.id, "isAhead": row.isAhead, "content": Fields(contentOf: row, in: chart),
            "took": row.milliseconds > 0 ? Fields.duration(row.milliseconds) : nil,
            "alternative": (["Begins after \(begin)"] + uses.compactMap { Self.activityNames[$0] })
                .joined(separator: ". "),
        ]
    }

    /// A step's state with a symbol, so that colour is not the only signal.
    ///
    /// A failure is no alarm in a run that has succeeded.
    static func stepState(_ name: String, in chart: RunChart) -> Fields {
        var fields = Fields.state(name)
        if chart.hasSucceeded, fields["tone"] as? String == "bad" {
            (fields["tone"], fields["word"]) = ("warn", "\(name.replacing("_", with: " ")), handled")
        }
        fields["symbol"] = Self.stepSymbols[name] ?? "‖"
        return fields
    }

    /// A name, with the address of its page if it is a node.
    static func nodeLink(_ name: String, in chart: RunChart?) -> Fields {
        let address = chart?.clustersByNode[name].map { "nodes/\(name.percentEncoded)?cluster=\($0.percentEncoded)" }
        return ["name": name.printable, "address": address]
    }

    init(_ loop: RunChart.Loop, in chart: RunChart) {
        let begun = loop.counts.values.reduce(0, +)
        let total = max(loop.total ?? 0, begun + loop.reused)
        var (parts, passed) = ([Fields](), 0)
        var remarks = loop.reused > 0 ? ["\(loop.reused) of them in the earlier run"] : []
        for (state, tone) in Self.iterationTones {
            let count = loop.counts[state, default: 0] + (state == "done" ? loop.reused : 0)
            guard count > 0 else { continue }
            let bar = StepAxis(start: 0, end: Int64(total)).bar(from: Int64(passed), to: Int64(passed + count))
            parts.append([
                "x": StepAxis.percent(bar.x), "width": StepAxis.percent(bar.width),
                "tone": chart.hasSucceeded && tone == "bad" ? "warn" : tone,
            ])
            remarks += state == "done" ? [] : ["\(count) \(state)"]
            passed += count
        }
        remarks += total > passed ? ["\(total - passed) not started"] : []
        let done = loop.counts["done", default: 0] + loop.reused
        let elements = loop.elements.map { element -> Fields in
            let cells = element.cells.map { cell -> Fields in
                let isTimed = cell?.state == "succeeded"
                return [
                    "status": cell.map { Fields.stepState($0.state, in: chart) },
                    "took": isTimed ? Fields.duration(cell?.milliseconds) : nil,
                ]
            }
            return [
                "node": Fields.nodeLink(element.name, in: chart), "cells": cells,
                "position": "\(element.number)" + (loop.total.map { " of \($0)" } ?? ""),
            ]
        }
        self = [
            "title": loop.title.printable, "progress": "\(done)\(loop.total.map { " of \($0)" } ?? "") done",
            "remarks": remarks.joined(separator: " · "), "parts": parts, "columns": loop.steps.map(\.printable),
            "elements": elements, "unlisted": begun > elements.count ? begun - elements.count : nil,
        ]
    }
}
