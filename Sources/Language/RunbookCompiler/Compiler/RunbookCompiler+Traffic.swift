// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Compiles `drains` and `returns`.
extension RunbookCompiler {
    mutating func addTraffic(of step: StepSyntax, to state: inout PlanState, _ scope: RegionScope) {
        let (traffic, hasTarget): (TrafficSyntax?, Bool) =
            switch step.verb {
            case .run(let run): (run.traffic, run.local?.value != true)
            case .request(let request): (request.traffic, false)
            default: (nil, false)
            }
        guard let traffic else {
            return
        }
        let inner = scope.withTarget(if: hasTarget)
        state.drains = traffic.drains.flatMap { self.nodes($0, of: "drains", state.action, inner) }
        state.returns = traffic.returns.flatMap { self.nodes($0, of: "returns", state.action, inner) }
    }

    private mutating func nodes(
        _ syntax: TargetsSyntax,
        of key: String,
        _ action: PlanAction,
        _ scope: RegionScope
    ) -> Expression? {
        let nodes = self.targets(syntax, scope)?.nodes
        if action.effect == .reads {
            self.report(.badValue(key, "used with 'effect: reads'", at: syntax.span, help: "write effect: changes"))
        } else if nodes?.reads.isEmpty == false {
            let help = "choose the nodes in an earlier 'set' step, so that the same ones are drained and returned"
            self.report(.badValue(key, "an expression over the health of nodes", at: syntax.span, help: help))
        }
        return nodes
    }
}
