// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
package import RunPlan
import RunReports
import RunVocabulary
import RunbookLanguage
package import RunbookSource
package import RunbookYAML

/// The rules that turn facts into likely causes: the built-in ones, and those that a site's files add.
package struct DiagnosisRules: Sendable {
    package struct Rule: Sendable {
        package let id: String
        package let title: String
        package let score: Int
        /// The file that defines it.
        package let source: String
        fileprivate let when: CELExpression
        fileprivate let evidence: CELTemplate
        fileprivate let recommendation: CELTemplate

        package var condition: String { self.when.text }
    }

    /// The rules, highest score first.
    package private(set) var rules: [Rule] = []

    package static let builtIn: DiagnosisRules = {
        var rules = DiagnosisRules()
        let problems = rules.add(YAMLDocument.parse(SourceFile(path: "built-in", text: BuiltinRules.text)))
        precondition(problems.isEmpty, "the tests load the built-in rules: \(problems.map(\.message))")
        return rules
    }()

    // MARK: Applying

    package func findings(about node: Node, from facts: [String: Fact]) -> NodeFindings {
        let activation = DiagnosisFacts.activation(facts, labels: node.labels)
        var findings = NodeFindings(node: node.name.text, causes: [], unchecked: [], facts: facts)
        for rule in self.rules {
            let value = Self.value(of: rule.when, activation)
            if value == .bool(true) {
                findings.causes.append(
                    LikelyCause(
                        rule: rule.id,
                        title: rule.title,
                        score: rule.score,
                        evidence: Self.text(of: rule.evidence, activation),
                        recommendation: Self.text(of: rule.recommendation, activation)
                    )
                )
            } else if value != .bool(false) {
                let reason = (value.uncertainty?.description ?? "the condition is not a boolean")
                    .shortened(to: LikelyCause.textLimit)
                if let index = findings.unchecked.firstIndex(where: { $0.reason == reason }) {
                    findings.unchecked[index].rules.append(rule.id)
                } else {
                    findings.unchecked.append(UncheckedRules(reason: reason, rules: [rule.id]))
                }
            }
        }
        return findings
    }

    private static func value(of expression: CELExpression, _ activation: CELActivation) -> CELValue {
        do {
            return try expression.evaluate(activation)
        } catch {
            return .unknown(CELUnknown("error: \(error.message)"))
        }
    }

    /// Fills in a text; an unknown value does not hide the rest of it.
    private static func text(of template: CELTemplate, _ activation: CELActivation) -> String {
        template.parts.map { part in
            switch part {
            case .literal(let text): text
            case .expression(let interpolation): self.value(of: interpolation.expression, activation).text
            }
        }.joined().shortened(to: LikelyCause.textLimit)
    }

    // MARK: Reading

    private static let fileKeys = KeyTable(
        "diagnosis_rules",
        [
            Key("rules", .map(.table(ruleKeys)), "The rules, by id. A rule replaces an earlier one with its id."),
            Key("disable", .texts, "The ids of earlier rules to turn off."),
        ]
    )

    private static let ruleKeys = KeyTable(
        "rule",
        [
            Key("title", .text, required: true, "The cause, in a few words."),
            Key("score", .int(1...100), required: true, "The rank of the cause. The highest comes first."),
            Key("when", .text, required: true, "The condition on the facts."),
            Key("evidence", .text, required: true, "The facts that support the cause."),
            Key("recommendation", .text, required: true, "The operator's next step."),
        ]
    )

    /// Applies a rules file, unless it has errors, and returns its diagnostics.
    package mutating func add(_ document: YAMLDocument) -> [Diagnostic] {
        let sink = DiagnosticSink()
        guard let root = document.root,
            let file = MappingReader(
                root,
                what: "the rules file",
                keys: Self.fileKeys,
                sink: sink,
                help: "begin the file with 'rules:'"
            )
        else {
            return document.diagnostics + sink.diagnostics
        }
        var byID = Dictionary(uniqueKeysWithValues: self.rules.map { ($0.id, $0) })
        let known = byID.keys.sorted()
        for id in file.texts("disable") ?? [] {
            if !known.contains(id.value) {
                file.refuse(id, for: "disable", known: known)
            }
            byID[id.value] = nil
        }
        for (id, node) in file.named("rules", "a mapping of rule ids to rules") ?? [] {
            byID[id.value] = Self.rule(id.value, node, from: document.file.path, sink)
        }
        file.finish()
        let diagnostics = (document.diagnostics + sink.diagnostics).inSourceOrder()
        if !diagnostics.hasErrors {
            self.rules = byID.values.sorted { ($1.score, $0.id) < ($0.score, $1.id) }
        }
        return diagnostics
    }

    private static func rule(_ id: String, _ node: YAMLNode, from source: String, _ sink: DiagnosticSink) -> Rule? {
        guard var reader = MappingReader(node, kind: "rule", name: id, keys: self.ruleKeys, sink: sink) else {
            return nil
        }
        let title = reader.requiredText("title")
        let score = reader.require("score", because: "write a number from 1 to 100") == nil ? nil : reader.int("score")
        let when = self.compile("when", &reader) { text in
            let (expression, problems) = CELExpression.parse(text)
            return (expression, expression?.check(in: DiagnosisFacts.environment, expecting: .bool).1 ?? problems)
        }
        let texts = ["evidence", "recommendation"].compactMap { key in
            self.compile(key, &reader) { text -> (CELTemplate?, [CELProblem]) in
                let (template, problems) = CELTemplate.parse(text)
                return (template, template?.check(in: DiagnosisFacts.environment) ?? problems)
            }
        }
        reader.finish()
        guard let title, let score, let when, texts.count == 2 else {
            return nil
        }
        return Rule(
            id: id,
            title: title.value.shortened(to: LikelyCause.textLimit),
            score: score.value,
            source: source,
            when: when,
            evidence: texts[0],
            recommendation: texts[1]
        )
    }

    /// Compiles a required text, and reports each problem at its place within the text.
    private static func compile<Value>(
        _ key: String,
        _ reader: inout MappingReader,
        _ parse: (String) -> (Value?, [CELProblem])
    ) -> Value? {
        guard reader.requiredText(key) != nil, let scalar = reader.take(key)?.scalar else {
            return nil
        }
        let (value, problems) = parse(scalar.text)
        for problem in problems {
            reader.sink.report(.badExpression(problem, at: scalar.span(ofUTF8Range: problem.range)))
        }
        return value
    }
}
