// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import Testing

@Suite struct EverydayChangeTests {
    private static func check(_ script: String, effect: String = "reads") -> CheckedRunbook {
        let text = "runbook: job\nsteps: [{ run: { local: true, script: '\(script)', effect: \(effect) } }]"
        return CheckedRunbook(path: "job.yaml", text: text)
    }

    private static func codes(_ script: String, effect: String = "reads") -> [UInt16] {
        self.check(script, effect: effect).diagnostics.map(\.code.number)
    }

    @Test(arguments: [
        "rm -f /var/log/app.log", "sudo truncate -s 0 /var/log/app.log", "journalctl --vacuum-time=2d",
        #"psql -c "select pg_terminate_backend(7)""#, "rm /home/dev/orders.db", "rm /srv/tmpl/index.html",
        "rm /tmp/../etc/hosts", "rm /srv/run/a", "rm /etc/app.tmpl",
    ])
    func `a change that is declared as a read counts as a change`(script: String) {
        #expect(Self.codes(script) == [402])
        #expect(Self.check(script).plan?.regions[0].states[0].action.acting?.effect == .changes)
        #expect(Self.codes(script, effect: "changes") == [])
    }

    @Test(arguments: [
        #"rm -f "$work" /tmp/out 2>/dev/null"#, "echo rm /etc/hosts", "journalctl --disk-usage",
        "rm out > /var/log/out", "rm /var/tmp/a /dev/shm/a /run/a /srv/a.tmp /srv/a.lock /mnt/scratch/a",
        #"psql -c "select pg_is_in_recovery()""#,
    ])
    func `a read may remove its own temporary files`(script: String) {
        #expect(Self.codes(script) == [])
    }

    @Test func `a known wipe gets one warning`() {
        #expect(Self.codes("rm -rf /var/lib/app") == [402])
    }
}
