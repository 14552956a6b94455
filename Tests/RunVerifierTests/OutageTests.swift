// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// The usual mistakes with nodes are warnings, without a declared property.
@Suite struct OutageTests {
    private static let restart = "{ run: { targets: node, service: web, do: restart } }"
    private static let stop = "id: stop, run: { targets: node, service: web, do: stop }"
    private static let start = "{ run: { targets: node, service: web, do: start } }"
    private static let upgrade = "{ run: { targets: node, command: [upgrade], effect: changes } }"
    private static let isUp = "{ wait: { targets: node, tcp: { port: main }, until: result.open }, timeout: 1m }"

    private static func green(_ until: String = "result.json.status == 'green'", _ more: String = "") -> String {
        "{ wait: { http: { url: 'http://lb.example.com/' }, until: \"\(until)\"\(more) }, timeout: 1m }"
    }

    private static func roll(_ steps: [String], loop: String = "") -> String {
        "[{ for_each: { as: node, in: web\(loop) }, steps: [\(steps.joined(separator: ", "))] }]"
    }

    private static func verify(_ steps: String, head: String = "") throws -> (report: VerificationReport, text: String)
    {
        let plan = try Prover.plan(
            "runbook: sample\ntargets: { web: { role: web } }\nreport_to: [oncall]\n\(head)\nsteps: \(steps)"
        )
        let report = try Prover(faults: 1, crashes: 1, nodes: ["web": 3]).report(on: plan)
        return (report, report.text(of: plan, took: .seconds(1), fitsScreen: true))
    }

    private static let cases: [(String, [VerificationReport.Warning.Kind])] = [
        (roll([restart, isUp]), []),
        (roll([restart, "{ pause: 1m }"]), [.allNodesDown, .nextNodeDown]),
        (roll([isUp, restart]), [.allNodesDown, .nextNodeDown]),
        (roll([restart, isUp.replacing("targets: node", with: "targets: 'web[0]'")]), [.nextNodeDown]),
        (roll([restart, isUp.replacing("1m", with: "1m, if_timed_out: continue")]), [.allNodesDown, .nextNodeDown]),
        (roll([restart, isUp], loop: ", serial: 2"), []),
        (roll([restart, green()]), [.allNodesDown, .nextNodeDown]),
        (roll([restart, green("node.name in result.json.nodes")]), []),
        (roll([restart, green("result.json.ok", ", means_up: node")]), []),
        (roll(["{ \(stop) }", upgrade, start, isUp]), [.leftStopped]),
        (roll(["{ \(stop), cleanup: \(start) }", upgrade, start, isUp]), []),
        (
            "[{ run: { targets: web, service: web, do: stop }, cleanup: { run: { service: web, do: start } } }, { pause: 1m }]",
            [.allNodesDown, .nextNodeDown]
        ),
        ("[{ run: { targets: web, service: web, do: restart, batch: { size: 100% } } }]", [.allNodesDown]),
        (
            "[{ run: { targets: web, service: web, do: restart }, verify: { tcp: { port: main }, expect: result.open } }]",
            []
        ),
    ]

    @Test(arguments: cases)
    func `a mistake is a warning, and its absence is none`(
        steps: String,
        kinds: [VerificationReport.Warning.Kind]
    ) throws {
        let (report, text) = try Self.verify(steps)
        #expect(report.isProved && report.warnings.map(\.kind) == kinds, "\(text)")
        #expect(report.warnings.allSatisfy { $0.trace.isFaithful && $0.trace.isConfirmed }, "\(text)")
        #expect(text.split(separator: "\n").count <= 30, "\(text)")
    }

    private static let drain = "{ run: { targets: node, command: [drain], effect: changes, drains: node } }"
    private static let undrain = "{ run: { targets: node, command: [undrain], effect: changes, returns: node } }"
    private static let fence = "{ run: { targets: 'web[0]', service: web, do: stop } }"
    private static let caughtUp = "wait: { targets: 'web[1]', redis: {}, until: result.link_up }, timeout: 1m"
    private static let promote = "{ run: { targets: 'web[1]', command: [promote], effect: promotes } }"

    private static let orders: [(String, VerificationReport.Warning.Kind?)] = [
        (roll([drain, restart, isUp, undrain]), nil),
        (roll([restart, isUp, drain, undrain]), .lateDrain),
        (roll([drain, undrain, restart, isUp]), .lateDrain),
        (roll([drain, restart, undrain, isUp]), .earlyReturn),
        (roll([drain, restart, isUp]), .leftDrained),
        ("[\(fence), { \(caughtUp) }, \(promote)]", nil),
        ("[{ \(caughtUp) }, \(fence), \(promote)]", nil),
        ("[\(fence), \(promote)]", .blindPromotion),
        ("[\(fence), { \(caughtUp), if_timed_out: continue }, \(promote)]", .blindPromotion),
    ]

    @Test(arguments: orders)
    func `the order of drains and promotions is checked`(steps: String, kind: VerificationReport.Warning.Kind?) throws {
        let (report, text) = try Self.verify(steps)
        #expect(kind.map(report.warnings.map(\.kind).contains) ?? report.warnings.isEmpty, "\(text)")
    }

    @Test func `an intended outage can be declared`() throws {
        let steps = "[{ run: { targets: web, service: web, do: stop } }]"
        let (report, text) = try Self.verify(steps)
        #expect(report.warnings.count == 4 && text.contains("full_stop: [web]") && text.contains("left_stopped: [web]"))
        #expect(
            try Self.verify(steps, head: "assume: { full_stop: [web] }").report.warnings.map(\.kind) == [
                .leftDown, .leftStopped,
            ]
        )
        #expect(
            try Self.verify(steps, head: "assume: { full_stop: [web], left_stopped: [web] }").report.warnings.isEmpty
        )
    }

    @Test func `a wait on missing data proves 'at_most' only if it is declared to show the node`() throws {
        let head = "properties: [{ at_most: { down_by_us: 1, of: web } }]"
        let declared = Self.green("result.json.ok", ", means_up: node")
        let (proved, text) = try Self.verify(Self.roll([Self.restart, declared]), head: head)
        #expect(proved.isProved && proved.warnings.isEmpty && text.contains("✓ the run takes down"), "\(text)")

        let mentioned = try Self.verify(
            Self.roll([Self.restart, Self.green("node.name in result.json.nodes")]),
            head: head
        )
        #expect(mentioned.report.isProved && mentioned.report.warnings.map(\.kind) == [.guess], "\(mentioned.text)")

        for steps in [[Self.restart, Self.green()], [declared, Self.restart]] {
            let (report, text) = try Self.verify(Self.roll(steps), head: head)
            #expect(report.violated.count == 1 && report.areTracesReal, "\(text)")
        }
    }

    @Test func `an interrupted search reports the counterexamples that it has found`() throws {
        let plan = try Prover.plan(
            "runbook: sample\ntargets: { web: { role: web } }\nsteps: [{ run: { targets: web, command: [x], effect: wipes } }]"
        )
        let report = try Prover(faults: 2, crashes: 1, nodes: ["web": 3]).verification(of: plan).report { search in
            var exploration = search.explore(while: { $0 < 60 })
            exploration.ending = .interrupted
            return exploration
        }
        let text = report.text(of: plan, took: .seconds(1))
        #expect(
            report.violated.contains(Property.dataLossIsApproved.text) && text.contains("? every path ends: undecided"),
            "\(text)"
        )
        #expect(text.contains("the search was interrupted"), "\(text)")
    }
}
