// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// Tests when a gate with too few approvers keeps a run from starting.
@Suite struct ApproverShortageTests {
    private static let people = [Person(name: "ada", roles: ["sre"]), Person(name: "lin", roles: ["sre"])]
    private static let approve =
        "approve: { message: Go, from: [role:sre], needed: 2, timeout: 5m, on_timeout: refused }"
    private static let parts: KeyValuePairs<String, String> = [
        "LOOK": "{ id: look, probe: { targets: all, tcp: { port: app } } }",
        "GATE": "{ \(Self.approve) }",
        "MAYBE": "{ when: IS_DOWN, \(Self.approve) }",
        "IS_DOWN": "'steps.look.results.exists(r, !r.open)'",
        "CHANGE": "{ run: { local: true, command: [fix], effect: changes }, timeout: 1m }",
    ]

    private static func binding(_ steps: String, inner: String = "[LOOK]") throws -> RunBinding {
        func runbook(_ name: String, _ steps: String) -> String {
            let head = "parameters: { ask: { type: bool, default: false } }\ntargets: { all: { role: node } }"
            return Self.parts.reduce("runbook: \(name)\n\(head)\nsteps: \(steps)\n") { text, part in
                text.replacing(part.key, with: part.value)
            }
        }
        let called = ["inner.yaml": runbook("inner", inner)]
        var binding = try PlanFixture.binding(runbook("outer", steps), requestedBy: "ada", calling: called)
        binding.parameters = ["ask": .bool(false)]
        return binding
    }

    /// Returns for each problem whether it refuses the run.
    private static func refusals(of binding: RunBinding, for purpose: Preflight.Purpose = .run) -> [Bool] {
        let fit = Preflight(PlanPreview(of: binding), of: binding, people: Self.people, channels: [], for: purpose)
        return fit.mismatches.filter(\.concernsApprovers).map { !$0.isWarning }
    }

    private static let refused = [
        "[GATE, CHANGE]",
        "[LOOK, { ensure: IS_DOWN, else: Nothing is down }, GATE, CHANGE]",
        "[LOOK, CHANGE, MAYBE]",
        "[LOOK, { for_each: { as: node, in: all }, steps: [MAYBE, CHANGE] }]",
        "[{ for_each: { as: node, in: all }, steps: [GATE, CHANGE] }]",
        "[LOOK, CHANGE]\nfinally: [MAYBE]",
        "[{ if: '!parameters.ask', then: [GATE] }]",
    ]

    @Test(arguments: refused) func `a certain gate, or one after a change, refuses a run`(steps: String) throws {
        let binding = try Self.binding(steps)
        #expect(Self.refusals(of: binding) == [true])
        #expect(Self.refusals(of: binding, for: .dryRun) == [false])
    }

    private static let started = [
        "[LOOK, MAYBE, CHANGE]",
        "[LOOK, { if: IS_DOWN, then: [{ finish: { outcome: not_needed } }] }, GATE, CHANGE]",
        "[LOOK, { if: IS_DOWN, then: [GATE], else: [CHANGE], if_unknown: fail }]",
        "[LOOK, CHANGE, { if: parameters.ask, then: [GATE] }]",
    ]

    @Test(arguments: started) func `any other gate is a warning`(steps: String) throws {
        #expect(Self.refusals(of: try Self.binding(steps)) == [false])
    }

    @Test(arguments: [
        ("[CALL]", "[GATE]", true), ("[CALL, CHANGE]", "[LOOK, MAYBE]", false),
        ("[CHANGE, CALL]", "[LOOK, MAYBE]", true), ("[LOOK, CALL, MAYBE]", "[CHANGE]", true),
    ])
    func `the rule holds across calls`(steps: String, inner: String, isRefused: Bool) throws {
        let caller = steps.replacing("CALL", with: "{ call: { runbook: inner.yaml } }")
        #expect(Self.refusals(of: try Self.binding(caller, inner: inner)) == [isRefused])
    }

    @Test func `a run is pinned to a shortage only if it has one, and its timeline warns of it`() throws {
        var binding = try Self.binding("[LOOK, MAYBE]")
        binding.countApprovers(among: Self.people)
        #expect(binding.approverShortages?.map(\.requester) == ["ada"])
        #expect(
            try binding.canonicalBytes(withPlan: JSONEncoding.encode(binding.plan).canonicalBytes)
                == JSONEncoding.encode(binding).canonicalBytes
        )
        let started = RunEvent.started(at: Instant(milliseconds: 0))
        let lines = try RunReport(.stored([started], of: binding)).timeline(width: 120).map(\.text)
        #expect(lines.contains { $0.hasPrefix("warning: a step needs 2 approvals from role:sre") }, "\(lines)")
        binding.requesterMayApprove = true
        binding.countApprovers(among: Self.people)
        #expect(binding.approverShortages == nil)
    }
}
