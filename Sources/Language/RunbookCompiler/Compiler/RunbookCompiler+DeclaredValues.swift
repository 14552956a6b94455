// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// Compiles a step's `outputs` and a gate's `inputs`.
extension RunbookCompiler {
    mutating func outputs(of step: StepSyntax) -> [StepOutput]? {
        guard let first = step.outputs.first else {
            return step.writesFile ? [FileOperation.changed] : nil
        }
        if step.writesFile {
            let help = "a 'file' step has the one output 'changed'"
            self.report(.keyWithoutEffect("outputs", verb: step.verb.word, at: first.name.span, help: help))
        } else if !step.mayHaveOutputs {
            let help =
                "outputs are read from 'run', from 'request', and from 'probe' or 'wait' with ssh, http or plugin"
            self.report(.keyWithoutEffect("outputs", verb: step.verb.word, at: first.name.span, help: help))
        }
        if step.probe != nil {
            self.refuseSecrets(inProbe: step.outputs)
        }
        return self.outputs(step.outputs)
    }

    mutating func maxOutput(of step: StepSyntax) -> Int? {
        guard let limit = step.maxOutput else {
            return nil
        }
        if !step.hasOutputLimit {
            let help = "it limits the output of 'run', of 'request', and of 'probe' or 'wait' with ssh or http"
            self.report(.keyWithoutEffect("max_output", verb: step.verb.word, at: limit.span, help: help))
        }
        return limit.value
    }

    mutating func outputs(_ outputs: [DeclaredValueSyntax]) -> [StepOutput] {
        outputs.compactMap { output in
            self.type(of: output, "output").map {
                StepOutput(name: output.name.value, type: $0, source: (output.source ?? output.name).value)
            }
        }
    }

    mutating func input(_ syntax: DeclaredValueSyntax, _ scope: RegionScope) -> ApprovalInput? {
        guard let type = self.type(of: syntax, "input") else {
            return nil
        }
        let name = syntax.name.value
        if [.list, .secret].contains(type.kind), let kind = syntax.kind {
            let known = DeclaredType.Kind.allCases.filter { $0 != .list && $0 != .secret }.map(\.rawValue)
            self.report(.unknownWord(type.kind.rawValue, for: "type", at: kind.span, known: known))
        }
        if let expression = syntax.valuesFrom, !syntax.values.isEmpty {
            self.report(
                .keyWithoutEffect("values_from", verb: "values", at: expression.span, help: "remove one of them")
            )
        }
        if let value = syntax.values.first, syntax.values.count == 1, Self.isExpression(value.value, in: scope) {
            self.report(.expressionAsChoice(value.value, at: value.span))
        }
        let lacksValues = type.kind == .choice && type.values.isEmpty
        if let given = syntax.defaultValue, !lacksValues, type.fact(given.value) == nil {
            self.report(.badDefault(name, expected: type.expectation, at: given.span))
        }
        var input = ApprovalInput(name: name, type: type)
        input.valuesFrom = syntax.valuesFrom.flatMap { self.expression($0, expecting: .list(.string), in: scope.types) }
        input.defaultText = syntax.defaultValue?.value
        input.description = syntax.description
        return input
    }

    /// Whether a text selects a field of a name that is in scope.
    private static func isExpression(_ text: String, in scope: RegionScope) -> Bool {
        let root = String(text.prefix { $0 != "." })
        return root != text && (root == "steps" || scope.types.type(of: root) != nil)
    }

    private mutating func type(of syntax: DeclaredValueSyntax, _ what: String) -> DeclaredType? {
        guard let kind = syntax.kind else {
            return nil
        }
        if kind.value == .choice, syntax.values.isEmpty, !syntax.hasValuesFrom {
            self.report(.enumWithoutValues(what, syntax.name.value, at: kind.span))
        }
        if kind.value != .choice, let span = syntax.values.first?.span ?? syntax.valuesFrom?.span {
            self.report(.valuesWithoutEnum(what, syntax.name.value, at: span))
        }
        return DeclaredType(kind.value, values: syntax.values.map(\.value))
    }
}

extension StepSyntax {
    /// Whether the step yields a text; a verb or probe that has already been reported counts as one that does.
    fileprivate var mayHaveOutputs: Bool {
        switch self.verb {
        case .run, .request, .invalid: true
        case .probe, .wait: self.probe?.yieldsText ?? true
        case .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: false
        }
    }

    fileprivate var hasOutputLimit: Bool {
        switch self.verb {
        case .probe, .wait: self.probe?.hasOutputLimit ?? true
        default: self.mayHaveOutputs && !self.writesFile
        }
    }

    /// The step's outputs, or its inputs if it is a gate.
    var declaredValues: [DeclaredValueSyntax] {
        switch self.verb {
        case .approve(let gate), .confirm(let gate): gate.inputs
        default: self.outputs
        }
    }
}

extension ProbeKindSyntax {
    /// Whether the result has a text from which outputs can be read.
    var yieldsText: Bool {
        [.ssh, .http, .plugin].contains(self.descriptor)
    }

    /// Whether `max_output` applies to it.
    var hasOutputLimit: Bool {
        [.ssh, .http].contains(self.descriptor)
    }
}

extension [DeclaredValueSyntax] {
    /// Returns the type of the record of these values, or `nil` if there are none.
    func recordType(named name: String) -> CELType? {
        guard !self.isEmpty else {
            return nil
        }
        var seen: Set<String> = []
        let distinct = self.filter { seen.insert($0.name.value).inserted }
        return .record(ResultTypes.record(name, distinct.map { ($0.name.value, $0.kind?.value.celType ?? .error) }))
    }
}
