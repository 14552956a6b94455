// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// A loop that had no elements, which a successful ending reports so that it is not taken for work done.
struct EmptyLoop: Hashable, Sendable {
    let state: StateID
    let step: StepKey
    let text: String
    /// Whether the inventory has no node for it, as opposed to no node being in the wanted state.
    let lacksNodes: Bool
}

extension RunContext {
    /// The maximum number of loops and selections that an ending names.
    private static let maxNamedLoops = 5

    mutating func noteEmptyLoop(_ step: StepMachine) {
        guard !self.isTerse, case .forEach(let loop) = step.planned.state.action else {
            return
        }
        let paths = loop.elements.cel.referencedPaths
        let selections = paths.compactMap {
            self.selection($0.root) ?? self.selection($0.path.prefix(2).joined(separator: "."))
        }
        let unmatched = selections.allSatisfy(\.isUnmatched) ? selections.first : nil
        let isFixed = !selections.isEmpty && loop.elements.reads.isEmpty && !paths.contains { $0.root == "steps" }
        let name = self.words(for: step.key)
        let text =
            unmatched?.unmatchedText ?? (isFixed ? "no node matched in '\(name)'" : "the list of '\(name)' was empty")
        self.emptyLoops.removeAll { $0.state == step.state }
        self.emptyLoops.append(
            EmptyLoop(state: step.state, step: step.key, text: text, lacksNodes: unmatched != nil || isFixed)
        )
    }

    /// Adds the empty loops of a runbook to the reason of its ending, unless it has ended early.
    ///
    /// The message of a `finish` is trusted to cover a list that the run has computed, but not missing nodes.
    mutating func reportEmptyLoops(after outcome: RunOutcome, under prefix: String) {
        guard !self.isTerse, !outcome.isEarly else {
            return
        }
        var texts = self.emptyLoops.filter { $0.step.isIn(prefix) && ($0.lacksNodes || self.reason.isEmpty) }
            .map(\.text)
        let selections = prefix.isEmpty ? self.plan.selections.compactMap { self.selection($0.name) } : []
        if selections.allSatisfy(\.isUnmatched) {
            texts += selections.map(\.unmatchedText)
        }
        var seen: Set<String> = []
        texts = texts.filter { seen.insert($0).inserted }
        guard !texts.isEmpty else {
            return
        }
        let more = texts.count > Self.maxNamedLoops ? "; and \(texts.count - Self.maxNamedLoops) more" : ""
        let remark = texts.prefix(Self.maxNamedLoops).joined(separator: "; ") + more
        self.reason = self.reason.isEmpty ? remark : "\(self.reason) (\(remark))"
    }
}

extension ResolvedSelection {
    fileprivate var isUnmatched: Bool { self.nodes.isEmpty && !self.isUndecided }

    fileprivate var unmatchedText: String { "no node matched '\(self.name)'" }
}
