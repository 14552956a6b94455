// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A kind that has only a descriptor works in `check`, `simulate`, `test` and `verify`.
@Suite struct DescribedProbeTests {
    private static let kinds = ["redis", "postgres"]

    private static func run(_ words: [String], _ files: [String: String]) async throws -> Selfheal.Outcome {
        let project = try Project(files)
        defer { withExtendedLifetime(project) {} }
        return try await Selfheal.run(words.map { files[$0] == nil ? $0 : "\(project.directory)/\($0)" })
    }

    private static let given = """
        cluster: { nodes: { db1: { roles: db }, db2: { roles: db } } }
        start: { at: 1m }
        """

    @Test(arguments: kinds)
    func `a scenario's answers are completed from the samples, and a dead node refuses`(kind: String) async throws {
        let answers = "{ \(kind): main }, { \(kind): main, on: db2, role: replica"
        let tests = """
            tests: runbook.yaml
            given:
              \(Self.given.replacing("\n", with: "\n  "))
            cases:
              - { case: healthy, answers: [\(answers) }], expect: { outcome: succeeded } }
              - { case: no link, answers: [\(answers), link_up: false }], expect: { outcome: escalated } }
              - { case: silent, answers: [\(answers), silent: true }], expect: { outcome: escalated } }
              - { case: no answers, expect: { outcome: escalated } }
              - case: killed
                answers: [\(answers) }]
                timeline: [{ at: 1s, kill: db1 }]
                expect: { outcome: escalated }
            """
        let files = [
            "runbook.yaml": ProbedDatabase.runbook("\(kind): {}"), "runbook.test.yaml": tests,
            "good.yaml": "scenario: s\n\(Self.given)\nanswers: [\(answers) }]",
            "typo.yaml": "scenario: s\n\(Self.given)\nanswers: [{ \(kind): main, role: master }]",
        ]
        let tested = try await Self.run(["test", "runbook.test.yaml"], files)
        #expect(tested.status == 0, "\(tested)")
        let good = try await Self.run(["simulate", "runbook.yaml", "--scenario", "good.yaml"], files)
        #expect(good.status == 0, "\(good)")
        let typo = try await Self.run(["simulate", "runbook.yaml", "--scenario", "typo.yaml"], files)
        #expect(typo.status != 0 && "\(typo)".contains("RB0603"), "\(typo)")
    }

    /// Whether a real server can satisfy the condition, in which case `verify` must find the unapproved command behind it.
    @Test(
        arguments: kinds,
        [
            ("r.role == 'replica' && !r.link_up", true), ("r.replica_lag_bytes > 4096 && r.replicas == 2", true),
            ("!r.answered", true), ("r.role == 'primary' && has(r.link_up)", false),
        ]
    )
    func `verify tries every state and number that a condition can tell apart`(
        kind: String,
        example: (condition: String, isPossible: Bool)
    ) async throws {
        let runbook = """
            runbook: unapproved
            targets: { db: { role: db } }
            steps:
              - { id: look, probe: { targets: db, \(kind): {} } }
              - id: move
                when: steps.look.results.exists(r, \(example.condition))
                run: { targets: db, command: [move], effect: moves_data }
                timeout: 1m
            """
        let outcome = try await Self.run(["verify", "runbook.yaml"], ["runbook.yaml": runbook])
        let isFound = outcome.output.split(separator: "\n").contains { $0.hasPrefix("✗") && $0.contains("approv") }
        #expect(isFound == example.isPossible, "\(outcome)")
        #expect(!outcome.output.contains("not varied"), "\(outcome)")
    }

    @Test(
        arguments: kinds,
        [
            ("password: hunter2", "true", "RB0255"), ("password: '${{ run.id }}'", "true", "RB0255"),
            ("password: '${file:relative}'", "true", "RB0255"), ("pasword: '${A}'", "true", "RB0102"),
            ("", "result.role == 'master'", "RB0453"), ("", "result.offset == 'a'", "RB0307"),
        ]
    )
    func `check reports wrong arguments and fields`(
        kind: String,
        example: (arguments: String, condition: String, code: String)
    ) async throws {
        let runbook = """
            runbook: wrong
            targets: { db: { role: db } }
            steps:
              - id: look
                wait: { targets: db, \(kind): { \(example.arguments) }, until: "\(example.condition)" }
                timeout: 1m
            """
        let outcome = try await Self.run(["check", "runbook.yaml"], ["runbook.yaml": runbook])
        #expect("\(outcome)".contains(example.code), "\(outcome)")
    }

    @Test(arguments: kinds, ["password=pl4nted", "pl4nted", "pasword=pl4nted"])
    func `the probe command refuses a wrong argument without printing it`(kind: String, pair: String) async throws {
        let outcome = try await Selfheal.run("probe", kind, "db1", "--arg", pair)
        #expect(outcome.status == 2 && outcome.complaint.contains("password"), "\(outcome)")
        #expect(!"\(outcome)".contains("pl4nted"), "\(outcome)")
    }
}
