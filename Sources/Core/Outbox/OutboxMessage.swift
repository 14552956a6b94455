// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A notification, as it is stored and as channels get it.
///
/// It contains no secrets and no channel settings.
package struct OutboxMessage: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        case message = "message"
        case approvalRequest = "approval_request"
        case approvalClosed = "approval_closed"
        /// A manual run has ended and needs no operator.
        case runHealed = "run_healed"
        /// The run has ended, and the problem may remain.
        case runEnded = "run_ended"
        case resolved = "resolved"

        /// Whether the message only updates earlier messages of its incident.
        package var isFollowUp: Bool { self != .message && self != .approvalRequest }
    }

    /// The part that a message plays in its incident, by which ``SentMessages`` decides who gets it.
    package enum Purpose: String, Hashable, Sendable, Codable {
        /// An author or a site has asked for this very message.
        case requested = "requested"
        /// The work on the incident has failed, or cannot go on.
        case failure = "failure"
        /// A question that each of its recipients must get once.
        case question = "question"
        /// A person has answered a question, and believes that the incident is being handled.
        case answer = "answer"
        /// A subject of the incident works again.
        case recovery = "recovery"
    }

    /// The value of `run` in a message that concerns no run.
    package static let noRun = "none"

    /// The id that receivers see, which is the same in every attempt and on every channel.
    package var id: String
    package var kind = Kind.message
    /// The key that the messages about one problem, or about one manual run, share.
    ///
    /// It is PagerDuty's deduplication key, and it selects the thread in mail and Slack.
    package var incident: String
    package var run = Self.noRun
    package var runbook: String
    package var title: String
    package var severity: Severity
    package var text: String
    package var at: Instant
    package var step: String?
    /// The name of its cluster.
    package var cluster: String?
    package var requestedBy: String?
    package var link: String?
    /// The digest that a vote on an approval request must carry.
    package var digest: String?
    /// Whether the approver must choose values.
    package var hasInputs = false
    /// The answers that a manual step or a failed step still offers; `nil` if the message concerns an approval.
    package var answers: [String]?
    /// The labelled commands that answer an approval request.
    package var commands: [String]?
    /// A last line, such as how to stop further pages.
    package var footer: String?
    /// What it is about, for channels that select by that: `outage`, `job`, `manual` or `daemon`.
    package var source: String?
    /// The name of a turn for the worse, the first message of which opens a new alert beside an open one.
    package var worsening: String?
    /// Whether it must wake no one; `nil` means `false`.
    package var isQuiet: Bool?
    package var purpose: Purpose?
    /// Whether it gives the open alerts of its incident their present text, and opens none; `nil` means `false`.
    package var isUpdate: Bool?
    /// The run whose failure it only restates, so that a recipient who has just got that failure does not need it.
    package var restatedRun: String?
    /// The keys of the alerts that one attempt triggers or resolves in a pager, or `nil` for the incident's own key.
    package var alerts: [String]?
    /// The addresses of one attempt, which replace the channel's own unless empty; the row stores them.
    package var recipients: [String] = []

    package init(
        id: String,
        incident: String,
        runbook: String,
        title: String,
        severity: Severity,
        text: String,
        at: Instant
    ) {
        self.id = id
        self.incident = incident
        self.runbook = runbook
        self.title = title.maskingCredentials
        self.severity = severity
        self.text = String(decoding: text.utf8.prefix(OutboxLimits.textBytes), as: UTF8.self).maskingCredentials
        self.at = at
    }

    /// Whether it asks for attention, so that its recipients must also hear of its end.
    var isPage: Bool {
        !self.kind.isFollowUp && self.severity != .info && self.isQuiet != true
    }

    /// The text with the commands, the approval page and the footer, for channels that have no place for them.
    package var fullText: String {
        let page = self.commands == nil ? nil : self.link.map { "In a browser: \($0)" }
        return ([self.text] + (self.commands ?? []) + [page, self.footer].compactMap { $0 }).joined(separator: "\n")
    }

    /// The start of the text as one line, for lists and summaries.
    package func headline(bytes limit: Int) -> String {
        let start = String(decoding: self.text.utf8.prefix(limit), as: UTF8.self)
        return start.split(whereSeparator: \.isNewline).joined(separator: " ")
            + (self.text.utf8.count > limit ? "…" : "")
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id"
        case kind = "kind"
        case incident = "incident"
        case run = "run"
        case runbook = "runbook"
        case title = "title"
        case severity = "severity"
        case text = "text"
        case at = "at"
        case step = "step"
        case cluster = "cluster"
        case requestedBy = "requested_by"
        case link = "link"
        case digest = "digest"
        case hasInputs = "has_inputs"
        case answers = "answers"
        case commands = "commands"
        case footer = "footer"
        case source = "source"
        case worsening = "worsening"
        case isQuiet = "is_quiet"
        case purpose = "purpose"
        case isUpdate = "is_update"
        case restatedRun = "restated_run"
    }
}
