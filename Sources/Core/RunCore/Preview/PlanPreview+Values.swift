// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The targets, lists and other values of steps, as far as they are known before the run.
extension PlanPreview {
    func targets(of action: PlanAction) -> TargetPreview? {
        switch action {
        case .probe(let action): action.targets.map { self.nodes($0.nodes, $0.expected) }
        case .wait(let action): action.targets.map { self.nodes($0.nodes, $0.expected) }
        case .run(let action): action.targets.map { self.nodes($0.nodes, $0.expected) }
        case .forEach, .request, .approve, .confirm, .notify, .choose, .parallel, .call, .set, .pause, .finish: nil
        }
    }

    /// The elements of a loop.
    struct Elements {
        /// The maximum count, or `nil` if it is unbounded.
        var most: Int?
        /// Whether `most` is the exact count.
        var isExact: Bool
        /// `nil` if the elements are not known to be nodes.
        var targets: TargetPreview?
    }

    func elements(of action: PlanAction) -> Elements? {
        guard case .forEach(let loop) = action else {
            return nil
        }
        if let elements = self.list(loop.elements) {
            let names = elements.map { NodeValue.names(in: $0) }
            let areNodes = names.allSatisfy { $0.count == 1 }
            return Elements(most: elements.count, isExact: true, targets: areNodes ? .nodes(names.flatMap { $0 }) : nil)
        }
        let extent = self.bounds.extent(loop.elements.cel.root)
        let targets = extent.nodes.map { nodes in
            TargetPreview.computed(
                expression: loop.elements.text,
                atMost: self.bounds.nodeCount(extent),
                among: self.candidates(nodes)
            )
        }
        return Elements(most: extent.most, isExact: false, targets: targets)
    }

    /// Returns the value if it is the same in every run, and unknown otherwise.
    func certainValue(of expression: Expression) -> CELValue {
        let isCertain = expression.reads.isEmpty && self.renderer.isKnown(expression.cel)
        return isCertain ? self.context.evaluate(expression) : .unknown(CELUnknown("known only at run time"))
    }

    func knownValue(of expression: Expression) -> CELValue? {
        let value = self.certainValue(of: expression)
        return value.uncertainty == nil ? value : nil
    }

    private static let fixedNames: Set<String> = ["parameters", "settings", "cluster", "clusters"]

    func list(_ expression: Expression) -> [CELValue]? {
        if case .list(let elements) = self.certainValue(of: expression) { elements } else { nil }
    }

    /// Returns a list only if each element is known too, because an undecided node is not an absent one.
    private func wholeList(_ expression: Expression) -> [CELValue]? {
        self.list(expression).flatMap { CELValue.list($0).innerUncertainty == nil ? $0 : nil }
    }

    /// Returns the nodes that each node parameter of a call can receive, by the name of its selection.
    func extents(ofArgumentsOf call: CallAction) -> [String: ListBound.Extent] {
        var extents: [String: ListBound.Extent] = [:]
        for parameter in call.parameters where parameter.kind.holdsNodes {
            let given = call.arguments.first { $0.name == parameter.name }.map { self.bounds.extent($0.value.cel.root) }
            let nodes = parameter.candidates(in: self.context.inventory).filter { given?.nodes?.contains($0) ?? true }
            let most = if case .node = parameter.kind { 1 } else { min(given?.most ?? nodes.count, nodes.count) }
            extents[Selection.name(ofParameter: parameter.name)] = ListBound.Extent(most: most, nodes: Set(nodes))
        }
        return extents
    }

    /// Returns the reason that a `node` parameter cannot take the node that a call passes in every run, or `nil`.
    func wrongNode(in call: CallAction) -> String? {
        call.parameters.lazy.compactMap { parameter -> String? in
            guard case .node = parameter.kind else {
                return nil
            }
            let argument = call.arguments.first { $0.name == parameter.name }
            let value =
                argument.map { parameter.kind.fact(of: self.certainValue(of: $0.value)) } ?? parameter.defaultValue
            return value.flatMap { parameter.problem(with: $0, in: self.context.inventory) }
        }.first
    }

    private func nodes(_ expression: Expression, _ expected: ClosedRange<Int>?) -> TargetPreview {
        if let elements = self.wholeList(expression) {
            return .nodes(elements.flatMap { NodeValue.names(in: $0) })
        }
        let extent = self.bounds.extent(expression.cel.root)
        let most = self.bounds.nodeCount(extent)
        return .computed(
            expression: expression.text,
            atMost: min(most, expected?.upperBound ?? most),
            among: self.candidates(extent.nodes)
        )
    }

    private func candidates(_ nodes: Set<NodeName>?) -> [NodeName] {
        self.context.binding.inventory.nodes.map(\.name).filter { nodes?.contains($0) ?? true }
    }

    /// Records the bounds of the values that later steps can refer to.
    mutating func remember(_ state: PlanState, _ targets: TargetPreview?) {
        let extent = targets.map { ListBound.Extent(most: $0.most, nodes: Set($0.candidates)) }
        switch state.action {
        case .probe, .wait, .run, .request:
            // A probe that the engine sends itself has one result.
            self.bounds.results[state.step.text] = extent ?? ListBound.Extent(most: 1, nodes: nil)
        case .forEach, .approve, .confirm, .notify, .choose, .parallel, .call, .set, .pause, .finish: break
        }
        switch state.action {
        case .set(let values):
            for value in values {
                // A variable may be set in several places, so join the bounds.
                var fresh = self.bounds.extent(value.value.cel.root)
                if let list = self.wholeList(value.value), fresh.nodes != nil, list.allSatisfy(NodeValue.containsNodes)
                {
                    fresh = ListBound.Extent(most: list.count, nodes: Set(list.flatMap { NodeValue.names(in: $0) }))
                }
                if self.growing.contains(value.name) {
                    (fresh.most, fresh.inner) = (nil, nil)
                }
                self.bounds.names[value.name] = self.bounds.names[value.name].map { $0.joined(with: fresh) } ?? fresh
            }
        // The loop variable is one element, which may itself be a list.
        case .forEach(let loop):
            let most = self.bounds.extent(loop.elements.cel.root).inner
            self.bounds.names[loop.name] = ListBound.Extent(most: most, nodes: extent?.nodes)
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .parallel, .call, .pause, .finish:
            break
        }
    }

    /// Records the variables that have the same value wherever they are read.
    mutating func rememberValues(of state: PlanState) {
        guard self.known != nil, case .set(let values) = state.action, state.when == nil else {
            return
        }
        for named in values {
            let value = self.knownValue(of: named.value)
            self.known?.set(named.name, to: value, &self.context)
        }
    }

    var renderer: PreviewRendering {
        PreviewRendering(context: self.context, knownNames: self.selections.union(Self.fixedNames), known: self.known)
    }
}
