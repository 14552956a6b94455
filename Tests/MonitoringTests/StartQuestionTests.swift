// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Monitoring

@Suite struct StartQuestionTests {
    @Test(arguments: [("INFO", "Cause: k1 is not running. Start"), ("ERROR", "Cause on k1: … word")])
    func `a long cause keeps its node, and only a log with an error`(level: String, expected: String) {
        let log = "[12:00] \(level) " + String(repeating: "word ", count: 40)
        let cause = "Cause: k1 is not running; its log ends: \(log)"
        let text = StartQuestion(runbook: "r", situation: "Not serving: k1", causes: [cause], objection: nil).text
        #expect(text.contains(expected), "\(text)")
    }

    @Test(arguments: ["", "; its log ends: ERROR the disk is gone"])
    func `findings are dropped whole, so that none is given to another node`(log: String) {
        let empty = ["zk2", "zk3"].map { "\($0) is down with an empty disk (its data is lost)" }
        let causes = ["Cause: zk1 is down\(log)"] + empty
        let text = StartQuestion(runbook: "r", situation: "Not serving: zk1, zk2, zk3", causes: causes, objection: nil)
            .text
        #expect(text.contains(causes.prefix(2).joined(separator: "; ") + ". Start"), "\(text)")
    }

    @Test func `a log is shortened by whole lines, of which the routine ones go first`() {
        let error = "FATAL cannot open the file orders.db for writing: No space left on device"
        let log = "ERROR a client has gone away before its reply | \(error) | 12:00 INFO closing | 12:00 INFO closed"
        let cause = "Cause on k1: the service 'k' crashed (exit status 1); its log ends: \(log)"
        let question = StartQuestion(
            runbook: "r",
            situation: "Not serving: k1",
            causes: [cause],
            objection: "it is late"
        )
        #expect(question.text.contains("Cause on k1: its log ends: \(error)."), "\(question.text)")
    }
}
