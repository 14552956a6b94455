// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
internal import RunVocabulary

/// The parts of a notice that chat messages, pages and mail show to people.
///
/// Only `link` may be rendered as anything other than plain text.
struct NoticeSummary {
    /// The sanitized notice.
    let notice: OutboxMessage
    /// One line that begins with what the reader must do, or else with the severity or the outcome.
    let headline: String
    /// The message without the commands and the link.
    let body: String
    /// The commands that answer an approval request.
    let commands: [String]
    let link: (label: String, url: String)?

    init(_ original: OutboxMessage) {
        let notice = original.sanitized
        let label =
            notice.kind == .approvalRequest && notice.answers == nil ? "Open the approval page" : "Open in Selfheal"
        self.notice = notice
        self.headline = "\(Self.lead(of: notice)): \(notice.title)"
        self.body =
            String(notice.text.trimmingPrefix("\(Self.lead(of: notice)): ")) + (notice.footer.map { "\n\($0)" } ?? "")
        self.commands = notice.commands ?? []
        self.link = notice.link.flatMap { Self.isSafe(url: $0) ? (label, $0) : nil }
    }

    /// The headline and the message as one line, which names the subject only once.
    var line: String {
        let subject = self.notice.title.trimmingPrefix("\(self.notice.cluster ?? ""): ")
        let body = self.body.trimmingPrefix("[\(self.notice.cluster ?? "")] ").split(whereSeparator: \.isNewline)
            .joined(separator: " ")
        return body.hasPrefix(subject)
            ? "\(self.headline.dropLast(subject.count))\(body)"
            : "\(self.headline)\(body.first?.isLowercase == true ? ";" : ".") \(body)"
    }

    private static func lead(of notice: OutboxMessage) -> String {
        switch (notice.kind, notice.severity) {
        case (.approvalRequest, _):
            notice.answers.map { $0.contains("done") ? "Manual step" : "Decision needed" } ?? "Approve or deny"
        case (.approvalClosed, _): notice.answers == nil ? "Approval closed" : "Question closed"
        case (.runHealed, _), (.runEnded, _): "Run ended"
        case (.resolved, _): "Resolved"
        case (.message, .critical): "Critical"
        case (.message, .warning): "Warning"
        case (.message, .info): "Info"
        }
    }

    /// Whether a URL fits into every channel's markup without escaping.
    private static func isSafe(url: String) -> Bool {
        (url.hasPrefix("https://") || url.hasPrefix("http://")) && url.utf8.count <= 1_000
            && url.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !"<>|\"".utf8.contains($0) }
    }

    /// The runbook and the run, followed by the notice's facts.
    var facts: [OutboxMessage.Fact] {
        let notice = self.notice
        let origin = [OutboxMessage.Fact("runbook", notice.runbook), OutboxMessage.Fact("run", notice.run)]
        return origin.filter { !$0.value.isEmpty && !["none", "watch"].contains($0.value) }
            + notice.facts
    }

    /// The facts as one line.
    var context: String {
        self.facts.map { "\($0.name): \($0.value)" }.joined(separator: " | ")
    }
}

extension String {
    /// Returns at most `limit` bytes of the text, ending with "..." if it was cut, and never inside one of our commands.
    func shortened(to limit: Int) -> String {
        guard self.utf8.count > limit else { return self }
        var end = self.utf8.index(self.startIndex, offsetBy: max(0, limit - 3))
        while end.samePosition(in: self.unicodeScalars) == nil { end = self.utf8.index(before: end) }
        var kept = Substring(self.unicodeScalars[..<end])
        if let command = kept.ranges(of: "selfheal ").last?.lowerBound, !kept[command...].contains("\n"),
            !kept[command...].contains(". ")
        {
            kept = kept[..<command]
        }
        return "\(kept)..."
    }

    /// Replaces a text by its bytes, so that a combining character after it cannot hide it.
    func replacingBytes(_ old: String, with new: String) -> String {
        String(decoding: Array(self.utf8).replacing(Array(old.utf8), with: Array(new.utf8)), as: UTF8.self)
    }

    /// The text with its URLs broken, for readers that turn every URL into a link.
    var defanged: String {
        self.replacingBytes("://", with: "[:]//").replacingBytes("www.", with: "www[.]")
    }

    /// The text with the three characters escaped that begin markup in HTML and in Slack.
    var markupEscaped: String {
        self.replacingBytes("&", with: "&amp;").replacingBytes("<", with: "&lt;").replacingBytes(">", with: "&gt;")
    }
}
