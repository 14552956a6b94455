// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Notifications
import RunPlan
import RunVocabulary

/// An authenticated click on an Approve or Reject button.
struct SlackClick: Hashable, Sendable {
    private static let idLimit = 64

    /// The app that received the click, and that answers it.
    let app: ChannelConfiguration.SlackApp
    let user: String
    let channel: String?
    /// The thread, if the button is in a reply.
    let thread: String?
    let ballot: SlackBallot
    let isApproval: Bool

    /// Returns `nil` for any other interaction.
    init?(_ payload: JSON, app: ChannelConfiguration.SlackApp) {
        let action = payload["actions"]?[0]
        guard payload["type"] == "block_actions", let user = payload["user"]?["id"]?.stringValue,
            user.utf8.count <= Self.idLimit,
            let name = action?["action_id"]?.stringValue,
            [SlackBallot.approveAction, SlackBallot.rejectAction].contains(name),
            let value = try? JSON(parsing: action?["value"]?.stringValue ?? ""), let ballot = SlackBallot(value)
        else {
            return nil
        }
        let message = payload["message"]
        // A reply that was also sent to the channel is usually read there.
        let isInThread = message?["thread_ts"] != message?["ts"] && message?["subtype"] != "thread_broadcast"
        self.app = app
        self.user = user
        self.channel = payload["channel"]?["id"]?.stringValue
        self.thread = isInThread ? message?["thread_ts"]?.stringValue : nil
        self.ballot = ballot
        self.isApproval = name == SlackBallot.approveAction
    }
}
