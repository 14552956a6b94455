// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
import RunVocabulary
package import RunbookSource

extension Scenario {
    /// Warns about each injected result whose position is not in `used`.
    ///
    /// It leaves out entries that depend on chance, and those that fit no step, which have their own warnings.
    package func unusedResults(besides used: Set<SourceSpan>, in plan: Plan) -> [Diagnostic] {
        // The last position is that of an entry's other warning.
        var entries: [(key: String, span: SourceSpan?, name: SourceSpan?)] = []
        entries += self.commandOverrides.filter { $0.chance == nil }.map { ("commands", $0.span, $0.step?.span) }
        entries += self.answers.map { ("answers", $0.span, $0.span) }
        entries += self.probeResults.map { ("probe_results", $0.step.span, $0.step.span) }
        entries += self.outputs.map { ("outputs", $0.step.span, $0.step.span) }
        entries.removeAll { $0.span.map(used.contains) ?? true }
        guard !entries.isEmpty else {
            return []
        }
        let reported = Set(Simulation.mismatches(of: self, with: plan).map(\.span))
        return entries.filter { $0.name.map(reported.contains) != true }.compactMap { key, span, _ in
            span.map { .unusedResult(in: key, at: $0) }
        }
    }
}

extension SimulatedCluster {
    mutating func markUsed(_ entry: SourceSpan?) {
        if let entry {
            self.usedEntries.insert(entry)
        }
    }

    mutating func markAnswerUsed(of node: NodeName?, to question: ProbeRequest.Question) {
        self.markUsed(self.answer(of: node, to: question)?.span)
    }
}

extension Diagnostic {
    fileprivate static func unusedResult(in key: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(665),
            severity: .warning,
            message: "this entry of '\(key)' was never used",
            span: span,
            help:
                "the run ended before it, or another entry applied; check the step, the node and the time, or remove it"
        )
    }
}
