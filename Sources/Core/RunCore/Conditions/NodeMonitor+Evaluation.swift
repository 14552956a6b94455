// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
import RunVocabulary

/// Builds a monitor's probe and interprets its result.
extension NodeMonitor {
    /// The cost limit for an expression that is evaluated on every probe result.
    private static let costLimit = 100_000

    /// Returns the probe for this node, or `nil` if one of its templates cannot be evaluated from the inventory.
    package func question(about node: Node) -> ProbeRequest.Question? {
        self.probe.question { template, role in
            func text(of template: Template, isSealed: Bool) -> String? {
                try? template.render(as: role, isConfigured: { _ in true }) {
                    self.evaluate($0, ["target": NodeValue.unobserved(node, isSealed: isSealed)])
                }
            }
            // Unlike a runbook's, a monitor's own text is part of the configuration.
            func sealedText() -> String? {
                CELTemplate.parse(ReferenceText.sealed(template.text)).0.flatMap {
                    text(of: Template($0, place: template.place), isSealed: true)
                }
            }
            return text(of: template, isSealed: false).map { ReferenceText.outgoing($0, sealed: sealedText()) }
        } spreading: { word in
            func value(of template: CELTemplate?, isSealed: Bool) -> CELValue? {
                template?.spreadList.map {
                    self.evaluate($0, ["target": NodeValue.unobserved(node, isSealed: isSealed)])
                }
            }
            let sealed = value(of: CELTemplate.parse(ReferenceText.sealed(word.text)).0, isSealed: true)
            return value(of: word.cel, isSealed: false)?.outgoingArguments(sealed: sealed)
        }
    }

    private func evaluate(_ expression: CELExpression, _ variables: [String: CELValue]) -> CELValue {
        do {
            return try expression.evaluate(
                CELActivation(variables),
                hostFunctions: HostFunctions.table,
                costLimit: Self.costLimit + (self.maxOutput ?? 0)
            )
        } catch {
            return .unknown(CELUnknown(error.message))
        }
    }

    // MARK: Interpreting a result

    /// Returns the facts with the derived `serving` and `health`, and with `problem` if the node is not up.
    ///
    /// A connection refused by the node itself means that it is down. A refusal by a third party, such as a Prometheus
    /// server, says nothing about the node.
    package func judged(
        _ facts: [String: Fact],
        about node: Node,
        asking question: ProbeRequest.Question
    ) -> [String: Fact] {
        var facts = facts
        let own = facts["serving"]
        facts["serving"] = nil
        facts["health"] = nil
        if let symptoms = self.symptoms {
            facts["serving"] = own
            return self.adding(symptoms, to: facts, about: node)
        }
        if facts.isStalled, !question.asks(node) {
            facts.setFailure(.silent)
        }
        if facts["answered"] == .bool(false), !question.asks(node) {
            facts["answered"] = nil
            facts.setFailure(.refused)
        } else if facts["answered"] == .bool(false) || own == .bool(false) {
            facts["serving"] = .bool(false)
        } else if self.healthy != nil {
            self.weigh(&facts, about: node)
        } else {
            let serving = own ?? self.probe.descriptor.health?.evaluate(&facts)
            facts["serving"] = serving
        }
        switch facts["serving"] {
        case .bool(true): facts["health"] = .string("up")
        case .bool(false): facts["health"] = .string("down")
        default: break
        }
        return facts
    }

    /// The number of characters that are kept of a symptom's text.
    private static let symptomLimit = 1_000
    /// The number of subjects that are kept of a symptom, and the characters of each.
    private static let subjectLimit = 100
    private static let subjectLength = 200

    private func adding(_ symptoms: [Symptom], to facts: [String: Fact], about node: Node) -> [String: Fact] {
        let variables = self.variables(facts, about: node)
        let stream = if case .string(let text)? = facts["stderr"] { text } else { "" }
        let errors = stream.plainOutput.prefix(200).split(whereSeparator: \.isNewline).map { "; \($0)" }.joined()
        var facts = facts
        for symptom in symptoms {
            facts[symptom.factName] =
                switch self.evaluate(symptom.value.cel, variables) {
                case .bool(let isPresent): .bool(isPresent)
                case .string(let text) where text.count <= Self.symptomLimit: .string(text)
                case let value:
                    .unknown(
                        "the symptom '\(symptom.name)' of \(node.name) is unknown: "
                            + (value.uncertainty.map { "\($0)" } ?? "it is not a boolean or a short text") + errors
                    )
                }
        }
        for symptom in symptoms where facts[symptom.factName] == .bool(true) {
            guard let subjects = symptom.subjects, case .list(let values) = self.evaluate(subjects, variables) else {
                continue
            }
            let names = values.prefix(Self.subjectLimit).compactMap { value in
                if case .string(let name) = value { String(name.prefix(Self.subjectLength)) } else { nil }
            }
            facts[symptom.subjectsFactName] = names.isEmpty ? nil : .strings(names)
        }
        let found = symptoms.compactMap { symptom in
            facts[symptom.factName].flatMap { NodeSymptom(name: symptom.name, fact: $0).text }
        }
        facts[Symptom.marker] = .strings(found)
        return facts
    }

    private func variables(_ facts: [String: Fact], about node: Node) -> [String: CELValue] {
        let target = NodeValue.unobserved(node)
        let result = NodeValue.result(self.probe.descriptor.resultType, of: node.name, target, .facts(facts))
        return ["result": result.adding(self.outputs, of: self.title), "target": target]
    }

    private func weigh(_ facts: inout [String: Fact], about node: Node) {
        guard let healthy = self.healthy else {
            return
        }
        let variables = self.variables(facts, about: node)
        switch self.evaluate(healthy.cel, variables) {
        case .bool(true): facts["serving"] = .bool(true)
        case .bool(false):
            facts["serving"] = .bool(false)
            let values = ConditionValues.text(of: healthy.cel, variables, isRequired: true, about: node.name.text)
            facts["problem"] = .string(values ?? "its 'healthy' condition is false")
        case let value where facts["problem"].isNone:
            let why = value.uncertainty.map { "\($0)" } ?? "it is not a boolean"
            facts["problem"] = .string("'\(healthy.text)' could not be determined: \(why)")
        default: break
        }
    }

    // MARK: Several monitors

    private var problemPrefix: String { "\(self.title): " }

    /// Whether the `problem` from ``merged(_:)`` names this monitor.
    package func isNamed(inMerged problem: String) -> Bool {
        problem.contains(self.problemPrefix)
    }

    /// Merges the facts of several monitors for one node.
    ///
    /// The node is down if any monitor reports it down. It is up if one reports it up and no required monitor is
    /// unknown. `problem` names the monitors that did not report it up. Other facts come from the first monitor that
    /// has them.
    package static func merged(_ words: [(monitor: NodeMonitor, facts: [String: Fact])]) -> [String: Fact] {
        guard words.count != 1 else {
            return words[0].facts
        }
        var merged: [String: Fact] = [:]
        for word in words {
            merged.merge(word.facts) { first, _ in first }
        }
        let verdicts = words.map { $0.facts["serving"] }
        let isSilent = words.contains { $0.facts["serving"].isUndecided && !$0.monitor.isOptional }
        if verdicts.contains(.bool(false)) {
            merged["serving"] = .bool(false)
            merged["health"] = .string("down")
        } else if !isSilent, verdicts.contains(.bool(true)) {
            merged["serving"] = .bool(true)
            merged["health"] = .string("up")
        } else {
            merged["serving"] = nil
            merged["health"] = nil
        }
        let answers = words.compactMap { $0.facts["answered"] }
        merged["answered"] = answers.contains(.bool(true)) ? .bool(true) : answers.first
        let problems = words.filter { $0.facts["serving"] != .bool(true) }.map { word in
            let problem = if case .string(let text) = word.facts["problem"], !text.isEmpty { text } else { "no answer" }
            return word.monitor.problemPrefix + problem
        }
        merged["problem"] = .string(problems.joined(separator: "; "))
        return merged
    }
}

extension ProbeRequest.Question {
    /// Whether the probe contacts the node itself and not a third party.
    package func asks(_ node: Node) -> Bool {
        switch self {
        case .tcp, .zookeeper, .kafka, .ssh: true
        case .http(let url, _, _): url.map { WebURL($0)?.hasHost(node.host) == true } ?? true
        case .generic(let call):
            switch (call.address, call.descriptor.addressArgument?.type) {
            case (let url?, .url): WebURL(url)?.hasHost(node.host) == true
            case (let address?, _): HostAndPort(address)?.host == node.host
            case (nil, _): call.needsTargets
            }
        }
    }
}

extension Fact? {
    fileprivate var isNone: Bool {
        self == nil || self == .string("")
    }

    /// Neither true nor false.
    fileprivate var isUndecided: Bool {
        self != .bool(true) && self != .bool(false)
    }
}
