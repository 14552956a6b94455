// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import TestSupport
import Testing

/// Compares the effects of seeded runs under the rules of version 0.4.0 with those that the released code had.
///
/// Each line of a recording has the digests of one runbook's runs. Record them only with the sources of version 0.4.0.
@Suite struct ReleasedDecisionTests {
    @Test(arguments: 0..<5)
    func `rolls and their retries and rollbacks have the effects of the release`(part: Int) throws {
        let lines = try (part * 100..<part * 100 + 100).map { seed in
            var dice = Dice(seed: seed)
            let procedure = try GeneratedProcedure(&dice)
            return try "\(seed): "
                + (0..<4).flatMap { _ in
                    var fleet = procedure.fleet(rules: .fourth, &dice)
                    try fleet.run()
                    var digests = [try Self.digest(of: fleet.journal, fleet.machine.binding)]
                    if var retry = try Self.retry(of: fleet) {
                        try retry.run()
                        digests.append(try Self.digest(of: retry.journal, retry.machine.binding))
                    }
                    return digests
                }.joined(separator: " ")
        }
        expectTranscript(lines.joined(separator: "\n"), "decisions-0.4.0-rolls-\(part)")
    }

    @Test func `rollbacks of files, calls and cleanups have the effects of the release`() throws {
        let lines = try (0..<40).map { seed in
            let files = GeneratedRunbook(seed: seed, rollsBack: seed % 3 > 0).files
            var binding = try Transcript(files["main"] ?? "", calling: files).binding
            binding.ruleVersion = .fourth
            return try "\(seed): "
                + stride(from: seed % 2, to: 20, by: 2).map { failing in
                    var (run, hosts): (Transcript, ModelHosts) = (
                        Transcript(binding: binding), ["b1": ModelHost(), "b2": ModelHost()]
                    )
                    try run.start()
                    try run.run(on: &hosts) { number, _ in
                        number == failing || failing % 5 == 0 && number == failing + 2
                    }
                    return try Self.digest(of: run.events, binding)
                }.joined(separator: " ")
        }
        expectTranscript(lines.joined(separator: "\n"), "decisions-0.4.0-files")
    }

    private static func retry(of fleet: ModelFleet) throws -> ModelFleet? {
        var binding = fleet.machine.binding
        guard fleet.machine.outcome?.isEarly == true, fleet.machine.leftInDoubt.isEmpty else {
            return nil
        }
        let earlier = try RetryPlan(after: fleet.journal, of: binding, from: nil)
        binding.run = "r2"
        binding.retry = earlier.work(for: binding, findings: [:])
        return fleet.followed(by: binding)
    }

    private static func digest(of events: [RunEvent], _ binding: RunBinding) throws -> Substring {
        var machine = RunMachine(binding: binding)
        var lines: [String] = []
        for event in events {
            lines += try machine.handle(event).map(Self.line)
            lines.append("\(event.moment.milliseconds) \(machine.wakeAt?.milliseconds ?? 0) \(machine.isOnlyWaiting)")
        }
        lines += (machine.summary?.lines ?? machine.leftovers.lines) + machine.awaitedNodes.map(\.text)
        return ContentDigest(of: lines.joined(separator: "\n").utf8).hexadecimal.prefix(6)
    }

    private static func line(_ effect: RunEffect) -> String {
        guard case .note(let note) = effect else {
            return effect.line
        }
        switch note {
        case .entered(let step, _, let label): return "entered \(step) \(label?.name ?? "")"
        case .left(let step, let outcome, let reason): return "left \(step) \(outcome.rawValue) \(reason ?? "")"
        case .targetEnded(let step, let node, let outcome, let reason):
            return "ended \(step) \(node ?? "") \(outcome.rawValue) \(reason ?? "")"
        case .waiting(let step, let node, let reason), .reused(let step, let node, let reason):
            return "\(step) \(node ?? ""): \(reason)"
        case .halted(let step, let reason), .cleanupStopped(let step, let reason, _): return "\(step): \(reason)"
        case .tookDown(let node, let step): return "took down \(node) \(step)"
        case .returned(let node): return "returned \(node)"
        case .summary(let summary): return "\(summary.text) \(summary.retired.map(\.text)) \(summary.isRolledBack)"
        // The wording of a retry's questions has changed since.
        case .paused(let report):
            let texts = report.pauses.map {
                $0.offersSkip || $0.reason.hasPrefix("send ") ? "\($0.offersSkip)" : $0.text
            }
            return "paused \(report.pauses.map(\.cause.rawValue)) \(texts) \(report.stopped.map(\.text))"
        default: return "note"
        }
    }
}
