// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A way in which a command can lose or split data, and which a person must accept first.
///
/// Consent covers its kind and its subjects, whatever the words.
package struct DataRisk: Hashable, Sendable {
    /// The raw values are part of identifiers that journals store.
    package enum Kind: String, Sendable {
        case staleReplica = "stale_replica"
        case staleTopic = "stale_topic"
        case lostBroker = "lost_broker"
        case emptyLeader = "empty_leader"
        case emptyQuorum = "empty_quorum"
        case emptyVoter = "empty_voter"
        case staleQuorum = "stale_quorum"
        case staleElection = "stale_election"
        case staleMajority = "stale_majority"
        case shortLog = "short_log"
        case secondWriter = "second_writer"
    }

    /// A digest of a risk's kind and subjects.
    package struct ID: Name {
        private static let lead = "(risk "
        private static let length = 8

        package let text: String

        package init(_ text: String) {
            self.text = text
        }

        package init(_ kind: Kind, to subjects: [String]) {
            let digest = ContentDigest(ofCanonical: .array(([kind.rawValue] + subjects).map(JSON.string)))
            self.text = String(digest.hexadecimal.prefix(Self.length))
        }

        /// The form in which a message cites the risk.
        fileprivate var citation: String { "\(Self.lead)\(self.text))" }

        /// Returns the risks that a text cites.
        ///
        /// A risk reaches an approver through facts and a runbook's message, which are text, and comes back by its citation.
        package static func cited(in text: String) -> Set<Self> {
            let words = text.ranges(of: self.lead).map { text[$0.upperBound...].prefix { $0 != ")" } }
            return Set(words.filter { $0.count == self.length }.map { Self(String($0)) })
        }
    }

    package let id: ID
    private let kind: Kind
    private let explanation: String

    package init(_ kind: Kind, to subjects: [String], because explanation: String) {
        (self.id, self.kind, self.explanation) = (ID(kind, to: subjects), kind, explanation)
    }

    /// Whether a quorum that is already elected would erase the records of the voter that starts.
    package var erasesVoter: Bool { self.kind == .staleQuorum || self.kind == .emptyQuorum }

    /// The sentence about a start that can lose records, without its final period.
    package var text: String { "acknowledged records can be lost: \(self.explanation) \(self.id.citation)" }
}
