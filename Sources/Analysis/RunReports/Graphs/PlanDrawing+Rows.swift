// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The graph as a list, for renderers that have no layout engine.
extension PlanDrawing {
    package struct Row: Sendable {
        package let id: String
        package let name: String
        package let title: String?
        /// The verb, the effect of a command that changes something, or `end`.
        package let kind: String
        package let isMutating: Bool
        package let depth: Int
        package let section: String
        package let phases: [String]
        package let remarks: [String]
    }

    /// The nodes in the order of the runbook, with nested steps after the step that contains them.
    package var rows: [Row] {
        ([self.main] + self.others).flatMap { Self.rows(of: $0, depth: 0, section: $0.title) }
    }

    package var edges: [(from: String, to: String, label: String, isFailure: Bool)] {
        let shown = Set(self.rows.map(\.id))
        return self.arrows.filter { shown.contains($0.to) }.map { ($0.from, $0.to, $0.label, $0.kind == .failure) }
    }

    private static func rows(of box: Box, depth: Int, section: String, phases: [String] = []) -> [Row] {
        box.nodes.flatMap { node -> [Row] in
            if case .escalation = node.kind {
                return []
            }
            // In a list, an escalation is a remark instead of a row of its own.
            let escalations = box.arrows.filter { $0.to == "\(node.id)_Escalated" }.map { "escalates if \($0.label)" }
            let (kind, isMutating) = Self.describe(node.kind)
            let row = Row(
                id: node.id,
                name: node.name,
                title: node.title,
                kind: kind,
                isMutating: isMutating,
                depth: depth,
                section: section,
                phases: phases + node.phases,
                remarks: node.remarks + escalations
            )
            let entered = box.arrows.filter { $0.kind == .inside && $0.from == node.id }.map(\.to)
            let nested = box.boxes.filter { inner in entered.contains { $0 == inner.nodes.first?.id } }
            return [row] + nested.flatMap { Self.rows(of: $0, depth: depth + 1, section: section, phases: row.phases) }
        }
    }

    private static func describe(_ kind: Kind) -> (word: String, isMutating: Bool) {
        switch kind {
        case .probeStep(let verb), .plain(let verb): (verb, false)
        case .act(let effect): (effect.rawValue, true)
        case .gate: ("approve", false)
        case .manualStep: ("confirm", false)
        case .choice(let verb): (verb, false)
        case .loop: ("for_each", false)
        case .call(_, let effects): ("call", !effects.isEmpty)
        case .notify: ("notify", false)
        case .end, .escalation: ("end", false)
        }
    }
}
