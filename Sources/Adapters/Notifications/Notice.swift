// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import RunVocabulary

/// A notification for operators.
///
/// Its texts are untrusted and may come from a probed host. Channels only see ``presentable``, which has no control
/// characters and respects the limits below.
package struct Notice: Hashable, Sendable {
    package enum Severity: String, Hashable, Sendable, CaseIterable {
        case info
        case warning
        case critical
    }

    /// The event that a notice reports.
    package enum Kind: Hashable, Sendable {
        case message
        /// A gate waits for approval, and a vote must carry `digest`.
        case approvalRequest(step: String, digest: String, hasInputs: Bool)
        /// A gate has closed, and the message says how and by whom.
        case approvalClosed(step: String)
        case runEnded(isHealed: Bool)
        /// A problem of the daemon is over.
        case resolved

        /// Whether the notice only updates earlier notices of its incident.
        package var isFollowUp: Bool {
            switch self {
            case .message, .approvalRequest: false
            case .approvalClosed, .runEnded, .resolved: true
            }
        }
    }

    /// A named value that goes with the message.
    package struct Fact: Hashable, Sendable {
        package var name: String
        package var value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    /// The maximum message size in bytes.
    ///
    /// A longer message is truncated, and a final line says so.
    package static let messageLimit = 16 << 10
    /// The maximum title length in bytes.
    package static let titleLimit = 200
    /// The maximum number of facts, and the maximum size of each in bytes.
    package static let factCountLimit = 32
    package static let factLimit = 512
    /// The maximum length of the name of a run, runbook, step or notice.
    package static let nameLimit = 256

    /// The deduplication id, which stays the same across delivery attempts.
    package var id: String
    package var run: String
    package var runbook: String
    package var title: String
    package var severity: Severity
    package var message: String
    package var step: String?
    package var facts: [Fact]
    /// The wall-clock time at which the notice was created, in Unix milliseconds.
    package var unixMilliseconds: Int64
    package var kind: Kind
    /// The key that related notices share: the run id, or a stable key for a problem of the daemon.
    ///
    /// It is PagerDuty's deduplication key, and it selects the thread in mail and Slack.
    package var incident: String
    /// The address of the approval page or the run's page.
    package var link: String?
    /// Mail addresses, phone numbers or Slack user ids that replace the channel's own recipients, unless empty.
    package var recipients: [String]

    /// Creates a notice, whose `incident` is its run by default.
    package init(
        id: String,
        run: String,
        runbook: String,
        title: String,
        severity: Severity,
        message: String,
        step: String? = nil,
        facts: [Fact] = [],
        unixMilliseconds: Int64,
        kind: Kind = .message,
        incident: String? = nil,
        link: String? = nil,
        recipients: [String] = []
    ) {
        self.id = id
        self.run = run
        self.runbook = runbook
        self.title = title
        self.severity = severity
        self.message = message
        self.step = step
        self.facts = facts
        self.unixMilliseconds = unixMilliseconds
        self.kind = kind
        self.incident = incident ?? run
        self.link = link
        self.recipients = recipients
    }
}

extension Notice {
    /// A sanitized copy that is safe for readers, terminals and protocols.
    package var sanitized: Notice {
        var notice = self
        notice.id = SanitizedText.line(self.id, limit: Self.nameLimit)
        notice.run = SanitizedText.line(self.run, limit: Self.nameLimit)
        notice.runbook = SanitizedText.line(self.runbook, limit: Self.nameLimit)
        notice.step = self.step.map { SanitizedText.line($0, limit: Self.nameLimit) }
        notice.title = SanitizedText.line(self.title, limit: Self.titleLimit)
        notice.message = SanitizedText.lines(self.message, limit: Self.messageLimit)
        notice.facts = self.facts.prefix(Self.factCountLimit).map { fact in
            Fact(
                SanitizedText.line(fact.name, limit: Self.nameLimit),
                SanitizedText.line(fact.value, limit: Self.factLimit)
            )
        }
        if self.facts.count > Self.factCountLimit {
            notice.facts.append(Fact("…", "[cut: \(self.facts.count - Self.factCountLimit) facts left out]"))
        }
        return notice
    }

    /// The id in a form that fits a header: the id itself, or its digest if it is long or not plain ASCII.
    var deliveryKey: String {
        let isPlain = self.id.utf8.allSatisfy { (0x21...0x7e).contains($0) }
        let isShort = (1...Self.nameLimit).contains(self.id.utf8.count)
        return isPlain && isShort ? self.id : ContentDigest(of: Array(self.id.utf8)).hexadecimal
    }

    /// The notice as JSON, for a ``presentable`` notice.
    ///
    /// Receivers rely on these names: members are added, never renamed, and `version` changes if a meaning does.
    var json: JSON {
        .object([
            JSONMember("version", 1),
            JSONMember("id", .string(self.id)),
            JSONMember("run", .string(self.run)),
            JSONMember("runbook", .string(self.runbook)),
            JSONMember("step", self.step.map { .string($0) } ?? .null),
            JSONMember("severity", .string(self.severity.rawValue)),
            JSONMember("title", .string(self.title)),
            JSONMember("message", .string(self.message)),
            JSONMember(
                "facts",
                .array(self.facts.map { ["name": .string($0.name), "value": .string($0.value)] })
            ),
            JSONMember("at", .string(CivilDateTime(unixMilliseconds: self.unixMilliseconds).rfc3339)),
        ])
    }

    /// The notice as mail and chat show it, for a ``presentable`` notice.
    var plainText: String {
        var lines = ["[\(self.severity.rawValue)] \(self.title)", "", self.message, ""]
        lines.append("runbook: \(self.runbook)")
        lines.append("run: \(self.run)")
        if let step { lines.append("step: \(step)") }
        lines.append("at: \(CivilDateTime(unixMilliseconds: self.unixMilliseconds).rfc3339)")
        lines += self.facts.map { "\($0.name): \($0.value)" }
        return lines.joined(separator: "\n")
    }
}

/// Sanitizes untrusted text for display.
enum SanitizedText {
    /// One line: every line break and control character becomes a space.
    static func line(_ text: String, limit: Int) -> String {
        let (kept, _) = self.prefix(of: text, limit: limit)
        let isCut = kept.utf8.count < text.utf8.count
        let scalars = kept.unicodeScalars.map { Self.isControl($0) ? " " : $0 }
        return String(String.UnicodeScalarView(scalars)) + (isCut ? "…" : "")
    }

    /// Several lines, separated by LF alone; other control characters become visible as U+FFFD.
    static func lines(_ text: String, limit: Int) -> String {
        let (kept, left) = self.prefix(of: text, limit: limit)
        var scalars = String.UnicodeScalarView()
        var previous: Unicode.Scalar?
        for scalar in kept.unicodeScalars {
            switch scalar {
            case "\n" where previous == "\r": break
            case "\r": scalars.append("\n")
            case "\n", "\t": scalars.append(scalar)
            default: scalars.append(Self.isControl(scalar) ? "\u{FFFD}" : scalar)
            }
            previous = scalar
        }
        let shown = String(scalars)
        return left == 0 ? shown : "\(shown)\n… [cut: \(left) of \(text.utf8.count) bytes left out]"
    }

    /// Returns a prefix of at most `limit` bytes that ends at a scalar boundary, and the number of bytes cut off.
    private static func prefix(of text: String, limit: Int) -> (Substring, left: Int) {
        guard text.utf8.count > limit else { return (text[...], 0) }
        var end = text.utf8.index(text.utf8.startIndex, offsetBy: limit)
        while end.samePosition(in: text.unicodeScalars) == nil { end = text.utf8.index(before: end) }
        return (text[..<end], text.utf8.distance(from: end, to: text.utf8.endIndex))
    }

    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        // Bidirectional control characters can make a text appear to say something else.
        default: (0x202A...0x202E).contains(scalar.value) || (0x2066...0x2069).contains(scalar.value)
        }
    }
}
