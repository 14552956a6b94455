// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

extension Scenario {
    /// The text that a scenario gives to an output or an input.
    struct GivenValue: Hashable, Sendable {
        let name: String
        let text: String
        let span: SourceSpan
    }

    /// The outputs of one step.
    struct GivenOutputs: Hashable, Sendable {
        let step: Spanned<String>
        let values: [GivenValue]
    }
}

extension [Scenario.GivenValue] {
    var texts: [String: String] {
        Dictionary(self.map { ($0.name, $0.text) }) { $1 }
    }
}

extension ScenarioReader {
    func outputs(_ fields: ScenarioFields) -> [Scenario.GivenOutputs] {
        fields.named("outputs").compactMap { step in
            guard let pairs = step.value.mapping else {
                self.mistakes.report(
                    .scenarioShape("'\(step.key.text)'", needed: "a mapping of names to values", found: step.value)
                )
                return nil
            }
            return Scenario.GivenOutputs(
                step: Spanned(step.key.text, at: step.key.span),
                values: self.values(pairs, fields)
            )
        }
    }

    /// Reads named values, and writes a list as JSON.
    func values(_ pairs: [YAMLPair], _ fields: ScenarioFields) -> [Scenario.GivenValue] {
        pairs.compactMap { pair in
            let name = pair.key.text
            let text =
                pair.value.sequence == nil
                ? fields.text(of: pair.value, name)
                : JSON.array(fields.texts(of: pair.value, name).map { .string($0.text) }).text
            return text.map { Scenario.GivenValue(name: name, text: $0, span: pair.key.span) }
        }
    }
}
