// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Testing

@Suite struct FalseClauseTests {
    @Test(arguments: [
        ("a == 1 && b == 3 && a < b", ["b == 3: b=2"]),
        ("a == 2 || (b == 2 && a > b)", ["a == 2: a=1", "a > b: a=1, b=2"]),
        ("(a + b) * 2 > 9", ["(a + b) * 2 > 9: (a + b) * 2=6"]),
        ("xs.all(x, x > 0 && x < b)", ["x < b: x=2, b=2", "x < b: x=3, b=2"]),
        ("xs.filter(x, x > 5).exists(x, x == a)", ["xs.filter(x, x > 5).exists(x, x == a): xs.filter(x, x > 5)=[]"]),
        ("cel.bind(sum, a + b, sum > 0 && sum > 5)", ["sum > 5: sum=3"]),
        ("a == 1 ? b > 2 : true", ["b > 2: b=2"]),
        ("!(a < b)", ["!(a < b): a=1, b=2"]),
        ("u && b == 3", ["b == 3: b=2"]),
        ("a == 1", []), ("u && a == 1", []),
    ])
    func `the false clauses are found with their values`(text: String, expected: [String]) throws {
        let activation = CELActivation([
            "a": .int(1), "b": .int(2), "xs": .list([.int(1), .int(2), .int(3)]),
            "u": .unknown(CELUnknown("not probed")),
        ])
        let found = try #require(CELExpression.parse(text).0).falseClauses(activation, limit: 5).map { clause in
            "\(clause.text): " + clause.operands.map { "\($0.text)=\($0.value.text)" }.joined(separator: ", ")
        }
        #expect(found == expected)
    }
}
