// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// States values as `name = value`, with the names and the signs of the expression.
enum ValuePairs {
    /// Returns the name of a variable or a field, or `nil` for any other node.
    static func name(of node: CELNode) -> String? {
        switch node.kind {
        case .global(let name), .local(let name, _): return name
        case .select(let selection), .optionalSelect(let selection):
            if let (step, field) = node.stepField {
                return "\(step).\(field)"
            }
            if case .global("cluster") = selection.operand.kind {
                return "cluster.\(selection.field)"
            }
            return selection.field
        case .index(let list, let key), .optionalIndex(let list, let key):
            guard case .literal(.string(let key)) = key.kind else {
                return self.name(of: list).map { "\($0)[…]" }
            }
            return key
        case .call(let call): return call.name == "quorum" ? "quorum" : node.converted.flatMap(self.name)
        default: return nil
        }
    }

    static func statement(_ name: String, _ value: CELValue, of node: CELNode) -> String {
        "\(name) = \(ConditionValues.shown(value, of: node))"
    }

    static func size(of name: String, _ size: CELValue) -> String {
        "size(\(name)) = \(size.text)"
    }

    static func presence(of field: String, _ isPresent: Bool) -> String {
        "has(\(field)) = \(isPresent)"
    }

    /// States that a list has no element, or no voter.
    static func emptiness(of name: String?, isAboutVoters: Bool) -> String {
        isAboutVoters ? "\(name ?? "the list"): no voters" : name.map { "\($0) = []" } ?? "the list is empty"
    }

    /// Returns the words after "expected", or `nil` if both operands should be shown instead.
    static func expectation(_ operation: CELOperator, _ value: CELValue, of node: CELNode) -> String? {
        let sign: String? =
            switch operation {
            case .equal: ""
            case .notEqual: "!= "
            case .less: "< "
            case .lessOrEqual: "<= "
            case .greater: "> "
            case .greaterOrEqual: ">= "
            case .contained: node.isConstant ? "in " : nil
            case .add, .subtract, .multiply, .divide, .remainder: nil
            }
        return sign.map { $0 + ConditionValues.shown(value, of: node) }
    }

    /// Returns the words after a count of the elements that pass a macro's `clauses`.
    static func test(_ clauses: [CELNode], of macro: CELMacro, in condition: CELExpression) -> String {
        (clauses.count == 1 ? clauses[0].testedState : nil)
            ?? "matching \(macro.predicate.flatMap(condition.quotation) ?? "the condition")"
    }
}

extension CELNode {
    /// The state of a node that it asks for, as `n.serving` or `n.health == 'down'` do; `nil` for other tests.
    fileprivate var testedState: String? {
        switch self.kind {
        case .not(let operand): return operand.testedState.flatMap { $0.hasPrefix("not ") ? nil : "not \($0)" }
        case .binary(let operation, let left, let right) where left.fieldOfElement == "health":
            guard case .literal(.string(let health)) = right.kind, [.equal, .notEqual].contains(operation) else {
                return nil
            }
            return operation == .equal ? health : "not \(health)"
        default: return self.fieldOfElement.flatMap { ConditionValues.states.contains($0) ? $0 : nil }
        }
    }
}
