// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Testing

@testable import Console

/// Tests the pure types behind the approval page and the history.
@Suite struct ConsoleSummaryTests {
    private static let day = ProblemPlot.day

    @Test func `many changes on many hosts take four lines, keep the most harmful, and say what is cut`() {
        let hosts = (1...40).map { "k\($0)" }
        var changes = ["changes", "starts", "restarts", "stops", "wipes", "stops"].map {
            PlannedChange(title: $0, effect: $0, nodes: hosts)
        }
        (changes[4].nodes, changes[4].atMost) = (["k1", "k2", "k3"], 1)
        changes[2].isCertain = true
        let summary = ChangeSummary(changes)
        #expect(
            summary.lines.map { "\($0.action) \($0.place)" } == [
                "May start k1, k2, k3 and 37 more", "Will restart k1, k2, k3 and 37 more",
                "May stop k1, k2, k3 and 37 more", "May wipe data on up to 1 of k1, k2, k3",
            ]
        )
        #expect(summary.omitted == 1)
    }

    @Test func `a value can fill the path of a link, but neither its host nor a list`() {
        func blocks(_ texts: String...) -> [Prose.Block] {
            Prose(texts.enumerated().map { MessagePart(text: $1, isLiteral: $0.isMultiple(of: 2)) }).blocks
        }
        let address = "https://a.example/n/web1"
        #expect(
            blocks("Sée https://a.example/n/", "web1", ".").first?.items
                == [[.text("Sée "), .link(address, to: address), .text(".")]]
        )
        for start in ["[x](https://a.", "https://a.", "https://"] {
            #expect(blocks(start, "b.example", "/)").first?.items == [[.text("\(start)b.example/)")]])
        }
        #expect(blocks("", "- a\n- `b`") == [Prose.Block(kind: .paragraph, items: [[.text("- a\n- `b`")]])])
        let list = Prose.Block(kind: .numbers(from: 2), items: [[.text("a\nb")], [.code("c")]])
        #expect(blocks("2. a\n   b\n3. `c`") == [list])
    }

    @Test func `problems are counted by local days, and only observed recoveries have a time`() {
        let today = 20_000 * Self.day
        var incidents = [-1_800_000, -2 * ProblemPlot.hour, 0, -40 * Self.day].map {
            ProblemHistory.Incident(summary: "down", since: today + $0)
        }
        incidents[0].recoveredAt = incidents[0].since + 60_000
        incidents[2].isOpen = true
        let history = ProblemHistory(at: today + 1, completeSince: 0, incidents: incidents)
        let plot = ProblemPlot(history, period: nil, offset: ProblemPlot.hour)
        #expect(plot.bars.count == 30 && plot.incidents.count == 3)
        #expect(plot.bars[29] == ProblemPlot.Bar(start: today - ProblemPlot.hour, recovered: 1, open: 1))
        #expect(plot.bars[28].closed == 1 && plot.median == 60_000)
        #expect(plot.height(ofDuration: 10_000) == 50 && plot.height(ofDuration: 60_000) == 100)
        #expect(ProblemPlot(history, period: 1..<Int64.max, offset: 0).bars.count <= 92)
        #expect(ProblemPlot(history, period: today + Self.day..<Int64.max, offset: 0).incidents.isEmpty)
    }

    @Test func `a date is a day in the browser's zone`() {
        #expect(LocalZone("-210").time("2026-11-21", isEnd: true) == "2026-11-21T23:59-03:30")
        #expect(LocalZone("60").time("12h", isEnd: false) == "12h")
        #expect(LocalZone("99999").name == "UTC" && LocalZone("east").name == "UTC")
    }
}
