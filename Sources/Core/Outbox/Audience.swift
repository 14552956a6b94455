// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The way in which a channel reaches people.
package enum Audience: Hashable, Sendable {
    /// Mail, chat, or a program, where messages wait to be read.
    case inbox
    /// A chat in which follow-ups update the earlier messages.
    case thread
    /// A pager, which wakes a person for each new alert of at least this severity.
    case pager(threshold: Severity)
    /// Phones, which ring for every message; these numbers get those that name no recipients.
    case phones([String])

    /// Whether the channel needs follow-ups also for messages that were no pages.
    package var wantsFollowUps: Bool {
        switch self {
        case .thread, .pager: true
        case .inbox, .phones: false
        }
    }
}
