// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct DurationTextTests {
    @Test(
        arguments: [
            ("1w", 604_800_000), ("1w2d", 777_600_000), ("1.5h", 5_400_000), ("0.25s", 250), ("1m30.5s", 90_500),
            ("0s", 0), ("250ms", 250),
        ] as [(String, Int64)]
    )
    func `weeks and fractions are durations`(text: String, milliseconds: Int64) {
        #expect(Milliseconds(text: text) == Milliseconds(milliseconds))
    }

    @Test(arguments: [
        "", "h", "1.h", ".5h", "1.2.3h", "1,5h", "0.5ms", "1d1w", "1.5", "6000w", "99999999999999999999s",
    ])
    func `malformed durations are refused`(text: String) {
        #expect(Milliseconds(text: text) == nil)
    }
}
