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

    @Test(arguments: [
        ("got 10%\u{08}\u{08}\u{08}50%\u{08}\u{08}\u{08}99%\n", "got 99%\n"), ("é█\u{08}░", "é░"),
        ("a\n1\u{08} \u{08}\u{08}\u{08}2", "a\n2"), ("10%\u{1B}[2K\u{1B}[1G50%\u{1B}[2K\u{1B}[1G99%", "99%"),
        ("got 10%\u{1B}[3D50%\u{1B}[5G99%", "got 99%"), ("got 10%\r\u{1B}[4C99%", "got 99%"),
        ("got \u{1B}710%\u{1B}899%", "got 99%"), ("got \u{1B}[s10%\u{1B}[u99%", "got 99%"),
        ("go\na 1%\nb 1%\n\u{1B}[2Aa 9%\nb 8%\nend", "go\na 9%\nb 8%\nend"),
        ("a 1%\nb 1%\n\u{1B}[2A\u{1B}[2K\ra 9%\r\u{1B}[2Bend", "a 9%\nb 1%\nend"),
        ("a 1%\nb 1%\n\u{1B}[2F\u{1B}[Jdone\n", "done\n"), ("50%\r\u{1B}[K", ""),
        ("error\u{1B}[m\u{1B}[K\nstart\u{1B}[60G[OK]", "error\nstart[OK]"),
        ("a\n\u{1B}[99999999999A\u{1B}[99999999999Bb", "a\nb"), ("é\nx\u{1B}[Ay", "y\nx"),
    ])
    func `a progress bar is its last state, however it is redrawn`(printed: String, shown: String) {
        #expect(printed.plainOutput == shown)
    }

    @Test(arguments: [
        ("1 of 9\r2 of", "f 9\r9 of 9\n", "[…]\n9 of 9\n"), ("go\n1%\r2%\r", "8%\r9%", "go\n[…]\n9%"),
        ("go\na 1\nb 1\n\u{1B}[2Aa 2\nb", " 8\n\u{1B}[2Aa 9\nb 9\n", "go\n[…]\na 9\nb 9\n"),
        ("1%\r9%\nfirst li", "st line", "9%\nfirst li\n[…]\nst line"), ("a\r\nb\r", "c", "a\nb\n[…]\nc"),
        ("\u{1B}[31ma", "1mb\u{1B}[0m", "a\n[…]\nb"),
    ])
    func `a state from before a gap is left out, and other text stays`(head: String, tail: String, shown: String) {
        #expect((head + PlainOutput.gap + tail).plainOutput == shown)
        #expect(shown.plainOutput == shown)
    }

    @Test func `a text that lacks its end does not end in an old state`() {
        #expect("go\n1 of 9\r2 of".plainOutput(isCut: true) == "go")
        #expect("go\r\nfirst li".plainOutput(isCut: true) == "go\nfirst li")
    }

    @Test func `a quoted line has no line breaks or columns`() {
        #expect("\u{1B}[31mboom\u{1B}[0m\r\n1%\r9%\t  done\n".plainLine == "boom 9% done")
    }

    @Test func `a sequence without an end hides a limited amount of text`() {
        let text = "\u{1B}]" + String(repeating: "x", count: ControlSequenceFilter.lengthLimit - 1) + "seen"
        #expect(text.plainOutput == "seen")
    }
}
