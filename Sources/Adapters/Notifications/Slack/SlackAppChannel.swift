// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

/// Posts as a Slack app, with one thread per incident and recipient.
///
/// The first notice starts the thread. Follow-ups update it, and remove the buttons of closed gates.
struct SlackAppChannel: Channel {
    private let configuration: ChannelConfiguration.SlackApp
    private let api: SlackAPI

    /// Slack accepts about one message per second in a channel.
    var interval: Duration { .milliseconds(1_100) }
    var audience: Audience { .thread }

    init(
        _ configuration: ChannelConfiguration.SlackApp,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.configuration = configuration
        self.api = try SlackAPI(configuration, over: transfer, unixMilliseconds: unixMilliseconds)
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        var threads = SlackThreads(state)
        do throws(ChannelFailure) {
            let remark =
                if notice.kind.isFollowUp {
                    try await self.update(&threads, with: NoticeSummary(notice), timeout: timeout)
                } else {
                    try await self.post(notice, in: &threads, timeout: timeout)
                }
            return (remark, threads.state)
        } catch {
            var failure = error
            failure.state = threads == SlackThreads(state) ? nil : threads.state
            throw failure
        }
    }

    private func post(
        _ notice: OutboxMessage,
        in threads: inout SlackThreads,
        timeout: Duration
    ) async throws(ChannelFailure) -> String? {
        let summary = NoticeSummary(notice)
        let message = SlackMessage(summary, hasButtons: self.configuration.takesClicks)
        let gate = notice.kind == .approvalRequest ? summary.notice.step : nil
        let recipients = try Recipients.of(notice, own: self.configuration.channel.map { [$0] } ?? [], key: "channel")
        return try await Recipients.send(to: recipients, timeout: timeout) {
            (recipient, timeout) throws(ChannelFailure) in
            let root = threads.root(for: recipient)
            var arguments = [JSONMember("channel", .string(root?.channel ?? recipient))] + message.arguments
            arguments += ["mrkdwn", "unfurl_links", "unfurl_media"].map { JSONMember($0, false) }
            if let root {
                // A reply notifies only the thread's followers, unless it is also sent to the channel.
                arguments.append(JSONMember("thread_ts", .string(root.timestamp)))
                let isUrgent = notice.severity == .critical || notice.severity == .warning && notice.purpose == .failure
                arguments.append(JSONMember("reply_broadcast", .bool(gate != nil || isUrgent)))
            }
            let answer = try await self.api.call("chat.postMessage", arguments, timeout: timeout)
            // Nothing follows from good news, so the next run of the incident gets a message of its own.
            let isFinal = notice.step == "report_to" && notice.severity == .info && notice.purpose != .failure
            if !isFinal, let channel = answer["channel"]?.stringValue, let timestamp = answer["ts"]?.stringValue {
                threads.add(
                    SlackThreads.Post(
                        recipient: recipient,
                        channel: channel,
                        timestamp: timestamp,
                        isRoot: root == nil,
                        gate: gate,
                        run: summary.notice.run,
                        excerpt: summary.body.shortened(to: SlackThreads.excerptLimit),
                        isEnding: notice.step == "report_to" || notice.id == "\(notice.run)-failed"
                    )
                )
            }
        }
    }

    /// Updates the messages of all recipients, so that a repeated follow-up changes nothing.
    private func update(
        _ threads: inout SlackThreads,
        with summary: NoticeSummary,
        timeout: Duration
    ) async throws(ChannelFailure) -> String? {
        let deadline = ContinuousClock.now + timeout
        let closed = summary.notice.kind == .approvalClosed ? summary.notice.step : nil
        var remark: String?
        for post in threads.posts where post.isUpdated(by: summary.notice) {
            let left = deadline - .now
            guard left > .milliseconds(1) else {
                throw ChannelFailure(message: "no time was left to update all messages", isRetriable: true)
            }
            let arguments = [JSONMember("channel", .string(post.channel)), JSONMember("ts", .string(post.timestamp))]
            var isKept = post.isRoot && summary.notice.kind != .resolved
            do throws(ChannelFailure) {
                let message = SlackMessage(summary, earlier: post.excerpt)
                _ = try await self.api.call("chat.update", arguments + message.arguments, timeout: left)
            } catch {
                guard !error.isRetriable, !error.isCancellation else { throw error }
                // The message was probably deleted, so the next notice starts a new thread.
                (remark, isKept) = ("a message was not updated: \(error.message)", false)
            }
            guard let index = threads.posts.firstIndex(of: post) else { continue }
            if !isKept {
                threads.posts.remove(at: index)
            } else if closed != nil {
                threads.posts[index].gate = nil
                threads.posts[index].excerpt += "\n" + summary.body.shortened(to: SlackThreads.excerptLimit)
            } else {
                threads.posts[index].gate = nil
            }
        }
        return remark
    }

    func check(timeout: Duration) async -> ChannelCheck {
        do throws(ChannelFailure) {
            let hasSocket = self.configuration.appToken != nil
            _ = try await self.api.call("auth.test", [], timeout: hasSocket ? timeout / 2 : timeout)
            if hasSocket {
                _ = try await self.api.openConnection(timeout: timeout / 2)
            }
            return .passed("\(self.api.origin) accepts \(hasSocket ? "both tokens" : "the token"); channel not checked")
        } catch {
            return .failed(error.message)
        }
    }
}
