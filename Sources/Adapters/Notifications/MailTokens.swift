// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import RunPlan
internal import RunVocabulary
import Synchronization

/// Gets the OAuth access tokens of a mail channel, and keeps each for half of its lifetime.
final class MailTokens: Sendable {
    private static let lifetimeLimit: Int64 = 86_400

    private let settings: ChannelConfiguration.SMTP.OAuth
    private let endpoint: HTTPEndpoint
    private let kept = Mutex<(token: Secret<String>, until: ContinuousClock.Instant)?>(nil)

    init(
        _ settings: ChannelConfiguration.SMTP.OAuth,
        proxy: Secret<String>?,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.settings = settings
        self.endpoint = try HTTPEndpoint(
            ChannelConfiguration.Webhook(url: settings.tokenURL, proxy: proxy),
            ownHeaders: [],
            secrets: [settings.clientSecret],
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
    }

    /// Returns the credentials for a login, and whether their token has been used before.
    func credentials(timeout: Duration) async throws(ChannelFailure) -> (MailEnvelope.Credentials, isReused: Bool) {
        if let kept = self.kept.withLock({ $0 }), .now < kept.until {
            return (self.credentials(with: kept.token), true)
        }
        let fields = [
            ("grant_type", "client_credentials"), ("client_id", self.settings.clientID),
            ("client_secret", self.settings.clientSecret.reveal()), ("scope", self.settings.scope),
        ]
        let response = try await self.endpoint.perform(.form(fields), timeout: timeout)
        let remedy = [400, 401].contains(response.status) ? "check the settings under 'oauth'" : nil
        if var failure = self.endpoint.failure(response, remedy: remedy) {
            (failure.message, failure.mayHaveArrived) = ("no OAuth token: \(failure.message)", false)
            throw failure
        }
        let answer = try? JSON(parsing: response.body)
        guard let text = answer?["access_token"]?.stringValue, !text.isEmpty,
            text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else {
            throw ChannelFailure(message: "the response of 'token_url' has no access token", isRetriable: false)
        }
        let lifetime = min(max(answer?["expires_in"]?.intValue ?? 0, 0), Self.lifetimeLimit)
        self.kept.withLock { $0 = (Secret(text), .now + .seconds(lifetime / 2)) }
        return (self.credentials(with: Secret(text)), false)
    }

    func credentials(with token: Secret<String>) -> MailEnvelope.Credentials {
        var credentials = MailEnvelope.Credentials(user: self.settings.user, password: token)
        credentials.isToken = true
        return credentials
    }

    func discard() {
        self.kept.withLock { $0 = nil }
    }
}
