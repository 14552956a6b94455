// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunbookLanguage
package import RunbookSource
import RunbookYAML

/// A monitor's probe and condition, checked like those of a runbook.
///
/// Expressions see the probe's `result`, and the `target` node with only its inventory data.
package struct CheckedMonitor: Sendable {
    package let probe: ProbeSpecification
    package let healthy: Expression?
    package var symptoms: [Symptom]?
    package let outputs: [StepOutput]?
    package let maxOutput: Int?

    /// Checks a monitor.
    ///
    /// The result is `nil` if it has any error.
    package static func check(_ syntax: MonitorSyntax) -> (monitor: CheckedMonitor?, diagnostics: [Diagnostic]) {
        guard let kind = syntax.probe else {
            return (nil, [])
        }
        var compiler = RunbookCompiler(
            syntax: RunbookSyntax(name: Spanned("monitor", at: syntax.method?.span ?? SourceSpan.wholeFile(""))),
            path: "",
            loader: .none
        )
        let types = TypeScope(steps: compiler.environment.steps).with(.target)
        let scope = RegionScope(types: types, indices: StepIndices(), count: 0, role: .main)
        let probe = compiler.specification(kind, scope)
        let outputs = syntax.outputs.isEmpty ? nil : compiler.outputs(syntax.outputs)
        compiler.refuseSecrets(inProbe: syntax.outputs)
        if let first = syntax.outputs.first, !kind.yieldsText {
            let help = "outputs are read from ssh, http and plugin"
            compiler.report(.keyWithoutEffect("outputs", verb: kind.descriptor.name, at: first.name.span, help: help))
        }
        if let limit = syntax.maxOutput, !kind.hasOutputLimit {
            let help = "it limits the output of ssh and http"
            compiler.report(.keyWithoutEffect("max_output", verb: kind.descriptor.name, at: limit.span, help: help))
        }
        let result = types.adding(["result": syntax.probe.result.adding(syntax.outputs).type])
        let healthy = syntax.healthy.flatMap { compiler.expression($0, expecting: .bool, in: result) }
        let symptoms = syntax.symptoms.compactMap { name, value -> Symptom? in
            guard let (expression, type) = compiler.typedExpression(value, in: result) else {
                return nil
            }
            switch type {
            case .bool, .string, .dyn, .error: break
            default:
                let help = "write a condition, or a text that is empty while the symptom is absent"
                compiler.report(.badValue(name.value, "of type \(type)", at: value.span, help: help))
            }
            return Symptom(name: name.value, value: expression)
        }
        if let healthy = syntax.healthy, !symptoms.isEmpty {
            let help = "a monitor reports either health or symptoms; write two monitors"
            compiler.report(.keyWithoutEffect("healthy", verb: "symptoms", at: healthy.span, help: help))
        }
        // A configuration has no comments that waive an error, and refusing it would stop the monitoring.
        let diagnostics = compiler.diagnostics.map(\.withWaivableAsWarning)
        guard let probe, syntax.healthy == nil || healthy != nil, !diagnostics.hasErrors else {
            return (nil, diagnostics)
        }
        let unasked =
            ([syntax.healthy].compactMap { $0 } + syntax.symptoms.map(\.value)).flatMap {
                ProbeFieldRules.check($0, of: kind, among: compiler.environment.steps)
            }
        let monitor = CheckedMonitor(
            probe: probe,
            healthy: healthy,
            symptoms: symptoms.isEmpty ? nil : symptoms,
            outputs: outputs,
            maxOutput: syntax.maxOutput?.value
        )
        return (monitor, diagnostics + unasked)
    }
}
