// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The record of what one channel was sent about one incident, which decides what it is told next.
///
/// Every notification passes through ``tell(_:as:from:)`` just before its delivery, whichever part of Selfheal wrote it.
package struct SentMessages: Hashable, Codable {
    /// The name under which the channel's own recipients are remembered.
    private static let own = ""

    /// By address; `nil` if no record is stored, as when the store is down.
    private var recipients: [String: RecipientMemory]?
    /// The channel's own data about the incident.
    package var channelState: String?
    /// Whether the channel may have an alert whose key names no deployment, and of which `recipients` has no record.
    private var hasPlainKey: Bool?

    /// Reads the state of an ``OutboxThread``.
    package init(state: String?) {
        if let state, let known: Self = try? JSONDecoding.decode(from: JSON(parsing: state)) {
            self = known
        }
    }

    /// Creates the record of a page that was sent without a store, under the keys of this deployment.
    package init(pagedBy deployment: String?) {
        self.recipients = [Self.own: .paged(by: deployment)]
    }

    /// The state to store, or `nil` if nothing is known.
    package var state: String? {
        self == Self(state: nil) ? nil : try? JSONEncoding.encode(self).text
    }

    /// Returns a message as the channel must send it, or `nil` if none of its recipients needs it.
    package mutating func tell(
        _ message: OutboxMessage,
        as audience: Audience,
        from deployment: String? = nil
    ) -> OutboxMessage? {
        let addresses = Self.addresses(of: message, as: audience)
        let deployment = self.recipients == nil && self.hasPlainKey == true ? nil : deployment
        let blank: RecipientMemory = self.recipients == nil ? .unknown : .untold
        var (told, reached, memories) = (message, [String](), self.recipients ?? [:])
        for address in addresses {
            let earlier = memories[address] ?? blank
            guard let alerts = memories[address, default: blank].tell(message, as: audience) else { continue }
            reached.append(address)
            memories[address]?.noteKeys(of: deployment, after: earlier)
            told.alerts = earlier.keyPrefixes(for: message, from: deployment).flatMap { prefix in
                alerts.map { prefix + ($0 == 1 ? message.incident : "\(message.incident)-\($0)") }
            }
            told.title = message.kind == .resolved ? earlier.title ?? told.title : told.title
        }
        self.recipients = reached.isEmpty && self.recipients == nil ? nil : memories
        told.recipients = reached == addresses ? message.recipients : reached
        return reached.isEmpty ? nil : told
    }

    /// Returns to an `earlier` record for the recipients that a failed attempt has missed, so that the next one tells them.
    package mutating func forget(
        _ attempt: DeliveryAttempt,
        of told: OutboxMessage,
        as audience: Audience,
        back earlier: Self
    ) {
        if case .pager = audience, attempt.mayHaveArrived, !told.kind.isFollowUp {
            // The alert may have opened, and must then be resolved.
            self.recipients?[Self.own]?.forgetTopic()
        } else if attempt.remainingRecipients.isEmpty || Self.addresses(of: told, as: audience) == [Self.own] {
            self.recipients = earlier.recipients
        } else {
            for address in attempt.remainingRecipients {
                self.recipients?[address] = earlier.recipients?[address]
            }
        }
    }

    private static func addresses(of message: OutboxMessage, as audience: Audience) -> [String] {
        switch audience {
        case .pager, .thread: [Self.own]
        case .phones(let numbers) where message.recipients.isEmpty && !numbers.isEmpty: numbers
        case .phones, .inbox: message.recipients.isEmpty ? [Self.own] : message.recipients
        }
    }

    private enum CodingKeys: String, CodingKey {
        case recipients = "recipients"
        case channelState = "channel_state"
        case hasPlainKey = "has_plain_key"
    }
}
