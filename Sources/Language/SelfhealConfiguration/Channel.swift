// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import RunPlan
package import RunVocabulary

/// A notification channel, with the name that runbooks use.
package struct Channel: Hashable, Sendable {
    package var name: String
    package var kind: ChannelConfiguration
    package var delivery = DeliverySettings()

    package init(name: String, kind: ChannelConfiguration) {
        self.name = name
        self.kind = kind
    }
}

/// The settings of a channel that the outbox applies.
package struct DeliverySettings: Hashable, Sendable {
    /// The channel that gets a copy of each notification that fails.
    package var fallback: String?
    package var selector = NoticeSelector()
    package var expiry = Milliseconds.minutes(24 * 60)
    /// The configured threshold for summaries, or `nil` for the default of the channel's kind.
    var groupAbove: Int?
}

extension Channel {
    private static let defaultGroupAbove = 10

    /// The number of waiting notifications above which a summary replaces them, or `nil` for no summaries.
    ///
    /// Channels that programs read have none by default.
    package var groupAbove: Int? {
        let isForPrograms =
            switch self.kind {
            case .webhook, .file, .console: true
            default: false
            }
        let threshold = self.delivery.groupAbove ?? (isForPrograms ? 0 : Self.defaultGroupAbove)
        return threshold == 0 ? nil : threshold
    }
}
