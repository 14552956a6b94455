// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A name, with the fields that an expression selects from it.
package struct CELPath: Hashable, Sendable {
    package let root: String
    package let fields: [String]
}

/// An expression prepared for callers that resolve whole paths.
///
/// `steps.check.succeeded` is then a single value, and no record of all steps has to be built.
package final class CELPathTree: Sendable {
    /// The paths that the expression reads, without duplicates.
    private let paths: [CELPath]
    /// The syntax tree, with a ``CELNode/Kind/path(slot:cost:)`` node in place of each path.
    private let root: CELNode
    private let source: CELNode
    private let slotCount: Int
    /// Whether the whole expression is a single path.
    private let isPath: Bool

    /// `names` are those that the expression needs from its environment.
    init(_ root: CELNode, names: [String], slotCount: Int) {
        var router = Router(names: names, slotCount: slotCount)
        self.root = router.route(root)
        self.source = root
        self.paths = router.paths
        self.slotCount = slotCount
        if case .path = self.root.kind { self.isPath = true } else { self.isPath = false }
    }

    /// Evaluates the expression with the same result as ``CELExpression/evaluate(_:hostFunctions:costLimit:)``.
    ///
    /// - Returns: The value, which may be unknown, or `nil` if `value` cannot resolve one of the paths.
    package func evaluate(
        hostFunctions: CELHostFunctions = .none,
        costLimit: Int = CELLimits.defaultCost,
        _ value: (CELPath) -> CELValue?
    ) throws(CELEvaluationError) -> CELValue? {
        guard !self.isPath else {
            return value(self.paths[0])
        }
        var slots: [CELValue] = []
        slots.reserveCapacity(self.slotCount + self.paths.count)
        for _ in 0..<self.slotCount {
            slots.append(.null)
        }
        for path in self.paths {
            guard let value = value(path) else {
                return nil
            }
            slots.append(value)
        }
        var evaluator = CELEvaluator(
            of: self.source,
            activation: .empty,
            hostFunctions: hostFunctions,
            // Consume the array, so that variables are set in place.
            slots: consume slots,
            costLimit: costLimit
        )
        return try evaluator.evaluate(self.root)
    }

    private struct Router {
        let names: [String]
        let slotCount: Int
        private(set) var paths: [CELPath] = []

        mutating func route(_ node: CELNode) -> CELNode {
            if let path = node.path, self.names.contains(path.root) {
                let number = self.paths.firstIndex(of: path) ?? self.paths.count
                if number == self.paths.count {
                    self.paths.append(path)
                }
                return CELNode(.path(slot: self.slotCount + number, cost: path.fields.count + 1), node.range)
            }
            return CELNode(self.route(node.kind), node.range)
        }

        private mutating func route(_ kind: CELNode.Kind) -> CELNode.Kind {
            switch kind {
            case .literal, .global, .local, .path, .invalid: kind
            // A type name reads nothing from the environment.
            case .select(let selection) where selection.typeName != nil: kind
            case .select(let selection): .select(self.route(selection))
            case .optionalSelect(let selection): .optionalSelect(self.route(selection))
            case .has(let selection): .has(self.route(selection))
            case .index(let operand, let index): .index(self.route(operand), self.route(index))
            case .optionalIndex(let operand, let index): .optionalIndex(self.route(operand), self.route(index))
            case .optionalElement(let operand): .optionalElement(self.route(operand))
            case .list(let nodes): .list(nodes.map { self.route($0) })
            case .map(let items):
                .map(
                    items.map {
                        CELMapItem(key: self.route($0.key), value: self.route($0.value), isOptional: $0.isOptional)
                    }
                )
            case .not(let operand): .not(self.route(operand))
            case .negate(let operand): .negate(self.route(operand))
            case .binary(let symbol, let left, let right): .binary(symbol, self.route(left), self.route(right))
            case .all(let nodes): .all(nodes.map { self.route($0) })
            case .any(let nodes): .any(nodes.map { self.route($0) })
            case .conditional(let condition, let yes, let no):
                .conditional(self.route(condition), self.route(yes), self.route(no))
            case .call(let call):
                .call(
                    CELCall(
                        call,
                        receiver: call.receiver.map { self.route($0) },
                        arguments: call.arguments.map { self.route($0) }
                    )
                )
            case .macro(let macro):
                .macro(
                    CELMacro(
                        name: macro.name,
                        nameRange: macro.nameRange,
                        target: self.route(macro.target),
                        variable: macro.variable,
                        variableRange: macro.variableRange,
                        slot: macro.slot,
                        second: macro.second,
                        predicate: macro.predicate.map { self.route($0) },
                        body: macro.body.map { self.route($0) }
                    )
                )
            case .bind(let binding):
                .bind(
                    CELBinding(
                        name: binding.name,
                        slot: binding.slot,
                        value: self.route(binding.value),
                        body: self.route(binding.body)
                    )
                )
            }
        }

        private mutating func route(_ selection: CELSelection) -> CELSelection {
            CELSelection(
                operand: self.route(selection.operand),
                field: selection.field,
                fieldRange: selection.fieldRange
            )
        }
    }
}

extension CELNode {
    /// The node as a path, or `nil` if it is not just a chain of field selections from a name.
    fileprivate var path: CELPath? {
        var fields: [String] = []
        var node = self
        while case .select(let selection) = node.kind, selection.typeName == nil {
            fields.append(selection.field)
            node = selection.operand
        }
        guard case .global(let root) = node.kind else {
            return nil
        }
        return CELPath(root: root, fields: fields.reversed())
    }
}

extension CELValue {
    /// Returns the value at `fields` if each field is directly present, or `nil` if a full evaluation is needed.
    package func value(behind fields: ArraySlice<String>) -> CELValue? {
        var value = self
        for field in fields {
            switch value {
            case .record(let record):
                guard let next = record[field] else {
                    return nil
                }
                value = next
            case .map(let map):
                guard let next = map[field] else {
                    return nil
                }
                value = next
            case .unknown(let unknown):
                guard let term = unknown.term else {
                    return value
                }
                value = .opaque("\(term).\(field)")
            default: return nil
            }
        }
        return value
    }
}
