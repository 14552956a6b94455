// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Foundation
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookTesting
import RunbookYAML
import SelfhealConfiguration
import Testing

/// Simulates escalation policies, and checks the pages with test cases.
@Suite struct EscalationTests {
    private static let runbook = """
        runbook: ask
        steps:
          - id: may_i
            approve: { message: Go?, from: [role:sre], needed: 2, timeout: 15m, on_timeout: refused, channels: [log] }
            if_refused: give_up
          - { id: done, finish: { outcome: succeeded } }
          - { id: give_up, finish: { outcome: escalated } }
        """

    private static func rules(_ configuration: String) throws -> EscalationRules {
        let document = YAMLDocument.parse(
            SourceFile(path: "selfheal.yaml", text: configuration),
            features: .configuration
        )
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/")
        return try #require(loaded.configuration, "\(loaded.diagnostics)").escalation
    }

    private static func rules(policies: String) throws -> EscalationRules {
        try self.rules(
            """
            cluster: {}
            people:
              - { name: ada, roles: [sre], email: ada@example.com }
              - { name: dana, roles: [sre], email: dana@example.com }
              - { name: lin, roles: [lead], email: lin@example.com }
            notifications:
              smtp: { host: localhost, from: a@example.com, to: b@example.com }
              channels: { log: { kind: console } }
              escalation: { policies: { \(policies) } }
            """
        )
    }

    private static func run(_ keys: String, _ rules: EscalationRules?, plan: Plan? = nil) throws -> CaseReport {
        let text =
            "tests: ask.yaml\ngiven: { cluster: { zookeeper: 3 }, start: { at: 10s } }\ncases: [{ case: one, \(keys) }]"
        let (tests, diagnostics) = TestFixture.read(SourceFile(path: "ask.test.yaml", text: text))
        var test = try #require(tests?.cases.first, "\(diagnostics)")
        test.scenario.escalation = rules
        return try #require(test.run(try plan ?? TestFixture.plan(text: self.runbook)).report)
    }

    private static let reminding = """
        sre: { events: approval, levels: [{ to: approvers, channels: log, remind_every: 4m }, { after: 10m, to: "role:lead" }] }
        """

    @Test func `pages stop for a person who has voted, and for all when the gate closes`() throws {
        let report = try Self.run(
            """
            people: { ada: { roles: sre, after: 1m }, dana: { roles: sre, after: 9m } }, expect: { pages: [ada, dana, \
            { to: dana, via: smtp, after: 4m }, { to: log, after: 4m }, { to: dana, after: 8m }, { to: log, after: 8m }] }
            """,
            Self.rules(policies: Self.reminding)
        )
        #expect(report.failures == [])
    }

    @Test func `an unanswered gate reaches the last level, and nothing is paged after its timeout`() throws {
        let pages = "[..., { to: lin, after: 10m }, { to: ada, after: 12m }, dana, log]"
        #expect(try Self.run("expect: { pages: \(pages) }", Self.rules(policies: Self.reminding)).failures == [])
    }

    @Test func `a failed run pages after its end, once for each address and time`() throws {
        let rules = try Self.rules(
            policies: """
                one: { events: failure, levels: [{ to: [approvers, "role:lead"], remind_every: 1h, reminders: 1 }] }, \
                two: { events: failure, runbooks: ask, levels: [{ to: [lin@example.com, "person:ada"] }] }, \
                other: { runbooks: other, levels: [{ to: everyone }] }
                """
        )
        #expect(try Self.run("expect: { pages: [lin, ada, { to: lin, after: 1h }] }", rules).failures == [])
        let approved = "people: { ada: { roles: sre }, dana: { roles: sre } }, expect: { pages: [] }"
        #expect(try Self.run(approved, rules).failures == [])
    }

    @Test func `a wrong expectation fails, and so does one without a configuration`() throws {
        let wrong = try Self.run(
            "expect: { pages: [..., { to: lin, after: 5m }, ...] }",
            Self.rules(policies: Self.reminding)
        )
        #expect(wrong.failures.count == 1)
        #expect(try Self.run("expect: { pages: [] }", nil).failures.first?.message.contains("--config") == true)
    }

    @Test func `the manual shows what its example prints`() throws {
        let page = try TestFixture.text("docs/integrations/notifications.md")
        let blocks = try #require(page.components(separatedBy: "\n## Escalating ").last).components(
            separatedBy: "\n```"
        )
        let rules = try Self.rules(String(blocks[1].dropFirst("yaml".count)))
        let report = try Self.run(
            "timeline: [{ at: 1s, kill: zk3 }], expect: { outcome: escalated }",
            rules,
            plan: TestFixture.firstRunbook()
        )
        let lines = report.result.text.split(separator: "\n").filter { $0.contains("  page  ") }
        #expect(blocks.contains("\n" + lines.joined(separator: "\n")), "\(lines.joined(separator: "\n"))")
    }
}
