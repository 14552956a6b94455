// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookCompiler
import RunbookSource

/// Resolves a simulated run's parameters from the given values, then the scenario's, then the runbook's defaults.
enum SimulationParameters {
    static func resolve(
        _ plan: Plan,
        _ scenario: Scenario,
        given: [String: String]
    ) -> (parameters: [String: Fact]?, diagnostics: [Diagnostic]) {
        var diagnostics: [Diagnostic] = []
        let names = plan.parameters.map(\.name)
        let asked = scenario.parameters.map { ($0.name, $0.span) }
        for (name, span) in asked + given.keys.sorted().map({ ($0, scenario.span) }) where !names.contains(name) {
            let help = DidYouMean.help(for: name, among: names) ?? "available: \(names.joined(separator: ", "))"
            let problem = "runbook '\(plan.runbook)' has no parameter '\(name)'"
            diagnostics.append(.simulationParameter(problem, at: span, help: names.isEmpty ? nil : help))
        }
        var parameters: [String: Fact] = [:]
        for parameter in plan.parameters where parameter.kind != .secret {
            let listed = scenario.parameters.last { $0.name == parameter.name }
            guard let text = given[parameter.name] ?? listed?.text else {
                parameters[parameter.name] = parameter.defaultValue
                let isBrought = scenario.start == .onTrigger && plan.everyTriggerSupplies(parameter.name)
                if parameter.defaultValue == nil, !isBrought {
                    let problem = "parameter '\(parameter.name)' of '\(plan.runbook)' is missing and has no default"
                    let help = "add it under 'parameters:'"
                    diagnostics.append(.simulationParameter(problem, at: scenario.span, help: help))
                }
                continue
            }
            parameters[parameter.name] = ParameterText.fact(text, of: parameter.kind)
            let span = (given[parameter.name] == nil ? listed?.span : nil) ?? scenario.span
            if parameters[parameter.name] == nil {
                let problem = "'\(text)' is not a valid value for parameter '\(parameter.name)'"
                diagnostics.append(.simulationParameter(problem, at: span, help: "expected \(parameter.kind.example)"))
            } else if let problem = parameters[parameter.name].flatMap(parameter.textProblem) {
                diagnostics.append(.simulationParameter(problem, at: span, help: "give a value that 'run' accepts"))
            }
        }
        return (diagnostics.hasErrors ? nil : parameters, diagnostics)
    }

    /// Applies a scenario's settings, and returns an error for each one that is unknown or has an invalid value.
    static func applySettings(of scenario: Scenario, to plan: inout Plan) -> [Diagnostic] {
        var diagnostics: [Diagnostic] = []
        for setting in scenario.settings {
            let names = Set(plan.allSettings.map(\.setting.name)).sorted()
            if !names.contains(setting.name) {
                let all = "available: \(names.isEmpty ? "none" : names.joined(separator: ", "))"
                let help = DidYouMean.help(for: setting.name, among: names) ?? all
                let problem = "runbook '\(plan.runbook)' has no setting '\(setting.name)'"
                diagnostics.append(.simulationParameter(problem, at: setting.span, help: help))
            } else if let invalid = plan.settle([setting.name: setting.text]).first {
                let problem = "'\(setting.text)' is not a valid value for setting '\(setting.name)'"
                let help = "expected \(invalid.setting.kind.example)"
                diagnostics.append(.simulationParameter(problem, at: setting.span, help: help))
            }
        }
        return diagnostics
    }
}
