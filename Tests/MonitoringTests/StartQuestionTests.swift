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

    @Test func `a log is shortened by whole lines, of which the routine ones go first`() {
        let error = "FATAL cannot open the file orders.db for writing: No space left on device"
        let log = "ERROR a client has gone away before its reply | \(error) | 12:00 INFO closing | 12:00 INFO closed"
        let cause = "Cause on k1: the service 'k' crashed (exit status 1); its log ends: \(log)"
        let question = StartQuestion(runbook: "r", situation: "Not serving: k1", cause: cause, objection: "it is late")
        #expect(question.text.contains("Cause on k1: its log ends: \(error)."), "\(question.text)")
    }
}
