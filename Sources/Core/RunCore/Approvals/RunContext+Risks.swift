// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Records which risks to data an approval accepts.
extension RunContext {
    /// Accepts the findings that a gate has put to its approvers.
    ///
    /// Only values count, which come from probes or from the trigger. An author's own words accept nothing.
    mutating func acceptRisks(of gate: Gate, asking message: Template) {
        let values = message.cel.interpolations.map { self.evaluate($0.expression) }
        let texts = values.compactMap { value -> String? in if case .string(let text) = value { text } else { nil } }
        let atStart = (self.binding.startReasons?.findings ?? []).filter { gate.message.contains($0) }
        self.acceptedRisks.formUnion(texts.flatMap(\.findings) + atStart)
    }
}

extension String {
    /// The single findings of a text that lists several.
    package var findings: [String] {
        (self + " ").replacing("\n", with: " ").split(separator: ". ").flatMap { $0.split(separator: "; ") }
            .map { $0.split(separator: " ").joined(separator: " ") }
    }
}
