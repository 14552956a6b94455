// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import Testing

/// Tests which line of a failed command's output its reason quotes.
@Suite struct ErrorLineTests {
    @Test(arguments: [
        (["dd: error writing 'dump': No space left on device", "45+0 records in", "45056 bytes copied"], 0),
        (["nginx: [emerg] unknown directive", "nginx: configuration file test failed"], 0),
        (["ERROR: relation does not exist", "LINE 1: select * from t", "    ^"], 0),
        (["copying", "giving up"], 1),
    ])
    func `an error is preferred to the lines that follow it`(lines: [String], quoted: Int) throws {
        var run = try Transcript(runbook("  - { id: dump, run: { local: true, command: [dump], effect: changes } }"))
        try run.start()
        try run.execute(.exited(status: 1), output: lines.joined(separator: "\n"))
        #expect(run.machine.reason.hasSuffix(lines[quoted]))
    }
}
