// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookTesting
import Testing

@Suite struct ExpectationCheckerTests {
    /// Runs a case in which a member is down and its start is approved after two minutes.
    private static func run(expecting expectation: String, _ more: String = "") throws -> CaseReport {
        let report = try TestFixture.run(
            """
            tests: runbook.yaml
            cases:
              - case: a member is down
                cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} } }
                timeline: [{ at: 1s, kill: zk3 }]
                people: { ada: { roles: sre, after: 2m } }
                start: { at: 10s }
                \(more)
                expect: { \(expectation) }
            """,
            of: TestFixture.firstRunbook()
        )
        return try #require(report.cases.first)
    }

    @Test(arguments: [("n = 3, expected > 5", true), ("parameters.n > 5", false)])
    func `only a reason that the run gives passes`(reason: String, passes: Bool) throws {
        let plan = try TestFixture.plan(
            text: """
                runbook: limit
                parameters: { n: { type: int, default: 3 } }
                steps: [{ ensure: parameters.n > 5 }]
                """
        )
        let tests = """
            tests: runbook.yaml
            given: { cluster: { zookeeper: { zk1: {} } }, start: { at: 1s } }
            cases: [{ case: too few, expect: { outcome: escalated, reason: "\(reason)" } }]
            """
        let report = try #require(try TestFixture.run(tests, of: plan).cases.first)
        #expect(report.isPassed == passes, "\(report.failures.map(\.message))")
    }

    @Test(arguments: [
        "outcome: succeeded", "path: [look, is_any_down, may_i, start_each, start, serves, announce, done]",
        "path: [look, ..., \"start_each[0]/start\", ..., done]", "path: [...]", "path: [..., done]",
        "path: [look, ...]",
        "avoids: [hand_over, not_needed]", "commands: [{ zk3: start zookeeper }]",
        "commands: [..., \"zk3: start zookeeper\"]",
        "notices: [{ to: oncall, severity: info, says: serving again }]", "notices: [The started members of practice]",
        "ends_within: 3m", "ends_after: 2m", "outcome: succeeded, reason: ''",
    ])
    func `a correct expectation passes`(expectation: String) throws {
        let report = try Self.run(expecting: expectation)
        #expect(report.failures == [], "\(report.failures.map(\.message))")
    }

    @Test(arguments: [
        ("outcome: escalated", "expected the outcome escalated, but it was succeeded"),
        ("outcome: succeeded, reason: denied", "expected 'denied' in the reason, which is empty"),
        ("path: [look, is_any_down, not_needed]", "path: expected the step 'not_needed', but found 'may_i'"),
        ("path: [is_any_down, ...]", "path: unexpected 'look'"),
        ("path: [look, ..., may_i]", "path: unexpected 'start_each'"),
        ("path: [..., hand_over, ...]", "path: expected the step 'hand_over', but found nothing more"),
        ("path: []", "path: unexpected 'look'"),
        ("avoids: [start]", "avoids: 'start_each[0]/start' was entered at T+2m10s"),
        ("avoids: [\"start#1\"]", "avoids: 'start_each[0]/start' was entered"),
        ("commands: []", "commands: unexpected 'zk3: start zookeeper'"),
        ("commands: [{ zk2: start zookeeper }, ...]", "commands: expected the command 'zk2: start zookeeper'"),
        ("commands: [{ zk3: restart zookeeper }]", "commands: expected the command 'zk3: restart zookeeper'"),
        ("notices: []", "notices: unexpected 'info to oncall: The started members of practice are serving again"),
        ("notices: [{ severity: critical }]", "notices: expected the notice 'critical'"),
        ("ends_within: 1m", "expected the run to end within 1m, but it took 2m"),
        ("ends_after: 5m", "expected the run to take at least 5m, but it took 2m"),
        ("harm: true", "expected harm, but the run caused none"),
    ])
    func `a wrong expectation fails with the actual result`(expectation: String, message: String) throws {
        let report = try Self.run(expecting: expectation)
        #expect(!report.isPassed)
        #expect(report.failures.contains { $0.message.hasPrefix(message) }, "\(report.failures.map(\.message))")
        #expect(report.failures.allSatisfy { $0.span.start.line == 9 })
    }

    @Test func `an unfinished run fails a time expectation`() throws {
        let report = try Self.run(expecting: "outcome: unfinished, ends_within: 2m", "until: 1m")
        #expect(
            report.failures.map(\.message) == ["expected the run to end within 2m, but it had not finished after 50s"]
        )
    }

    // Under the daemon, each run is checked against the expectations separately, not all together or only the last.
    @Test func `each triggered run is checked separately`() throws {
        func failures(_ more: String) throws -> [String] {
            let plan = try TestFixture.plan(
                text: """
                    runbook: heal
                    targets: { brokers: { role: kafka_broker } }
                    triggers: [{ condition: "brokers.exists(b, b.health == 'down')", for: 20s }]
                    autonomy: automatic
                    steps: [{ id: start, run: { targets: brokers, service: kafka, do: start }, timeout: 5m }]
                    """
            )
            let report = try TestFixture.run(
                """
                tests: runbook.yaml
                cases:
                  - case: twice
                    cluster: { brokers: 5 }
                    timeline: [{ at: 1m, kill: kafka1 }, { at: 1h, start: kafka1 }, { at: 2h, kill: kafka2 }]
                    \(more)
                    people: { ada: { roles: sre, after: 1s } }
                    watch: { ask: { from: [role:sre] }, cooldown: 5m, afterwards: 3h }
                    expect: { outcome: succeeded, ends_within: 5m }
                """,
                of: plan
            )
            return try #require(report.cases.first).failures.map(\.message)
        }
        #expect(try failures("until: 6h") == [])
        let failed = try failures("commands: [{ on: kafka1, fails: 1 }]")
        #expect(failed.count == 1 && failed[0].hasPrefix("expected the outcome succeeded, but run 1 of "), "\(failed)")
        #expect(failed.first?.hasSuffix(" was failed") == true)
    }

    @Test func `unexpected harm fails a case`() throws {
        // Two empty members find each other before the one that holds the data can vote.
        let clusterState = "durations: { start_member: 1s, election: 200ms }"
        let report = try TestFixture.run(
            """
            tests: runbook.yaml
            given:
              cluster: { zookeeper: { zk1: { state: down, data: lost }, zk2: { state: down, data: lost }, zk3: {} } }
              people: { ada: { roles: sre, answer: deny } }
              start: { at: 10s }
              timeline: [{ at: 1s, kill: zk3 }, { at: 2s, start: [zk1, zk2] }]
              until: 10m
              \(clusterState)
            cases:
              - { case: none is expected, expect: { path: [look, ...] } }
              - { case: some is expected, expect: { path: [look, ...], harm: true } }
            """,
            of: TestFixture.firstRunbook()
        )
        #expect(report.cases.map(\.isPassed) == [false, true], "\(report.text())")
        #expect(report.cases[0].failures.first?.message.contains("empty history") == true)
    }

    @Test func `a run that does not end fails, unless that is expected`() throws {
        let waiting = "until: 1m"
        let silent = try Self.run(expecting: "path: [look, ...]", waiting)
        #expect(silent.failures.map(\.message).joined().contains("did not finish"))
        let expected = try Self.run(expecting: "outcome: unfinished, reason: approval at may_i", waiting)
        #expect(expected.failures == [])
    }

    @Test func `a case with several seeds reports the first failing seed`() throws {
        let more = "seeds: 40\n    durations: { start_member: { min: 1s, max: 50s } }"
        let report = try Self.run(expecting: "outcome: succeeded, ends_after: 2m30s", more)
        #expect(!report.isPassed)
        #expect(report.seed > 1)
        let single = "seed: \(report.seed)\n    durations: { start_member: { min: 1s, max: 50s } }"
        #expect(try !Self.run(expecting: "outcome: succeeded, ends_after: 2m30s", single).isPassed)
        // Other random timings take other transitions, which count as covered.
        let slow = "seeds: 40\n    durations: { start_member: { min: 30s, max: 80s } }"
        let patient = try Self.run(expecting: "path: [look, ...]", slow)
        #expect(patient.isPassed && patient.seed == 1)
        #expect(Set(patient.walked.filter { $0.step == "start" }.map(\.exit.text)).count == 2)
    }
}
