// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Monitoring

@Suite struct StartQuestionTests {
    @Test(arguments: [("INFO", "Cause: k1 is not running. Start"), ("ERROR", "Cause on k1: … word")])
    func `a long cause keeps its node, and only a log with an error`(level: String, expected: String) {
        let log = "[12:00] \(level) " + String(repeating: "word ", count: 40)
        let cause = "Cause: k1 is not running; its log ends: \(log)"
        let text = StartQuestion(runbook: "r", situation: "Not serving: k1", cause: cause, objection: nil).text
        #expect(text.contains(expected), "\(text)")
    }
}
