// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A part of a condition that is false, with the values that it compared.
package struct CELFalseClause: Sendable {
    package struct Operand: Sendable {
        package let text: String
        package let value: CELValue
    }

    package let text: String
    /// The element of the innermost enclosing `all` or `exists`.
    package let element: CELValue?
    /// The operands that are not constants.
    package let operands: [Operand]
}

extension CELExpression {
    /// The clauses that make this condition false, at most `limit`; empty if it is true or unknown.
    package func falseClauses(
        _ activation: CELActivation,
        hostFunctions: CELHostFunctions = .none,
        limit: Int
    ) -> [CELFalseClause] {
        let evaluator = CELEvaluator(
            activation: activation,
            hostFunctions: hostFunctions,
            slots: Array(repeating: .null, count: self.slotCount),
            costLimit: CELLimits.defaultCost
        )
        var search = FalseClauseSearch(evaluator: evaluator, source: Array(self.text.utf8), limit: limit)
        search.visit(self.root, element: nil)
        return search.clauses
    }
}

/// Descends through `&&`, `||`, `all` and `exists` to the comparisons that are false.
private struct FalseClauseSearch {
    var evaluator: CELEvaluator
    let source: [UInt8]
    let limit: Int
    var clauses: [CELFalseClause] = []

    mutating func visit(_ node: CELNode, element: CELValue?) {
        guard self.clauses.count < self.limit, self.value(of: node) == .bool(false) else {
            return
        }
        let known = self.clauses.count
        switch node.kind {
        case .all(let operands), .any(let operands):
            for operand in operands {
                self.visit(operand, element: element)
            }
        case .bind(let binding): self.visit(binding.body, element: element)
        case .conditional(let condition, let yes, let no):
            let branch = self.value(of: condition) == .bool(true) ? yes : no
            if !branch.isConstant {
                self.visit(branch, element: element)
            }
        case .macro(let macro) where macro.name == .all || macro.name == .exists: self.visitElements(of: macro)
        default: break
        }
        if self.clauses.count == known {
            let operands = self.operands(of: node)
            self.clauses.append(CELFalseClause(text: self.text(of: node), element: element, operands: operands))
        }
    }

    private mutating func visitElements(of macro: CELMacro) {
        guard let predicate = macro.predicate, let list = self.value(of: macro.target),
            let walk = CELEvaluator.Walk(over: list, byKey: macro.second != nil)
        else {
            return
        }
        for index in walk.values.indices {
            self.evaluator.enter(index, of: walk, macro)
            self.visit(predicate, element: walk.values[index])
        }
    }

    private mutating func operands(of node: CELNode) -> [CELFalseClause.Operand] {
        let nodes: [CELNode]
        switch node.kind {
        case .not(let operand): return self.operands(of: operand)
        case .binary, .call: nodes = node.children
        case .macro(let macro): nodes = [macro.target]
        default: nodes = []
        }
        return nodes.filter { !$0.isConstant }.compactMap { operand in
            self.value(of: operand).map { CELFalseClause.Operand(text: self.text(of: operand), value: $0) }
        }
    }

    private mutating func value(of node: CELNode) -> CELValue? {
        try? self.evaluator.evaluate(node)
    }

    private func text(of node: CELNode) -> String {
        let bytes = self.source[node.range.clamped(to: self.source.indices)]
        let text = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return Self.balanced(text)
    }

    /// Restores the parentheses around a first or last operand, which the range of a node leaves out.
    private static func balanced(_ text: String) -> String {
        var (depth, lowest) = (0, 0)
        var quote: Character?
        for character in text {
            if quote != nil {
                quote = character == quote ? nil : quote
            } else if character == "'" || character == "\"" {
                quote = character
            } else {
                depth += character == "(" ? 1 : character == ")" ? -1 : 0
                lowest = min(lowest, depth)
            }
        }
        return String(repeating: "(", count: -lowest) + text + String(repeating: ")", count: depth - lowest)
    }
}

extension CELNode {
    /// Whether it reads no variable.
    package var isConstant: Bool {
        switch self.kind {
        case .global, .local, .path: false
        default: self.children.allSatisfy(\.isConstant)
        }
    }
}
