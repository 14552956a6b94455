// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Explains a long condition that is false or unknown by the facts that it read, for ``Wording/expressions``.
///
/// Runs of the first release keep the text, because their approval digests may cover it.
extension RunContext {
    /// The number of targets whose values are shown.
    private static let targetLimit = 6

    func prefersValues(to condition: Expression) -> Bool {
        condition.text.utf8.count > FalseClauses.quoteLimit && self.binding.digestVersion != nil
    }

    /// The facts that a wait's condition read in its last probe; `nil` if the condition should be quoted instead.
    func evidence(against until: Expression, in reports: [ProbeReport]) -> String? {
        guard self.prefersValues(to: until) else {
            return nil
        }
        var fields: [String] = []
        for part in until.text.split(separator: ".").dropFirst() {
            let name = String(part.prefix { $0.isLetter || $0 == "_" })
            if !fields.contains(name), name != "problem", reports.contains(where: { $0.facts[name] != nil }) {
                fields.append(name)
            }
        }
        // Output and bodies may be long, and may hold what a notification must not.
        guard !fields.isEmpty, Set(fields).isDisjoint(with: ["stdout", "stderr", "body", "headers", "text"]) else {
            return nil
        }
        let lines = reports.prefix(Self.targetLimit).map { report in
            let values = fields.map { "\($0) \(report.facts[$0]?.text ?? "unknown")" }.joined(separator: ", ")
            let problem = report.facts["problem"]?.text ?? ""
            return (report.target.map { "\($0): " } ?? "") + values + (problem.isEmpty ? "" : " (\(problem))")
        }
        let more = reports.count > Self.targetLimit ? ["\(reports.count - Self.targetLimit) more"] : []
        return "last seen: " + (lines + more).joined(separator: "; ")
    }

    /// The nodes that a `require` read and that are not known to serve; `nil` if the condition should be quoted instead.
    func evidence(against requirement: Expression) -> String? {
        guard self.prefersValues(to: requirement), requirement.text.contains(".serving") else {
            return nil
        }
        let parts = [("not serving", Fact.bool(false)), ("state unknown", nil)].compactMap { label, serving in
            let nodes = self.nodes(readBy: requirement, whoseServingIs: serving)
            let more = nodes.count > Self.targetLimit ? " and \(nodes.count - Self.targetLimit) more" : ""
            let names = nodes.prefix(Self.targetLimit).map(\.text).joined(separator: ", ")
            return nodes.isEmpty ? nil : "\(label): \(names)\(more)"
        }
        return parts.isEmpty ? nil : "its 'require' condition is not met (\(parts.joined(separator: "; ")))"
    }
}
