// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Records which risks to data an approval accepts.
extension RunContext {
    /// Accepts the risks that a gate has put to its approvers.
    ///
    /// Only values count, which come from probes or from the trigger. An author's own words accept nothing.
    mutating func acceptRisks(of gate: Gate, asking message: Template) {
        let values = message.cel.interpolations.map { self.evaluate($0.expression) }
        let texts = values.compactMap { value -> String? in if case .string(let text) = value { text } else { nil } }
        let found = (texts + [self.binding.startReasons ?? ""]).flatMap(DataRisk.ID.cited)
        self.acceptedRisks.formUnion(DataRisk.ID.cited(in: gate.message).intersection(found))
    }
}
