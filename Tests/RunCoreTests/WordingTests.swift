// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import Testing

/// Tests the words for steps and for unknown values.
@Suite struct WordingTests {
    @Test func `an unknown condition is not quoted`() throws {
        let runbook = """
            runbook: wording
            targets: { ensemble: { role: zookeeper } }
            steps:
              - id: look
                probe: { targets: ensemble, zookeeper: {} }
              - id: rest
                when: steps.look.results[0].serving
                pause: 1s
            """
        var run = try Transcript(runbook)
        try run.start()
        let effects = try run.probed([:])
        #expect(effects.first?.contains("the condition could not be determined: ") == true, "\(effects)")
    }

    @Test(arguments: [
        ("/usr/bin/webctl, drain, now", "Run webctl drain"), ("login, password=hunter", "Run login"),
        ("psql, 'postgres://app:hunter@db/shop'", "Run psql"), ("mysql, -phunter", "Run mysql"),
    ])
    func `an unnamed command is called by its program, without credentials`(command: String, name: String) throws {
        let run = try Transcript(
            "runbook: names\nsteps: [{ run: { local: true, command: [\(command)], effect: reads } }]"
        )
        #expect(run.binding.plan.states.first?.state.words == name)
    }
}
