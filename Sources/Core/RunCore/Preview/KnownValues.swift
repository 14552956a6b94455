// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The variables and results that a preview can fill in, besides parameters and settings.
struct KnownValues: Sendable {
    /// An open approval, with the values that the run had when it asked.
    struct OpenGate: Sendable {
        let region: RegionID
        let scopes: [Scope]
        let reach: ApprovalScope
    }

    /// The most iterations whose commands are rendered separately.
    private static let iterationLimit = 100

    /// The variables that several steps of the plan set.
    private let reassigned: Set<String>
    /// The other variables whose value the preview has computed.
    private var computed: Set<String> = []
    /// The variables of the loops around the current step, for each iteration; empty if none is known.
    var iterations: [NamedValues] = []
    private let gate: OpenGate?
    private var isBehindGate = false
    /// Whether the current step is an undo or a cleanup, which sees the variables that its step saw.
    private var isReversal = false

    init(in plan: Plan, at gate: OpenGate? = nil) {
        var sources: [String: Set<Expression>] = [:]
        for case .set(let values) in plan.states.map(\.state.action) {
            for named in values {
                sources[named.name, default: []].insert(named.value)
            }
        }
        self.reassigned = Set(sources.filter { $0.value.count > 1 }.keys)
        self.gate = gate
    }

    /// Prepares for the steps of a list.
    mutating func enter(_ region: RegionID, of plan: Plan, _ context: inout RunContext) {
        self.isReversal = plan[region].role == .undo || plan[region].role == .cleanup
        if let gate = self.gate, gate.region == region {
            // The gate belongs to one iteration, whose variables are among its scopes.
            (context.scopes, self.iterations, self.isBehindGate) = (gate.scopes, [], true)
        }
    }

    /// Prepares for the body of a loop, whose list is `nil` if it is not known.
    mutating func iterate(_ name: String, over elements: [CELValue]?) {
        let outer = self.iterations.isEmpty ? [[:]] : self.iterations
        guard let elements, !elements.isEmpty, outer.count * elements.count <= Self.iterationLimit else {
            return
        }
        self.iterations = outer.flatMap { variables in
            elements.map { element in
                var variables = variables
                variables.set(name, to: element)
                return variables
            }
        }
    }

    /// Records the value of a `set`, if the variable has that value wherever it is read; `nil` if it is not known.
    mutating func set(_ name: String, to value: CELValue?, _ context: inout RunContext) {
        let isRecorded = self.isBehindGate && self.gate?.reach.isSettled(variable: name) == true
        guard !self.reassigned.contains(name), !isRecorded, let value, value.innerUncertainty == nil else {
            return
        }
        self.computed.insert(name)
        context.scopes[context.scopes.count - 1].variables.set(name, to: value)
    }

    /// Whether a variable or a step's result has a value that no later step replaces.
    func has(_ path: [String], in context: RunContext) -> Bool {
        let reach = self.isBehindGate ? self.gate?.reach : nil
        guard let root = path.first, root != "steps" else {
            return path.count > 1 && reach?.isSettled(step: path[1]) == true && context.record(of: path[1]) != nil
        }
        let isSettled =
            self.computed.contains(root)
            || reach.map { $0.isSettled(variable: root) && (!self.isReversal || !self.reassigned.contains(root)) }
                ?? true
        return isSettled && context.variable(root) != nil
    }
}

extension RunMachine {
    /// Returns the preview for the approvers of a gate, with the results and variables that the run has so far.
    package func preview(at gate: Gate, coversAllRuns: Bool = false) -> PlanPreview {
        var open: KnownValues.OpenGate?
        let plan = self.binding.plan
        self.eachStep { step in
            if case .asking(let asking) = step.phase, step.key == gate.step, !asking.scopes.isEmpty {
                open = .init(region: step.state.region, scopes: asking.scopes, reach: step.planned.reach(in: plan))
            }
        }
        return PlanPreview(
            of: self.binding,
            unsettled: [],
            known: KnownValues(in: plan, at: open),
            coversAllRuns: coversAllRuns
        )
    }
}
