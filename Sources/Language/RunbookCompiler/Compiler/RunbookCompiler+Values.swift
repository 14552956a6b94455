// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Checks the texts and the times in a well-typed expression.
extension RunbookCompiler {
    /// Reports `<` and `>` between texts, by which `100%` is less than `90%`.
    mutating func checkTextOrder(_ cel: CELExpression, _ scope: TypeScope, _ span: (Range<Int>) -> SourceSpan) {
        guard cel.text.holds("<") || cel.text.holds(">"),
            let range = cel.textOrderings(in: scope.environment(for: cel)).first(where: {
                !cel.root.ordersNames(at: $0)
            })
        else {
            return
        }
        self.report(
            .waivableError(
                Diagnostic.Code(482),
                "texts are ordered letter by letter, so '100' is less than '90'",
                at: span(range),
                help: "compare numbers, as in int(text.trim()) > 90, or times, with timestamp(text)"
            )
        )
    }

    mutating func collectZones(of cel: CELExpression, _ span: (Range<Int>) -> SourceSpan) {
        guard cel.text.holds(".get") || cel.text.holds(".formatDate") else {
            return
        }
        self.zoneArguments += cel.zones.map { ($0.zone, span($0.range)) }
    }

    /// Adds the rules of the zones to the plan, so that a run does not depend on a machine's files.
    mutating func addZones(to plan: inout Plan) {
        for (zone, span) in self.zoneArguments {
            let (names, areAll) = plan.names(of: zone)
            if case .field("settings", let name) = zone,
                let index = plan.settings?.firstIndex(where: { $0.name == name })
            {
                plan.settings?[index].isZone = true
            }
            for name in names where CELExpression.needsRules(zone: name) && self.zones[name] == nil {
                self.zones[name] = self.loader.zone(named: name)
                if !self.loader.knowsZone(name) {
                    self.report(.unknownZone(name, at: span))
                }
            }
            if !areAll {
                self.report(
                    .advice(
                        Diagnostic.Code(484),
                        "a zone that is computed during the run can only be an offset, or a name that the runbook has",
                        at: span,
                        help:
                            "write the name here or in a setting, or list the names as the values of an enum parameter"
                    )
                )
            }
        }
        let hasZones = !self.zones.isEmpty || plan.allSettings.contains { $0.setting.isZone == true }
        plan.zones = !hasZones ? nil : self.zones.values.sorted { $0.name < $1.name }
    }
}

extension Plan {
    /// Returns the values that a zone argument is known to have, and whether it can have no others.
    fileprivate func names(of zone: CELExpression.Zone) -> (names: [String], areAll: Bool) {
        switch zone {
        case .named(let name): return ([name], true)
        case .field("settings", let name):
            return ((self.settings ?? []).filter { $0.name == name }.map(\.value.text), true)
        case .field("parameters", let name):
            let parameter = self.parameters.first { $0.name == name }
            if case .choice(let values)? = parameter?.kind {
                return (values, true)
            }
            let given = [parameter?.defaultValue?.text].compactMap { $0 }.filter { !$0.isEmpty }
            return (given, parameter?.isFixed ?? false)
        case .field, .computed: return ([], false)
        }
    }
}

extension CELNode {
    /// Whether the comparison at a range has a name on both sides, which are meant to be ordered as texts.
    fileprivate func ordersNames(at range: Range<Int>) -> Bool {
        self.contains { node in
            guard node.range == range, case .binary(_, let left, let right) = node.kind else {
                return false
            }
            return [left, right].allSatisfy {
                if case .select(let side) = $0.kind { side.field == "name" } else { false }
            }
        }
    }
}
