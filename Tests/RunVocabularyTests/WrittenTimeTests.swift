// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct WrittenTimeTests {
    private func start(_ text: String) -> String? {
        WrittenTime(text).map { CivilDateTime(unixMilliseconds: $0.span.lowerBound).rfc3339 }
    }

    @Test(arguments: [
        "2026-11-22 03:30", "2026-11-22T03:30", "2026-11-22t03:30:00z", "2026-11-22T03:30:00.000Z", "2026/11/22 3:30",
        "2026-11-22 03:30:00 UTC", "2026-11-22T04:30+01:00", "2026-11-21 22:00:00 -0530", "2026-11-22 05:30:00+02",
        "20261122T033000Z", "20261122T0430+0100", "20261122-033000", "22.11.2026 03:30", "22-Nov-2026 03:30",
        "Sun, 22 Nov 2026 03:30:00 GMT", "Sun Nov 22 03:30:00 UTC 2026", "November 22, 2026 3:30 AM",
        "2026-11-21 10:30pm UTC-05:00", " 2026-11-22  03:30 ",
    ])
    func `the usual spellings name the same time`(text: String) {
        #expect(self.start(text) == "2026-11-22T03:30:00.000Z")
    }

    @Test func `a text covers the last unit that it names`() {
        let texts = ["2026-1-2", "2026-01-02T03:04", "2026-01-02T03:04:05", "2026-01-02T03:04:05,123456"]
        #expect(texts.map { WrittenTime($0)?.span.count } == [86_400_000, 60_000, 1_000, 1])
        #expect(self.start(texts[3]) == "2026-01-02T03:04:05.123Z")
        #expect(self.start("2026-12-31 24:00") == "2027-01-01T00:00:00.000Z")
        #expect(self.start("2026-12-31 12:05 am") == "2026-12-31T00:05:00.000Z")
    }

    @Test(arguments: [
        "", "03:30", "11/12/2026", "22-11-2026", "26-11-22", "2026-02-29", "2026-13-01", "2026-11-22T", "2026-11",
        "2026-11-22 24:01", "2026-11-22 03:60", "2026-11-22 03:301", "2026-11-22 13:00 pm", "2026-11-22 03:30 CST",
        "2026-11-22T03:30+25:00", "2026-11-22T03:30Z+01", "Mon, 22 Nov 2026", "2026-+1-22", "２０２６-11-22",
    ])
    func `ambiguous and impossible times are refused`(text: String) {
        #expect(WrittenTime(text) == nil)
    }
}
