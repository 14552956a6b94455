// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Requests approval, or the confirmation of a manual step.
package struct ApproveAction: Hashable, Sendable, Codable {
    package enum Silence: String, Hashable, Sendable, Codable, CaseIterable {
        case refused = "refused"
        case timedOut = "timed_out"
    }

    package var message: Template
    /// Empty if any operator may answer, which is never the case for an approval.
    package var from: [Approver]
    /// The entries of `from` before the configuration's `names` apply, or `nil` if no setting names one.
    package var sources: [ApproverSource]?
    package var needed: Int
    package var timeout: Milliseconds
    package var onTimeout: Silence
    /// The channels that are notified when the gate opens.
    package var channels: [String]
    package var inputs: [ApprovalInput]?

    package init(
        message: Template,
        from: [Approver],
        needed: Int,
        timeout: Milliseconds,
        onTimeout: Silence,
        channels: [String]
    ) {
        self.message = message
        self.from = from
        self.needed = needed
        self.timeout = timeout
        self.onTimeout = onTimeout
        self.channels = channels
    }

    private enum CodingKeys: String, CodingKey {
        case message = "message"
        case from = "from"
        case sources = "sources"
        case needed = "needed"
        case timeout = "timeout"
        case onTimeout = "onTimeout"
        case channels = "channels"
        case inputs = "inputs"
    }
}

/// The users who may vote at a gate: everyone with a role, or one person.
package enum Approver: Hashable, Sendable {
    case role(String)
    case person(PersonName)

    /// Reads `role:sre` or `person:ada`.
    package init?(text: String) {
        guard let colon = text.firstIndex(of: ":") else {
            return nil
        }
        let name = String(text[text.index(after: colon)...])
        switch (text[..<colon], name.isEmpty) {
        case ("role", false): self = .role(name)
        case ("person", false): self = .person(PersonName(name))
        default: return nil
        }
    }

    package var text: String {
        switch self {
        case .role(let name): "role:\(name)"
        case .person(let name): "person:\(name)"
        }
    }
}

extension Approver: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let approver = Approver(text: text) else {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "'\(text)' is neither a role nor a person"
            )
        }
        self = approver
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.text)
    }
}

package struct NotifyAction: Hashable, Sendable, Codable {
    package var channels: [String]
    package var severity: Severity
    package var message: Template

    package init(channels: [String], severity: Severity, message: Template) {
        self.channels = channels
        self.severity = severity
        self.message = message
    }

    private enum CodingKeys: String, CodingKey {
        case channels = "channels"
        case severity = "severity"
        case message = "message"
    }
}
