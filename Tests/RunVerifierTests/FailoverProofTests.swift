// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import RunbookYAML
import Testing

@testable import RunVerifier

/// Proves the failover and the failback, and plants mistakes in the order of their steps.
@Suite struct FailoverProofTests {
    private static let writers = "never at the same time: the"
    private static let approval = "nothing changes before"
    private static let lock = "every change is sent between 'take_lock'"

    private static func report(
        on text: String,
        faults: Int,
        lies: Int = 0,
        crashes: Int = 0
    ) throws -> VerificationReport {
        let loader = RunbookLoader { path in
            (try? Prover.shipped(String(path.dropLast(".yaml".count)))).map { SourceFile(path: path, text: $0) }
        }
        let checked = CheckedRunbook(YAMLDocument.parse(SourceFile(path: "runbook.yaml", text: text)), loader: loader)
        let plan = try #require(checked.plan, "\(checked.diagnostics.map(\.message))").summarizingCalls()
        let begin: [String: [Assumptions.InitialState]] = ["primary_brokers": [.up]]
        let nodes = plan.assumptions?.nodes ?? [:]
        return try Prover(faults: faults, lies: lies, crashes: crashes, nodes: nodes, begin: begin).report(on: plan)
    }

    /// Returns the first mistake, or all under `make torture`, because each needs a whole search.
    private static func sample<Mistake>(_ mistakes: [Mistake]) -> [Mistake] {
        Prover.isExhaustive ? mistakes : Array(mistakes.prefix(1))
    }

    /// Moves a step, with all lines that are indented below it, before another one.
    private static func moving(_ step: String, before other: String, in text: String) throws -> String {
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        let start = try #require(lines.firstIndex(of: "      - id: \(step)"))
        let end = try #require(lines[(start + 1)...].firstIndex { !$0.hasPrefix("        ") })
        let moved = lines[start..<end]
        lines.removeSubrange(start..<end)
        lines.insert(contentsOf: moved, at: try #require(lines.firstIndex(of: "      - id: \(other)")))
        return lines.joined(separator: "\n")
    }

    @Test(arguments: ["multi_dc_failover", "multi_dc_failback"])
    func `it is proved with a fault, a wrong probe result and a crash`(runbook: String) throws {
        let report = try Self.report(on: Prover.shipped(runbook), faults: 1, lies: 1, crashes: 1)
        #expect(report.isProved, "violated: \(report.violated), not checked: \(report.notChecked)")
        for start in [Self.writers, Self.approval, Self.lock] {
            #expect(
                report.items.contains { if case .holds = $0.verdict { $0.text.hasPrefix(start) } else { false } },
                "\(start)"
            )
        }
    }

    @Test(
        arguments: sample([
            ("multi_dc_failover", "open_secondary", "fence_primary", writers),
            ("multi_dc_failover", "switch_clients", "fence_primary", writers),
            ("multi_dc_failover", "open_secondary", "mirror_is_off", "never at the same time: an unreachable mirror"),
            ("multi_dc_failover", "take_lock", "choose_approver", approval),
            ("multi_dc_failover", "fence_primary", "take_lock", lock),
            ("multi_dc_failover", "release_lock", "record", lock),
            ("multi_dc_failover", "apply_offsets", "stop_mirroring", "'stop_mirroring' before 'apply_offsets'"),
            ("multi_dc_failback", "open_primary", "fence_secondary", writers),
            ("multi_dc_failback", "take_lock", "may_we_begin", approval),
            ("multi_dc_failback", "position_mirror_back", "take_lock", lock),
            (
                "multi_dc_failback", "mirror_forward", "stop_copying_back",
                "never at the same time: the mirror copies back"
            ),
            ("multi_dc_failback", "fence_secondary", "catch_up", "'catch_up' before 'fence_secondary'"),
        ])
    )
    func `a step in the wrong place is found`(runbook: String, step: String, other: String, property: String) throws {
        let report = try Self.report(on: Self.moving(step, before: other, in: Prover.shipped(runbook)), faults: 0)
        #expect(report.violated.contains { $0.hasPrefix(property) }, "\(report.violated)")
        #expect(report.areTracesReal)
    }

    @Test(
        arguments: sample([
            ("multi_dc_failback", " && steps.open_primary.outcome == ''", " && !steps.open_primary.succeeded"),
            ("multi_dc_failover", " && steps.open_secondary.outcome == ''", " && steps.record.outcome == ''"),
            ("multi_dc_failover", "        title: Fence the old cluster\n", "        if_failed: continue\n"),
        ])
    )
    func `a mistake that needs a fault is found`(runbook: String, old: String, new: String) throws {
        let text = try Prover.shipped(runbook)
        try #require(text.contains(old))
        let report = try Self.report(on: text.replacing(old, with: new), faults: 1)
        #expect(report.violated.contains { $0.hasPrefix(Self.writers) }, "\(report.violated)")
    }

    @Test(
        arguments: sample([
            (
                "multi_dc_failover", "fence_primary", "datacenter: primary", "datacenter: secondary",
                writers
            ),
            ("multi_dc_failover", "unfence_primary", "source: primary", "source: secondary", writers),
            ("multi_dc_failover", "stop_mirroring", "'stop'", "'start'", "never at the same time: the mirror runs"),
            (
                "multi_dc_failover", "stop_mirroring", "is_mirror_lost", "is_outage",
                "never at the same time: the mirror runs"
            ),
            ("multi_dc_failback", "fence_secondary", "'fence'", "'ready'", writers),
            ("multi_dc_failback", "unfence_secondary", "source: active", "source: \"'east'\"", writers),
        ])
    )
    func `a wrong argument is found, whatever the step's id`(
        runbook: String,
        step: String,
        old: String,
        new: String,
        property: String
    ) throws {
        var text = try Prover.shipped(runbook)
        let start = try #require(text.firstRange(of: "- id: \(step)\n")).upperBound
        text.replaceSubrange(try #require(text[start...].firstRange(of: old)), with: new)
        let report = try Self.report(on: text, faults: step == "unfence_secondary" ? 1 : 0)
        #expect(report.violated.contains { $0.hasPrefix(property) }, "\(report.violated)")
    }

    @Test func `passing over a mirror that no one has confirmed to be off is found`() throws {
        let (text, condition) = (
            try Prover.shipped("multi_dc_failover"), "is_mirror_lost && size(checked.obstacles) == 0"
        )
        try #require(text.contains(condition))
        let report = try Self.report(on: text.replacing(condition, with: "\(condition) && is_overruled"), faults: 0)
        #expect(report.violated.contains { $0.hasPrefix("'cto_confirms_mirror_off' before") }, "\(report.violated)")
    }

    @Test func `a summary of a call that changes something is a change`() throws {
        let check = "      - id: measure\n"
        let text = try Prover.shipped("multi_dc_failover")
        try #require(text.contains(check))
        let stop = "      - call: { runbook: failover_mirror, with: { action: \"'stop'\", datacenter: secondary } }\n"
        #expect(
            try Self.report(on: text.replacing(check, with: stop + check), faults: 0).violated.contains {
                $0.hasPrefix(Self.approval)
            }
        )
    }

    @Test func `a runbook that stops brokers cannot be summarized`() throws {
        let text =
            "runbook: outer\nassume: { summarized: [rolling_restart_kafka] }\nsteps: [call: { runbook: rolling_restart_kafka }]"
        #expect(throws: Verification.Refusal.self) { try Self.report(on: text, faults: 0) }
    }
}
