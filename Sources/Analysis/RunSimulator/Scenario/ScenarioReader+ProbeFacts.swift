// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// The results that a scenario's answers give to generic probes.
extension ScenarioReader {
    /// Reads the fields that the answer sets, and takes the others from the descriptor's samples.
    func result(of descriptor: ProbeDescriptor, _ fields: ScenarioFields) -> [String: Fact] {
        var given: [String: Fact] = [:]
        for field in descriptor.fields where field.isScriptable {
            given[field.name] = self.fact(field, fields)
        }
        return descriptor.samples.result(with: given)
    }

    func fact(_ field: ProbeField, _ fields: ScenarioFields) -> Fact? {
        let name = field.name
        switch field.type {
        case .bool: return fields.bool(name).map { .bool($0) }
        case .int: return fields.int(name).map { .int($0) }
        case .double: return fields.number(name, self.mistakes).map { .double($0) }
        case .duration: return fields.duration(name).map { .span($0) }
        case .list(.string): return fields.texts(name).map { .strings($0.map(\.text)) }
        case .list: return .samples(fields.elements(name).compactMap(self.sample))
        default:
            guard let node = fields.take(name), let text = fields.text(of: node, name) else {
                return nil
            }
            if !field.words.isEmpty, !field.words.contains(text) {
                self.mistakes.report(.scenarioUnknownWord(text, for: name, at: node.span, known: field.words))
            }
            return .string(text)
        }
    }

    private func sample(_ node: YAMLNode) -> Fact.Sample? {
        guard let fields = ScenarioFields(node, what: "an entry of 'values'", keys: .sample, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        var labels: [String: String] = [:]
        for pair in fields.named("labels") {
            labels[pair.key.text] = fields.text(of: pair.value, pair.key.text)
        }
        guard fields.require("value") != nil, let value = fields.number("value", self.mistakes) else {
            return nil
        }
        return Fact.Sample(labels: labels, value: value)
    }
}

extension ScenarioFields {
    fileprivate func number(_ key: String, _ mistakes: ScenarioErrors) -> Double? {
        guard let node = self.take(key) else {
            return nil
        }
        switch node.scalar?.unquoted {
        case .int(let value): return Double(value)
        case .double(let value): return value
        default:
            mistakes.report(.scenarioShape("'\(key)'", needed: "a number", found: node))
            return nil
        }
    }
}
