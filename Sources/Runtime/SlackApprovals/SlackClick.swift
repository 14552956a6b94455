// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Notifications
import RunPlan
import RunVocabulary

/// An authenticated click on a button of an approval request or another question.
struct SlackClick: Hashable, Sendable {
    private static let idLimit = 64

    /// The app that received the click, and that answers it.
    let app: ChannelConfiguration.SlackApp
    let user: String
    let channel: String?
    /// The thread, if the button is in a reply.
    let thread: String?
    let ballot: SlackBallot
    let decision: OperatorRequest.VoteDecision

    /// Returns `nil` for any other interaction.
    init?(_ payload: JSON, app: ChannelConfiguration.SlackApp) {
        let action = payload["actions"]?[0]
        guard payload["type"] == "block_actions", let user = payload["user"]?["id"]?.stringValue,
            user.utf8.count <= Self.idLimit,
            let name = action?["action_id"]?.stringValue,
            let decision = Self.decision(of: name),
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
        self.decision = decision
    }

    private static func decision(of action: String) -> OperatorRequest.VoteDecision? {
        switch action {
        case SlackBallot.approveAction: .granted
        case SlackBallot.rejectAction: .denied
        case _ where action.hasPrefix(SlackBallot.answerPrefix):
            OperatorRequest.VoteDecision(rawValue: String(action.dropFirst(SlackBallot.answerPrefix.count)))
        default: nil
        }
    }
}
