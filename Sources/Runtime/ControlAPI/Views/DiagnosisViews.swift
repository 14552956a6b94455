// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The diagnosis that the daemon made when a trigger started a run.
///
/// It is advice, and is not covered by the digest of an approval.
package struct DiagnosisDetail: Hashable, Sendable, Codable {
    /// The time at which it began, or `nil` while it is running.
    package var at: Int64?
    package var nodes: [DiagnosedNode]
    package var notes: [String]

    package init(at: Int64?, nodes: [DiagnosedNode], notes: [String]) {
        self.at = at
        self.nodes = nodes
        self.notes = notes
    }
}

package struct DiagnosedNode: Hashable, Sendable, Codable {
    package var node: String
    /// The node's health, with its monitors' problem.
    package var status: String
    /// The likely causes, highest score first.
    package var causes: [CauseDetail]
    /// One sentence for each reason that rules could not be checked.
    package var unchecked: [String]

    package init(node: String, status: String, causes: [CauseDetail], unchecked: [String]) {
        self.node = node
        self.status = status
        self.causes = causes
        self.unchecked = unchecked
    }
}

package struct CauseDetail: Hashable, Sendable, Codable {
    package var rule: String
    package var title: String
    package var score: Int
    package var evidence: String
    package var recommendation: String

    package init(rule: String, title: String, score: Int, evidence: String, recommendation: String) {
        self.rule = rule
        self.title = title
        self.score = score
        self.evidence = evidence
        self.recommendation = recommendation
    }
}
