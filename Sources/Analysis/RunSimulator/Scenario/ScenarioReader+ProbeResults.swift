// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

extension Scenario {
    /// An entry of `probe_results`: the whole result that a step gets, whatever the state of the simulated cluster.
    struct ProbeResult: Hashable, Sendable {
        var step: Spanned<String>
        /// Empty for all targets.
        var nodes: [NodeName]
        /// The first of the step's probes of a target to which it applies.
        var attempt: Int
        /// Whether the facts are those of the nodes' monitors, and not of the step's own probe.
        var isObservation: Bool
        var facts: [String: Fact]
    }
}

extension KeyTable {
    static let probeResult = KeyTable(
        "probe_result",
        [
            Key("step", .nonEmptyString, required: true, "The step that gets the result."),
            Key("on", .nameList, "The targets. Defaults to all."),
            Key(
                "attempt",
                .int(1...1_000_000),
                default: 1,
                "The entry applies from the step's nth probe of a target, until one with a higher 'attempt' does."
            ),
            Key("result", .map(.anything), "The fields of the result of the step's probe. The others are unknown."),
            Key("monitors", .map(.anything), "The fields of the nodes that the step's expressions read."),
        ],
        rules: [.exactlyOne(of: ["result", "monitors"])]
    )
}

/// Reads the entries of `probe_results`.
extension ScenarioReader {
    /// The fields that an entry may give as a probe's result.
    package static let probeResultFields = Set(ProbeDescriptor.all.flatMap { $0.fields.map(\.name) }).sorted()

    func probeResult(_ node: YAMLNode, _ nodes: [NodeName]) -> Scenario.ProbeResult? {
        let what = "an entry of 'probe_results'"
        guard let fields = ScenarioFields(node, what: what, keys: .probeResult, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let step = fields.require("step").flatMap { value in
            fields.text(of: value, "step").map { Spanned($0, at: value.span) }
        }
        let targets = self.known(fields.texts("on") ?? [], nodes)
        let attempt = Int(fields.int("attempt") ?? 1)
        let isObservation = fields.take("monitors") != nil
        if isObservation, let pair = fields.pair("result") {
            let help = "write two entries"
            self.mistakes.report(
                .scenarioContradiction("\(what) has 'result' and 'monitors'", at: pair.key.span, help: help)
            )
        } else if !isObservation {
            _ = fields.require("result", because: "write result: { answered: false }, or give 'monitors'")
        }
        let known = isObservation ? ResultTypes.observedFieldNames : Self.probeResultFields
        var facts: [String: Fact] = [:]
        for pair in fields.named(isObservation ? "monitors" : "result") {
            let name = pair.key.text
            facts[name] = pair.value.fact
            if !known.contains(name) {
                self.mistakes.report(.scenarioUnknownKey(name, in: "the result", at: pair.key.span, known: known))
            } else if facts[name] == nil {
                let needed = "a number, a boolean, text, a list of texts or a duration such as { ms: 5 }"
                self.mistakes.report(.scenarioShape("'\(name)'", needed: needed, found: pair.value))
            }
        }
        return step.map {
            Scenario.ProbeResult(step: $0, nodes: targets, attempt: attempt, isObservation: isObservation, facts: facts)
        }
    }
}

extension YAMLNode {
    /// The fact, written as the journal stores it, or as a plain floating-point number.
    fileprivate var fact: Fact? {
        if case .double(let number) = self.scalar?.resolved {
            return .double(number)
        }
        return try? JSONDecoding.decode(Fact.self, from: self.plainJSON)
    }

    private var plainJSON: JSON {
        switch self.kind {
        case .sequence(let elements): return .array(elements.map(\.plainJSON))
        case .mapping(let pairs): return .object(pairs.map { JSONMember($0.key.text, $0.value.plainJSON) })
        case .scalar(let scalar):
            switch scalar.resolved {
            case .null: return .null
            case .bool(let flag): return .bool(flag)
            case .int(let number): return .int(number)
            case .double(let number): return .double(number)
            case .string(let text): return .string(text)
            }
        }
    }
}
