// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A site-specific value, which comes from the configuration or else from the runbook's default.
///
/// The value is stored in the plan, so approvals cover it and later configuration changes do not affect a run.
package struct PlanSetting: Hashable, Sendable, Codable {
    package var name: String
    package var kind: PlanParameter.Kind
    package var value: Fact
    package var description: String?
    /// Whether an expression takes its value as a time zone; `nil` means `false`.
    package var isZone: Bool?

    package init(name: String, kind: PlanParameter.Kind, value: Fact, description: String?) {
        self.name = name
        self.kind = kind
        self.value = value
        self.description = description
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case kind = "kind"
        case value = "value"
        case description = "description"
        case isZone = "isZone"
    }
}

extension Plan {
    /// A setting with an invalid configured value.
    package struct InvalidSetting: Hashable, Sendable {
        package let runbook: String
        package let setting: PlanSetting
        package let text: String
    }

    /// The settings of this runbook and of those that it calls; the same name may be there several times.
    package var allSettings: [(runbook: String, setting: PlanSetting)] {
        var all = (self.settings ?? []).map { (self.runbook, $0) }
        for (_, state) in self.states {
            if case .call(let action) = state.action {
                all += (action.settings ?? []).map { (action.runbook, $0) }
            }
        }
        return all
    }

    /// Applies the configured values by name, in this runbook and in those that it calls.
    ///
    /// A setting without a valid configured value keeps its current one.
    ///
    /// - Returns: The settings with invalid values, once for each runbook.
    package mutating func settle(_ given: [String: String]) -> [InvalidSetting] {
        guard !given.isEmpty else {
            return []
        }
        // An approver needs a name.
        let empty = self.approverSettings.filter { given[$0] == "" }
        let given = given.filter { !empty.contains($0.key) }
        var mismatches = self.allSettings.filter { empty.contains($0.setting.name) }.map {
            InvalidSetting(runbook: $0.runbook, setting: $0.setting, text: "")
        }
        mismatches += Self.settle(&self.settings, given, in: self.runbook)
        self.settleApprovers(given)
        for region in self.regions.indices {
            for state in self.regions[region].states.indices {
                guard case .call(var action) = self.regions[region].states[state].action, action.settings != nil else {
                    continue
                }
                for mismatch in Self.settle(&action.settings, given, in: action.runbook)
                where !mismatches.contains(mismatch) {
                    mismatches.append(mismatch)
                }
                self.regions[region].states[state].action = .call(action)
            }
        }
        return mismatches
    }

    /// Copies the compatible settings of another plan.
    package mutating func settle(as other: Plan) {
        var values: [String: String] = [:]
        for (_, setting) in other.allSettings {
            values[setting.name] = setting.value.text
        }
        _ = self.settle(values)
        _ = self.addZonesOfSettings { name in other.zones?.first { $0.name == name } }
    }

    private static func settle(
        _ settings: inout [PlanSetting]?,
        _ given: [String: String],
        in runbook: String
    ) -> [InvalidSetting] {
        var mismatches: [InvalidSetting] = []
        for index in (settings ?? []).indices {
            guard let setting = settings?[index], let text = given[setting.name] else {
                continue
            }
            if let value = ParameterText.fact(text, of: setting.kind) {
                settings?[index].value = value
            } else {
                mismatches.append(InvalidSetting(runbook: runbook, setting: setting, text: text))
            }
        }
        return mismatches
    }
}
