// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `http:`, the daemon's listen address and authentication.
extension ConfigurationReader {
    /// The minimum length of a secret.
    ///
    /// A shorter one could be guessed.
    private static let minSecretBytes = 16

    func http(_ reader: inout MappingReader, _ stored: HTTPSettings) -> HTTPSettings? {
        let listen = reader.text("listen")
        let url = reader.text("url").flatMap(self.publicURL)
        let tls = self.listenerTLS(&reader)
        let alertmanager = reader.take("alertmanager")
        let key = alertmanager.flatMap { self.key($0, "'alertmanager'") }
        let webhooks = (reader.named("webhooks", "a mapping of names to their keys") ?? []).compactMap { name, node in
            self.name(name, "webhook").flatMap { name in
                self.key(node, "webhook '\(name.value)'").map { HTTPSettings.Webhook(name: name.value, key: $0) }
            }
        }
        var settings = stored
        settings.metrics = self.metricsAccess(&reader)
        settings.allowsPlainHTTP = reader.flag("allow_plain_http")
        let routes = self.words("allow_anonymous", of: HTTPSettings.AnonymousRoute.allCases.map(\.rawValue), reader)
        settings.anonymousRoutes = Set((routes ?? []).compactMap(HTTPSettings.AnonymousRoute.init))
        guard let listen else {
            return nil
        }
        guard let (address, port) = Self.place(listen.value) else {
            self.sink.report(.badListenAddress(listen.value, at: listen.span))
            return nil
        }
        (settings.address, settings.port) = (address, port)
        (settings.alertmanager, settings.webhooks) = (key, webhooks)
        (settings.publicURL, settings.tls) = (url, tls)
        return settings
    }

    private func metricsAccess(_ http: inout MappingReader) -> HTTPSettings.Metrics {
        var access = HTTPSettings.Metrics.open
        http.section("metrics") { metrics, _ in
            let token = self.secret("token", &metrics)
            if !metrics.flag("enabled") {
                access = .off
            } else if metrics.keySpan("token") != nil {
                access = self.longEnough(token, "'metrics'").map { .token($0) } ?? .off
            }
        }
        return access
    }

    private func longEnough(_ secret: Spanned<Secret<String>>?, _ what: String) -> Secret<String>? {
        if let secret, secret.value.reveal().utf8.count < Self.minSecretBytes {
            self.sink.report(.shortSecret(what, least: Self.minSecretBytes, at: secret.span))
            return nil
        }
        return secret?.value
    }

    /// Whether a path needs no escaping in a link or a cookie, and has no empty or relative segment.
    private static func isPlainPath(_ path: String) -> Bool {
        !path.contains("//")
            && path.split(separator: "/").allSatisfy { $0 != "." && $0 != ".." && WebURL.escaped(String($0)) == $0 }
    }

    private func publicURL(_ text: Spanned<String>) -> String? {
        guard let url = WebURL(text.value), Self.isPlainPath(url.target), !url.hasUserInfo else {
            self.sink.report(
                .unknownWord(
                    text.value,
                    for: "url",
                    at: text.span,
                    known: ["https://HOST", "https://HOST:PORT", "https://HOST/PATH", "http://HOST:PORT"]
                )
            )
            return nil
        }
        return text.value.hasSuffix("/") ? String(text.value.dropLast()) : text.value
    }

    /// Reads `system: { metrics: { port: … } }`, which serves `/metrics`, `/health` and `/ready` on all addresses and
    /// accepts no alerts.
    func metrics(_ root: inout MappingReader, _ http: inout HTTPSettings?) {
        let own = root.keySpan("http")
        root.section("system") { system, _ in
            system.section("metrics") { metrics, key in
                if let format = metrics.text("format"), format.value != "prometheus" {
                    metrics.refuse(format, for: "format", known: ["prometheus"])
                }
                let port = metrics.int("port")?.value
                guard metrics.flag("enabled") else {
                    return
                }
                if let own, let http, let port, port != http.port {
                    self.sink.report(.sameMeaning("metrics", "http", at: key.span, first: own))
                }
                http = http ?? HTTPSettings(address: "0.0.0.0", port: port ?? metrics.table.defaultValue(of: "port"))
            }
        }
    }

    private func key(_ node: YAMLNode, _ what: String) -> HTTPSettings.Key? {
        guard var reader = MappingReader(node, what: what, keys: .httpKey, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let token = self.secret("token", &reader)
        let signature = self.secret("signing_key", &reader)
        let isOpen = reader.flag("open")
        let forge = reader.word("sender", HTTPSettings.Forge.self)
        // A value that is present but not a text has already been reported.
        let written = ["token", "signing_key"].count { reader.keySpan($0) != nil } + (isOpen ? 1 : 0)
        guard written == 1 else {
            self.sink.report(.noKeyOrTwo(what, at: reader.span))
            return nil
        }
        if let forge, reader.keySpan(forge.value.secretKey) == nil {
            self.sink.report(.senderWithoutSecret(forge.value, at: forge.span))
            return nil
        }
        guard !isOpen else {
            return .open
        }
        guard let key = self.longEnough(token ?? signature, what) else {
            return nil
        }
        return forge.map { .forge($0.value, key) } ?? (token == nil ? .signature(key) : .token(key))
    }

    /// `127.0.0.1:9480`, `[::1]:9480`.
    private static func place(_ text: String) -> (address: String, port: Int)? {
        guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...]),
            (1...65_535).contains(port)
        else {
            return nil
        }
        var address = text[..<colon]
        if address.hasPrefix("["), address.hasSuffix("]") {
            address = address.dropFirst().dropLast()
            let isSix = address.contains(":") && address.utf8.allSatisfy { Self.sixBytes.contains($0) }
            return isSix ? (String(address), port) : nil
        }
        let parts = address.split(separator: ".", omittingEmptySubsequences: false)
        let isFour =
            parts.count == 4
            && parts.allSatisfy { part in
                (1...3).contains(part.utf8.count) && part.utf8.allSatisfy { (48...57).contains($0) }
                    && Int(part).map { $0 < 256 } ?? false
            }
        return isFour ? (String(address), port) : nil
    }

    private static let sixBytes = Set("0123456789abcdefABCDEF:.".utf8)
}
