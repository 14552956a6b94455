// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
internal import RunVocabulary

/// Presents a message to channels.
///
/// Its texts are untrusted and may come from a probed host, so channels show only ``sanitized``.
extension OutboxMessage {
    /// A named value that goes with the message.
    struct Fact: Hashable, Sendable {
        var name: String
        var value: String

        init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    /// The maximum size of the text in bytes.
    ///
    /// A longer text is truncated, and a final line says so.
    static let messageLimit = 16 << 10
    /// The maximum title length in bytes.
    static let titleLimit = 200
    private static let factLimit = 512
    /// The maximum length of the name of a run, runbook, step or message.
    private static let nameLimit = 256

    var facts: [Fact] {
        [self.cluster.map { Fact("cluster", $0) }, self.requestedBy.map { Fact("requested by", $0) }].compactMap { $0 }
    }

    /// A copy that is safe for readers, terminals and protocols.
    var sanitized: OutboxMessage {
        var copy = self
        copy.id = SanitizedText.line(self.id, limit: Self.nameLimit)
        copy.run = SanitizedText.line(self.run, limit: Self.nameLimit)
        copy.runbook = SanitizedText.line(self.runbook, limit: Self.nameLimit)
        copy.step = self.step.map { SanitizedText.line($0, limit: Self.nameLimit) }
        copy.title = SanitizedText.line(self.title, limit: Self.titleLimit)
        copy.text = SanitizedText.lines(self.text, limit: Self.messageLimit)
        copy.commands = self.commands?.map { SanitizedText.line($0, limit: Self.messageLimit) }
        copy.cluster = self.cluster.map { SanitizedText.line($0, limit: Self.factLimit) }
        copy.requestedBy = self.requestedBy.map { SanitizedText.line($0, limit: Self.factLimit) }
        return copy
    }

    /// The id in a form that fits a header: the id itself, or its digest if it is long or not plain ASCII.
    var deliveryKey: String {
        let isPlain = self.id.utf8.allSatisfy { (0x21...0x7e).contains($0) }
        let isShort = (1...Self.nameLimit).contains(self.id.utf8.count)
        return isPlain && isShort ? self.id : ContentDigest(of: Array(self.id.utf8)).hexadecimal
    }

    var time: CivilDateTime { CivilDateTime(unixMilliseconds: self.at.milliseconds) }

    /// A sanitized message as JSON.
    ///
    /// Receivers rely on these names: members are added, never renamed, and `version` changes if a meaning does.
    var json: JSON {
        .object(
            [
                JSONMember("version", 1),
                JSONMember("id", .string(self.id)),
                JSONMember("run", .string(self.run)),
                JSONMember("runbook", .string(self.runbook)),
                JSONMember("step", self.step.map { .string($0) } ?? .null),
                JSONMember("severity", .string(self.severity.rawValue)),
                JSONMember("title", .string(self.standaloneTitle)),
                JSONMember("message", .string(self.fullText)),
                JSONMember(
                    "facts",
                    .array(self.facts.map { ["name": .string($0.name), "value": .string($0.value)] })
                ),
                JSONMember("at", .string(self.time.rfc3339)),
            ] + (self.link.map { [JSONMember("link", .string($0))] } ?? [])
        )
    }

    /// The title for channels that do not show the kind; that of a resolution is otherwise its outage's.
    var standaloneTitle: String { self.kind == .resolved ? "Resolved: \(self.title)" : self.title }

    /// A sanitized message as mail and chat show it.
    var plainText: String {
        var lines = ["[\(self.severity.rawValue)] \(self.standaloneTitle)", "", self.fullText, ""]
        lines += self.runbook == "watch" ? [] : ["runbook: \(self.runbook)"]
        lines += self.run == Self.noRun ? [] : ["run: \(self.run)"]
        lines.append("at: \(self.time.rfc3339)")
        lines += self.facts.map { "\($0.name): \($0.value)" }
        return lines.joined(separator: "\n")
    }
}
