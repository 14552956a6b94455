// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension Problem {
    package enum Source: String, Hashable, Sendable, Codable {
        /// A node is down, unreachable, flapping or in a crash loop.
        case node = "node"
        /// A monitor reports a symptom that is marked as a fault, or cannot read its node.
        case symptom = "symptom"
        /// A condition has fired, or cannot be evaluated.
        case trigger = "trigger"
        case alert = "alert"
        case webhook = "webhook"
        case schedule = "schedule"
        /// A run has left something for an operator.
        case run = "run"
        case daemon = "daemon"
        /// Everything is frozen, and the engine may have paged about that.
        case freeze = "freeze"
    }

    /// The identity of a problem within its cluster.
    package struct Key: Hashable, Sendable, Codable {
        package var source: Source
        package var runbook: String?
        package var subject: String

        package init(_ source: Source, runbook: String? = nil, _ subject: String) {
            self.source = source
            self.runbook = runbook
            self.subject = subject
        }

        package init(node: NodeName) {
            self.init(.node, node.text)
        }

        /// The outage of a symptom that is about one node alone.
        package init(symptom: String, on node: NodeName) { self.init(.symptom, "\(symptom) on \(node)") }

        /// The outage of the monitors that one cause blinds.
        package init(blindedBy cause: String) { self.init(.symptom, "blind: \(cause)") }

        var text: String { "\(self.source.rawValue) \(self.runbook ?? "") \(self.subject)" }

        private enum CodingKeys: String, CodingKey {
            case source = "source"
            case runbook = "runbook"
            case subject = "subject"
        }
    }
}
