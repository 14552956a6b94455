// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import Testing

@testable import Notifications

extension Notice {
    static let approvalPage = "https://selfheal.example.org/runs/r-7/approval?step=ask"
    /// Text that tries every channel's markup.
    static let markup =
        "<!channel> @here *bold* [x](https://evil.example) <a href=\"y\">{{DATE(2020)}} {to} &to=1 <\u{338}b>"

    /// Returns an approval request as the engine creates it.
    static func request(_ question: String = "Restart zk1?", step: String = "ask", hasInputs: Bool = false) -> Notice {
        let lines = [
            question, "To approve: selfheal approve r-7", "To deny: selfheal deny r-7",
            "In a browser: \(self.approvalPage)",
        ]
        var notice = Notice.sample(message: lines.joined(separator: "\n"))
        notice.kind = .approvalRequest(step: step, digest: "sha256:0123", hasInputs: hasInputs)
        notice.link = self.approvalPage
        return notice
    }

    static func followUp(_ kind: Kind, _ message: String = "") -> Notice {
        var notice = Notice.sample(message: message)
        notice.kind = kind
        return notice
    }

    /// A notice that exceeds every limit.
    static var huge: Notice {
        let text = String(repeating: "\"\\🧯\n", count: 10_000)
        var notice = Notice.sample(title: text, message: text, facts: Array(repeating: Fact(text, text), count: 50))
        notice.incident = text
        return notice
    }

    func sent(to recipients: String...) -> Notice {
        var notice = self
        notice.recipients = recipients
        return notice
    }
}

/// Drives one channel as the outbox does, passing its state from one attempt to the next.
final class Sender {
    let channel: any Channel
    private var state: String?

    init(_ configuration: ChannelConfiguration, _ transfer: CurlTransfer, state: String? = nil) throws {
        let directory = try ChannelDirectory(["a": configuration], transfer: transfer) { 0 }
        self.channel = try #require(directory["a"]).channel
        self.state = state
    }

    /// Returns the receiver's remark.
    @discardableResult func send(_ notice: Notice) async throws(ChannelFailure) -> String? {
        do throws(ChannelFailure) {
            let receipt = try await self.channel.send(notice, state: self.state, timeout: .seconds(60))
            self.state = receipt.state ?? self.state
            return receipt.remark
        } catch {
            self.state = error.state ?? self.state
            throw error
        }
    }

    func failure(of notice: Notice) async throws -> ChannelFailure {
        var failure: ChannelFailure?
        do { try await self.send(notice) } catch { failure = error }
        return try #require(failure)
    }

    func passesCheck() async -> Bool {
        if case .passed = await self.channel.check(timeout: .seconds(60)) { true } else { false }
    }
}
