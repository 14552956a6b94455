// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The short form of a dry run: each step once, the rollback and the objections.
package struct RunPreview: Hashable, Sendable, Codable {
    /// A step with all its targets and iterations, or the heading of a loop or a call.
    package struct Item: Hashable, Sendable, Codable {
        package var kind: PreviewKind
        /// The number of groups around it.
        package var depth: Int
        package var title: String
        /// Its commands or its result, in short sentences.
        package var details: [String] = []
        /// Scripts, differences and messages, whose lines are kept; a script appears only at its first step.
        package var blocks: [String] = []

        package init(_ kind: PreviewKind, depth: Int, title: String) {
            (self.kind, self.depth, self.title) = (kind, depth, title)
        }

        private enum CodingKeys: String, CodingKey {
            case kind = "kind"
            case depth = "depth"
            case title = "title"
            case details = "details"
            case blocks = "blocks"
        }
    }

    /// The runbook, the cluster, the time, the requester and the parameters that are not secret.
    package var heading: String
    package var items: [Item] = []
    /// The steps that follow a failure, in words; `nil` if the run would change nothing.
    package var rollback: String?
    /// The findings that are not objections.
    package var remarks: [String] = []
    /// The reasons that the run would not succeed now.
    package var objections: [String] = []
    package var ending = ""
    /// The numbers of changes, hosts and objections.
    package var total = ""
    /// The time of the preview of an approval, which checks no command on a host; `nil` for a whole dry run.
    package var lookedAt: Int64?

    package init(heading: String) {
        self.heading = heading
    }

    /// Masks the credentials in all texts that can quote a value, because previews are pasted into change requests.
    package mutating func maskCredentials() {
        for index in self.items.indices {
            self.items[index].details = self.items[index].details.map(\.maskingCredentialsInCode)
            self.items[index].blocks = self.items[index].blocks.map(\.maskingCredentialsInCode)
        }
        self.heading = self.heading.maskingCredentials
        self.rollback = self.rollback?.maskingCredentialsInCode
        self.objections = self.objections.map(\.maskingCredentials)
    }

    private enum CodingKeys: String, CodingKey {
        case heading = "heading"
        case items = "items"
        case rollback = "rollback"
        case remarks = "remarks"
        case objections = "objections"
        case ending = "ending"
        case total = "total"
        case lookedAt = "looked_at"
    }
}
