// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Console

/// Tests the geometry of a run's page, and the reader of its report.
@Suite struct RunLayoutTests {
    @Test func `ticks are round times, and few at any length`() {
        #expect(StepAxis(start: 7, end: 300_007).ticks.map { $0.label } == ["0", "1m", "2m", "3m", "4m"])
        #expect(StepAxis(start: 7, end: 300_007).ticks.map { $0.x } == [0, 2_000, 4_000, 6_000, 8_000])
        for length: Int64 in [0, 1, 9, 999, 61_000, 86_400_000, 400 * 86_400_000] {
            #expect((1...7).contains(StepAxis(start: 0, end: length).ticks.count), "\(length)")
        }
    }

    @Test func `a bar is visible and inside the axis`() {
        let axis = StepAxis(start: 1_000, end: 2_000)
        #expect(axis.bar(from: 1_250, to: 1_750) == (2_500, 5_000))
        #expect(axis.bar(from: 2_000, to: 2_000) == (9_940, 60))
        #expect(axis.bar(from: 0, to: 9_000) == (0, 10_000))
        #expect([5, 1_205, 10_000].map(StepAxis.percent) == ["0.05%", "12.05%", "100.00%"])
    }

    @Test func `escaped text in a report stays text`() {
        let markdown = """
            ## Cause

            - **Run:** \\*\\*a\\*\\* `b`

            | A | B | C |
            | --- | --- | --- |
            | x \\| y |  | \\\\ |

            ```text
            # not a heading
            ```
            """
        func plain(_ text: String) -> [ReportBlock.Piece] { [ReportBlock.Piece(text: text)] }
        let item = [
            ReportBlock.Piece(text: "Run:", isStrong: true), ReportBlock.Piece(text: " **a** "),
            ReportBlock.Piece(text: "b", isCode: true),
        ]
        let expected: [ReportBlock] = [
            .heading(level: 2, plain("Cause")), .list([item]),
            .table(head: [plain("A"), plain("B"), plain("C")], rows: [[plain("x | y"), [], plain("\\")]]),
            .preformatted("# not a heading"),
        ]
        #expect(ReportBlock.all(in: markdown) == expected)
    }
}
