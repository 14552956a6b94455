// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

/// Tests the cause that a failed step's reason gives.
@Suite struct ErrorLineTests {
    @Test(arguments: [
        (["dd: error writing 'dump': No space left on device", "45+0 records in", "45056 bytes copied"], 0),
        (["nginx: [emerg] unknown directive", "nginx: configuration file test failed"], 0),
        (["ERROR: relation does not exist", "LINE 1: select * from t", "    ^"], 0),
        (["WARNING: local.conf not found", "giving up"], 1),
        (["pg_dump: error: No space left on device", "rm: dump.tmp: No such file or directory"], 0),
    ])
    func `the first error is quoted with the last line`(lines: [String], quoted: Int) throws {
        var run = try Transcript(runbook("  - { id: dump, run: { local: true, command: [dump], effect: changes } }"))
        try run.start()
        try run.execute(.exited(status: 1), output: lines.joined(separator: "\n"))
        #expect(run.machine.reason.contains("status 1: \(lines[quoted])"))
        #expect(run.machine.reason.hasSuffix(try #require(lines.last).drop(while: \.isWhitespace)))
    }

    @Test func `one unknown target names the node that makes it unknown`() throws {
        let step = #"  - run: { targets: "ensemble.filter(n, n.serving)[0]", command: [dump], effect: changes }"#
        var run = try Transcript(runbook(step))
        try run.start()
        try run.observed(serving("zk2", "zk3"))
        #expect(
            run.machine.reason.contains("zk1") && !run.machine.reason.contains("inventory"),
            "\(run.machine.reason)"
        )
    }
}
