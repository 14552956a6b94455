// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `expect`.
extension TestFileReader {
    /// Reads an expectation.
    ///
    /// `nodes` are the case's nodes, or `nil` if another error makes them unknown.
    func expectation(_ node: YAMLNode, nodes: [NodeName]?) -> Expectation? {
        guard let fields = ScenarioFields(node, what: "'expect'", keys: .expectation, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        var expectation = Expectation()
        let ending: Expectation.Ending? = fields.word("outcome")
        expectation.ending = ending.map { Spanned($0, at: node["outcome"]?.span ?? node.span) }
        expectation.reason = fields.text("reason").map { Spanned($0, at: node["reason"]?.span ?? node.span) }
        expectation.path = self.list("path", fields, self.step)
        expectation.avoids = self.list("avoids", fields, self.step)?.elements ?? []
        expectation.commands = self.list("commands", fields) { self.command($0, nodes) }
        expectation.notices = self.list("notices", fields, self.notice)
        expectation.pages = self.list("pages", fields, self.page)
        expectation.endsWithin = self.length("ends_within", fields)
        expectation.endsAfter = self.length("ends_after", fields)
        expectation.harm = fields.bool("harm").map { Spanned($0, at: node["harm"]?.span ?? node.span) }
        if let after = expectation.endsAfter, let within = expectation.endsWithin, after.value > within.value {
            self.mistakes.report(.testImpossibleTime(after.value, within.value, at: after.span))
        }
        return expectation
    }

    private func length(_ key: String, _ fields: ScenarioFields) -> Spanned<Milliseconds>? {
        fields.take(key).flatMap { node in fields.duration(of: node, key).map { Spanned($0, at: node.span) } }
    }

    private func list(
        _ key: String,
        _ fields: ScenarioFields,
        _ read: (YAMLNode) -> ExpectedEvent?
    ) -> ExpectedEvents? {
        guard let node = fields.take(key) else {
            return nil
        }
        guard let elements = node.sequence else {
            self.mistakes.report(.scenarioShape("'\(key)'", needed: "a list", found: node))
            return nil
        }
        let wanted = elements.compactMap { element in
            let wanted = element.scalar?.text == "..." ? .gap : read(element)
            return wanted.map { Spanned($0, at: element.span) }
        }
        return ExpectedEvents(elements: wanted, span: node.span)
    }

    private func step(_ node: YAMLNode) -> ExpectedEvent? {
        guard let text = node.scalar?.text, !node.isNull else {
            self.mistakes.report(.scenarioShape("an element of the path", needed: "the name of a step", found: node))
            return nil
        }
        return .step(text)
    }

    /// `zk2: start zookeeper`, as a mapping or as text.
    private func command(_ node: YAMLNode, _ nodes: [NodeName]?) -> ExpectedEvent? {
        var target = ""
        var summary = ""
        var span = node.span
        if let pairs = node.mapping, pairs.count == 1, let text = pairs[0].value.scalar?.text {
            (target, summary, span) = (pairs[0].key.text, text, pairs[0].key.span)
        } else if let text = node.scalar?.text, let colon = text.firstIndex(of: ":") {
            target = String(text[..<colon])
            summary = String(text[text.index(after: colon)...].drop { $0 == " " })
        } else {
            self.mistakes.report(
                .scenarioShape("a command", needed: "a node and a command, as in zk2: start zookeeper", found: node)
            )
            return nil
        }
        guard target != "engine" else {
            return .command(nil, summary)
        }
        if let nodes, !nodes.contains(NodeName(target)) {
            self.mistakes.report(.scenarioUnknownNode(target, at: span, known: nodes.map(\.text) + ["engine"]))
        }
        return .command(NodeName(target), summary)
    }

    private func page(_ node: YAMLNode) -> ExpectedEvent? {
        if let text = node.scalar?.text, !node.isNull {
            return .page(to: text, via: nil, after: nil)
        }
        guard let fields = ScenarioFields(node, what: "a page", keys: .page, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        return .page(to: fields.text("to"), via: fields.text("via"), after: fields.duration("after"))
    }

    private func notice(_ node: YAMLNode) -> ExpectedEvent? {
        if let text = node.scalar?.text, !node.isNull {
            return .notice(channel: nil, severity: nil, says: text)
        }
        guard let fields = ScenarioFields(node, what: "a notice", keys: .notice, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        return .notice(channel: fields.text("to"), severity: fields.word("severity"), says: fields.text("says"))
    }
}
