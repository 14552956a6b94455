// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Finds the parts of a plan that parameters and settings rule out.
///
/// A value that the user gave excuses what it rules out. A default does not, because the user may not know of the branch.
struct Exemptions {
    private let plan: Plan
    private let verification: Verification
    private let given: Set<String>
    /// The parameters and settings whose values the user did not choose.
    let defaults: [String]
    private let possible: Set<StaticPaths.Part>
    private let possibleWithGiven: Set<StaticPaths.Part>
    let pathsWithDefaults: StaticPaths

    init(_ plan: Plan, _ verification: Verification) {
        // The other values of a required parameter can be tried only if there are few.
        let chosen = plan.parameters.filter { parameter in
            let hasFewValues = if case .choice = parameter.kind { true } else { parameter.kind == .bool }
            return verification.binding.parameters[parameter.name] != parameter.defaultValue
                && !(hasFewValues && parameter.defaultValue == nil)
        }
        let given = verification.assumptions.givenValues.union(chosen.map { "parameters.\($0.name)" })
        let all = Set(
            plan.parameters.map { "parameters.\($0.name)" } + plan.allSettings.map { "settings.\($0.setting.name)" }
        )
        self.plan = plan
        self.verification = verification
        self.given = given
        self.defaults = all.subtracting(given).sorted()
        self.possible = StaticPaths(plan, verification, knowing: nil).parts
        self.possibleWithGiven = StaticPaths(plan, verification, knowing: given).parts
        self.pathsWithDefaults = StaticPaths(plan, verification, knowing: all)
    }

    /// Whether the user chose a value or a cluster, so that another choice may reach other steps.
    var hasChoices: Bool {
        !self.given.isEmpty || self.verification.assumptions.kafka.mode != nil
            || self.verification.assumptions.isConfigured
    }

    func isExcused(_ part: StaticPaths.Part) -> Bool {
        self.possible.contains(part) && !self.possibleWithGiven.contains(part)
    }

    func isRuledOutByDefaults(_ part: StaticPaths.Part) -> Bool {
        self.possibleWithGiven.contains(part) && !self.pathsWithDefaults.parts.contains(part)
    }

    /// Says which defaults rule the part out and how to override them; `nil` if they do not rule it out.
    func defaultsHelp(for part: StaticPaths.Part) -> String? {
        guard self.isRuledOutByDefaults(part) else {
            return nil
        }
        let deciding = self.defaults.filter { name in
            let others = self.given.union(self.defaults).subtracting([name])
            return StaticPaths(self.plan, self.verification, knowing: others).parts.contains(part)
        }
        let options = (deciding.isEmpty ? self.defaults : deciding).map { name in
            let option = name.hasPrefix("parameters.") ? "--param" : "--setting"
            return "'\(option) \(name.drop { $0 != "." }.dropFirst())=VALUE'"
        }
        return "a default value rules it out; verify each value that you use with \(options.joined(separator: " and "))"
    }
}
