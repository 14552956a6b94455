// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

extension ConfigurationReader {
    enum KindWord: String, CaseIterable {
        case smtp
        case webhook
        case slack
        case file
        case console
        case pagerduty
        case sms
        case teams
        case plugin
    }

    func channels(_ node: YAMLNode) -> [Channel] {
        guard let reader = MappingReader(node, what: "'notifications'", keys: .notifications, sink: self.sink) else {
            return []
        }
        defer { reader.finish() }
        var channels = reader.named("channels", "a mapping of names to channels")?.compactMap(self.channel) ?? []
        for (word, keys, example) in Self.shortForms {
            guard let pair = reader.pair(word.rawValue) else { continue }
            let (name, help) = (word.rawValue, "write \(word.rawValue): { \(example) }")
            if channels.contains(where: { $0.name == name }) {
                self.sink.report(.duplicateChannel(name, at: pair.key.span))
            } else if var short = MappingReader(pair.value, what: "'\(name)'", keys: keys, sink: self.sink, help: help)
            {
                if let kind = self.settings(of: word, &short) {
                    channels.append(Channel(name: name, kind: kind))
                }
                short.finish()
            }
        }
        return channels
    }

    /// The keys of `notifications` that define a channel named after its kind.
    static let shortForms: [(word: KindWord, keys: KeyTable, example: String)] = [
        (.smtp, .mail, "server: …, from: …, to: […]"),
        (.sms, .sms, "account_sid: …, auth_token: …, from: …, to: […]"),
        (.pagerduty, .pagerDuty, "routing_key: \"${PAGERDUTY_ROUTING_KEY}\""),
    ]

    private func settings(of word: KindWord, _ reader: inout MappingReader) -> ChannelConfiguration? {
        switch word {
        case .smtp: self.mail(&reader)
        case .webhook: self.webhook(&reader, isChat: false).map { .webhook($0) }
        case .slack where reader.table.name == KeyTable.slackApp.name: self.slackApp(&reader)
        case .slack: self.webhook(&reader, isChat: true).map { .slack($0) }
        case .file: reader.requiredText("path").map { .file(path: self.directories.resolve($0)) }
        case .console: .console
        case .plugin: self.pluginCommand(&reader).map { .plugin(command: $0) }
        case .pagerduty: self.pagerDuty(&reader)
        case .sms: self.sms(&reader)
        case .teams: self.webhook(&reader, isChat: true).map { .teams($0) }
        }
    }

    private func pluginCommand(_ reader: inout MappingReader) -> [String]? {
        guard reader.require("command", because: "write command: [PROGRAM, ARGUMENT]") != nil,
            let words = reader.texts("command")
        else {
            return nil
        }
        return words.enumerated().map { index, word in
            index == 0 && word.value.contains("/") ? self.directories.resolve(word) : word.value
        }
    }

    private func channel(name: Spanned<String>, node: YAMLNode) -> Channel? {
        let what = "channel '\(name.value)'"
        guard self.name(name, "channel") != nil,
            var reader = MappingReader(node, what: what, keys: .channelKind, sink: self.sink)
        else {
            return nil
        }
        let words = KindWord.allCases.map(\.rawValue).joined(separator: ", ")
        let help = "add 'kind:' with one of \(words)"
        let word = reader.require("kind", because: help).flatMap { reader.word($0, "kind", KindWord.self) }
        guard let word else {
            // The valid keys depend on the kind.
            reader.finish(reportingUnknownKeys: false)
            return nil
        }
        reader.table = word.value == .slack && Self.isSlackApp(node) ? .slackApp : word.value.keys
        let kind = self.settings(of: word.value, &reader)
        reader.finish()
        return kind.map { Channel(name: name.value, kind: $0) }
    }

    // MARK: Mail

    private func mail(_ reader: inout MappingReader) -> ChannelConfiguration? {
        let server = self.mailServer(&reader)
        let from = reader.requiredText("from").flatMap(self.mailAddress)
        let recipients = self.recipients(&reader)
        let encryption = reader.word("tls", ChannelConfiguration.Encryption.self)
        let usesOAuth = reader.keySpan("oauth") != nil
        let credentials = usesOAuth ? nil : self.credentials(&reader)
        let oauth = usesOAuth ? self.oauth(&reader) : nil
        let authorities = reader.text("ca_file").map { self.directories.resolve($0) }
        let hello = reader.text("hello")
        if let hello, !Characters.isHost(hello.value) || hello.value.contains("%") {
            self.sink.report(.badHost(hello.value, at: hello.span))
        }
        let proxy = self.channelProxy(&reader)
        guard let server, let from else {
            return nil
        }
        let isEncrypted = server.scheme == .smtps || (encryption?.value ?? .required) == .required
        if credentials != nil || usesOAuth, !isEncrypted, !server.isOnThisMachine {
            self.sink.report(.passwordInTheOpen(at: encryption?.span ?? reader.span))
        }
        var settings = ChannelConfiguration.SMTP(
            server: server.text,
            requireTLS: encryption?.value ?? (server.isOnThisMachine ? .opportunistic : .required),
            credentials: credentials,
            from: from,
            to: recipients,
            trustedAuthorities: authorities,
            hello: hello?.value,
            proxy: proxy
        )
        settings.oauth = oauth
        return .smtp(settings)
    }

    private func oauth(_ mail: inout MappingReader) -> ChannelConfiguration.SMTP.OAuth? {
        _ = mail.require("user", because: "add the mailbox that sends, as in user: alerts@example.com")
        let user = mail.text("user")
        if mail.take("password") != nil, let span = mail.keySpan("password") {
            self.sink.report(.badChannelSetting("password", "is not used with 'oauth'", at: span, help: "remove it"))
        }
        var settings: ChannelConfiguration.SMTP.OAuth?
        mail.section("oauth") { section, _ in
            let url = self.webAddress(&section, "token_url", isSecret: false)
            let (id, secret) = (section.text("client_id"), self.secret("client_secret", &section))
            let scope: String = section.text("scope")?.value ?? section.table.defaultValue(of: "scope")
            if let user, let url, let id, let secret {
                settings = .init(
                    user: user.value,
                    tokenURL: url,
                    clientID: id.value,
                    clientSecret: secret.value,
                    scope: scope
                )
            }
        }
        return settings
    }

    private func recipients(_ reader: inout MappingReader) -> [String] {
        guard let node = reader.take("to") else {
            return []
        }
        let texts = reader.texts("to") ?? []
        if case .sequence(let elements) = node.kind, elements.isEmpty {
            self.sink.report(.noRecipients(at: node.span))
        }
        return texts.compactMap(self.mailAddress)
    }

    /// `server: smtp://mail.example.com:587`, or `host:` and `port:`.
    private func mailServer(_ reader: inout MappingReader) -> MailServer? {
        let server = reader.text("server")
        let host = reader.text("host")
        let port = reader.int("port")
        if let server {
            if let host {
                self.sink.report(.sameMeaning("host", "server", at: host.span, first: server.span))
            }
            guard let read = MailServer(server.value) else {
                self.sink.report(.badMailServer(server.value, at: server.span))
                return nil
            }
            return read
        }
        guard let host else {
            if reader.take("host") == nil {
                _ = reader.require("server", because: "write server: smtp://mail.example.com:587")
            }
            return nil
        }
        guard Characters.isHost(host.value) else {
            self.sink.report(.badHost(host.value, at: host.span))
            return nil
        }
        return MailServer(host: host.value, port: port?.value)
    }

    func mailAddress(_ text: Spanned<String>) -> String? {
        let parts = text.value.split(separator: "@", omittingEmptySubsequences: false)
        let isClean = text.value.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7F }
        guard isClean, parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else {
            self.sink.report(.badMailAddress(text.value, at: text.span))
            return nil
        }
        return text.value
    }

    func credentials(_ reader: inout MappingReader) -> ChannelConfiguration.Credentials? {
        let user = reader.text("user")
        let password = self.secret("password", &reader)
        switch (user, password) {
        case (let user?, let password?):
            return ChannelConfiguration.Credentials(user: user.value, password: password.value)
        case (.some, nil):
            _ = reader.require("password", because: "write password: \"${SMTP_PASSWORD}\"")
            return nil
        case (nil, .some):
            _ = reader.require("user", because: "add the user that the password belongs to")
            return nil
        case (nil, nil):
            return nil
        }
    }

    // MARK: HTTP

    private func webhook(_ reader: inout MappingReader, isChat: Bool) -> ChannelConfiguration.Webhook? {
        let url = self.webAddress(&reader, "url", isSecret: isChat)
        let key = isChat ? nil : self.secret("signing_key", &reader)?.value
        var webhook = self.endpoint(at: url, signingKey: key, &reader)
        let body = isChat ? nil : self.webhookBody(&reader)
        webhook?.body = body
        return webhook
    }

    private func webhookBody(_ reader: inout MappingReader) -> Secret<JSON>? {
        guard let fields = reader.named("body", "a mapping of the request's fields"), let span = reader.keySpan("body")
        else {
            return nil
        }
        let body = JSON.object(fields.map { JSONMember($0.name.value, self.template($0.value, isFlat: false)) })
        let known = ChannelConfiguration.Webhook.Placeholder.allCases.map(\.rawValue)
        let names = body.text.split(separator: "{").compactMap { part -> String? in
            let name = part.prefix { $0.isLetter || $0 == "_" }
            return !name.isEmpty && part.dropFirst(name.count).first == "}" ? String(name) : nil
        }
        let help = "write placeholders in quotes, such as \"{text}\"; they are \(known.joined(separator: ", "))"
        if let unknown = names.first(where: { !known.contains($0) }) {
            self.sink.report(
                .badChannelSetting("body", "has the unknown placeholder {\(unknown)}", at: span, help: help)
            )
        } else if names.isEmpty {
            self.sink.report(.badChannelSetting("body", "contains no placeholder", at: span, help: help))
        } else if let bare = fields.first(where: { field in
            field.value.mapping.map { $0.count == 1 && $0[0].value.isNull } ?? false
        }) {
            self.sink.report(
                .badChannelSetting("body", "has a placeholder without quotes", at: bare.value.span, help: help)
            )
        }
        return Secret(body)
    }

    /// Reads the headers and the connection's keys.
    func endpoint(
        at url: Secret<String>?,
        signingKey key: Secret<String>? = nil,
        _ reader: inout MappingReader
    ) -> ChannelConfiguration.Webhook? {
        let headers = (reader.named("headers", "a mapping of names to strings") ?? []).compactMap { name, node in
            self.secret(node, name.value, isSecret: SecretNames.isLikelySecret(name.value), reader).map {
                ChannelConfiguration.Header(name.value, $0.value)
            }
        }
        let tls = self.clientTLS(&reader)
        let credentials = self.credentials(&reader)
        let proxy = self.channelProxy(&reader)
        return url.map {
            ChannelConfiguration.Webhook(
                url: $0,
                headers: headers,
                signingKey: key,
                tls: tls,
                credentials: credentials,
                proxy: proxy
            )
        }
    }

    /// Reads a proxy's URL, which may hold a password; `none` becomes an empty text.
    func channelProxy(_ reader: inout MappingReader) -> Secret<String>? {
        guard let text = reader.text("proxy") else {
            return nil
        }
        guard text.value != "none" else {
            return Secret("")
        }
        let scheme = ["http://", "https://", "socks5://", "socks5h://"].first { text.value.hasPrefix($0) }
        guard let scheme, text.value != scheme, text.value.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            self.sink.report(.badChannelProxy(in: reader.what, at: text.span))
            return nil
        }
        if text.value.contains("@"), !self.expanded.contains(text.span) {
            self.sink.report(.secretInFile("proxy", at: text.span))
        }
        return Secret(text.value)
    }

    /// Reads a URL.
    ///
    /// Diagnostics never quote it, because it is the only secret of many receivers.
    func webAddress(_ reader: inout MappingReader, _ key: String, isSecret: Bool) -> Secret<String>? {
        guard reader.require(key) != nil, let pair = reader.pair(key),
            let address = self.secret(pair.value, pair.key.text, isSecret: isSecret, reader)
        else {
            return nil
        }
        let text = address.value.reveal()
        let scheme = ["https://", "http://"].first { text.hasPrefix($0) }
        guard let scheme, text.utf8.count > scheme.utf8.count, text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            self.sink.report(.badWebAddress(in: reader.what, at: address.span))
            return nil
        }
        return address.value
    }

    // MARK: Secrets

    func secret(_ key: String, _ reader: inout MappingReader) -> Spanned<Secret<String>>? {
        reader.pair(key).flatMap { self.secret($0.value, $0.key.text, isSecret: true, reader) }
    }

    /// Reads a secret, which should not be written in the file itself.
    private func secret(
        _ node: YAMLNode,
        _ key: String,
        isSecret: Bool,
        _ reader: MappingReader
    ) -> Spanned<Secret<String>>? {
        guard let text = reader.text(node, key) else {
            return nil
        }
        if isSecret, !self.expanded.contains(text.span) {
            self.sink.report(.secretInFile(key, at: text.span))
        }
        return Spanned(Secret(text.value), at: text.span)
    }
}

/// The keys of `notifications`.
extension KeyTable {
    static let notifications = KeyTable(
        "notifications",
        [
            Key("channels", .map(channel, keys: .identifier), "The channels, by the names that runbooks use."),
            Key("smtp", .table(.mail), "A mail server, as a short form of a channel named 'smtp'."),
            Key("sms", .table(.sms), "An SMS provider, as a short form of a channel named 'sms'."),
            Key("pagerduty", .table(.pagerDuty), "An integration, as a short form of a channel named 'pagerduty'."),
            Key(
                "escalation",
                .table(.escalation),
                "Who is paged while a gate, a failed run or a problem has no answer."
            ),
        ]
    )

    private static let channel = ValueType(
        .either((ConfigurationReader.KindWord.allCases.map(\.keys) + [.slackApp]).map { keys in .table(keys) })
    )

    /// The keys of a channel whose kind is not known yet.
    fileprivate static let channelKind = KeyTable("channel", [Key("kind", .text, "The kind of channel.")])

    fileprivate static let mail = KeyTable(
        "mail",
        including: [.connection],
        [
            Key("server", .text, "The mail server, as smtp://HOST:587 or smtps://HOST:465."),
            Key("host", .text, "The server's host, in place of 'server'."),
            Key("port", .port, "The port that goes with 'host'. Port 465 uses TLS from the start."),
            Key(
                "tls",
                .word(of: ChannelConfiguration.Encryption.self),
                "The use of STARTTLS. Defaults to 'required', or to 'opportunistic' for a server on this machine."
            ),
            Key("from", .text, required: true, aliases: ["from_email"], "The sender."),
            Key("to", .texts, aliases: ["to_emails"], "The recipients. Without them, the channel only pages people."),
            .caFile,
            Key("hello", .text, "The name sent with EHLO. Defaults to this machine's host name."),
            Key(
                "oauth",
                .table(.mailOAuth),
                "Logs 'user' in with a token instead of a password, as Microsoft 365 needs."
            ),
        ],
        rules: [.atLeastOne(["server", "host"])]
    )

    fileprivate static let mailOAuth = KeyTable(
        "mail_oauth",
        [
            Key("token_url", .text, required: true, "The endpoint that grants tokens for client credentials."),
            Key("client_id", .text, required: true, "The application's id."),
            Key("client_secret", .text, required: true, "Its secret, as ${NAME} or ${file:PATH}."),
            Key("scope", .text, default: "https://outlook.office365.com/.default", "The scope of the token."),
        ]
    )

    fileprivate static let post = KeyTable(
        "http_delivery",
        including: [.connection, .clientTLS],
        [
            Key("url", .text, aliases: ["webhook_url"], "The receiver's URL."),
            Key("headers", .map(.text), "Further headers, such as Authorization."),
        ],
        rules: [.exactlyOne(of: ["url", "webhook_url"])]
    )

    static let connection = KeyTable(
        "channel_connection",
        including: [.route],
        [
            Key("user", .text, aliases: ["username"], "The user for SMTP or HTTP basic authentication."),
            Key("password", .text, "That user's password, as ${NAME} or ${file:PATH}."),
        ]
    )

    static let route = KeyTable(
        "channel_route",
        [
            Key(
                "proxy",
                .text,
                "The URL of a proxy, or 'none'. By default mail uses none, and HTTP follows https_proxy, http_proxy and no_proxy."
            )
        ]
    )
}

extension ConfigurationReader.KindWord {
    fileprivate var keys: KeyTable {
        switch self {
        case .smtp: self.table("Sends mail.", including: [.mail])
        case .webhook:
            self.table(
                "Posts JSON to any receiver.",
                including: [.post],
                Key(
                    "signing_key",
                    .text,
                    aliases: ["secret"],
                    "A key that signs each message with HMAC-SHA256, as ${NAME} or ${file:PATH}."
                ),
                Key(
                    "body",
                    .map(.anything),
                    "The JSON to send in place of the standard one, with placeholders such as \"{title}\" and \"{text}\" in its texts."
                )
            )
        case .slack: self.table("Posts to an incoming webhook of Slack.", including: [.post])
        case .file:
            self.table("Appends one JSON line per notification.", Key("path", .path, required: true, "The file."))
        case .console: self.table("Prints to the engine's standard error.")
        case .plugin:
            self.table(
                "Runs a program for each notification.",
                Key("command", .command, required: true, "The program and its arguments.")
            )
        case .pagerduty: self.table("Triggers and resolves alerts in PagerDuty.", including: [.pagerDuty])
        case .sms: self.table("Sends text messages through Twilio or an HTTP gateway.", including: [.sms])
        case .teams: self.table("Posts cards to a workflow of Microsoft Teams.", including: [.post])
        }
    }

    func table(
        _ description: String,
        name: String? = nil,
        including included: [KeyTable] = [],
        _ keys: Key...
    ) -> KeyTable {
        let kind = Key("kind", .word([self.rawValue]), required: true, description)
        return KeyTable(
            "\(name ?? self.rawValue)_channel",
            including: included + [.delivery] + (self == .pagerduty ? [] : [.threshold]),
            [kind] + keys
        )
    }
}

/// The address of a mail server.
private struct MailServer {
    enum Scheme: String {
        case smtp
        case smtps
    }

    let scheme: Scheme
    let text: String
    let isOnThisMachine: Bool

    /// Reads `smtp://host:port`.
    init?(_ text: String) {
        guard let colon = text.firstIndex(of: ":"), let scheme = Scheme(rawValue: String(text[..<colon])) else {
            return nil
        }
        let rest = text[colon...]
        guard rest.hasPrefix("://") else {
            return nil
        }
        var host = rest.dropFirst(3)
        if let end = host.lastIndex(of: ":"), !host.hasSuffix("]") {
            guard let port = Int(host[host.index(after: end)...]), (1...65_535).contains(port) else {
                return nil
            }
            host = host[..<end]
        }
        let bare = host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host
        guard Characters.isHost(String(bare)) else {
            return nil
        }
        self.scheme = scheme
        self.text = text
        self.isOnThisMachine = bare.isLoopbackHost
    }

    /// Chooses the scheme by port.
    ///
    /// Port 465 uses implicit TLS, and all others start unencrypted.
    init(host: String, port: Int?) {
        self.scheme = port == 465 ? .smtps : .smtp
        let bracketed = host.contains(":") ? "[\(host)]" : host
        self.text = "\(self.scheme.rawValue)://\(bracketed)\(port.map { ":\($0)" } ?? "")"
        self.isOnThisMachine = host.isLoopbackHost
    }
}
