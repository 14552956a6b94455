// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunVocabulary
import Testing

/// Tests that the verifier explores `cleanup`, `ask` and `confirm`.
@Suite struct OperatorFormTests {
    private static let approved = "every step that can lose data is approved first"
    private static let command = "run: { local: true, command: [x], effect: changes }"
    private static let wipe = "run: { local: true, command: [x], effect: wipes }"

    private static func report(
        _ steps: String,
        _ property: String? = nil,
        _ prover: Prover = Prover()
    ) throws -> VerificationReport {
        var prover = prover
        prover.assumptions.begin = ["ensemble": [.up]]
        let report = try prover.report(
            on: Prover.runbook("  [\(steps)]", properties: property.map { "  - \($0)" } ?? "")
        )
        #expect(report.areTracesReal)
        return report
    }

    @Test func `a manual step is not an approval`() throws {
        let report = try Self.report("{ id: a, confirm: { message: m } }, { id: b, \(Self.wipe) }")
        #expect(report.violated == [Self.approved])
    }

    @Test func `the command of a cleanup is checked`() throws {
        let step = "{ id: b, \(Self.command), cleanup: { \(Self.wipe) } }"
        let gate = "{ id: a, approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused } }"
        #expect(try Self.report(step).violated == [Self.approved])
        #expect(try Self.report("\(gate), \(step)").violated == [])
    }

    @Test func `a cleanup that starts a member keeps a loop within its limit`() throws {
        func report(_ cleanup: String) throws -> VerificationReport {
            let stop = "{ id: stop, run: { targets: '[node]', service: zookeeper, do: stop }, \(cleanup) }"
            return try Self.report(
                "{ id: each, for_each: { as: node, in: ensemble }, steps: [\(stop)] }",
                "at_most: { down_by_us: 1, of: ensemble }",
                Prover(faults: 1, crashes: 1, cancels: 1)
            )
        }
        let limit = "the run takes down at most 1 of 'ensemble'"
        let start =
            "run: { service: zookeeper, do: start }, verify: { zookeeper: { ask: [srvr] }, expect: result.serving }"
        #expect(try report("title: Stop").violated.contains(limit))
        let violated = try report("cleanup: { \(start) }").violated
        #expect(!violated.contains(limit) && !violated.contains { $0.contains("ends") || $0.contains("notif") })
    }

    @Test func `an operator can skip a step that a later one needs, unless it is guarded`() throws {
        func violated(_ more: String) throws -> [String] {
            let steps =
                "{ id: save, \(Self.command), if_failed: { ask: anyone }, \(more) }, { id: change, \(Self.command) }"
            return try Self.report(steps, "before: { first: save, then: change }", Prover(faults: 2)).violated
        }
        #expect(try violated("title: Save").count == 1)
        #expect(try violated("require: 'true'") == [])
    }
}
