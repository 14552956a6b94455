// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A reference from an expression to its environment.
package struct CELReference: Hashable, Sendable {
    /// The name and the fields selected from it: `steps.look.results` is `["steps", "look", "results"]`.
    ///
    /// A constant string index counts as a field. The path ends where anything else is done to the value.
    package private(set) var path: [String]
    /// The source range of each path component.
    package private(set) var ranges: [Range<Int>]

    fileprivate init(capacity: Int) {
        self.path = []
        self.ranges = []
        self.path.reserveCapacity(capacity)
        self.ranges.reserveCapacity(capacity)
    }

    fileprivate mutating func append(_ field: String, at range: Range<Int>) {
        self.path.append(field)
        self.ranges.append(range)
    }

    package var root: String { self.path[0] }

    package var rootRange: Range<Int> { self.ranges[0] }

    /// From the name to the last field.
    package var range: Range<Int> {
        self.ranges[0].lowerBound..<(self.ranges.last ?? self.ranges[0]).upperBound
    }
}

/// A place where an expression calls a function.
package struct CELCallSite: Hashable, Sendable {
    package let name: String
    package let range: Range<Int>
    package let isMethod: Bool
    /// Whether the function belongs to the host rather than to CEL.
    package let isHostFunction: Bool
}

extension CELNode {
    /// Every reference below this node, in the order of the text.
    func collectReferences(into references: inout [CELReference]) {
        if let reference = self.reference {
            // `type(x) == int` reads `x`; `int` is the name of a type, unless fields are selected from it.
            if reference.path.count > 1 || !CELValue.typeNames.contains(reference.root) {
                references.append(reference)
            }
            return
        }
        self.eachChild { $0.collectReferences(into: &references) }
    }

    func collectCalls(into calls: inout [CELCallSite]) {
        for child in self.children {
            child.collectCalls(into: &calls)
        }
        if case .call(let call) = self.kind {
            calls.append(
                CELCallSite(
                    name: call.name,
                    range: call.nameRange,
                    isMethod: call.receiver != nil,
                    isHostFunction: call.standard == nil
                )
            )
        }
    }

    /// The node as a reference, or `nil` if it is not a chain of selections.
    private var reference: CELReference? {
        guard let length = self.chainLength else {
            return nil
        }
        var reference = CELReference(capacity: length)
        self.append(to: &reference)
        return reference
    }

    /// The number of names in a chain that starts at a global, or `nil` for any other node.
    private var chainLength: Int? {
        var node = self
        var length = 1
        while true {
            switch node.kind {
            case .global: return length
            case .select(let selection), .has(let selection), .optionalSelect(let selection): node = selection.operand
            case .index(let operand, let index), .optionalIndex(let operand, let index):
                guard case .literal(.string) = index.kind else {
                    return nil
                }
                node = operand
            default: return nil
            }
            length += 1
        }
    }

    /// Adds the names of a chain.
    private func append(to reference: inout CELReference) {
        switch self.kind {
        case .global(let name): reference.append(name, at: self.range)
        case .select(let selection), .has(let selection), .optionalSelect(let selection):
            selection.operand.append(to: &reference)
            reference.append(selection.field, at: selection.fieldRange)
        case .index(let operand, let index), .optionalIndex(let operand, let index):
            operand.append(to: &reference)
            if case .literal(.string(let key)) = index.kind {
                reference.append(key, at: index.range)
            }
        default: break
        }
    }
}
