// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Statically bounds a list's length and the nodes that it can contain.
///
/// For example, `steps.check.results.filter(r, !r.answered)` has no more elements, and no other nodes, than the targets
/// of `check`.
struct ListBound {
    struct Extent: Hashable {
        /// The maximum length, or `nil` if it is unbounded, as for a split string.
        var most: Int?
        /// The possible nodes, or `nil` if any node is possible.
        var nodes: Set<NodeName>?
        /// The maximum length of each element, if the elements are bounded lists.
        var inner: Int?

        /// The maximum total length of the nested lists.
        ///
        /// A count beyond what any run could iterate is treated as unbounded.
        var flattened: Int? {
            guard let most = self.most, let inner = self.inner, inner == 0 || most <= Int(Int32.max) / inner else {
                return nil
            }
            return most * inner
        }

        /// Returns an extent that covers both alternatives.
        func joined(with other: Extent) -> Extent {
            let nodes = self.nodes.flatMap { own in other.nodes.map { own.union($0) } }
            return Extent(
                most: Self.both(self.most, other.most) { max($0, $1) },
                nodes: nodes,
                inner: Self.both(self.inner, other.inner, max)
            )
        }

        static func both(_ left: Int?, _ right: Int?, _ body: (Int, Int) -> Int) -> Int? {
            left.flatMap { left in right.map { body(left, $0) } }
        }
    }

    /// The number of nodes in the inventory.
    let inventory: Int
    /// The extents of selections, and of the variables of earlier `set` steps and loops.
    var names: [String: Extent]
    /// The extents of earlier steps' results.
    var results: [String: Extent] = [:]

    func extent(_ node: CELNode) -> Extent {
        self.bound(node) ?? Extent(most: nil, nodes: self.nodes(node))
    }

    /// Returns the maximum number of distinct nodes in the list.
    func nodeCount(_ extent: Extent) -> Int {
        min(extent.most ?? self.inventory, extent.nodes?.count ?? self.inventory, self.inventory)
    }

    private func bound(_ node: CELNode) -> Extent? {
        switch node.kind {
        case .global(let name): self.names[name]
        case .select(let selection): self.parameter(selection) ?? self.results(selection) ?? self.summarized(selection)
        case .list(let elements):
            Extent(most: elements.count, nodes: self.union(elements.map(self.nodes)), inner: self.longest(of: elements))
        case .binary(.add, let left, let right): self.join(left, right) { $0 + $1 }
        case .conditional(_, let yes, let no): self.join(yes, no) { max($0, $1) }
        case .call(let call) where call.name == "flatten" && call.arguments.isEmpty:
            call.receiver.flatMap(self.bound).map { Extent(most: $0.flattened, nodes: nil) }
        case .call(let call):
            // These functions return a subset of their input.
            ["reverse", "sort", "distinct", "slice"].contains(call.name) ? call.receiver.flatMap(self.bound) : nil
        case .macro(let macro): self.bound(macro)
        case .literal, .local, .path, .optionalSelect, .has, .index, .optionalIndex, .optionalElement, .map, .not,
            .negate,
            .binary,
            .all, .any, .bind, .invalid:
            nil
        }
    }

    private func bound(_ macro: CELMacro) -> Extent? {
        switch macro.name {
        case .filter, .sortBy: self.bound(macro.target)
        case .map:
            self.bound(macro.target).map { extent in
                Extent(
                    most: extent.most,
                    nodes: self.keepsNode(macro) ? extent.nodes : nil,
                    inner: macro.body.flatMap { self.bound($0)?.most }
                )
            }
        case .all, .exists, .existsOne, .existsOneOfTwo, .transformList, .transformMap, .transformMapEntry, .optMap,
            .optFlatMap:
            nil
        }
    }

    private func longest(of lists: [CELNode]) -> Int? {
        lists.reduce(0) { Extent.both($0, self.bound($1)?.most, max) }
    }

    /// Whether a macro such as `map(r, r.target)` yields the same nodes as its input.
    private func keepsNode(_ macro: CELMacro) -> Bool {
        switch macro.body?.kind {
        case .local(macro.variable, _): return true
        case .select(let selection):
            guard case .local(macro.variable, _) = selection.operand.kind else {
                return false
            }
            return ["target", "name"].contains(selection.field)
        default: return false
        }
    }

    private func join(_ left: CELNode, _ right: CELNode, _ most: (Int, Int) -> Int) -> Extent? {
        guard let left = self.bound(left), let right = self.bound(right) else {
            return nil
        }
        return Extent(most: Extent.both(left.most, right.most, most), nodes: self.union([left.nodes, right.nodes]))
    }

    private func union(_ all: [Set<NodeName>?]) -> Set<NodeName>? {
        all.contains(nil) ? nil : all.compactMap { $0 }.reduce(into: []) { $0.formUnion($1) }
    }

    /// The nodes that one element may be.
    private func nodes(_ node: CELNode) -> Set<NodeName>? {
        switch node.kind {
        case .global(let name): self.names[name]?.nodes
        case .index(let list, _): self.bound(list)?.nodes
        case .select(let selection) where self.parameter(selection) != nil: self.parameter(selection)?.nodes
        case .select(let selection) where ["target", "name"].contains(selection.field): self.nodes(selection.operand)
        case .optionalElement(let element): self.nodes(element)
        case .call(let call) where ["first", "last", "best"].contains(call.name):
            (call.receiver ?? call.arguments.first).flatMap(self.bound)?.nodes
        case .call(let call) where ["value", "orValue", "or"].contains(call.name):
            self.union(([call.receiver].compactMap { $0 } + call.arguments).map(self.nodes))
        default: nil
        }
    }

    /// Returns the extent of a node parameter.
    private func parameter(_ selection: CELSelection) -> Extent? {
        guard case .global("parameters") = selection.operand.kind else {
            return nil
        }
        return self.names[Selection.name(ofParameter: selection.field)]
    }

    /// Returns the extent of a list in a ``ProbeSummary``, which has each probed node at most once.
    private func summarized(_ selection: CELSelection) -> Extent? {
        guard case .call(let call) = selection.operand.kind, ProbeSummary.named(call.name) != nil else {
            return nil
        }
        return call.arguments.first.flatMap(self.bound).map { Extent(most: self.nodeCount($0), nodes: $0.nodes) }
    }

    /// Returns the extent of `steps.NAME.results`.
    private func results(_ selection: CELSelection) -> Extent? {
        guard selection.field == "results", case .select(let step) = selection.operand.kind,
            case .global("steps") = step.operand.kind
        else {
            return nil
        }
        return self.results[step.field]
    }
}
