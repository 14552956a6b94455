// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
internal import RunVocabulary

/// A notification channel.
///
/// It makes single attempts, and the outbox retries them.
protocol Channel: Sendable {
    /// Makes one attempt to deliver a notice.
    ///
    /// `state` is the latest state that this channel returned for the notice's incident.
    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    var audience: Audience { get }
    /// The shortest time between two messages that the other side accepts.
    var interval: Duration { get }
    /// Tests as much as is possible without sending a message.
    func check(timeout: Duration) async -> ChannelCheck
}

extension Channel {
    var audience: Audience { .inbox }

    var interval: Duration { .zero }
}

/// The result of a successful attempt: the receiver's remark, and the incident's new state or `nil` if it is unchanged.
typealias ChannelReceipt = (remark: String?, state: String?)

/// The result of testing a channel without sending a message.
package enum ChannelCheck: Hashable, Sendable {
    /// The text says what was tested, and what was not.
    case passed(String)
    /// The test could not tell whether the receiver is reachable.
    case undetermined(String)
    case failed(String)
}

/// The reason that one delivery attempt failed.
struct ChannelFailure: Error, Hashable, Sendable {
    /// A description of the failure, including the target and without secrets.
    var message: String
    var isRetriable: Bool
    /// How long the other side asks us to wait.
    var retryAfter: Duration?
    /// Whether the other side limits our rate; such an attempt does not count as one of the policy's attempts.
    var isRateLimit = false
    /// The recipients for the next attempt, if others already have the notice; empty if the recipients are unchanged.
    var remainingRecipients: [String] = []
    /// A remark about the recipients that the next attempt leaves out, such as one that does not exist.
    var remark: String?
    /// The incident's new state, if the attempt changed it before it failed.
    var state: String?
    var mayHaveArrived = false
    var isCancellation = false
}

extension ChannelFailure {
    init(_ error: TransferError) {
        self.init(
            message: error.message,
            isRetriable: error.isRetriable,
            mayHaveArrived: error.requestMayHaveArrived,
            isCancellation: error.code == .cancelled
        )
    }

    /// Creates a failure from an HTTP response, or returns `nil` if the receiver accepted the notice.
    init?(
        _ response: HTTPResponse,
        from host: String,
        secrets: [Secret<String>],
        at unixSeconds: Int64,
        remedy: String? = nil
    ) {
        guard !(200..<300).contains(response.status) else { return nil }
        let words = Self.words(of: response, without: secrets)
        let retryAfter = response.retryAfter(at: unixSeconds)
        self.init(
            message:
                "\(host) responded with \(response.status)\(words); \(remedy ?? Self.remedy(for: response.status))",
            isRetriable: Self.isTemporary(response.status),
            retryAfter: retryAfter,
            isRateLimit: response.status == 429 || retryAfter != nil
        )
    }

    private static func isTemporary(_ status: Int) -> Bool {
        switch status {
        case 408, 425, 429, 500...599: true
        default: false
        }
    }

    private static func remedy(for status: Int) -> String {
        switch status {
        case 300...399: "redirects are not followed, so configure the final URL"
        case 401, 403: "check the token or the URL"
        case 407: "check the user and password in 'proxy'"
        case 404, 410: "check the URL; the receiver may have been removed"
        case 408, 425, 429, 500...599: "it may accept the notification later"
        default: "check that the channel's kind, URL and headers suit the receiver"
        }
    }

    /// Returns the start of the response body, where receivers explain a rejection.
    private static func words(of response: HTTPResponse, without secrets: [Secret<String>]) -> String {
        let body = String(decoding: response.body.prefix(2000), as: UTF8.self).plainOutput
        var text = SanitizedText.line(body, limit: 2000)
        for secret in secrets.map({ $0.reveal() }).sorted(by: { $0.count > $1.count }) where !secret.isEmpty {
            text = text.split(separator: secret, omittingEmptySubsequences: false).joined(separator: "<secret>")
        }
        text = SanitizedText.line(text, limit: 120)
        return text.allSatisfy(\.isWhitespace) ? "" : " ('\(text)')"
    }
}
