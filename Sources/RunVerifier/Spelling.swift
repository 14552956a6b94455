// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Expressions with the values in place of what names them: a threshold is one whether it is written down or a parameter says it.
///
/// The texts are searched for numbers and words, and never evaluated. A name that several runbooks use stands for all its values.
struct Spelling {
    private var values: [String: [String]] = [:]

    init(_ binding: RunBinding) {
        self.add(binding.parameters, binding.plan.settings)
        for (_, state) in binding.plan.states {
            switch state.action {
            case .call(let action):
                for argument in action.arguments {
                    self.add("parameters.\(argument.name)", argument.value)
                }
                let defaults = action.parameters.compactMap { one in one.defaultValue.map { (one.name, $0) } }
                self.add(Dictionary(defaults) { $1 }, action.settings)
            case .set(let values):
                for value in values {
                    self.add(value.name, value.value)
                }
            case .probe, .wait, .run, .request, .approve, .notify, .choose, .parallel, .forEach, .pause, .finish: break
            }
        }
    }

    private mutating func add(_ parameters: [String: Fact], _ settings: [PlanSetting]?) {
        let named =
            parameters.map { ("parameters.\($0.key)", $0.value) }
            + (settings ?? []).map { ("settings.\($0.name)", $0.value) }
        for (name, fact) in named {
            switch fact {
            case .int(let number): self.values[name, default: []].append("\(number)")
            case .string(let text): self.values[name, default: []].append("'\(text)'")
            case .bool, .span, .strings, .double, .moment, .samples, .unknown: break
            }
        }
    }

    private mutating func add(_ name: String, _ expression: Expression) {
        if expression.cel.freeNames.allSatisfy({ $0 == "parameters" || $0 == "settings" || self.values[$0] != nil }) {
            let text = self.text(of: expression)
            self.values[name, default: []] += text.utf8.count <= Self.longest ? [text] : []
        }
    }

    /// A counter would double its text each time that it is set; what is decided by one that is left out shows as untried.
    private static let longest = 200

    func text(of expression: Expression) -> String {
        var (text, name) = ("", "")
        for character in expression.text + " " {
            if character.isLetter || character.isNumber || character == "_" || character == "." {
                name.append(character)
            } else {
                text += (self.values[name]?.joined(separator: ", ") ?? name) + String(character)
                name = ""
            }
        }
        return text
    }
}
