// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource

extension RunbookCompiler {
    /// Reports the majority of a list from which the failed members were removed, which one survivor reaches.
    mutating func checkQuorums(_ cel: CELExpression, _ span: (Range<Int>) -> SourceSpan) {
        guard cel.text.holds("quorum("), let list = cel.root.quorumOfSurvivors else {
            return
        }
        self.report(
            .waivableError(
                Diagnostic.Code(497),
                "this list is filtered by health, so one surviving member is a majority of it",
                at: span(list.range),
                help: "pass all members, as in has_quorum(ensemble), which counts those that serve"
            )
        )
    }
}

extension CELNode {
    /// The first argument of `quorum` or `has_quorum` that is filtered by health.
    fileprivate var quorumOfSurvivors: CELNode? {
        if case .call(let call) = self.kind, call.name == "quorum" || call.name == "has_quorum",
            let list = call.arguments.first, list.isFilteredByHealth
        {
            return list
        }
        return self.children.lazy.compactMap(\.quorumOfSurvivors).first
    }

    private var isFilteredByHealth: Bool {
        guard case .macro(let macro) = self.kind else {
            return false
        }
        let conditions = [macro.predicate, macro.name == .filter ? macro.body : nil]
        return conditions.contains { $0?.readsHealth == true } || macro.target.isFilteredByHealth
    }

    private var readsHealth: Bool {
        self.selects(anyOf: ["serving", "health", "answered", "problem"])
    }
}
