// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct PlainOutputTests {
    @Test(arguments: [
        ("\u{1B}[1;32mOK\u{1B}[0m done", "OK done"), ("\u{1B}[38;2;1;2;3ma\u{1B}(B\u{1B}[m", "a"),
        ("\u{1B}[2K\u{1B}[1A\u{1B}[?25la\u{1B}7\u{07}\u{08}\u{7F}", "a"),
        ("\u{1B}]8;;https://example.org\u{1B}\\link\u{1B}]8;;\u{07}!", "link!"),
        ("\u{1B}]0;never ended\nnext", "\nnext"), ("\u{1B}[3é", "é"), ("a\tb   c\r\nd\r\r\n", "a\tb   c\nd\n"),
        ("\r10%\r\u{1B}[K20%\r", "20%"), ("a\n10%\r100%\nb", "a\n100%\nb"),
        ("a\u{202E}b\u{9B}1m", "a\u{FFFD}b\u{FFFD}1m"),
    ])
    func `control sequences are removed whole, and columns are kept`(printed: String, shown: String) {
        #expect(printed.plainOutput == shown)
    }

    @Test func `a sequence without an end hides a limited amount of text`() {
        let text = "\u{1B}]" + String(repeating: "x", count: ControlSequenceFilter.lengthLimit - 1) + "seen"
        #expect(text.plainOutput == "seen")
    }
}
