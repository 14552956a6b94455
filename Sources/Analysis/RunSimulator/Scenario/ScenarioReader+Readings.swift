// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// What certificates, queries and attributes are in a scenario.
extension ScenarioReader {
    private static let dayLength: Int64 = 86_400_000

    /// The days are counted from the beginning of the scenario.
    func certificateFacts(_ fields: ScenarioFields) -> [String: Fact] {
        let days = fields.int("days_left") ?? 0
        return [
            "trusted": .bool(fields.flag("trusted")),
            "days_left": .int(days),
            "not_after": .moment(Instant(milliseconds: days * Self.dayLength)),
            "names": .strings(fields.texts("names")?.map(\.text) ?? []),
        ]
    }

    /// A query without a value gives no series.
    func queryFacts(_ fields: ScenarioFields) -> [String: Fact] {
        var samples = fields.elements("values").compactMap(self.sample)
        if let value = fields.number("value", self.mistakes) {
            samples.append(Fact.Sample(labels: [:], value: value))
        }
        var facts: [String: Fact] = ["values": .samples(samples)]
        facts["value"] = samples.count == 1 ? .double(samples[0].value) : nil
        return facts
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

    /// Without pods nobody can say whether they are ready.
    func podFacts(_ fields: ScenarioFields) -> [String: Fact] {
        let pods = fields.int("pods") ?? 0
        let ready = min(pods, fields.int("ready_pods") ?? pods)
        let phase = fields.text("phase") ?? fields.table.defaultValue(of: "phase")
        var facts: [String: Fact] = [
            "pods": .int(pods), "ready_pods": .int(ready),
            "not_ready": .strings(fields.texts("not_ready")?.map(\.text) ?? []),
            "reason": .string(fields.text("reason") ?? ""),
            "restarts": .int(fields.int("restarts") ?? 0),
        ]
        facts["ready"] = pods > 0 ? .bool(ready == pods) : nil
        facts["phase"] = pods > 0 ? .string(phase) : nil
        return facts
    }

    /// A number is known as a text, too; a text is no number.
    func attributeFacts(_ fields: ScenarioFields) -> [String: Fact] {
        let text = fields.text("text")
        let value = fields.number("value", self.mistakes)
        var facts: [String: Fact] = [:]
        facts["value"] = value.map { .double($0) }
        facts["text"] = (text ?? value.map { "\($0)" }).map { .string($0) }
        return facts
    }
}

extension ScenarioFields {
    fileprivate func number(_ key: String, _ mistakes: ScenarioErrors) -> Double? {
        guard let node = self.take(key) else {
            return nil
        }
        switch node.scalar?.resolved {
        case .int(let value): return Double(value)
        case .double(let value): return value
        default:
            mistakes.report(.scenarioShape("'\(key)'", needed: "a number", found: node))
            return nil
        }
    }
}
