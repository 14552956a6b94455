// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
package import RunVocabulary

extension ChangedReplay {
    package var outcome: RunOutcome? {
        self.machine.outcome
    }

    package func text(isBrief: Bool = false) -> String {
        let source = self.binding.plan.source
        guard let divergence = self.divergence else {
            let end = self.outcome.map { "both end as \($0.rawValue)" } ?? "neither has ended"
            return "\(source) makes the same decisions in all \(self.together.count) records; \(end)"
        }
        var lines = self.together.lines(isBrief: isBrief)
        if !lines.isEmpty {
            lines.append("")
        }
        lines += self.partingLines(divergence)
        lines += ["", "continuing with \(source), using the recorded results"]
        lines += self.further.lines(isBrief: isBrief)
        lines += [""] + self.assumptions.map { "assumed: \($0)" }
        lines += self.gaps.map { gap in
            let step = gap.step.map { " at \($0)" } ?? ""
            return "no recorded result at \(gap.at.label)\(step): \(gap.wanted.oneLine); \(gap.reason)"
        }
        return (lines + [self.verdict]).joined(separator: "\n")
    }

    private func partingLines(_ divergence: Divergence) -> [String] {
        let record = divergence.record.map { ", at record \($0)" } ?? ""
        var lines = ["the runs diverge at \(divergence.at.label)\(record)"]
        if let reason = divergence.reason {
            lines.append("  \(reason)")
        }
        lines += self.lines("recorded", divergence.recorded, self.recording.binding.plan)
        lines += self.lines("changed", divergence.changed, self.binding.plan)
        return lines
    }

    /// The number of differing decisions to show for each side.
    private static let shownDecisions = 3

    private func lines(_ who: String, _ decisions: [Decision], _ plan: Plan) -> [String] {
        guard !decisions.isEmpty else {
            return ["  \(who.padded(to: 8))  makes no further decision"]
        }
        return decisions.prefix(Self.shownDecisions).map { decision in
            let place = decision.step.flatMap { plan.place(of: $0) }.map { "  (\($0))" } ?? ""
            return "  \(who.padded(to: 8))  \(decision.text.oneLine)\(place)"
        }
    }

    /// A summary of both outcomes.
    package var verdict: String {
        let recorded =
            self.recording.outcome.map { "the recorded run ended as \($0)" } ?? "the recorded run is still in progress"
        guard let outcome = self.outcome else {
            return "the outcome cannot be determined from this recording; \(recorded)"
        }
        let reason = self.machine.reason.isEmpty ? "" : ": \(self.machine.reason)"
        return "the changed runbook ends as \(outcome.rawValue)\(reason); \(recorded)"
    }

    package var json: JSON {
        .object([
            JSONMember("run", .string(self.recording.binding.run.text)),
            JSONMember("runbook", .string(self.recording.binding.plan.runbook)),
            JSONMember("with", .string(self.binding.plan.source)),
            JSONMember("same", .bool(self.divergence == nil)),
            JSONMember("recorded_outcome", self.recording.outcome.map { .string($0) } ?? .null),
            JSONMember("outcome", self.outcome.map { .string($0.rawValue) } ?? .null),
            JSONMember("parting", self.divergence.map { self.json($0) } ?? .null),
            JSONMember("together", .array(self.together.map(\.json))),
            JSONMember("further", .array(self.further.map(\.json))),
            JSONMember("assumptions", .array(self.assumptions.map { .string($0) })),
            JSONMember(
                "missing",
                .array(
                    self.gaps.map { gap in
                        .object([
                            JSONMember("since_start_ms", .int(gap.at.count)),
                            JSONMember("step", gap.step.map { .string($0.text) } ?? .null),
                            JSONMember("wanted", .string(gap.wanted)),
                            JSONMember("reason", .string(gap.reason)),
                        ])
                    }
                )
            ),
        ])
    }

    private func json(_ divergence: Divergence) -> JSON {
        .object([
            JSONMember("since_start_ms", .int(divergence.at.count)),
            JSONMember("record", divergence.record.map { .int(Int64($0)) } ?? .null),
            JSONMember("reason", divergence.reason.map { .string($0) } ?? .null),
            JSONMember("recorded", .array(divergence.recorded.map(\.json))),
            JSONMember("changed", .array(divergence.changed.map(\.json))),
        ])
    }
}

extension Plan {
    /// Returns the `FILE:LINE` of a step, if its name is unique.
    fileprivate func place(of key: StepKey) -> String? {
        let states = self.states.filter { $0.state.step == key.stepName }
        guard let state = states.first, states.count == 1 else {
            return nil
        }
        return "\(self.source):\(state.state.place.line)"
    }
}
