// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct ReadingRuleTests {
    private static func codes(_ script: String, effect: String = "reads") -> [UInt16] {
        let text = "runbook: job\nsteps: [{ run: { local: true, script: '\(script)', effect: \(effect) } }]"
        return CheckedRunbook(path: "job.yaml", text: text).diagnostics.map(\.code.number)
    }

    @Test(arguments: [
        "rm -f /var/log/app.log", "sudo truncate -s 0 /var/log/app.log", "journalctl --vacuum-time=2d",
        #"psql -c "select pg_terminate_backend(7)""#,
    ])
    func `a change that is declared as a read is reported`(script: String) {
        #expect(Self.codes(script) == [486])
        #expect(Self.codes(script, effect: "changes") == [])
    }

    @Test(arguments: [
        #"rm -f "$work" /tmp/out 2>/dev/null"#, "echo rm /etc/hosts", "journalctl --disk-usage",
        "rm out > /var/log/out",
        #"psql -c "select pg_is_in_recovery()""#,
    ])
    func `a read may remove its own temporary files`(script: String) {
        #expect(Self.codes(script) == [])
    }

    @Test func `a known wipe gets one warning`() {
        #expect(Self.codes("rm -rf /var/lib/app") == [402])
    }
}
