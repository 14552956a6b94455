// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Testing

@Suite struct JSONFunctionTests {
    @Test(arguments: [
        Row(#"fromJSON('{"a": [1, 2.5, null, "x"]}').a"#, #"[1, 2.5, null, "x"]"#),
        Row(#"fromJSON(' true\n')"#, "true"),
        Row(#"has(fromJSON('{"a": 1}').b)"#, "false"),
        Row(#"fromJSON('{"a": 1')"#, "error: invalidArgument"),
        Row("fromJSON('10276657743932975437') == 10276657743932975437u", "true"),
        Row("fromJSON('10276657743932975437') == 10276657743932975436u", "false"),
        Row("toJSON(fromJSON('[10276657743932975437]')) == '[10276657743932975437]'", "true"),
        Row("fromJSON('')", "error: invalidArgument"),
        Row(#"toJSON({'b': [1, 2u], 'a': 'say "hi"\n'}) == r'{"a":"say \"hi\"\n","b":[1,2]}'"#, "true"),
        Row(#"toJSON(ensemble) == '["zk1","zk2","zk3"]'"#, "true"),
        Row(#"toJSON([optional.none(), optional.of(b'hi')]) == '[null,"aGk="]'"#, "true"),
        Row("fromJSON(toJSON(m)) == m", "true"),
        Row("toJSON(1.0 / 0.0)", "error: invalidArgument"),
        Row("toJSON({1: 'a', '1': 'b'})", "error: invalidArgument"),
    ])
    func `values are converted from and to JSON`(row: Row) {
        #expect(outcome(row.text, Sample.variables) == row.expected)
    }

    @Test(arguments: ["toJSON(u)", "toJSON([1, u])", "toJSON({'a': doubtful.filter(n, n.serving)})"])
    func `a value with an unknown part gives no text`(text: String) {
        let result = outcome(text, Sample.variables)
        #expect(result.contains("unknown") || result == "error: invalidArgument", "\(result)")
        #expect(!result.hasPrefix("\""))
    }
}
