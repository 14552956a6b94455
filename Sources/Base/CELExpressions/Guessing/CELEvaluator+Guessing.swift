// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Evaluation with a ``CELGuesser``: an operation on an opaque value extends its term, and a condition is guessed.
extension CELEvaluator {
    mutating func guessedValue(of node: CELNode, _ guess: CELGuesser) throws(CELEvaluationError) -> CELValue {
        let first = self.operands.count
        var value: CELValue?
        defer { self.operands[first...] = value.map { [$0] } ?? [] }
        let plain = try self.plainValue(of: node)
        let result = plain.term == nil ? plain : self.extend(plain, by: node, Array(self.operands[first...]), guess)
        value = result
        return result
    }

    /// Evaluates a node whose value must be a Boolean.
    mutating func condition(_ node: CELNode) throws(CELEvaluationError) -> CELValue {
        let value = try self.evaluate(node)
        guard let guess = self.hostFunctions.guess, let term = value.term else {
            return value
        }
        return .guessed(CELProposition(term), guess)
    }

    /// Returns the value of a node whose plain result is opaque, given the values of its operands.
    private func extend(_ plain: CELValue, by node: CELNode, _ operands: [CELValue], _ guess: CELGuesser) -> CELValue {
        let texts = operands.map(\.termText)
        switch node.kind {
        case .select(let selection), .optionalSelect(let selection):
            return operands.first?.term.map { .opaque("\($0).\(selection.field)") } ?? plain
        case .has(let selection):
            return operands.first?.term.map { .opaque("has(\($0).\(selection.field))") } ?? .bool(true)
        case .index, .optionalIndex: return Self.element(operands[1], of: operands[0], guess) ?? plain
        case .negate: return .opaque("-\(texts[0])")
        case .binary(let symbol, _, _):
            let (left, right) = self.compared(operands[0], operands[1], of: symbol, in: node)
            return Self.apply(symbol, left, right, guess)
        case .call(let call):
            guard let receiver = texts.first, call.receiver != nil, call.name != "size" else {
                return .opaque("\(call.name)(\(texts.joined(separator: ", ")))")
            }
            return .opaque("\(receiver).\(call.name)(\(texts.dropFirst().joined(separator: ", ")))")
        case .macro(let macro):
            if macro.name == .sortBy, case .list(let elements) = operands[0] {
                return Self.sorted(elements, by: Array(operands.dropFirst()), guess)
            }
            let parts = [macro.predicate, macro.body].compactMap { $0 }.map { self.text(of: $0, inside: macro) }
            return .opaque("\(texts[0]).\(macro.name.rawValue)(\(parts.joined(separator: ", ")))")
        case .list, .map: return .opaque("[\(texts.joined(separator: ", "))]")
        case .literal, .global, .local, .path, .optionalElement, .bind, .not, .all, .any, .conditional, .invalid:
            return plain
        }
    }

    /// Returns `nil` if the element is simply an opaque one of a known collection.
    private static func element(_ key: CELValue, of container: CELValue, _ guess: CELGuesser) -> CELValue? {
        if let term = container.term {
            return if case .string(let field) = key { .opaque("\(term).\(field)") } else {
                .opaque("\(term)[\(key.termText)]")
            }
        }
        guard let term = key.term else {
            return nil
        }
        let entries: [(key: CELValue, value: CELValue)] =
            switch container {
            case .list(let elements): elements.enumerated().map { (.int(Int64($0)), $1) }
            case .map(let map): map.entries.map { ($0.key, $0.value) }
            default: []
            }
        return entries.first { guess(CELProposition(term, .equal, $0.key)) == true }?.value ?? .missing
    }

    private static func apply(
        _ symbol: CELOperator,
        _ left: CELValue,
        _ right: CELValue,
        _ guess: CELGuesser
    ) -> CELValue {
        switch symbol {
        case .equal: return self.compare(left, .equal, right, guess)
        case .notEqual: return self.compare(left, .equal, right, guess).negated
        case .less: return self.compare(left, .less, right, guess)
        case .lessOrEqual: return self.compare(left, .lessOrEqual, right, guess)
        case .greater: return self.compare(right, .less, left, guess)
        case .greaterOrEqual: return self.compare(right, .lessOrEqual, left, guess)
        case .contained:
            guard case .list(let elements) = right else {
                return .opaque("(\(left.termText) in \(right.termText))")
            }
            for element in elements {
                if case let result = self.compare(left, .equal, element, guess), result != .bool(false) {
                    return result
                }
            }
            return .bool(false)
        case .add, .subtract, .multiply, .divide, .remainder:
            return .opaque("(\(left.termText) \(symbol.rawValue) \(right.termText))")
        }
    }

    private static func compare(
        _ left: CELValue,
        _ relation: CELProposition.Relation,
        _ right: CELValue,
        _ guess: CELGuesser
    ) -> CELValue {
        let reversed: CELProposition.Relation = relation == .less ? .lessOrEqual : .less
        switch (left.term, right.term) {
        case (let term?, nil) where right == .bool(false) && relation == .equal:
            return CELValue.guessed(CELProposition(term), guess).negated
        case (let term?, nil): return .guessed(CELProposition(term, relation, right), guess)
        case (nil, _?) where relation == .equal: return self.compare(right, .equal, left, guess)
        case (nil, _?): return self.compare(right, reversed, left, guess).negated
        case (nil, nil) where relation == .equal && left.truthOfEquality(with: right).value.term == nil:
            return left.truthOfEquality(with: right).value
        default:
            // Two opaque values are compared through their difference, so that `a < b` and `b < a` exclude each other.
            let (first, second) = (left.termText, right.termText)
            let difference = CELValue.opaque("compare(\(min(first, second)), \(max(first, second)))")
            return first <= second
                ? self.compare(difference, relation, .int(0), guess)
                : self.compare(.int(0), relation, difference, guess)
        }
    }

    /// Sorts by insertion, which needs few guesses.
    private static func sorted(_ elements: [CELValue], by keys: [CELValue], _ guess: CELGuesser) -> CELValue {
        var order: [Int] = []
        for index in elements.indices {
            var place = order.count
            while place > 0 {
                let (key, earlier) = (keys[index], keys[order[place - 1]])
                let known = CELOrder.of(key, earlier).map { CELValue.bool($0 == .ascending) }
                guard case .bool(let isBefore) = known ?? self.compare(key, .less, earlier, guess) else {
                    return .missing
                }
                guard isBefore else {
                    break
                }
                place -= 1
            }
            order.insert(index, at: place)
        }
        return .list(order.map { elements[$0] })
    }

    /// Describes a part of a macro that was not evaluated, with the values of the names from outside the macro.
    private func text(of node: CELNode, inside macro: CELMacro) -> String {
        let parts = node.children.map { self.text(of: $0, inside: macro) }
        let list = parts.joined(separator: ", ")
        switch node.kind {
        case .literal(let value): return value.termText
        case .global(let name): return name == "steps" ? name : self.activation[name]?.termText ?? name
        case .path(let slot, _): return self.slots[slot].termText
        case .local(_, let slot):
            return slot < macro.slot ? self.slots[slot].termText : slot == macro.slot ? "_" : "_\(slot - macro.slot)"
        case .select(let selection), .optionalSelect(let selection): return "\(list).\(selection.field)"
        case .has(let selection): return "has(\(list).\(selection.field))"
        case .index, .optionalIndex: return "\(parts[0])[\(parts[1])]"
        case .binary(let symbol, _, _): return "(\(parts[0]) \(symbol.rawValue) \(parts[1]))"
        case .all: return "(\(parts.joined(separator: " && ")))"
        case .any: return "(\(parts.joined(separator: " || ")))"
        case .not: return "!\(list)"
        case .negate: return "-\(list)"
        case .conditional: return "(\(parts[0]) ? \(parts[1]) : \(parts[2]))"
        case .call(let call): return "\(call.name)(\(list))"
        case .macro(let inner): return "\(inner.name.rawValue)(\(list))"
        case .list, .map, .optionalElement, .bind, .invalid: return "[\(list)]"
        }
    }
}

extension CELValue {
    /// The value of data that was guessed to be missing.
    package static let missing = CELValue.unknown(CELUnknown("the data is missing or malformed"))

    package static func guessed(_ proposition: CELProposition, _ guess: CELGuesser) -> CELValue {
        guess(proposition).map { .bool($0) } ?? .missing
    }

    fileprivate var negated: CELValue {
        if case .bool(let truth) = self { .bool(!truth) } else { self }
    }
}
