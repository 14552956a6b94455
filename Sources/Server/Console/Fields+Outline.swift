// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of a runbook's outline.
extension Fields {
    /// An outline with at most this many rows is shown unfolded.
    private static let unfoldedRowLimit = 16
    private static let verbNames = [
        "if": "if yes", "for_each": "for each", "ensure": "check", "approve": "approval", "confirm": "manual step",
    ]

    static func outline(_ items: [OutlineItem]) -> [Fields] {
        func rows(_ items: [OutlineItem]) -> Int { items.reduce(items.count) { $0 + rows($1.children) } }
        return self.outline(items, isOpen: rows(items) <= Self.unfoldedRowLimit)
    }

    private static func outline(_ items: [OutlineItem], isOpen: Bool) -> [Fields] {
        items.map { item -> Fields in
            // A folded row carries the warnings of the steps that it hides.
            let (steps, inside) = (item.steps, item.children.flatMap(\.steps).count)
            var seen: Set<String> = []
            var labels: [(text: String, tone: String)] = []
            for step in steps {
                if let verb = step.verb, verb == "approve" || verb == "confirm" {
                    labels.append((Self.verbNames[verb] ?? verb, "held"))
                }
                if let effect = step.effect {
                    labels.append((effect, "warn"))
                }
                if step.isIrreversible {
                    labels.append(("cannot be undone", "bad"))
                }
            }
            let tags = labels.filter { seen.insert($0.text).inserted }
            let verb = item.verb.map { $0 == "if" && inside == 0 ? $0 : Self.verbNames[$0] ?? $0 }
            let kind = [verb, inside > 0 ? inside.counted("step") : nil].compactMap { $0 }.joined(separator: ": ")
            return [
                "title": item.title.printable, "isPhase": item.verb == nil, "isOpen": isOpen,
                "kind": inside == 0 && !tags.isEmpty ? nil : kind,
                "tags": tags.map { tag -> Fields in ["text": tag.text, "tone": tag.tone] },
                "remarks": item.remarks.joined(separator: " · ").printable, "isGroup": !item.children.isEmpty,
                "items": Self.outline(item.children, isOpen: isOpen),
            ]
        }
    }
}
