// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

extension Fields {
    private static let listedProblemLimit = 50
    private static let axisLabelCount = 4

    /// The values of the template `plots`; the time before `completeSince` is drawn as a gap.
    init(_ plot: ProblemPlot, completeSince: Int64, in zone: LocalZone) {
        func percent(_ value: Double) -> String { "\((value * 100).rounded() / 100)%" }
        func label(_ time: Int64) -> String { plot.step < ProblemPlot.day ? zone.minute(time) : zone.day(time) }
        let (width, unit) = (100 / Double(plot.bars.count), 100 / Double(plot.topCount))
        var boxes: [Fields] = []
        for bar in plot.bars {
            var top = 100.0
            let parts = [
                (bar.recovered, "busy", "recovered"), (bar.closed, "unknown", "closed"), (bar.open, "bad", "open"),
            ]
            for (count, tone, word) in parts where count > 0 {
                top -= Double(count) * unit
                boxes.append([
                    "x": percent(plot.x(of: bar.start) + width * 0.15), "width": percent(width * 0.7),
                    "y": percent(top), "height": percent(Double(count) * unit), "tone": tone,
                    "about": "\(label(bar.start)): \(count) \(word)",
                ])
            }
        }
        let dots = plot.incidents.compactMap { incident -> Fields? in
            guard let time = incident.recoveryTime else {
                return nil
            }
            return [
                "x": percent(plot.x(of: incident.since)), "y": percent(100 - plot.height(ofDuration: time)),
                "about": "\(zone.minute(incident.since)), \(Milliseconds(time).rounded): \(incident.summary.printable)",
            ]
        }
        let spacing = (plot.bars.count + Self.axisLabelCount - 1) / Self.axisLabelCount
        let labels = stride(from: 0, to: plot.bars.count, by: spacing).map { index -> Fields in
            let start = plot.bars[index].start
            let text = plot.step < ProblemPlot.day ? String(zone.minute(start).suffix(5)) : zone.day(start)
            return ["x": percent(plot.x(of: start)), "text": text]
        }
        let countLines = [0, plot.topCount / 2, plot.topCount].map { count -> Fields in
            ["y": percent(100 - Double(count) * unit), "text": "\(count)"]
        }
        let durationLines = plot.durationLines.map { time -> Fields in
            [
                "y": percent(100 - plot.height(ofDuration: time)),
                "text": time == 0 ? "0" : Milliseconds(time).description,
            ]
        }
        let (gap, open) = (plot.x(of: completeSince), plot.incidents.count { $0.isOpen })
        let days = Int(plot.step / ProblemPlot.day)
        let listed = plot.incidents.prefix(Self.listedProblemLimit).map { Fields(listing: $0) }
        self = [
            "count": plot.incidents.count.counted("problem"), "open": open == 0 ? nil : open,
            "hasProblems": !plot.incidents.isEmpty, "from": label(plot.bars[0].start),
            "to": label(plot.bars[plot.bars.count - 1].start + plot.step - 1),
            "per": days == 0 ? "hour" : days == 1 ? "day" : "\(days) days", "boxes": boxes, "dots": dots,
            "labels": labels, "countLines": countLines, "durationLines": durationLines,
            "gap": gap > 0 ? percent(gap) : nil, "completeSince": Fields.time(completeSince),
            "median": Fields.duration(plot.median), "longest": Fields.duration(plot.recoveries.last),
            "listed": listed,
            "omitted": plot.incidents.count > listed.count ? plot.incidents.count - listed.count : nil,
        ]
    }

    private init(listing incident: ProblemHistory.Incident) {
        let took = Fields.duration(incident.recoveryTime)
        let state: Fields =
            incident.isOpen
            ? ["word": "open", "tone": "bad"]
            : took == nil ? ["word": "closed", "tone": "plain"] : ["word": "recovered", "tone": "busy"]
        self = [
            "summary": incident.summary.printable, "began": Fields.time(incident.since), "id": incident.run,
            "took": took, "state": state,
        ]
    }
}
