// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The short form of a dry run: each step once, the rollback and the objections.
package struct RunPreview: Hashable, Sendable, Codable {
    /// A step with all its targets and iterations, or the heading of a loop or a call.
    package struct Item: Hashable, Sendable, Codable {
        /// If a step is of several kinds, the last one counts.
        package enum Kind: String, Hashable, Sendable, Codable, CaseIterable, Comparable {
            case group = "group"
            case skipped = "skipped"
            /// The dry run has seen it hold or succeed.
            case passed = "passed"
            /// A read, a check, a wait or a message that the dry run assumes to succeed.
            case assumed = "assumed"
            case question = "question"
            case change = "change"
            case failed = "failed"

            package static func < (left: Self, right: Self) -> Bool {
                Self.allCases.prefix { $0 != right }.contains(left)
            }
        }

        package var kind: Kind
        /// The number of groups around it.
        package var depth: Int
        package var title: String
        /// Its commands or its result, in short sentences.
        package var details: [String] = []
        /// Scripts, differences and messages, whose lines are kept; a script appears only at its first step.
        package var blocks: [String] = []

        package init(_ kind: Kind, depth: Int, title: String) {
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

    package init(heading: String) {
        self.heading = heading
    }

    private enum CodingKeys: String, CodingKey {
        case heading = "heading"
        case items = "items"
        case rollback = "rollback"
        case remarks = "remarks"
        case objections = "objections"
        case ending = "ending"
        case total = "total"
    }
}

extension RunPreview.Item.Kind {
    /// The mark before a step's title.
    package var symbol: String {
        switch self {
        case .group: " "
        case .skipped: "–"
        case .passed: "✓"
        case .assumed: "·"
        case .question: "?"
        case .change: "~"
        case .failed: "✗"
        }
    }
}
