// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource

/// Warns about `all` over a list from outside whose length the runbook never tests, because it is true for an empty list.
enum EmptyListRules {
    /// The fields that hold data from a server: parsed JSON, the series of a query and the addresses of a name.
    private static let outsideFields: Set<String> = ["json", "values", "addresses"]
    /// The most variables to follow from a list to its source.
    private static let variableLimit = 4

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        let deciding = regions.flatMap(\.steps).flatMap { $0.conditions + $0.expectations }
            .filter { $0.cel?.text.holds(".all(") ?? false }
        guard !deciding.isEmpty else {
            return []
        }
        let lists = Lists(regions.flatMap(\.steps))
        return deciding.flatMap { expression -> [Diagnostic] in
            guard let root = expression.cel?.root else {
                return []
            }
            return self.quantifiers(in: root).compactMap { macro in
                guard let name = lists.source(of: macro.target), !lists.testedAnywhere.contains(name),
                    !lists.tested(in: root, beside: macro.nameRange).contains(name)
                else {
                    return nil
                }
                return .advice(
                    Diagnostic.Code(469),
                    "'all' is true if '\(name)' is empty, and the runbook never checks for that",
                    at: expression.span(of: macro.nameRange),
                    help: "put 'size(LIST) > 0 &&' before it, or 'size(LIST) == 0 ||' if an empty list is acceptable"
                )
            }
        }
    }

    private static func quantifiers(in node: CELNode) -> [CELMacro] {
        let inside = node.children.flatMap(self.quantifiers)
        return if case .macro(let macro) = node.kind, macro.name == .all { [macro] + inside } else { inside }
    }

    /// The outside lists of one runbook, each identified by the name of its last field.
    private final class Lists {
        private let steps: [StepSyntax]
        private var variables: [String: [CELNode]] = [:]

        init(_ steps: [StepSyntax]) {
            self.steps = steps
            for step in steps {
                guard case .set(let values) = step.verb else { continue }
                for value in values {
                    self.variables[value.name.value, default: []] += (value.value?.cel?.root).map { [$0] } ?? []
                }
            }
        }

        /// The lists that a condition or a variable tests; an `until` or `expect` tests only its own result.
        private(set) lazy var testedAnywhere: Set<String> = {
            let roots = self.steps.flatMap(\.conditions).compactMap { $0.cel?.root } + self.variables.values.joined()
            return Set(roots.flatMap { self.tested(in: $0, beside: nil) })
        }()

        /// Returns the name of the outside list that the node is, or is filtered or mapped from.
        func source(of node: CELNode, depth: Int = 0) -> String? {
            switch node.kind {
            case .select(let selection), .optionalSelect(let selection):
                let isOutside =
                    EmptyListRules.outsideFields.contains(selection.field)
                    || self.source(of: selection.operand, depth: depth) != nil
                return isOutside ? selection.field : nil
            case .index(let operand, let key), .optionalIndex(let operand, let key):
                let outer = self.source(of: operand, depth: depth)
                return if case .literal(.string(let field)) = key.kind, outer != nil { field } else { outer }
            case .macro(let macro) where [.filter, .map, .sortBy].contains(macro.name):
                // The lines of a text are never an empty list, until a filter drops the blank ones.
                if macro.name == .filter, case .call(let call) = macro.target.kind, call.name == "split" {
                    return call.receiver.flatMap(Self.output)
                }
                return self.source(of: macro.target, depth: depth)
            case .call(let call) where call.name == "fromJSON" || call.name == "regex.extractAll":
                return call.arguments.first.flatMap(Self.output)
            case .call(let call) where ["orValue", "distinct", "flatten"].contains(call.name):
                return call.receiver.flatMap { self.source(of: $0, depth: depth) }
            case .global(let name) where depth < EmptyListRules.variableLimit:
                guard let given = self.variables[name], given.count == 1 else {
                    return nil
                }
                return self.source(of: given[0], depth: depth + 1)
            default: return nil
            }
        }

        /// Returns the field with the output of a command or a server that the node reads.
        private static func output(in node: CELNode) -> String? {
            if case .select(let selection) = node.kind, ["stdout", "body"].contains(selection.field) {
                return selection.field
            }
            return node.children.lazy.compactMap(self.output).first
        }

        /// Returns the lists whose length or elements the node tests.
        ///
        /// The branch of a `?:` that excludes the position `beside` does not count.
        func tested(in node: CELNode, beside: Range<Int>?) -> [String] {
            var children = node.children
            var operands: [CELNode] = []
            switch node.kind {
            case .call(let call) where call.name == "size": operands = children
            case .binary: operands = children
            case .index(let list, let key):
                if case .literal(.int) = key.kind { operands = [list] }
            case .macro(let macro) where [.exists, .existsOne].contains(macro.name): operands = [macro.target]
            case .conditional(let condition, let yes, let no):
                if let branch = [yes, no].first(where: { beside?.overlaps($0.range) ?? false }) {
                    children = [condition, branch]
                }
            default: break
            }
            return operands.compactMap { self.source(of: $0) }
                + children.flatMap { self.tested(in: $0, beside: beside) }
        }
    }
}

extension StepSyntax {
    /// The conditions on the step's own probe.
    fileprivate var expectations: [ExpressionSyntax] {
        let until: ExpressionSyntax? = if case .wait(let wait) = self.verb { wait.until } else { nil }
        return [until, self.verify?.expect].compactMap { $0 }
    }
}
