// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A trigger as a phrase that follows "starts when".
package struct TriggerWords: Hashable, Sendable {
    package let words: String
    /// The condition, if the words do not describe it.
    package let expression: String?
}

extension Plan {
    var triggerWords: [TriggerWords] {
        self.triggers.map(\.words) + (self.alerts ?? []).map { TriggerWords(words: $0.words, expression: nil) }
    }
}

extension PlanAlert {
    fileprivate var words: String {
        switch self.kind {
        case .alert: "the alert \(self.name) fires"
        case .webhook: "the webhook \(self.name) is called"
        case .cron: "the schedule \(self.name) (\(self.timezone)) is due"
        }
    }
}

extension PlanTrigger {
    fileprivate var words: TriggerWords {
        let known = self.conditionWords
        let hold =
            self.computedHoldsFor != nil ? " for a set time" : self.holdsFor > .zero ? " for \(self.holdsFor)" : ""
        let times = self.times.map { ", \($0.count) times within \($0.window)" } ?? ""
        return TriggerWords(
            words: (known ?? "its condition is true") + hold + times + (self.unless == nil ? "" : ", unless inhibited"),
            expression: known == nil ? self.condition.text : nil
        )
    }

    /// Recognizes the usual conditions by their whole text, so that the words never leave out a part.
    private var conditionWords: String? {
        let compact: String = self.condition.text.filter { !$0.isWhitespace }
        let text = compact.replacing("\"", with: "'")
        let names = text.split { !($0.isLetter || $0.isNumber || $0 == "_") }.map { String($0) } + ["", "", "", ""]
        var forms: [(text: String, words: String)] = []
        if let each = self.forEach, each.nodes.text.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "_" }) {
            forms += Self.tests(of: each.name).map { ($0.text, "a node of \(each.nodes.text) \($0.words)") }
        }
        for (macro, subject) in [("exists", "a node"), ("exists_one", "exactly one node"), ("all", "every node")] {
            forms += Self.tests(of: names[2]).map {
                ("\(names[0]).\(macro)(\(names[2]),\($0.text))", "\(subject) of \(names[0]) \($0.words)")
            }
        }
        let (list, node) = (names[1], names[3])
        forms += ["!has_quorum(\(list))", "size(\(list).filter(\(node),\(node).serving))<quorum(\(list))"].map {
            ($0, "\(list) has no quorum")
        }
        return forms.first { $0.text == text }?.words
    }

    private static func tests(of node: String) -> [(text: String, words: String)] {
        [
            ("\(node).health=='down'", "is down"), ("!\(node).serving", "is not serving"),
            ("\(node).answered", "answers"),
        ]
    }
}
