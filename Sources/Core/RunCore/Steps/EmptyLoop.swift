// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// A loop or a command whose list had no elements, which a successful ending reports so that it is not taken for work done.
struct EmptyLoop: Hashable, Sendable {
    let state: StateID
    let step: StepKey
    let text: String
    /// Whether it is also added to the message of a `finish`.
    let isAlwaysReported: Bool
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
            EmptyLoop(state: step.state, step: step.key, text: text, isAlwaysReported: unmatched != nil || isFixed)
        )
    }

    /// Notes a command that was skipped on these nodes, or on all of its targets if there are none.
    mutating func noteSkippedCommand(_ step: StepMachine, on nodes: [NodeName], because reason: String) {
        guard !self.isTerse else {
            return
        }
        let place = nodes.isEmpty ? "" : " on \(nodes.abbreviatedList)"
        let text = "'\(self.words(for: step.key))' was skipped\(place), because \(reason)"
        self.emptyLoops.removeAll { $0.state == step.state }
        self.emptyLoops.append(EmptyLoop(state: step.state, step: step.key, text: text, isAlwaysReported: true))
    }

    /// Returns the reason that a loop is refused if its elements come from selectors that match no node.
    func refusal(ofLoopOver list: Expression) -> String? {
        self.unmatchedSelection(in: list.cel.root).map {
            "\($0.unmatchedText); if that is expected, add when: size(\($0.name)) > 0"
        }
    }

    /// Returns a selection that a list is filtered, sorted or joined from, if none of those has a node.
    private func unmatchedSelection(in list: CELNode) -> ResolvedSelection? {
        switch list.kind {
        case .global(let name):
            return (self.selection(name) ?? self.selection(keptIn: name)).flatMap {
                $0.isUnmatched && $0.missing.isEmpty && $0.unknownLabel == nil ? $0 : nil
            }
        case .macro(let macro): return self.unmatchedSelection(in: macro.target)
        case .call(let call): return call.receiver.flatMap { self.unmatchedSelection(in: $0) }
        case .binary(.add, let left, let right):
            return self.unmatchedSelection(in: right) == nil ? nil : self.unmatchedSelection(in: left)
        default: return nil
        }
    }

    /// Returns the selection for which a variable is only another name.
    private func selection(keptIn variable: String) -> ResolvedSelection? {
        let sources = self.expressions(assignedTo: variable)
        guard sources.count == 1, case .global(let name) = sources[0].root.kind else {
            return nil
        }
        return self.selection(name)
    }

    /// Adds the empty loops of a runbook to the reason of its ending, unless it has ended early.
    ///
    /// The message of a `finish` is trusted to cover a loop's computed list, but not missing nodes or a skipped command.
    mutating func reportEmptyLoops(after outcome: RunOutcome, under prefix: String) {
        guard !self.isTerse, !outcome.isEarly else {
            return
        }
        var texts = self.emptyLoops.filter { $0.step.isIn(prefix) && ($0.isAlwaysReported || self.reason.isEmpty) }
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
