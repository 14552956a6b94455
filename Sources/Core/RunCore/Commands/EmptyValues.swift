// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The consequence of an empty value for a change, which would otherwise act on more than was meant.
enum EmptyValue {
    case refuses(String)
    /// The command has nothing to act on.
    case skips(String)

    var reason: String {
        switch self {
        case .refuses(let reason), .skips(let reason): reason
        }
    }
}

extension RunContext {
    /// The most variables to follow from a list to its source.
    private static let variableLimit = 4

    /// Returns `nil` if the action only reads, or if no empty value keeps it from being sent to this target.
    ///
    /// A preview passes `isKnown`, which tells the expressions whose values it can rely on.
    func emptyValue(
        in action: RunAction,
        on target: NodeName?,
        isKnown: @escaping (CELExpression, NamedValues) -> Bool = { _, _ in true }
    ) -> EmptyValue? {
        guard action.fullEffect.isMutating else {
            return nil
        }
        let extra: NamedValues = target.map { ["target": NodeValue.value(of: $0, in: self)] } ?? [:]
        let segments = EmptySegments(context: self, extra: extra) { isKnown($0, extra) }
        return self.emptyList(among: action.words, with: extra, isKnown: segments.isKnown)
            ?? segments.refusal(of: action).map { .refuses($0) }
    }

    /// Returns the reason that a loop or a call with a change is refused for an empty segment in a path that it passes on.
    func emptySegment(
        passedBy state: PlanState,
        isKnown: @escaping (CELExpression) -> Bool = { _ in true }
    ) -> String? {
        let passed: [Expression] =
            switch state.action {
            case .forEach(let loop): [loop.elements]
            case .call(let call): call.arguments.map(\.value)
            default: []
            }
        let segments = EmptySegments(context: self, extra: [:], isKnown: isKnown)
        let reason = passed.lazy.compactMap { segments.refusal(ofPassing: $0.cel) }.first
        return reason != nil && self.plan.holds(in: state) { $0.action.effect?.isMutating ?? false } ? reason : nil
    }

    /// Returns the targets of a step that have something to act on, or its completion if none has.
    mutating func targetsWithWork(
        among nodes: [NodeName],
        of action: RunAction,
        at step: StepMachine
    ) -> (nodes: [NodeName], completion: StepCompletion?) {
        guard action.words.contains(where: { $0.cel.spreadList != nil }) else {
            return (nodes, nil)
        }
        var (remaining, skipped, reason): ([NodeName], [NodeName], String?) = ([], [], nil)
        for target in action.targets == nil ? [nil] : nodes.map(Optional.some) {
            if case .skips(let text)? = self.emptyValue(in: action, on: target) {
                reason = text
                skipped += target.map { [$0] } ?? []
            } else {
                remaining += target.map { [$0] } ?? []
            }
        }
        guard let reason else {
            return (nodes, nil)
        }
        self.noteSkippedCommand(step, on: remaining.isEmpty ? [] : skipped, because: reason)
        return (remaining, remaining.isEmpty ? StepCompletion(.skipped, reason: reason) : nil)
    }

    private func emptyList(
        among words: [Template],
        with extra: NamedValues,
        isKnown: (CELExpression) -> Bool
    ) -> EmptyValue? {
        let lists = words.map(\.cel.spreadList)
        let empty = lists.indices.filter { index in
            lists[index].map { isKnown($0) && self.evaluate($0, with: extra) == .list([]) } ?? false
        }
        guard !empty.isEmpty else {
            return nil
        }
        func reason(_ index: Int) -> String {
            "the list '\(lists[index]?.oneLine ?? "")' is empty"
        }
        // The lists that directly follow `--` are the command's operands, of which one is enough.
        let operands = words.indices.drop { words[$0].cel.soleLiteral != "--" }.dropFirst().prefix { lists[$0] != nil }
        if let first = operands.first, operands.allSatisfy({ empty.contains($0) }) {
            return .skips(reason(first))
        }
        let unmeant = empty.first { index in
            !operands.contains(index) && lists[index].map { self.isWrittenAsEmpty($0, with: extra) } == false
        }
        return unmeant.map { .refuses(reason($0) + "; if that is expected, test its size in 'when'") }
    }

    /// Whether a list is empty because of a literal or a default.
    private func isWrittenAsEmpty(_ list: CELExpression, with extra: NamedValues, depth: Int = 0) -> Bool {
        func isWritten(_ node: CELNode) -> Bool {
            self.isWrittenAsEmpty(list.part(node), with: extra, depth: depth)
        }
        switch list.root.kind {
        case .list(let elements): return elements.isEmpty
        case .binary(.add, let left, let right): return isWritten(left) && isWritten(right)
        case .conditional(let condition, let yes, let no):
            return isWritten(self.evaluate(list.part(condition), with: extra) == .bool(true) ? yes : no)
        case .macro(let macro): return isWritten(macro.target)
        case .call(let call) where call.name == "orValue":
            return call.receiver.map { self.evaluate(list.part($0), with: extra) } == .optional(nil)
                && call.arguments.allSatisfy(isWritten)
        case .call(let call): return call.receiver.map(isWritten) ?? false
        case .global(let name):
            let sources = (depth < Self.variableLimit ? self.expressions(assignedTo: name) : []).filter { source in
                if case .list(let elements) = self.evaluate(source) { elements.isEmpty } else { true }
            }
            return !sources.isEmpty && sources.allSatisfy { self.isWrittenAsEmpty($0, with: [:], depth: depth + 1) }
        case .select(let selection):
            guard case .global(let root) = selection.operand.kind, self.evaluate(list, with: extra) == .list([]) else {
                return false
            }
            let optional = self.frame?.value.emptyByDefault ?? self.plan.parameters.emptyByDefault
            return root == "settings" || root == "parameters" && optional.contains(selection.field)
        default: return false
        }
    }
}

extension [PlanParameter] {
    /// The names of the lists whose default is empty.
    var emptyByDefault: [String] {
        self.filter { $0.defaultValue == .strings([]) }.map(\.name)
    }
}

extension RunAction {
    /// The words of its command, or the arguments of its script.
    fileprivate var words: [Template] {
        if case .command(let words) = self.command { words } else { self.scriptArguments }
    }
}
