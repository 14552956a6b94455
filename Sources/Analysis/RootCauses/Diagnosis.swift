// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunReports
package import RunVocabulary

/// The likely causes of the failures of some nodes, at one time.
///
/// It is stored with a triggered run, and is the output of `diagnose --json`.
package struct Diagnosis: Hashable, Sendable, Codable {
    package var at: Instant
    package var nodes: [NodeFindings]
    /// Remarks about the whole diagnosis, such as nodes that were left out.
    package var notes: [String]

    package init(at moment: Instant, nodes: [NodeFindings], notes: [String] = []) {
        self.at = moment
        self.nodes = nodes
        self.notes = notes
    }

    /// The nodes that fail, or for which a rule matched.
    package var affected: [NodeFindings] {
        self.nodes.filter { $0.facts["node.failing"] == .bool(true) || !$0.causes.isEmpty }
    }

    package func text(showingFacts: Bool) -> String {
        let parts = self.nodes.map { $0.lines(showingFacts: showingFacts) } + (self.notes.isEmpty ? [] : [self.notes])
        return parts.map { $0.map(\.printable).joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private enum CodingKeys: String, CodingKey {
        case at = "at"
        case nodes = "nodes"
        case notes = "notes"
    }
}

/// The result of applying the rules to one node.
package struct NodeFindings: Hashable, Sendable, Codable {
    package var node: String
    /// The causes whose rules matched, highest score first.
    package var causes: [LikelyCause]
    package var unchecked: [UncheckedRules]
    package var facts: [String: Fact]

    /// The node's health, with its monitors' problem.
    package var status: String {
        let problem = self.facts["node.problem"]?.text.shortened(to: LikelyCause.textLimit) ?? ""
        return (self.facts["node.health"]?.text ?? "unknown") + (problem.isEmpty ? "" : " (\(problem))")
    }

    package static let noCause = "No cause found: no rule matches the evidence."

    fileprivate func lines(showingFacts: Bool) -> [String] {
        var lines = ["\(self.node): \(self.status)"]
        for (index, cause) in self.causes.enumerated() {
            lines.append("  \(index + 1). \(cause.title) (\(cause.rule), score \(cause.score))")
            lines.append("     Evidence: \(cause.evidence)")
            lines.append("     Recommendation: \(cause.recommendation)")
        }
        lines += self.causes.isEmpty ? ["  \(Self.noCause)"] : []
        lines += self.unchecked.map { "  \($0.text)" }
        if showingFacts {
            lines += self.facts.sorted { $0.key < $1.key }.map { "    \($0.key) = \($0.value.text)" }
        }
        return lines
    }

    private enum CodingKeys: String, CodingKey {
        case node = "node"
        case causes = "causes"
        case unchecked = "unchecked"
        case facts = "facts"
    }
}

package struct LikelyCause: Hashable, Sendable, Codable {
    /// The maximum number of characters in a text that contains facts.
    static let textLimit = 500

    package var rule: String
    package var title: String
    /// The rule's rank from 1 to 100, which is not a probability.
    package var score: Int
    package var evidence: String
    package var recommendation: String

    private enum CodingKeys: String, CodingKey {
        case rule = "rule"
        case title = "title"
        case score = "score"
        case evidence = "evidence"
        case recommendation = "recommendation"
    }
}

/// Rules that are neither true nor false, for one reason.
package struct UncheckedRules: Hashable, Sendable, Codable {
    package var reason: String
    package var rules: [String]

    package var text: String {
        "Not checked (\(self.reason)): \(self.rules.joined(separator: ", "))"
    }

    private enum CodingKeys: String, CodingKey {
        case reason = "reason"
        case rules = "rules"
    }
}
