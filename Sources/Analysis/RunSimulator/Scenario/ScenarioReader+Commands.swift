// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the entries of `commands`.
extension ScenarioReader {
    enum CommandVerb: String, CaseIterable {
        case start
        case stop
        case restart
        case status
        case any
    }

    private static let commandEntry = "an entry of 'commands'"

    func commandOverride(_ node: YAMLNode, _ nodes: [NodeName]) -> Scenario.CommandOverride? {
        guard let fields = ScenarioFields(node, what: Self.commandEntry, keys: .commandResult, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let verb: CommandVerb = fields.word("do") ?? .any
        let step = fields.take("step").flatMap { value in
            fields.text(of: value, "step").map { Spanned($0, at: value.span) }
        }
        let targets = self.targets(ofCommand: node, fields, nodes)
        let chance = fields.chance()
        let conditions = self.conditions(fields)
        let attempt = fields.int("attempt")
        let stdout = fields.text("stdout")
        guard let (kind, times) = self.ending(ofCommand: node, fields) else {
            return nil
        }
        var commandOverride = Scenario.CommandOverride(
            verb: verb.rawValue,
            step: step,
            nodes: targets,
            kind: kind,
            times: times
        )
        commandOverride.span = node.span
        commandOverride.chance = chance
        commandOverride.conditions = conditions
        commandOverride.attempt = attempt.map { Int($0) }
        commandOverride.stdout = stdout ?? ""
        commandOverride.hasStatus = node.pair("exit_status") != nil || node.pair("status") != nil
        return commandOverride
    }

    private func targets(ofCommand node: YAMLNode, _ fields: ScenarioFields, _ nodes: [NodeName]) -> [NodeName] {
        let help = "name the node (on: kafka3), or the step (step: restart)"
        guard let value = node.pair("step") == nil ? fields.require("on", because: help) : fields.take("on") else {
            return []
        }
        if value.sequence?.isEmpty == true {
            self.mistakes.report(.scenarioMissing("on", in: Self.commandEntry, at: value.span, help: help))
        }
        return self.known(fields.texts(of: value, "on"), nodes)
    }

    /// How the command ends, and how many times; the count is `nil` for always.
    private func ending(
        ofCommand node: YAMLNode,
        _ fields: ScenarioFields
    ) -> (kind: Scenario.CommandOverride.Kind, times: Int?)? {
        let lowest = node.pair("fails") == nil ? 0 : 1
        let statuses = [
            fields.take("exit_status").flatMap { fields.int(of: $0, "exit_status", least: lowest) },
            fields.int("status"),
        ]
        let status = statuses.compactMap { $0 }.first.map { Int($0) }
        let says = [fields.text("stderr"), fields.text("says")].compactMap { $0 }.first ?? ""
        let kinds: [(String, Scenario.CommandOverride.Kind)] = [
            ("fails", .fails(status: status ?? 1, says: says)), ("hangs", .hangs), ("doubtful", .doubtful),
        ]
        let found = kinds.compactMap { key, kind in fields.take(key).map { (key, kind, $0) } }
        let outputs = ["stdout", "stderr", "exit_status"].compactMap { node.pair($0) }
        if found.isEmpty, !outputs.isEmpty {
            let status = status ?? 0
            return (status == 0 ? .succeeds(says: says) : .fails(status: status, says: says), nil)
        }
        guard found.count == 1, let (key, kind, value) = found.first else {
            let help = "write fails: 2, hangs: 1 or doubtful: always, or give 'stdout', 'stderr' or 'exit_status'"
            self.mistakes.report(.scenarioMissing("fails", in: Self.commandEntry, at: node.span, help: help))
            return nil
        }
        if key != "fails", let output = outputs.first {
            let what = "a command with '\(key)' reports no '\(output.key.text)'"
            self.mistakes.report(.scenarioContradiction(what, at: output.key.span, help: "remove one of the two keys"))
        }
        guard value.scalar?.text != "always" else {
            return (kind, nil)
        }
        return fields.int(of: value, key).map { (kind, Int($0)) }
    }
}
