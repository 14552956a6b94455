// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import Testing

/// Approval digests of the first release may cover `run.reason`, so its runs keep their wording.
@Suite struct WordingTests {
    @Test(arguments: [(false, "could not be determined"), (true, "cannot be told")])
    func `the wording of a reason depends on the release that started the run`(
        isFirstRelease: Bool,
        phrase: String
    ) throws {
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
        var binding = try Transcript(runbook).binding
        if isFirstRelease {
            binding.digestVersion = nil
            binding.ruleVersion = nil
        }
        var run = Transcript(binding: binding)
        try run.start()
        let effects = try run.probed([:])
        let subject = isFirstRelease ? "'steps.look.results[0].serving'" : "the condition"
        #expect(effects.first?.contains("\(subject) \(phrase): ") == true, "\(effects)")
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
