// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunTestSupport
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// Tests the approvers that a setting names.
@Suite struct ApproverSettingTests {
    private static func runbook(from entry: String = "role:${{ settings.approver_role }}") -> String {
        """
        runbook: inner
        settings:
          approver_role: { type: string, default: sre }
          count: { type: int, default: 1 }
        steps:
          - id: ask
            approve: { message: May we?, from: ["\(entry)", person:ada], timeout: 5m, on_timeout: refused }
        """
    }

    private static func resolved(_ plan: Plan, by text: String) throws -> ResolvedPlan {
        let people = "people: [{ name: ada, roles: [sre, dba, owner] }]"
        let file = SourceFile(path: "selfheal.yaml", text: "cluster: { nodes: [{ host: a }] }\n\(people)\n\(text)\n")
        let document = YAMLDocument.parse(file, features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        return ResolvedPlan(plan, by: try #require(loaded.configuration, "\(loaded.diagnostics)"))
    }

    private static func approvers(of plan: Plan) -> [String] {
        plan.states.compactMap { $0.state.action.gate?.from.text }
    }

    @Test(arguments: [
        ("", "sre"), ("settings: { approver_role: dba }", "dba"),
        ("settings: { approver_role: dba }\nnames: { roles: { dba: owner } }", "owner"),
    ])
    func `a setting names the role, also in a called runbook`(configuration: String, role: String) throws {
        let caller = "runbook: outer\nsteps: [{ id: a, call: { runbook: inner.yaml } }]"
        let plans = [
            try PlanFixture.plan(Self.runbook()), try PlanFixture.plan(caller, calling: ["inner.yaml": Self.runbook()]),
        ]
        for written in plans {
            let plan = try Self.resolved(written, by: configuration).plan
            #expect(Self.approvers(of: plan) == ["role:\(role), person:ada"])
            // The daemon resolves a plan again that a client has sent.
            #expect(try Self.resolved(plan, by: configuration).plan == plan)
        }
    }

    @Test func `an empty name is an invalid value`() throws {
        var plan = try PlanFixture.plan(Self.runbook())
        let invalid = plan.settle(["approver_role": ""])
        #expect(invalid.map(\.setting.name) == ["approver_role"])
        #expect(Self.approvers(of: plan) == ["role:sre, person:ada"])
    }

    @Test(arguments: [
        "role:${{ settings.missing }}", "role:${{ settings.count }}", "${{ settings.approver_role }}",
        "role:team_${{ settings.approver_role }}", "role:${{ run.id }}",
    ])
    func `any other expression is refused`(entry: String) {
        let error = #expect(throws: (any Error).self) { try PlanFixture.plan(Self.runbook(from: entry)) }
        #expect(String(describing: error).contains("RB0224"))
    }
}
