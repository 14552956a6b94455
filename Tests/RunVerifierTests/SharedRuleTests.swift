// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunbookCompiler
import RunbookSource
import Testing

/// `check` and `verify` give the same verdict on the rules that they share, and accept the same comment.
@Suite struct SharedRuleTests {
    private static let ask = "approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let move = "run: { targets: web, command: [move], effect: moves_data }"
    private static let start = "run: { targets: web, service: web, do: start }"
    private static let tell = "{ notify: { channels: [oncall], severity: critical, message: m } }"
    private static let restart = "{ run: { targets: node, service: web, do: restart } }"
    private static let isUp = "wait: { targets: node, tcp: { port: main }, until: result.open }, timeout: 1m"
    private static let verify = "verify: { tcp: { port: main }, expect: result.open }"

    private static func steps(_ steps: String...) -> String {
        "steps:" + steps.map { "\n- { \($0) }" }.joined()
    }

    private static func roll(_ body: String, loop: String = "") -> String {
        self.steps("for_each: { as: node, in: web\(loop) }, steps: [\(body)]")
    }

    private static func restartAll(batch: String, _ more: String) -> String {
        self.steps("run: { targets: web, service: web, do: restart, batch: { \(batch) } }, \(more)")
    }

    private static func waiting(_ head: String = "", route: String = "") -> String {
        "\(head)\n" + self.steps(self.isUp.replacing("node", with: "web") + route, self.start)
    }

    private static let approvals: [(String, UInt16?)] = [
        (steps(move), 401),
        (steps(ask, move), nil),
        (steps("\(ask), if_refused: continue", move), 401),
        (steps("\(ask), when: 'size(web) > 5'", move), 401),
        (steps(ask, "\(ask), if_refused: continue", move), 401),
        (steps(ask, "id: more, \(ask), if_refused: continue", "\(move), when: steps.more.succeeded"), nil),
        (steps("\(ask), if_refused: continue", ask, move), nil),
        (steps("\(start), cleanup: { \(move) }"), 401),
        (steps(ask, "\(start), cleanup: { \(move) }"), nil),
        (roll("{ \(ask) }, { \(move) }"), nil),
        (roll("{ \(move) }"), 401),
    ]

    private static let takedowns: [(String, UInt16?)] = [
        (roll("\(restart), { \(isUp) }"), nil),
        (roll(restart), 414),
        (roll("{ \(isUp) }, \(restart)"), 414),
        (roll("\(restart), { \(isUp), if_timed_out: continue }"), 412),
        (roll("\(restart), { \(isUp) }", loop: ", keep_going: true"), 412),
        (steps("for_each: { as: node, in: web, serial: 3 },\n    steps: [\(restart), { \(isUp) }]"), 411),
        (roll("\(restart), { \(isUp) }", loop: ", serial: 2"), nil),
        (restartAll(batch: "size: 1", verify), nil),
        (restartAll(batch: "size: 2", verify), nil),
        (restartAll(batch: "size: 50%", verify), nil),
        (restartAll(batch: "size: 3", verify), 410),
        (restartAll(batch: "size: 100%, ramp: [1]", verify), nil),
        (restartAll(batch: "size: 100%", verify).replacing("targets: web", with: "targets: '[web[0]]'"), nil),
        (restartAll(batch: "size: 1, max_failures: 1", verify), 412),
        ("assume: { quorums: [web] }\n" + restartAll(batch: "size: 3", verify), 410),
        ("assume: { quorums: [web] }\n" + restartAll(batch: "size: 1", "timeout: 1m"), 413),
    ]

    private static let reports: [(String, UInt16?)] = [
        (waiting(), 442),
        (waiting("report_to: [oncall]"), nil),
        (waiting("assume: { caller_notifies: true }"), nil),
        (waiting("on_failure: [\(tell)]"), nil),
        (waiting("on_failure: [{ \(start) }]"), 442),
        (waiting("on_failure: [\(tell), { \(start) }]"), 442),
        (waiting("finally: [\(tell), { \(start) }]"), nil),
        (waiting("finally: [{ \(start) }]"), 442),
        (waiting(route: ", if_timed_out: fail"), 442),
    ]

    @Test(arguments: approvals)
    func `an approval precedes a loss of data`(body: String, code: UInt16?) throws {
        try Self.expect(code, among: 401...401, in: body) { $0.violated.contains(Property.dataLossIsApproved.text) }
    }

    @Test(arguments: takedowns)
    func `few nodes are down, and each is back before the next`(body: String, code: UInt16?) throws {
        try Self.expect(code, among: 410...416, in: body) { report in
            report.warnings.contains { $0.kind == .allNodesDown || $0.kind == .nextNodeDown }
        }
    }

    @Test(arguments: reports)
    func `a failure is reported`(body: String, code: UInt16?) throws {
        try Self.expect(code, among: 442...442, in: body) { $0.violated.contains(Property.operatorIsNotified.text) }
    }

    /// Expects the verdict from both, and then none after a comment is put where `check` points.
    private static func expect(
        _ code: UInt16?,
        among codes: ClosedRange<UInt16>,
        in body: String,
        isViolated: (VerificationReport) -> Bool
    ) throws {
        var lines = "runbook: it\ntargets: { web: { role: web } }\n\(body)".split(separator: "\n")
        for expected in code.map({ [[$0], []] }) ?? [[]] {
            let file = SourceFile(path: "runbook.yaml", text: lines.joined(separator: "\n"))
            let warnings = CheckedRunbook(file).diagnostics.filter { codes.contains($0.code.number) }
            var prover = Prover(faults: 1, nodes: ["web": ConfiguredRoles.assumedSize])
            prover.assumptions.waivers = Waivers(in: [file])
            let isFound = isViolated(try prover.report(on: file.text))
            #expect(warnings.map(\.code.number) == expected, "\(file.text)")
            #expect(isFound != expected.isEmpty, "\(file.text)")
            for warning in warnings {
                lines[warning.span.start.line - 1] += "  # selfheal: allow \(warning.code) because it is intended"
            }
        }
    }
}
