// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
package import RunPlan
import RunVocabulary
package import RunbookSource
package import SelfhealConfiguration
import WatchSettings

/// A plan with a configuration's settings, defaults and fixed parameters applied.
package struct ResolvedPlan: Sendable {
    package let plan: Plan
    /// The configuration's problems that affect this runbook.
    ///
    /// If there is an error, the plan must not be used.
    package let diagnostics: [Diagnostic]

    package init(_ plan: Plan, by configuration: SelfhealConfiguration) {
        var settled = plan
        let given = configuration.settings
        var values = Dictionary(given.map { ($0.name.value, $0.value.value) }) { _, last in last }
        for (_, setting) in plan.allSettings {
            values[setting.name] = values[setting.name].map { configuration.secrets.text($0, as: setting.kind) }
        }
        var diagnostics: [Diagnostic] = []
        for mismatch in settled.settle(values) {
            if let setting = given.last(where: { $0.name.value == mismatch.setting.name }) {
                diagnostics.append(.badSettingValue(setting, mismatch.setting.kind, runbook: mismatch.runbook))
            }
        }
        for unknown in settled.addZonesOfSettings(loading: SystemZones.zone) {
            if let setting = given.last(where: { $0.name.value == unknown.name }) {
                diagnostics.append(.unknownConfiguredZone(setting.value.value, at: setting.value.span))
            }
        }
        // Other runbooks have other settings, so an unknown name is a typo only if it resembles one that has no value
        // yet.
        let declared = plan.allSettings.map(\.setting.name)
        let open = declared.filter { values[$0] == nil }
        for setting in given where !declared.contains(setting.name.value) {
            if DidYouMean.typo(for: setting.name.value, among: open) != nil {
                diagnostics.append(.unreadSetting(setting.name, runbook: plan.runbook, known: open))
            }
        }
        for given in [configuration.defaults, configuration.fixedParameters] where !given.isEmpty {
            settled.changeParameters { runbook, parameters in
                let found = Self.give(
                    given,
                    configuration.secrets,
                    to: &parameters,
                    of: runbook,
                    isCalled: runbook != plan.runbook
                )
                diagnostics += found.filter { !diagnostics.contains($0) }
            }
        }
        Self.fixSecretsOfOtherClusters(configuration, in: &settled)
        Self.applyDefaultChannels(configuration.watch.channels, to: &settled)
        configuration.names.apply(to: &settled)
        self.plan = settled
        self.diagnostics = diagnostics.inSourceOrder()
    }

    /// Refuses a plain value for a parameter with a secret's name, which is accepted only because some cluster supplies it.
    private static func fixSecretsOfOtherClusters(_ configuration: SelfhealConfiguration, in plan: inout Plan) {
        guard configuration.differsByCluster else {
            return
        }
        let supplied = configuration.perCluster.flatMap { $0.defaults + $0.fixedParameters }
            .filter { $0.runbook.value == plan.runbook }.map(\.name.value)
        for (index, parameter) in plan.parameters.enumerated()
        where parameter.isPlainSecret && supplied.contains(parameter.name) {
            plan.parameters[index].isFixed = true
        }
    }

    /// Sends the requests of gates and questions without `channels` to `watch.channels`.
    private static func applyDefaultChannels(_ channels: [String], to plan: inout Plan) {
        for (id, state) in plan.states {
            if var gate = state.action.gate, gate.channels.isEmpty {
                gate.channels = channels
                plan.regions[id.region.index].states[id.index].action =
                    if case .approve = state.action { .approve(gate) } else { .confirm(gate) }
            }
            for (index, ask) in (state.asks ?? []).enumerated() where ask.channels.isEmpty {
                plan.regions[id.region.index].states[id.index].asks?[index].channels = channels
            }
        }
    }

    private static func give(
        _ defaults: [GivenDefault],
        _ secrets: ConfiguredSecrets,
        to parameters: inout [PlanParameter],
        of runbook: String,
        isCalled: Bool
    ) -> [Diagnostic] {
        let own = defaults.filter { $0.runbook.value == runbook }
        guard !own.isEmpty else {
            let near = defaults.first { DidYouMean.typo(for: $0.runbook.value, among: [runbook]) != nil }
            return near.map { [.defaultsOfAnother($0, than: runbook)] } ?? []
        }
        return own.compactMap { given in
            guard let index = parameters.firstIndex(where: { $0.name == given.name.value }) else {
                return .defaultOfNothing(given, known: parameters.map(\.name))
            }
            let text = secrets.text(given.value.value, as: parameters[index].kind)
            guard let value = ParameterText.fact(text, of: parameters[index].kind) else {
                return .badDefault(given, parameters[index].kind)
            }
            parameters[index].defaultValue = value
            // A value from the caller of the run would be stored as plain text.
            let isSecret = !isCalled && SecretNames.isSecret(given.name.value) && ReferenceText.occurs(in: text)
            parameters[index].isFixed = given.isFixed || isSecret ? true : nil
            return nil
        }
    }
}

extension ConfiguredSecrets {
    /// The text to read as a value of this kind; a number, a duration or an enum is not a secret, whatever its name.
    fileprivate func text(_ text: String, as kind: PlanParameter.Kind) -> String {
        var used: [Secret<String>] = []
        return kind == .string || kind == .list ? text : (try? self.reveal(text, used: &used)) ?? text
    }
}
