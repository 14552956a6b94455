// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Evaluates single nodes of an expression, including those inside macros, to explain its result.
///
/// All evaluations share one cost limit, after which every value is `nil`.
package struct CELInspector {
    private var evaluator: CELEvaluator

    package init(_ expression: CELExpression, _ activation: CELActivation, hostFunctions: CELHostFunctions) {
        self.evaluator = CELEvaluator(
            of: expression.root,
            activation: activation,
            hostFunctions: hostFunctions,
            slots: Array(repeating: .null, count: expression.slotCount),
            costLimit: CELLimits.defaultCost
        )
    }

    /// Returns the value of a node, or `nil` after an error.
    package mutating func value(of node: CELNode) -> CELValue? {
        try? self.evaluator.evaluate(node)
    }

    /// Assigns the variable of a `cel.bind`, so that its body can be evaluated.
    package mutating func enter(_ binding: CELBinding) {
        self.evaluator.slots[binding.slot] = self.value(of: binding.value) ?? .null
    }

    /// Calls `body` for each certain element of a macro's list, with the macro's variables assigned.
    package mutating func eachElement(of macro: CELMacro, _ body: (inout CELInspector, CELValue) -> Void) {
        guard let list = self.value(of: macro.target),
            let walk = CELEvaluator.Walk(over: list, byKey: macro.second != nil)
        else {
            return
        }
        for index in walk.values.indices where walk.isDefinite(index) {
            self.evaluator.enter(index, of: walk, macro)
            body(&self, walk.values[index])
        }
    }
}
