// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads a scenario's answers: the probe, the nodes, the start time and the facts.
extension ScenarioReader {

    /// Returns the answers in time order, with ties in file order.
    func answers(_ elements: [YAMLNode], _ nodes: [NodeName]) -> [Scenario.Answer] {
        // The sort must be stable, which the language does not promise.
        let answers = elements.compactMap { self.answer($0, nodes) }.enumerated()
        return answers.sorted { ($0.element.from, $0.offset) < ($1.element.from, $1.offset) }.map(\.element)
    }

    private func answer(_ node: YAMLNode, _ nodes: [NodeName]) -> Scenario.Answer? {
        guard var fields = ScenarioFields(node, what: "an entry of 'answers'", keys: .anyAnswer, self.mistakes) else {
            return nil
        }
        let kinds = fields.table.ownKeys.map(\.name)
        let found = kinds.compactMap { kind in fields.take(kind).map { (kind, $0) } }
        guard found.count == 1, let (kind, value) = found.first else {
            guard found.isEmpty, kinds.contains(where: fields.isMisspelt) else {
                self.mistakes.report(.scenarioAnswer(found.map(\.0), at: node.span))
                return nil
            }
            // The valid keys depend on the probe kind, so report only a misspelled kind.
            fields.finish(onlyMisspellingsOf: kinds)
            return nil
        }
        fields.table = KeyTable.answers.first { $0.contains(kind) } ?? fields.table
        defer { fields.finish() }
        let targets = fields.texts("on").map { self.known($0, nodes) }
        let from = fields.duration("from") ?? .zero
        let conditions = self.conditions(fields)
        let isSilent = fields.flag("silent")
        var facts: [String: Fact] = [:]
        var question = Scenario.Answer.Question.kafka
        switch (kind, ProbeDescriptor.generic(named: kind)) {
        case (_, let descriptor?):
            question = .generic(descriptor, subject: fields.text(of: value, kind) ?? "")
            facts = self.result(of: descriptor, fields)
        case ("ssh", _):
            question = .ssh(fields.texts(of: value, kind).map(\.text))
            if value.sequence?.isEmpty == true {
                self.mistakes.report(.scenarioShape("'ssh'", needed: "the first words of a command", found: value))
            }
            facts["exit_status"] = fields.int("exit_status").map { .int($0) }
            facts["stdout"] = .string(fields.text("stdout") ?? "")
            facts["stderr"] = .string(fields.text("stderr") ?? "")
        case ("http", _):
            question = .http(fields.text(of: value, kind) ?? "")
            facts["status"] = fields.int("status").map { .int($0) }
            facts["body"] = .string(fields.text("body") ?? "")
            let headers = fields.named("headers").compactMap { pair in
                fields.text(of: pair.value, pair.key.text).map { (name: pair.key.text, value: $0) }
            }
            facts["headers"] = headers.isEmpty ? nil : ResponseHeaders.lines(headers).map { .strings($0) }
        default: facts = self.kafkaFacts(value)
        }
        // An empty list does not mean all nodes. Unreadable entries have already been reported.
        if targets?.isEmpty == true, !self.mistakes.diagnostics.hasErrors {
            self.mistakes.report(
                .scenarioMissing("on", in: "the answer", at: node.span, help: "name a node, or remove the key")
            )
        }
        var answer = Scenario.Answer(
            question,
            of: targets ?? [],
            from: from,
            facts: isSilent ? [:] : facts,
            isSilent: isSilent,
            span: node.span
        )
        answer.conditions = conditions
        return answer
    }

    private func kafkaFacts(_ node: YAMLNode) -> [String: Fact] {
        guard let fields = ScenarioFields(node, what: "'kafka'", keys: .kafkaCounts, self.mistakes) else {
            return [:]
        }
        defer { fields.finish() }
        var facts: [String: Fact] = [:]
        for field in ProbeDescriptor.kafka.fields where fields.table.names.contains(field.name) {
            facts[field.name] = self.fact(field, fields)
        }
        return facts
    }
}
