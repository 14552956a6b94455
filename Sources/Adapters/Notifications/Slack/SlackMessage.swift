// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
package import RunVocabulary

/// The vote that a button in Slack casts.
package struct SlackBallot: Hashable, Sendable {
    package static let approveAction = "selfheal_approve"
    package static let rejectAction = "selfheal_reject"
    /// The start of the other buttons' actions, which end with their answer.
    package static let answerPrefix = "selfheal_answer_"

    package let run: String
    package let step: String
    package let digest: String

    /// The button's value.
    var json: JSON { ["run": .string(self.run), "step": .string(self.step), "digest": .string(self.digest)] }
}

extension SlackBallot {
    package init?(_ json: JSON) {
        guard let run = json["run"]?.stringValue, let step = json["step"]?.stringValue,
            let digest = json["digest"]?.stringValue
        else {
            return nil
        }
        self.init(run: run, step: step, digest: digest)
    }
}

/// A message in Slack's Block Kit.
///
/// All untrusted text is `plain_text`, because Slack finds mentions and links in `mrkdwn` even after escaping.
struct SlackMessage {
    private static let headerLimit = 150
    private static let sectionLimit = 3_000
    private static let contextLimit = 1_000
    private static let valueLimit = 2_000

    /// The text of the notification on phones, which Slack parses.
    let fallback: String
    private(set) var blocks: [JSON]

    init(headline: String, paragraphs: [String]) {
        self.fallback = Self.inert(headline.defanged)
        self.blocks = [["type": "header", "text": Self.plain(headline, limit: Self.headerLimit)]]
        for paragraph in paragraphs where !paragraph.allSatisfy(\.isWhitespace) {
            self.blocks.append(["type": "section", "text": Self.plain(paragraph, limit: Self.sectionLimit)])
        }
    }

    /// Presents a notice, with `earlier` above its message.
    init(_ summary: NoticeSummary, earlier: String = "", hasButtons: Bool = false) {
        let commands = summary.commands.joined(separator: "\n")
        let buttons = hasButtons ? Self.buttons(for: summary) : nil
        let obstacle = buttons == nil ? nil : Self.obstacle(toApproving: summary)
        let needsCommands = summary.link == nil && (buttons == nil || obstacle != nil)
        self.init(
            headline: summary.headline,
            paragraphs: [earlier, summary.body, obstacle ?? "", needsCommands ? commands : ""]
        )
        if let buttons {
            self.blocks.append([
                "type": "actions",
                "elements": .array(obstacle == nil ? buttons : buttons.suffix(1)),
            ])
        }
        if let link = summary.link {
            let text: JSON = [
                "type": "mrkdwn", "verbatim": true, "text": .string("<\(link.url.markupEscaped)|\(link.label)>"),
            ]
            self.blocks.append(["type": "section", "text": text])
        }
        if !summary.context.isEmpty {
            self.blocks.append(["type": "context", "elements": [Self.plain(summary.context, limit: Self.contextLimit)]])
        }
    }

    /// The arguments of the Web API's methods that send a message.
    var arguments: [JSONMember] {
        [
            JSONMember("text", .string(self.fallback)), JSONMember("blocks", .array(self.blocks)),
            JSONMember("parse", "none"),
        ]
    }

    /// Escapes Slack's control characters, and breaks `@channel`, which compatible services take as a mention.
    static func inert(_ text: String) -> String {
        var (result, previous) = (String.UnicodeScalarView(), Unicode.Scalar(UInt8(ascii: " ")))
        for scalar in text.markupEscaped.unicodeScalars {
            result.append(scalar)
            if scalar == "@",
                !(previous.isASCII && (previous.properties.isAlphabetic || previous.properties.isHexDigit))
            {
                result.append("\u{200B}")
            }
            previous = scalar
        }
        return String(result)
    }

    private static func plain(_ text: String, limit: Int = sectionLimit) -> JSON {
        ["type": "plain_text", "text": .string(text.shortened(to: limit)), "emoji": false]
    }

    /// Returns the reason why a request has only its last button, which declines it.
    private static func obstacle(toApproving summary: NoticeSummary) -> String? {
        let place = summary.link == nil ? "with the command below" : "on the approval page"
        guard summary.notice.answers == nil else {
            let place = summary.link == nil ? "with a command below" : "in Selfheal"
            if summary.notice.hasInputs {
                return "This step needs input values. Confirm it \(place)."
            }
            return summary.body.utf8.count > self.sectionLimit
                ? "This text is too long for Slack. Answer \(place)." : nil
        }
        if summary.notice.hasInputs {
            return "This approval needs input values. Approve it \(place)."
        }
        // An approval covers only what the approver saw.
        return summary.body.utf8.count > self.sectionLimit
            ? "This request is too long for Slack. Approve it \(place)." : nil
    }

    private static func buttons(for summary: NoticeSummary) -> [JSON]? {
        guard summary.notice.kind == .approvalRequest, let step = summary.notice.step,
            let digest = summary.notice.digest
        else {
            return nil
        }
        let value = SlackBallot(run: summary.notice.run, step: step, digest: digest).json.text
        guard value.utf8.count <= self.valueLimit else { return nil }
        func button(_ label: String, _ action: String, style: JSON?) -> JSON {
            let confirmation: JSON = [
                "title": self.plain(summary.notice.answers == nil ? "\(label) this request?" : "\(label)?"),
                "text": self.plain(summary.notice.title + " (\(step))", limit: 300),
                "confirm": self.plain(label), "deny": self.plain("Back"),
            ]
            let members: [(String, JSON?)] = [
                ("type", "button"), ("text", self.plain(label)), ("action_id", .string(action)),
                ("value", .string(value)), ("style", style), ("confirm", confirmation),
            ]
            return .object(members.compactMap { name, value in value.map { JSONMember(name, $0) } })
        }
        guard let answers = summary.notice.answers else {
            return [
                button("Approve", SlackBallot.approveAction, style: "primary"),
                button("Deny", SlackBallot.rejectAction, style: "danger"),
            ]
        }
        return self.answerButtons.filter { answers.contains($0.answer) }.map {
            button($0.label, SlackBallot.answerPrefix + $0.answer, style: $0.style.map(JSON.string))
        }
    }

    private static let answerButtons: [(answer: String, label: String, style: String?)] = [
        ("done", "Done", "primary"), ("cannot_do", "Cannot do it", "danger"), ("retry", "Retry", "primary"),
        ("skip", "Skip", nil), ("abort", "Abort", "danger"),
    ]
}
