// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import TestSupport
import Testing

@Suite struct EscalationReadingTests {
    private static func load(_ escalation: String, leavingOut: Bool = false) -> Loaded {
        Loaded(
            """
            cluster: {}
            people:
              - { name: ada, roles: [sre], email: ada@example.com, phone: "+1 555-0100" }
              - { name: lin, roles: [lead] }
            notifications:
              channels:
                mail: { kind: smtp, host: mail.example.com, from: a@example.com, to: b@example.com, username: a, password: "${PASSWORD}" }
                log: { kind: console }
              escalation: \(escalation)
            """,
            environment: leavingOut ? [:] : ["PASSWORD": "secret"],
            leavingOutIncompleteChannels: leavingOut
        )
    }

    private static func levels(_ levels: String) -> Loaded {
        self.load("{ policies: { sre: { levels: [\(levels)] } } }")
    }

    @Test(arguments: [
        ("", [true, false, true]), ("min_severity: warning,", [true, true, true]),
        ("sources: job,", [false, false, true]),
        ("events: failure,", [false, false, false]), ("runbooks: [heal],", [false, false, false]),
    ])
    func `a policy selects problems by severity and source`(keys: String, expected: [Bool]) throws {
        let loaded = Self.load("{ policies: { sre: { \(keys) levels: [{ channels: log }] } } }")
        let rules = try #require(loaded.configuration).escalation
        let problems: [(Severity, NoticeSource)] = [(.critical, .outage), (.warning, .outage), (.critical, .job)]
        let paged = problems.map { severity, source in
            let subject = EscalationPolicy.Subject(runbook: nil, severity: severity, source: source, cluster: nil)
            return !rules.pages(forProblem: subject, besides: nil, notified: []).isEmpty
        }
        #expect(paged == expected)
    }

    @Test func `a policy for one cluster ignores the others, and refuses an unknown one`() throws {
        func load(_ name: String) -> Loaded {
            Loaded(
                """
                cluster: { name: production }
                notifications:
                  channels: { log: { kind: console } }
                  escalation: { policies: { sre: { clusters: \(name), levels: [{ channels: log }] } } }
                """
            )
        }
        let rules = try #require(load("production").configuration).escalation
        let counts = ["production", "staging", nil].map { cluster in
            let subject = EscalationPolicy.Subject(runbook: nil, severity: .critical, source: .outage, cluster: cluster)
            return rules.pages(forProblem: subject, besides: nil, notified: []).count
        }
        #expect(counts == [1, 0, 1] && load("prod").configuration == nil)
    }

    @Test func `levels without a time follow each other by the delay`() throws {
        let levels = "[{ to: approvers }, { to: 'role:sre' }, { after: 10m, channels: log }, { to: x@example.com }]"
        let loaded = Self.load("{ escalation_delay: 60, policies: { sre: { events: failure, levels: \(levels) } } }")
        #expect(loaded.diagnostics == [])
        let configuration = try #require(loaded.configuration)
        let policy = try #require(configuration.escalation.policies.first)
        #expect(policy.levels.map(\.after) == [.zero, .minutes(1), .minutes(10), .minutes(11)])
        #expect(policy.events == [.failure] && configuration.escalation.policies.count == 1)
        #expect(configuration.people.first?.phone == "+15550100")
    }

    @Test(arguments: [
        ("", 593), ("{ after: 1m }", 593), ("{ to: [] }", 593), ("{ to: ada }", 593),
        ("{ via: mail, channels: log }", 593),
        ("{ to: approvers, via: log }", 593), ("{ after: 8d, channels: log }", 593),
        ("{ after: 2m, channels: log }, { after: 1m, channels: log }", 593), ("{ to: 'role:dba' }", 536),
        ("{ channels: chat }", 537), ("{ to: '+15550100' }", 584), ("{ channels: log, reminders: 2 }", 103),
        ("{ channels: log, remind_every: 0s }", 533),
    ])
    func `an invalid level is refused`(levels: String, code: Int) {
        let loaded = Self.levels(levels)
        #expect(loaded.configuration == nil)
        #expect(loaded.diagnostics.filter { $0.severity == .error }.map { Int($0.code.number) } == [code])
    }

    @Test(arguments: [
        ("escalation: { policies: { a: { levels: [{ channels: mail }] } } }", "{}", "{}"), ("", "mail", "{}"),
        ("", "{}", "{ channels: mail }"),
    ])
    func `a channel without recipients is refused where it would need them`(
        rest: String,
        fallback: String,
        watch: String
    ) {
        let loaded = Loaded(
            """
            cluster: {}
            watch: \(watch)
            notifications:
              channels:
                mail: { kind: smtp, host: localhost, from: a@example.com }
                log: { kind: console\(fallback == "{}" ? "" : ", fallback: \(fallback)") }
              \(rest)
            """
        )
        #expect(loaded.diagnostics.map(\.code.number) == [584])
    }

    @Test func `a person without an address causes a warning`() {
        let loaded = Self.levels("{ to: ['role:sre', ❶'role:lead'❶] }")
        #expect(loaded.configuration != nil)
        #expect(loaded.diagnostics.map(\.code.number) == [594] && loaded.diagnostics.first?.span == loaded.source["❶"])
    }

    @Test func `a channel whose secrets are missing here still reaches people`() {
        let loaded = Self.load("{ policies: { sre: { levels: [{ to: 'person:ada', via: mail }] } } }", leavingOut: true)
        #expect(loaded.diagnostics == [])
        #expect(loaded.configuration?.escalation.directory.routes == [.init(channel: "mail", medium: .email)])
    }

    @Test func `the short form pages the approvers and then everyone`() throws {
        let policies = Self.load("{ enabled: true, escalation_delay: 120 }").configuration?.escalation.policies
        let levels = try #require(policies?.first?.levels)
        #expect(levels.map(\.recipients) == [[.approvers], [.everyone]])
        #expect(levels.map(\.after) == [.zero, .minutes(2)] && levels[1].remindEvery == .minutes(2))
        #expect(levels[1].channels == ["mail", "log"])
        #expect(Self.load("{ enabled: false, other: 1 }").configuration?.escalation.policies == [])
    }

    @Test func `datacenter_failure covers the failover, and names what it lacks`() throws {
        let loaded = Self.load("{ datacenter_failure: { immediate: [cto@example.com] } }")
        let policies = try #require(loaded.configuration?.escalation.policies)
        #expect(policies.map { $0.levels.map(\.recipients) } == [[[.address(.email, "cto@example.com")]]])
        #expect(policies[0].covers(.approval, of: "multi_dc_failover") && !policies[0].covers(.failure, of: "other"))
        let lacking = Self.load("{ datacenter_failure: { sms: ['+1-555-EMERGENCY'], pagerduty: critical } }")
        #expect(lacking.diagnostics.map(\.code.number).sorted() == [551, 584, 584])
        #expect(lacking.diagnostics.last?.message.contains("'routing_key'") == true)
    }
}
