// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the channels that use a vendor's API.
extension ConfigurationReader {
    private typealias SMS = ChannelConfiguration.SMS

    /// Reads the connection to a vendor, whose address `url` overrides.
    private func vendor(at standard: String, _ reader: inout MappingReader) -> ChannelConfiguration.Webhook? {
        let url = self.address(orElse: standard, &reader)
        let tls = self.clientTLS(&reader)
        let proxy = self.channelProxy(&reader)
        return url.map { ChannelConfiguration.Webhook(url: $0, tls: tls, proxy: proxy) }
    }

    private func address(orElse standard: String, _ reader: inout MappingReader) -> Secret<String>? {
        reader.keySpan("url") == nil ? Secret(standard) : self.webAddress(&reader, "url", isSecret: false)
    }

    private func requiredSecret(_ key: String, _ reader: inout MappingReader, because help: String) -> Secret<String>? {
        _ = reader.require(key, because: help)
        return self.token(key, &reader)
    }

    /// Reads a secret that is one word.
    ///
    /// An empty one usually comes from a variable that was not filled in, and anyone could sign with it.
    private func token(_ key: String, _ reader: inout MappingReader) -> Secret<String>? {
        guard let secret = self.secret(key, &reader) else {
            return nil
        }
        let text = secret.value.reveal()
        if text.isEmpty || !text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) {
            let problem = text.isEmpty ? "is empty" : "contains a space or an unusual character"
            self.sink.report(.badChannelSetting(key, problem, at: secret.span, help: "copy it again from the vendor"))
        }
        return secret.value
    }

    // MARK: PagerDuty

    func pagerDuty(_ reader: inout MappingReader) -> ChannelConfiguration? {
        let endpoint = self.vendor(at: ChannelConfiguration.PagerDuty.defaultURL, &reader)
        let help = "add the Integration Key of the service's Events API v2 integration, not the service's name"
        let key = self.requiredSecret("routing_key", &reader, because: help)
        let threshold = reader.word("min_severity", ChannelConfiguration.PagerDuty.Threshold.self)?.value
        guard let endpoint, let key else {
            return nil
        }
        return .pagerDuty(.init(endpoint: endpoint, routingKey: key, threshold: threshold ?? .warning))
    }

    // MARK: Slack

    /// Whether a Slack channel is an app rather than an incoming webhook.
    static func isSlackApp(_ node: YAMLNode) -> Bool {
        ["token", "app_token", "signing_secret"].contains { node[$0] != nil }
            || node["channel"] != nil && node["url"] == nil && node["webhook_url"] == nil
    }

    func slackApp(_ reader: inout MappingReader) -> ChannelConfiguration? {
        let endpoint = self.vendor(at: ChannelConfiguration.SlackApp.defaultURL, &reader)
        let token = self.requiredSecret("token", &reader, because: "add the app's bot token, which begins with xoxb-")
        let (signingSecret, appToken) = (self.token("signing_secret", &reader), self.token("app_token", &reader))
        let channel = reader.text("channel")
        if let span = reader.take("channel")?.span, channel?.value.isEmpty == true {
            self.sink.report(.badChannelSetting("channel", "is empty", at: span, help: "write \"#ops\" in quotes"))
        }
        if appToken != nil, let proxy = endpoint?.proxy?.reveal(), !proxy.isEmpty, !proxy.hasPrefix("http://"),
            let span = reader.keySpan("proxy")
        {
            let help = "use an http:// proxy, or 'signing_secret' instead of 'app_token'"
            self.sink.report(.badChannelSetting("proxy", "cannot be used for Socket Mode", at: span, help: help))
        }
        guard let endpoint, let token else {
            return nil
        }
        return .slackApp(
            .init(
                endpoint: endpoint,
                token: token,
                channel: channel?.value,
                signingSecret: signingSecret,
                appToken: appToken
            )
        )
    }

    /// Reads a person's Slack user id, which no other person may have.
    func slackUser(_ reader: inout MappingReader, _ seen: inout [String: SourceSpan]) -> String? {
        guard let user = reader.text("slack") else {
            return nil
        }
        guard user.value.count > 2, user.value.hasPrefix("U") || user.value.hasPrefix("W"),
            user.value.allSatisfy({ $0.isASCII && ($0.isUppercase || $0.isNumber) })
        else {
            self.sink.report(.badSlackUser(user.value, at: user.span))
            return nil
        }
        if let first = seen.updateValue(user.span, forKey: user.value) {
            self.sink.report(.sharedSlackUser(user.value, at: user.span, first: first))
        }
        return user.value
    }

    // MARK: SMS

    func sms(_ reader: inout MappingReader) -> ChannelConfiguration? {
        let recipients = (reader.texts("to") ?? []).compactMap(self.phoneNumber)
        if let node = reader.take("to"), node.sequence?.isEmpty == true {
            self.sink.report(.badChannelSetting("to", "is empty", at: node.span, help: "add a number, or remove 'to'"))
        }
        let isGateway =
            reader.keySpan("url") != nil && ["account_sid", "auth_token"].allSatisfy { reader.keySpan($0) == nil }
        return (isGateway ? self.gateway(&reader, to: recipients) : self.twilio(&reader, to: recipients)).map {
            .sms($0)
        }
    }

    /// Returns a phone number in E.164, and reports a text that is none.
    func phoneNumber(_ text: Spanned<String>) -> String? {
        let number = SMS.phoneNumber(text.value)
        if number == nil {
            self.sink.report(.badPhoneNumber(text.value, at: text.span))
        }
        return number
    }

    private func twilio(_ reader: inout MappingReader, to recipients: [String]) -> SMS? {
        var endpoint = self.endpoint(at: self.address(orElse: SMS.twilioURL, &reader), &reader)
        let account = reader.requiredText("account_sid", because: "add Twilio's Account SID, or a gateway's 'url'")
        if let account,
            account.value.isEmpty || !account.value.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) })
        {
            let help = "copy it from Twilio's console; it begins with AC"
            self.sink.report(.badChannelSetting("account_sid", "is not an Account SID", at: account.span, help: help))
        }
        if reader.keySpan("user") == nil, reader.keySpan("username") == nil {
            let help = "add Twilio's Auth Token, or an API key as 'user' and 'password'"
            if let token = self.requiredSecret("auth_token", &reader, because: help), let account {
                endpoint?.credentials = .init(user: account.value, password: token)
            }
        } else if let span = reader.keySpan("auth_token") {
            self.sink.report(.badChannelSetting("auth_token", "is not used with 'user'", at: span, help: "remove one"))
        }
        for pair in ["format", "body"].compactMap({ reader.pair($0) }) {
            let help = "remove it, or replace 'account_sid' and 'auth_token' with a gateway's 'url'"
            self.sink.report(
                .badChannelSetting(pair.key.text, "is not used with Twilio", at: pair.key.span, help: help)
            )
        }
        let from = reader.requiredText("from", because: "add your Twilio number, sender id or Messaging Service SID")
        guard let endpoint, let account, let from else {
            return nil
        }
        let sender = from.value.hasPrefix("+") ? self.phoneNumber(from) : from.value
        return SMS(endpoint: endpoint, provider: .twilio(account: account.value), from: sender, to: recipients)
    }

    private func gateway(_ reader: inout MappingReader, to recipients: [String]) -> SMS? {
        let endpoint = self.endpoint(at: self.webAddress(&reader, "url", isSecret: false), &reader)
        let format = reader.word("format", SMS.Format.self)?.value ?? .json
        let from = reader.text("from")?.value
        var body: JSON =
            from == nil ? ["to": "{to}", "text": "{text}"] : ["to": "{to}", "from": "{from}", "text": "{text}"]
        if let fields = reader.named("body", "a mapping of the request's fields"), let span = reader.keySpan("body") {
            body = .object(fields.map { JSONMember($0.name.value, self.template($0.value, isFlat: format != .json)) })
            for name in ["{to}", "{text}"] + (from == nil ? [] : ["{from}"]) where !body.text.contains(name) {
                let help = "give one of its fields the value \"\(name)\", in quotes"
                self.sink.report(.badChannelSetting("body", "does not contain \(name)", at: span, help: help))
            }
            if body.text.contains("{from}") {
                _ = reader.require("from", because: "'body' contains {from}")
            }
        }
        return endpoint.map {
            SMS(endpoint: $0, provider: .gateway(format, body: Secret(body)), from: from, to: recipients)
        }
    }

    /// Converts a value of `body`; only JSON can have nested values and types.
    func template(_ node: YAMLNode, isFlat: Bool) -> JSON {
        if isFlat, node.scalar == nil {
            let help = "put a placeholder in quotes; only 'format: json' can send lists and mappings"
            self.sink.report(.badChannelSetting("body", "has a nested value", at: node.span, help: help))
        }
        switch node.kind {
        case .scalar(let scalar):
            // YAML reads +4420 and 007 as numbers, which would lose the sign and the zeros.
            let isText = isFlat || self.expanded.contains(scalar.span) || scalar.resolved.json.text != scalar.text
            return isText ? .string(scalar.text) : scalar.resolved.json
        case .sequence(let nodes): return .array(nodes.map { self.template($0, isFlat: false) })
        case .mapping(let pairs):
            return .object(pairs.map { JSONMember($0.key.text, self.template($0.value, isFlat: false)) })
        }
    }
}

/// The keys of the channels that use a vendor's API.
extension KeyTable {
    static let pagerDuty = KeyTable(
        "pagerduty",
        including: [.route, .clientTLS],
        [
            Key(
                "routing_key",
                .text,
                required: true,
                aliases: ["integration_key"],
                "The key of an Events API v2 integration, as ${NAME} or ${file:PATH}."
            ),
            Key(
                "min_severity",
                .word(of: ChannelConfiguration.PagerDuty.Threshold.self),
                "The lowest severity that triggers an alert. Defaults to 'warning'."
            ),
            Key("url", .text, "The address of the API. Defaults to \(ChannelConfiguration.PagerDuty.defaultURL)."),
        ]
    )

    static let sms = KeyTable(
        "sms",
        including: [.connection, .clientTLS],
        [
            Key("account_sid", .text, "Twilio's Account SID."),
            Key("auth_token", .text, "Twilio's Auth Token, as ${NAME} or ${file:PATH}."),
            Key("from", .text, "The sender: a number, a sender id or Twilio's Messaging Service SID."),
            Key("to", .texts, "The phone numbers, with country code. Without them, the channel only pages people."),
            Key(
                "url",
                .text,
                "The gateway's URL. With 'account_sid', a replacement for \(ChannelConfiguration.SMS.twilioURL)."
            ),
            Key("headers", .map(.text), "Further headers, such as Authorization."),
            Key(
                "format",
                .word(of: ChannelConfiguration.SMS.Format.self),
                "The encoding of a gateway's request. Defaults to 'json'; 'query' sends a GET request."
            ),
            Key(
                "body",
                .map(.anything),
                "The fields of a gateway's request, in which {to}, {from} and {text} are replaced."
            ),
        ],
        rules: [.atLeastOne(["account_sid", "url"])]
    )

    static let slackApp = ConfigurationReader.KindWord.slack.table(
        "Posts as a Slack app, with one thread per incident.",
        name: "slack_app",
        including: [.route, .clientTLS],
        Key("token", .text, required: true, "The bot token (xoxb-…), as ${NAME} or ${file:PATH}."),
        Key("channel", .text, "The Slack channel's id or name. Without it, the channel only pages people."),
        Key("signing_secret", .text, "The app's signing secret. It enables buttons, through POST /slack/actions."),
        Key("app_token", .text, "An app-level token (xapp-…). It enables buttons, through Socket Mode."),
        Key("url", .text, "The address of the Web API. Defaults to \(ChannelConfiguration.SlackApp.defaultURL).")
    )
}
