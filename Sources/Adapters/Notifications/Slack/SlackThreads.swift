// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
internal import RunVocabulary

/// The messages of one incident that a Slack app will reply to or update.
///
/// The outbox stores it as the channel's state.
struct SlackThreads: Hashable {
    struct Post: Hashable {
        /// The configured channel or the user that the message was sent to.
        var recipient: String
        /// The conversation's id and the message's timestamp, which identify it in Slack.
        var channel: String
        var timestamp: String
        /// Whether the message is the first of its thread.
        var isRoot: Bool
        /// The step of the open gate that the message asks about.
        var gate: String?
        /// The run of that gate, because the runs of one incident share a thread; `nil` in the state of version 0.1.0.
        var run: String?
        /// The start of the message, because an update replaces all of it.
        var excerpt: String
        /// Whether the message reports its run's ending, which an update would only repeat.
        var isEnding = false

        /// Whether a follow-up concerns this message; that of one run leaves the open gates of other runs alone.
        func isUpdated(by followUp: OutboxMessage) -> Bool {
            let isOwn = (self.run ?? followUp.run) == followUp.run
            return switch followUp.kind {
            case .approvalClosed: isOwn && self.gate == followUp.step
            case .runEnded where isOwn && self.isEnding, .runHealed where isOwn && self.isEnding: false
            case .runEnded: isOwn || self.gate == nil
            case .message, .approvalRequest, .runHealed, .resolved: true
            }
        }
    }

    /// The most messages that are remembered; the oldest reply is forgotten first, and is then no longer updated.
    private static let postLimit = 50
    static let excerptLimit = 400

    var posts: [Post]

    /// Reads a state; an unreadable one starts new threads.
    init(_ state: String?) {
        let stored = state.flatMap { try? JSON(parsing: $0) }?.arrayValue ?? []
        self.posts = stored.compactMap { post in
            guard let recipient = post["to"]?.stringValue, let channel = post["channel"]?.stringValue,
                let timestamp = post["ts"]?.stringValue
            else {
                return nil
            }
            return Post(
                recipient: recipient,
                channel: channel,
                timestamp: timestamp,
                isRoot: post["root"]?.boolValue ?? false,
                gate: post["gate"]?.stringValue,
                run: post["run"]?.stringValue,
                excerpt: post["text"]?.stringValue ?? "",
                isEnding: post["ending"]?.boolValue ?? false
            )
        }
    }

    var state: String {
        let posts = self.posts.map { post -> JSON in
            [
                "to": .string(post.recipient), "channel": .string(post.channel), "ts": .string(post.timestamp),
                "root": .bool(post.isRoot), "gate": post.gate.map { .string($0) } ?? .null,
                "run": post.run.map { .string($0) } ?? .null, "text": .string(post.excerpt),
                "ending": .bool(post.isEnding),
            ]
        }
        return JSON.array(posts).text
    }

    func root(for recipient: String) -> Post? {
        self.posts.first { $0.isRoot && $0.recipient == recipient }
    }

    mutating func add(_ post: Post) {
        guard post.isRoot || post.gate != nil else { return }
        if self.posts.count >= Self.postLimit {
            self.posts.remove(at: self.posts.firstIndex { !$0.isRoot } ?? 0)
        }
        self.posts.append(post)
    }
}
