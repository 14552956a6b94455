// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Converts a called runbook's outputs to facts, which a retry can store, and back to the values that its caller reads.
extension CallOutputs {
    /// Returns the value of each output from the scope in which they were computed; a node becomes its name.
    func facts(in scope: Scope, of step: String) -> [String: Fact] {
        let pairs = self.declared.map { output -> (String, Fact) in
            let value = scope.variables[output.name] ?? .null
            if let unknown = value.innerUncertainty {
                return (output.name, .unknown("the output '\(output.name)' of '\(step)' is unknown: \(unknown)"))
            }
            let shown = QuotedText(value.text).quotation(limit: Self.quoteLimit).printable
            let problem = "the output '\(output.name)' of '\(step)' is \(shown), not \(output.expectation)"
            return (output.name, output.fact(value) ?? .unknown(problem))
        }
        return Dictionary(pairs) { $1 }
    }

    /// The number of characters of a wrong value that a reason quotes.
    private static let quoteLimit = 60

    /// Returns the value of `steps.ID.outputs`.
    func record(of facts: [String: Fact], _ step: String, _ context: RunContext) -> CELValue {
        let fields = self.declared.map { output in
            // The runbook may have been edited since the earlier run.
            let missing = CELUnknown("the earlier run kept no output '\(output.name)' of this type for '\(step)'")
            return CELRecord.Field(
                output.name,
                facts[output.name].flatMap { output.value($0, context) } ?? .unknown(missing)
            )
        }
        return .record(CELRecord(DeclaredFields.outputs, fields: fields))
    }
}

extension CallOutputs.Output {
    /// Returns `nil` if the value has another type.
    fileprivate func fact(_ value: CELValue) -> Fact? {
        switch (self.kind, value) {
        case (.string, .string(let text)): return .string(text)
        case (.choice, .string(let text)): return self.values.contains(text) ? .string(text) : nil
        case (.int, .int(let number)): return .int(number)
        case (.int, .double(let number)): return Int64(exactly: number).map { .int($0) }
        case (.number, .int(let number)): return .double(Double(number))
        case (.number, .double(let number)): return number.isFinite ? .double(number) : nil
        case (.bool, .bool(let bool)): return .bool(bool)
        case (.node, .record): return NodeValue.name(in: value).map { .string($0.text) }
        case (.list, .list(let elements)):
            let texts = elements.compactMap { if case .string(let text) = $0 { text } else { nil } }
            return texts.count == elements.count ? .strings(texts) : nil
        case (.nodes, .list(let elements)):
            let names = elements.compactMap { if case .record = $0 { NodeValue.name(in: $0)?.text } else { nil } }
            return names.count == elements.count ? .strings(names) : nil
        default: return nil
        }
    }

    /// Returns `nil` if the fact has another type.
    fileprivate func value(_ fact: Fact, _ context: RunContext) -> CELValue? {
        switch (self.kind, fact) {
        case (_, .unknown): fact.value
        case (.node, .string(let name)): NodeValue.value(of: NodeName(name), in: context)
        case (.nodes, .strings(let names)): .list(names.map { NodeValue.value(of: NodeName($0), in: context) })
        default: self.fact(fact.value)?.value
        }
    }

    fileprivate var expectation: String {
        let kind = DeclaredType.Kind(rawValue: self.kind.rawValue)
        return kind.map { DeclaredType($0, values: self.values).expectation }
            ?? (self.kind == .node ? "a node" : "a list of nodes")
    }
}

extension RunContext {
    /// Returns a field of a step's record, with the current facts of the nodes that a call has returned.
    func refreshed(_ value: CELValue, asField name: String) -> CELValue {
        guard self.pinned.hasNodeOutputs, name == DeclaredFields.outputs, case .record(let outputs) = value,
            !(outputs.source is OutputsWithSecrets)
        else {
            return value
        }
        let fields = outputs.fields.map { CELRecord.Field($0.name, NodeValue.refreshed($0.value, in: self)) }
        return .record(CELRecord(outputs.typeName, fields: fields))
    }

    /// Returns the value that a name such as `steps.ID.outputs.NAME` in ``Expression/reads`` stands for.
    func output(at name: String) -> CELValue? {
        guard self.pinned.hasNodeOutputs else {
            return nil
        }
        let path = name.split(separator: ".").map { String($0) }
        guard path.count == 4, case .record(let outputs)? = self.record(of: path[1])?.value(of: path[2]) else {
            return nil
        }
        return outputs[path[3]]
    }
}
