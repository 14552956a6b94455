// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the values that come from the configuration: settings and other clusters.
extension RunbookCompiler {
    /// Returns `nil` if there are no settings, so that such plans keep their digests.
    mutating func settings() -> [PlanSetting]? {
        let settings = self.syntax.settings.compactMap { syntax -> PlanSetting? in
            // A secret setting has already been reported.
            guard syntax.kind?.value != .secret, let parameter = self.parameter(syntax, "setting"),
                let value = parameter.defaultValue
            else {
                return nil
            }
            return PlanSetting(
                name: parameter.name,
                kind: parameter.kind,
                value: value,
                description: parameter.description
            )
        }
        return settings.isEmpty ? nil : settings
    }

    /// Records the parameters, settings, steps and clusters that an expression names.
    mutating func noteNames(_ expression: CELExpression, in span: SourceSpan) {
        self.parameterUse.note(expression)
        self.settingUse.note(expression)
        self.stepUse.note(expression)
        self.readsAskedField = self.readsAskedField || ProbeFieldRules.mayConcern(expression)
        for reference in expression.referencedPaths where reference.root == "clusters" && reference.path.count > 1 {
            self.note(cluster: reference.path[1], at: Place(span))
        }
    }

    mutating func note(cluster name: String, at place: Place?) {
        if !self.clusterNames.contains(where: { $0.name == name }) {
            self.clusterNames.append(PlanClusterName(name: name, place: place))
        }
    }

    /// Warns about settings that no expression reads, because users expect them to have an effect.
    mutating func warnOfUnusedSettings(_ plan: Plan) {
        var implied = self.usesKafkaTools ? KafkaTools.settings.map(\.name) : []
        implied += plan.assessesFailover ? ProbeDescriptor.failoverSettings : []
        for setting in self.syntax.settings
        where !self.settingUse.isRead(setting.name.value) && !implied.contains(setting.name.value) {
            self.report(.unread("setting", setting.name, Diagnostic.Code(130)))
        }
    }
}
