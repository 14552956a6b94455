// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// Checks the texts and the times in a well-typed expression.
extension RunbookCompiler {
    /// Warns about `<` and `>` between texts, by which `100%` is less than `90%`.
    mutating func checkTextOrder(_ cel: CELExpression, _ scope: TypeScope, _ span: (Range<Int>) -> SourceSpan) {
        guard cel.text.holds("<") || cel.text.holds(">"),
            let range = cel.textOrderings(in: scope.environment(for: cel)).first
        else {
            return
        }
        self.report(
            .advice(
                Diagnostic.Code(482),
                "texts are ordered letter by letter, so '100' is less than '90'",
                at: span(range),
                help: "compare numbers, as in int(text.trim()) > 90, or times, with timestamp(text)"
            )
        )
    }

    /// Adds the rules of the zones that an expression names to the plan, so that a run does not depend on a machine's files.
    mutating func addZones(of cel: CELExpression, _ span: (Range<Int>) -> SourceSpan) {
        guard cel.text.holds(".get") || cel.text.holds(".formatDate") else {
            return
        }
        for (name, range) in cel.namedZones where self.zones[name] == nil {
            self.zones[name] = self.loader.zone(named: name)
            if !self.loader.knowsZone(name) {
                self.report(.unknownZone(name, at: span(range)))
            }
        }
    }
}
