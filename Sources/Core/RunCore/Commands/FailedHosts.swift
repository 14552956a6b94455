// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The nodes on which a change has failed within `max_failures` or `stop_after_failures`.
///
/// Later changes usually rely on the one that failed, so ordinary steps pass over these nodes.
struct FailedHosts: Hashable, Sendable {
    /// For each node, the step whose results show its failure.
    fileprivate var steps: [NodeName: StepName] = [:]
    /// The nodes that a step has passed over.
    fileprivate(set) var passedOver: Set<NodeName> = []

    /// The changes that have failed in the running iterations of loops with `stop_after_failures`, and their nodes.
    fileprivate var inIterations: [StepKey: [NodeName]] = [:]

    var isEmpty: Bool {
        self.steps.isEmpty
    }

    func contains(_ node: NodeName) -> Bool {
        !self.steps.isEmpty && self.steps[node] != nil
    }

    fileprivate mutating func add(_ nodes: [NodeName], failedAt step: StepName) {
        for node in nodes {
            self.steps[node] = step
        }
    }

    func mix(into fingerprint: inout StateFingerprint) {
        guard !self.steps.isEmpty || !self.inIterations.isEmpty else {
            return
        }
        for text in self.inIterations.map({ "\($0.key) failed on \($0.value)" }).sorted() {
            fingerprint.mix(text)
        }
        for (node, step) in self.steps.sorted(by: { $0.key < $1.key }) {
            fingerprint.mix("\(node) failed at \(step)")
        }
    }
}

extension RunContext {
    /// Records the nodes on which a change has failed or timed out; `nil` stands for the node of its loop.
    mutating func record(failuresOf step: StepMachine, on targets: [NodeName?], areTolerated: Bool) {
        guard areTolerated || self.scopes.contains(where: \.toleratesFailure) else {
            return
        }
        let nodes = targets.compactMap { $0 ?? self.scopes.compactMap(\.element).last }
        if areTolerated {
            self.failedHosts.add(nodes, failedAt: step.planned.state.step)
        } else {
            self.failedHosts.inIterations[step.key] = nodes
        }
    }

    /// Ends an iteration of a loop with `stop_after_failures`; only the changes inside the step that has failed it count.
    mutating func endTolerantIteration(_ index: Int, of loop: StepMachine, failedAt failed: StepKey?) {
        for (key, nodes) in self.failedHosts.inIterations where key.isIn("\(loop.key)[\(index)]/") {
            self.failedHosts.inIterations[key] = nil
            if let failed, key.isWithin(failed) {
                self.failedHosts.add(nodes, failedAt: loop.planned.state.step)
            }
        }
    }

    /// Returns those of a step's nodes that it must pass over; `list` is the expression that has yielded them.
    func failedHosts(among nodes: [NodeName], from list: Expression?, at step: StepMachine) -> [NodeName] {
        guard !self.failedHosts.isEmpty, step.planned.containsChange else {
            return []
        }
        let failed = nodes.filter { node in
            self.failedHosts.contains(node) && !self.scopes.contains { $0.element == node && $0.isForFailedHost }
        }
        let around = failed.isEmpty ? [] : self.plan.states(around: step.state)
        guard !failed.isEmpty, !around.contains(where: self.plan.isHandler) else {
            return []
        }
        // A list that has other nodes too was not selected for their failure.
        guard failed.count == nodes.count else {
            return failed
        }
        let arguments = around.flatMap { id -> [Expression] in
            if case .call(let call) = self.plan[id].action { call.arguments.map(\.value) } else { [] }
        }
        let sources = self.plan.steps(judgedBy: arguments + [list].compactMap { $0 })
        return failed.filter { node in !sources.contains { self.failedHosts.steps[node] == $0 } }
    }

    /// Returns the targets of a change that remain, or the completion of a step that has none left or must not pass over any.
    ///
    /// A step without targets is about the node of its loop.
    mutating func remaining(
        of nodes: [NodeName],
        from targets: Targets?,
        changedBy step: StepMachine
    ) -> (nodes: [NodeName], completion: StepCompletion?) {
        guard !self.failedHosts.isEmpty else {
            return (nodes, nil)
        }
        let subjects = targets == nil ? Array(self.scopes.compactMap(\.element).suffix(1)) : nodes
        let failed = self.failedHosts(among: subjects, from: targets?.nodes, at: step)
        guard !failed.isEmpty else {
            return (nodes, nil)
        }
        if let refusal = self.passOver(failed, at: step) {
            return ([], refusal)
        }
        let rest = nodes.filter { !failed.contains($0) }
        let reason = "an earlier change has failed on \(failed.abbreviatedList)"
        return (rest, rest.isEmpty ? StepCompletion(.skipped, reason: reason) : nil)
    }

    /// Records that a step passes over these nodes, or returns its refusal if it would have left them stopped or fenced.
    mutating func passOver(_ nodes: [NodeName], at step: StepMachine) -> StepCompletion? {
        guard nodes.isEmpty || !self.plan.leavesStopped(step.planned.state) else {
            let reason = "an earlier change has failed on \(nodes.abbreviatedList), and a stop never passes over a node"
            return StepCompletion(.refused, reason: reason)
        }
        self.failedHosts.passedOver.formUnion(nodes)
        for node in nodes where self.logsChanges {
            self.ledger[workOn: node].untried.append(step.key)
        }
        return nil
    }
}

extension Plan {
    /// Returns a step and the steps around it, from the inside out.
    fileprivate func states(around id: StateID) -> [StateID] {
        [id]
            + (self.states.first { $0.state.action.regions.contains(id.region) }.map { self.states(around: $0.id) }
                ?? [])
    }

    /// Whether a step is an undo, a cleanup or a part of an ending, or only a failure leads to it.
    fileprivate func isHandler(_ id: StateID) -> Bool {
        switch self[id.region].role {
        case .undo, .cleanup, .onFailure, .finally: true
        case .main, .loop, .branch, .called: !self.path(from: [.state(0)], in: id.region).states.contains(id.index)
        }
    }

    /// Returns the steps whose failures these expressions select by, directly or through variables.
    fileprivate func steps(judgedBy expressions: [Expression]) -> Set<StepName> {
        let variables = self.states.flatMap { _, state -> [NamedExpression] in
            if case .set(let values) = state.action { values } else { [] }
        }
        var (steps, seen, pending) = (Set<StepName>(), Set<String>(), expressions)
        let outcomeFields: Set = ["succeeded", "outcome", "exit_status", "problem"]
        var readsOutcome = false
        while let expression = pending.popLast() {
            readsOutcome = readsOutcome || expression.cel.root.selects(anyOf: outcomeFields)
            for path in expression.cel.referencedPaths.map(\.path) {
                if path.count > 1, path[0] == "steps" {
                    steps.insert(StepName(path[1]))
                } else if let name = path.first, seen.insert(name).inserted {
                    pending += variables.filter { $0.name == name }.map(\.value)
                }
            }
        }
        return readsOutcome ? steps : []
    }
}
