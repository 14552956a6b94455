// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Outbox
import RunPlan
import RunVocabulary
import Testing

@testable import Notifications

extension OutboxMessage {
    static let approvalPage = "https://selfheal.example.org/runs/r-7/approval?step=ask"
    /// Text that tries every channel's markup.
    static let markup =
        "<!channel> @here *bold* [x](https://evil.example) <a href=\"y\">{{DATE(2020)}} {to} &to=1 <\u{338}b>"

    /// Returns an approval request as the engine creates it.
    static func request(
        _ question: String = "Restart zk1?",
        step: String = "ask",
        hasInputs: Bool = false
    ) -> OutboxMessage {
        var notice = OutboxMessage.sample(message: question)
        (notice.kind, notice.step, notice.digest, notice.hasInputs) = (.approvalRequest, step, "sha256:0123", hasInputs)
        notice.commands = ["To approve: selfheal approve r-7", "To deny: selfheal deny r-7"]
        notice.link = self.approvalPage
        return notice
    }

    static func followUp(_ kind: Kind, _ message: String = "") -> OutboxMessage {
        var notice = OutboxMessage.sample(message: message)
        (notice.kind, notice.step) = (kind, kind == .approvalClosed ? "ask" : nil)
        return notice
    }

    /// A notice that exceeds every limit.
    static var huge: OutboxMessage {
        let text = String(repeating: "\"\\🧯\n", count: 10_000)
        var notice = OutboxMessage.sample(title: text, message: text, cluster: text)
        notice.incident = text
        return notice
    }

    func sent(to recipients: String...) -> OutboxMessage {
        var notice = self
        notice.recipients = recipients
        return notice
    }
}

/// Drives one channel as the outbox does, passing its state from one attempt to the next.
final class Sender {
    let channel: any Channel
    private let directory: ChannelDirectory
    private var state: String?

    init(_ configuration: ChannelConfiguration, _ transfer: CurlTransfer, state: String? = nil) throws {
        let directory = try ChannelDirectory(["a": configuration], transfer: transfer) { 0 }
        self.channel = try #require(directory["a"]).channel
        (self.directory, self.state) = (directory, state)
    }

    /// Sends a notice only if what was sent before makes it necessary.
    @discardableResult func tell(_ notice: OutboxMessage) async -> DeliveryAttempt {
        let attempt = await self.directory.attempt(
            OutboxRow(notice, to: "a", origin: .run),
            state: self.state,
            timeout: .seconds(60)
        )
        self.state = attempt.state ?? self.state
        return attempt
    }

    /// Returns the receiver's remark.
    @discardableResult func send(_ notice: OutboxMessage) async throws(ChannelFailure) -> String? {
        do throws(ChannelFailure) {
            let receipt = try await self.channel.send(notice, state: self.state, timeout: .seconds(60))
            self.state = receipt.state ?? self.state
            return receipt.remark
        } catch {
            self.state = error.state ?? self.state
            throw error
        }
    }

    func failure(of notice: OutboxMessage) async throws -> ChannelFailure {
        var failure: ChannelFailure?
        do { try await self.send(notice) } catch { failure = error }
        return try #require(failure)
    }

    func passesCheck() async -> Bool {
        if case .passed = await self.channel.check(timeout: .seconds(60)) { true } else { false }
    }
}
