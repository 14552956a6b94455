// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the values that a runbook returns.
extension RunbookCompiler {
    /// Finds the outputs of the called runbooks before any step is compiled, because a step can read those of a later one.
    func loadOutputsOfCalls() {
        var known: [String: [RunbookOutputSyntax]?] = [:]
        for (step, runbook) in self.environment.steps.calls {
            let path = RunbookLoader.path(of: runbook, from: self.path)
            if known[path] == nil {
                known.updateValue(self.loader.load(path)?.syntax?.outputs, forKey: path)
            }
            self.environment.steps.callOutputs[step] = known[path] ?? nil
        }
    }

    /// Checks the outputs, and for a called runbook adds the region that computes them.
    mutating func ownOutputs(isCalled: Bool) -> CallOutputs? {
        let scope = self.scopeAfterSteps ?? self.environment.selectionsOnly
        self.names?.end = scope
        var declared: [CallOutputs.Output] = []
        var values: [NamedExpression] = []
        for output in self.syntax.outputs {
            let value = output.value.flatMap { self.expression($0, expecting: output.kind?.value.celType, in: scope) }
            guard let kind = output.kind, let value else {
                continue
            }
            self.checkValues(of: output, kind)
            declared.append(.init(name: output.name.value, kind: kind.value, values: output.values.map(\.value)))
            values.append(NamedExpression(name: output.name.value, value: value))
        }
        guard isCalled, let first = self.syntax.outputs.first else {
            return nil
        }
        var name = "outputs"
        while self.environment.steps.contains(name) {
            name += "_"
        }
        let state = PlanState(
            step: StepName(name),
            place: Place(first.name.span),
            action: .set(values: values),
            routes: Routes(succeeded: .end, otherwise: .fail)
        )
        let id = RegionID(self.regions.count)
        self.regions.append(PlanRegion(id: id, role: .called, states: [state]))
        return CallOutputs(declared: declared, region: id)
    }

    private mutating func checkValues(of output: RunbookOutputSyntax, _ kind: Spanned<CallOutputs.Kind>) {
        let known = output.values.map(\.value)
        if kind.value == .choice, known.isEmpty {
            self.report(.enumWithoutValues("output", output.name.value, at: kind.span))
        } else if kind.value != .choice, let first = output.values.first {
            self.report(.valuesWithoutEnum("output", output.name.value, at: first.span))
        } else if !known.isEmpty, let value = output.value, case .literal(.string(let word))? = value.cel?.root.kind,
            !known.contains(word)
        {
            self.report(.unknownWord(word, for: output.name.value, at: value.span, known: known))
        }
    }
}

extension StepTypes {
    /// Returns the type of `steps.ID` for a call, with the outputs of its runbook.
    func type(ofCall name: String, _ type: CELRecordType) -> CELRecordType {
        // A runbook that cannot be loaded is reported at the call.
        guard let outputs = self.callOutputs[name] else {
            return type.adding("outputs", .error)
        }
        var seen: Set<String> = []
        let fields = outputs.filter { seen.insert($0.name.value).inserted }
            .map { ($0.name.value, $0.kind?.value.celType ?? .error) }
        return fields.isEmpty ? type : type.adding("outputs", .record(ResultTypes.record("outputs", fields)))
    }

    /// Returns the name in ``Expression/reads`` of a reference to nodes that a call has returned, or `nil` for another one.
    func nodeOutput(at path: [String]) -> String? {
        guard path.count > 3, path[0] == "steps", path[2] == "outputs",
            let kind = self.callOutputs[path[1]]?.first(where: { $0.name.value == path[3] })?.kind?.value,
            kind == .node || kind == .nodes
        else {
            return nil
        }
        return path.prefix(4).joined(separator: ".")
    }
}
