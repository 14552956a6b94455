// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
internal import RunVocabulary

/// A notice as an RFC 5322 message.
///
/// The same notice always gives the same bytes, `Message-ID` and `Date` included, so that a mail server or a reader
/// recognises a second delivery.
struct MailMessage: Hashable, Sendable {
    let bytes: [UInt8]

    init(_ notice: OutboxMessage, from sender: MailAddress, to recipients: [MailAddress]) {
        let (noticeID, incident) = (notice.id, notice.incident)
        let summary = NoticeSummary(notice)
        let notice = summary.notice
        let severity = notice.severity.rawValue
        var head = "From: \(sender.headerText)\r\n"
        head += "To: \(recipients.map(\.headerText).joined(separator: ",\r\n "))\r\n"
        let subject = notice.kind == .message ? notice.title : summary.headline
        head += MailText.header("Subject", "[\(severity)] \(subject)")
        head += "Date: \(notice.time.rfc5322)\r\n"
        head += "Message-ID: <\(Self.identifier("notice", noticeID))@\(sender.domain)>\r\n"
        // All notices of an incident reference one root id, so that mail clients thread them. No message has that id.
        let root = "<\(Self.identifier("run", incident))@\(sender.domain)>"
        head += "References: \(root)\r\nIn-Reply-To: \(root)\r\n"
        head += MailText.header("X-Selfheal-Notice", notice.id)
        head += MailText.header("X-Selfheal-Run", notice.run)
        head += "X-Selfheal-Severity: \(severity)\r\n"
        if notice.severity == .critical { head += "Importance: high\r\n" }
        // Suppress out-of-office replies (RFC 3834).
        head += "Auto-Submitted: auto-generated\r\n"
        head += "MIME-Version: 1.0\r\n"
        head += "Content-Type: multipart/alternative; boundary=\"\(Self.boundary)\"\r\n\r\n"
        self.bytes =
            Array(head.utf8) + Self.part("plain", Self.plainText(summary)) + Self.part("html", Self.html(summary))
            + Array("--\(Self.boundary)--\r\n".utf8)
    }

    /// The boundary between the parts, which cannot occur in them because quoted-printable never yields `=_`.
    private static let boundary = "=_selfheal"

    private static func part(_ subtype: String, _ text: String) -> [UInt8] {
        let head = "Content-Type: text/\(subtype); charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n"
        return Array("--\(self.boundary)\r\n\(head)".utf8) + MailText.quotedPrintable(text) + Array("\r\n".utf8)
    }

    private static func plainText(_ summary: NoticeSummary) -> String {
        let text = summary.notice.plainText
        guard let link = summary.link else { return text }
        guard case .approvalRequest = summary.notice.kind else { return "\(text)\n\n\(link.label): \(link.url)" }
        return "Approve or deny: \(link.url)\n\n\(text)"
    }

    private static func html(_ summary: NoticeSummary) -> String {
        var lines = ["<!DOCTYPE html>", "<html><body style=\"font-family: sans-serif\">"]
        lines.append("<h2>\(summary.headline.markupEscaped)</h2>")
        if let link = summary.link {
            lines.append("<p><a href=\"\(link.url.markupEscaped)\"><b>\(link.label)</b></a></p>")
        }
        lines.append(
            "<p style=\"white-space: pre-wrap\">\(summary.body.markupEscaped.replacingBytes("\n", with: "<br>"))</p>"
        )
        lines += summary.commands.map { "<p><code>\($0.markupEscaped)</code></p>" }
        let time = OutboxMessage.Fact("at", summary.notice.time.rfc3339)
        let rows = (summary.facts + [time]).map { fact in
            "<tr><th align=\"left\">\(fact.name.markupEscaped)</th><td>\(fact.value.markupEscaped)</td></tr>"
        }
        return (lines + ["<table>"] + rows + ["</table>", "</body></html>"]).joined(separator: "\n")
    }

    /// Returns the left part of a message id, which is unique for each `id`.
    private static func identifier(_ kind: String, _ id: String) -> String {
        var encoded: [UInt8] = []
        for byte in id.utf8 {
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, UInt8(ascii: "-"): encoded.append(byte)
            default: encoded += [UInt8(ascii: "=")] + MailText.hexadecimal(byte)
            }
        }
        // Header lines must stay short, and the digest is as unique as the id.
        let limit = 120
        let name =
            encoded.isEmpty || encoded.count > limit
            ? ContentDigest(of: Array(id.utf8)).hexadecimal : String(decoding: encoded, as: UTF8.self)
        return "selfheal.\(kind).\(name)"
    }
}
