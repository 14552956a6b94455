// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The settings of the channels that use a vendor's API.
extension ChannelConfiguration {
    /// A Slack app with a bot token.
    package struct SlackApp: Hashable, Sendable {
        package static let defaultURL = "https://slack.com/api"

        /// The connection to the Web API, whose URL lacks the method's name.
        package var endpoint: Webhook
        package var token: Secret<String>
        /// The id or name of the Slack channel.
        package var channel: String?
        /// The key with which Slack signs its callbacks.
        package var signingSecret: Secret<String>?
        /// The app-level token for Socket Mode.
        package var appToken: Secret<String>?

        package init(
            endpoint: Webhook,
            token: Secret<String>,
            channel: String? = nil,
            signingSecret: Secret<String>? = nil,
            appToken: Secret<String>? = nil
        ) {
            self.endpoint = endpoint
            self.token = token
            self.channel = channel
            self.signingSecret = signingSecret
            self.appToken = appToken
        }

        /// Whether the daemon can receive clicks on buttons.
        package var takesClicks: Bool { self.signingSecret != nil || self.appToken != nil }
    }

    /// An integration of PagerDuty's Events API v2.
    package struct PagerDuty: Hashable, Sendable {
        package static let defaultURL = "https://events.pagerduty.com/v2/enqueue"

        /// The lowest severity that triggers an alert.
        package enum Threshold: String, Hashable, Sendable, CaseIterable {
            case info
            case warning
            case critical
        }

        package var endpoint: Webhook
        package var routingKey: Secret<String>
        package var threshold: Threshold

        package init(endpoint: Webhook, routingKey: Secret<String>, threshold: Threshold = .warning) {
            self.endpoint = endpoint
            self.routingKey = routingKey
            self.threshold = threshold
        }
    }

    /// Text messages through Twilio or another HTTP gateway.
    package struct SMS: Hashable, Sendable {
        package static let twilioURL = "https://api.twilio.com"

        package enum Provider: Hashable, Sendable {
            /// The endpoint's URL has no path, and its credentials are those of the account or of an API key.
            case twilio(account: String)
            /// `body` is an object whose texts contain `{to}`, `{from}` and `{text}`.
            case gateway(Format, body: Secret<JSON>)
        }

        /// The encoding of a gateway's request.
        package enum Format: String, Hashable, Sendable, CaseIterable {
            case json
            case form
            /// A GET request with the fields in its query.
            case query
        }

        package var endpoint: Webhook
        package var provider: Provider
        package var from: String?
        /// The phone numbers, in E.164.
        package var to: [String]

        package init(endpoint: Webhook, provider: Provider, from: String?, to: [String]) {
            self.endpoint = endpoint
            self.provider = provider
            self.from = from
            self.to = to
        }

        /// Returns a phone number in E.164 without its separators, or `nil` if the text is not an international number.
        package static func phoneNumber(_ text: String) -> String? {
            // In "+44 (0)20 …" the zero is dialled only within the country.
            let compact = text.split(separator: "(0)").joined().filter { !$0.isWhitespace && !"-.()".contains($0) }
            let digits = compact.utf8.dropFirst()
            let isValid =
                compact.hasPrefix("+") && (7...15).contains(digits.count) && digits.first != UInt8(ascii: "0")
                && digits.allSatisfy { (0x30...0x39).contains($0) }
            return isValid ? compact : nil
        }
    }
}
