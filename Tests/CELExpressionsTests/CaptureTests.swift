// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Testing

@Suite struct CaptureTests {
    /// The expected texts are those of Perl-style matching, which RE2 shares.
    static let examples: [(pattern: String, text: String, all: [String])] = [
        ("(\\d+)%", "used 93% of 100G, 7% free", ["93", "7"]), ("\\d+", "a1b22c333", ["1", "22", "333"]),
        ("<(.+)>", "<a><b>", ["a><b"]), ("<(.+?)>", "<a><b>", ["a", "b"]), ("(?U)<(.+)>", "<a><b>", ["a", "b"]),
        ("(?U)<(.+?)>", "<a><b>", ["a><b"]), ("a|ab", "ab", ["a"]), ("(a|ab)c", "abc", ["ab"]),
        ("(?m)^role:(\\w+)$", "x:1\nrole:master\nrole:b", ["master", "b"]), ("^(a)", "aaa", ["a"]),
        ("(?:zk)(?P<id>[0-9])", "zk1 zk2", ["1", "2"]), ("(\\w)+", "abc de", ["c", "e"]),
        ("a{2,3}?", "aaaaa", ["aa", "aa"]),
        ("(é.)", "caféλ", ["éλ"]), ("\\bb(.)", "ab bc", ["c"]), ("x*", "axxb", ["xx"]), ("(x)", "abc", []),
        ("a", "", []),
    ]

    @Test(arguments: examples)
    func `the group of each leftmost match is extracted`(pattern: String, text: String, all: [String]) {
        let variables = ["p": CELValue.string(pattern), "t": .string(text), "all": .list(all.map { .string($0) })]
        #expect(outcome("regex.extractAll(t, p) == all", variables) == "true")
    }

    @Test(arguments: [
        Row(#"int(regex.extract('used 93%', r'(\d+)%').value())"#, "93"),
        Row("regex.extract('abc', '(x)').hasValue()", "false"),
        Row("regex.extract('b', '(a)?b').hasValue()", "false"),
        Row("regex.extract('ab', '(a)' + '(b)')", "error: invalidArgument"),
        Row("'ab'.matches('(a)(b)')", "true"),
    ])
    func `the first capture is an optional`(row: Row) {
        #expect(outcome(row.text) == row.expected)
    }

    @Test func `a second group is reported at its position`() throws {
        let text = "regex.extract(text, '(a)(b)')"
        let problems = try #require(CELExpression.parse(text).0).check(in: Sample.environment).1
        #expect(problems.map(\.kind) == [.pattern])
        #expect(problems.first?.range == 24..<25)
    }

    @Test func `a search over a long text stops at the cost limit`() {
        let variables = ["t": CELValue.string(String(repeating: "a", count: 20_000))]
        #expect(outcome("regex.extractAll(t, 'a*b|a')", variables) == "error: costExceeded")
        #expect(outcome("regex.extract(t, '(a*)*b').hasValue()", variables) == "false")
    }
}
