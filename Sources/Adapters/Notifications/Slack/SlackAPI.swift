// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import Outbox
package import RunPlan
package import RunVocabulary

/// The methods of Slack's Web API that the channel and the approval buttons use.
package struct SlackAPI: Sendable {
    /// A failed call, described without secrets.
    package struct Failure: Error, Sendable {
        package let message: String
        package let retryAfter: Duration?
    }

    private static let timeout = Duration.seconds(10)
    private static let temporaryErrors: Set<String> = [
        "internal_error", "fatal_error", "service_unavailable", "request_timeout", "ratelimited", "rate_limited",
    ]

    private let configuration: ChannelConfiguration.SlackApp
    private let endpoint: HTTPEndpoint

    var origin: String { self.endpoint.origin }

    init(
        _ configuration: ChannelConfiguration.SlackApp,
        over transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.configuration = configuration
        self.endpoint = try HTTPEndpoint(
            configuration.endpoint,
            ownHeaders: ["authorization"],
            secrets: [configuration.token, configuration.appToken].compactMap { $0 },
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
    }

    package init(
        _ configuration: ChannelConfiguration.SlackApp,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(Failure) {
        do throws(ChannelProblem) {
            try self.init(configuration, over: transfer, unixMilliseconds: unixMilliseconds)
        } catch {
            throw Failure(message: error.message, retryAfter: nil)
        }
    }

    /// Shows a message to one user only.
    package func reply(
        to user: String,
        in channel: String,
        thread: String?,
        headline: String,
        text: String
    ) async throws(Failure) {
        var arguments = [JSONMember("channel", .string(channel)), JSONMember("user", .string(user))]
        arguments += thread.map { [JSONMember("thread_ts", .string($0))] } ?? []
        arguments +=
            SlackMessage(headline: headline, paragraphs: [SanitizedText.lines(text, limit: OutboxMessage.messageLimit)])
            .arguments
        do throws(ChannelFailure) {
            _ = try await self.call("chat.postEphemeral", arguments, timeout: Self.timeout)
        } catch {
            throw Failure(message: error.message, retryAfter: error.retryAfter)
        }
    }

    /// Returns the address of a new Socket Mode connection, which contains a ticket.
    package func socketURL() async throws(Failure) -> Secret<String> {
        do throws(ChannelFailure) {
            return Secret(try await self.openConnection(timeout: Self.timeout)["url"]?.stringValue ?? "")
        } catch {
            throw Failure(message: error.message, retryAfter: error.retryAfter)
        }
    }

    func openConnection(timeout: Duration) async throws(ChannelFailure) -> JSON {
        try await self.call("apps.connections.open", [], asApp: true, timeout: timeout)
    }

    /// Calls a method, and throws for an error, which Slack usually reports in a response with status 200.
    func call(
        _ method: String,
        _ arguments: [JSONMember],
        asApp: Bool = false,
        timeout: Duration
    ) async throws(ChannelFailure) -> JSON {
        let token = (asApp ? self.configuration.appToken : self.configuration.token)?.reveal() ?? ""
        let response = try await self.endpoint.perform(
            .json(JSON.object(arguments).bytes),
            path: method,
            headers: [HTTPHeader("Authorization", "Bearer \(token)")],
            timeout: timeout
        )
        if let failure = self.endpoint.failure(response) {
            throw failure
        }
        guard let answer = try? JSON(parsing: response.body), let isOK = answer["ok"]?.boolValue else {
            throw ChannelFailure(
                message: "\(self.origin) did not answer like Slack's Web API; check 'url'",
                isRetriable: false
            )
        }
        guard !isOK else { return answer }
        let code = String(
            (answer["error"]?.stringValue ?? "").prefix { $0.isASCII && ($0.isLetter || $0 == "_") }.prefix(60)
        )
        throw ChannelFailure(
            message: "Slack refused \(method) with '\(code)'; \(Self.remedy(for: code, asApp: asApp))",
            isRetriable: Self.temporaryErrors.contains(code),
            isRateLimit: code.hasPrefix("rate")
        )
    }

    private static func remedy(for code: String, asApp: Bool) -> String {
        switch code {
        case "invalid_auth", "not_authed", "token_revoked", "token_expired", "account_inactive",
            "not_allowed_token_type":
            asApp ? "check 'app_token', which begins with xapp-" : "check 'token', which begins with xoxb-"
        case "missing_scope": "give the token the scope \(asApp ? "connections:write" : "chat:write")"
        case "channel_not_found", "user_not_found": "check the id; the app must be a member of a private channel"
        case "not_in_channel": "invite the app to the channel"
        case "is_archived": "choose a channel that is not archived"
        case _ where self.temporaryErrors.contains(code): "it may accept the request later"
        default: "see Slack's documentation of this method"
        }
    }
}
