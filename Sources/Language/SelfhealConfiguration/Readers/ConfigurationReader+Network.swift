// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `security.network` and `http.tls`.
extension ConfigurationReader {
    func network(_ security: inout MappingReader) -> NetworkSettings {
        var settings = NetworkSettings()
        // Earlier versions accepted any keys beside 'enabled: false'.
        guard security.pair("network")?.value["enabled"]?.scalar?.text != "false" else {
            return settings
        }
        security.section("network") { network, _ in
            _ = network.bool("enabled")
            settings.trustedProxies = self.networks("trusted_proxies", network)
            network.section("tls") { tls, _ in
                let versions = NetworkSettings.TLSVersion.allCases.map(\.rawValue)
                let version = tls.text("min_version").flatMap { self.word($0, of: versions, "min_version", tls) }
                settings.minTLSVersion = version.flatMap(NetworkSettings.TLSVersion.init) ?? settings.minTLSVersion
                settings.cipherSuites =
                    self.words("cipher_suites", of: NetworkSettings.knownCipherSuites, tls) ?? settings.cipherSuites
                _ = tls.text("certificate_validation").map {
                    self.word($0, of: ["strict"], "certificate_validation", tls)
                }
                settings.sendsHSTS = tls.flag("hsts")
            }
            network.section("access_control") { access, _ in
                settings.allowed = self.networks("allowed_networks", access)
                settings.denied = self.networks("denied_networks", access)
            }
            network.section("rate_limiting") { rate, _ in
                let limit = NetworkSettings.RateLimit(
                    requestsPerMinute: rate.int("requests_per_minute")?.value
                        ?? rate.table.defaultValue(of: "requests_per_minute"),
                    burst: rate.int("burst_size")?.value ?? rate.table.defaultValue(of: "burst_size")
                )
                settings.rateLimit = rate.flag("enabled") ? limit : nil
            }
        }
        return settings
    }

    private func networks(_ key: String, _ reader: MappingReader) -> [IPNetwork] {
        (reader.texts(key) ?? []).compactMap { text in
            let network = IPNetwork(text.value)
            if network == nil {
                self.sink.report(.badNetwork(text))
            }
            return network
        }
    }

    private func word(_ text: Spanned<String>, of known: [String], _ key: String, _ reader: MappingReader) -> String? {
        guard known.contains(text.value) else {
            reader.refuse(text, for: key, known: known)
            return nil
        }
        return text.value
    }

    /// Reads a list that must have at least one of the known words.
    func words(_ key: String, of known: [String], _ reader: MappingReader) -> [String]? {
        if let node = reader.take(key), node.sequence?.isEmpty == true {
            reader.refuse(Spanned("[]", at: node.span), for: key, known: known)
        }
        return reader.texts(key)?.compactMap { self.word($0, of: known, key, reader) }
    }

    func listenerTLS(_ http: inout MappingReader) -> HTTPSettings.TLS? {
        var settings: HTTPSettings.TLS?
        http.section("tls") { tls, _ in
            let paths = ["certificate", "key", "client_ca_file"].map { key in
                tls.text(key).map { self.directories.resolve($0) }
            }
            let isRequired = tls.flag("require_client_certificate")
            if isRequired, paths[2] == nil, let span = tls.keySpan("require_client_certificate") {
                let key = Spanned("require_client_certificate", at: span)
                self.sink.report(
                    .lacking("'client_ca_file'", for: key, help: "name the CA that signs client certificates")
                )
            }
            settings = HTTPSettings.TLS(
                certificate: paths[0] ?? "",
                key: paths[1] ?? "",
                clientAuthorities: paths[2],
                requiresClientCertificate: isRequired
            )
        }
        return settings
    }

    /// Warns of settings that look like protection but have nothing to apply to.
    func checkListenerSecurity(_ root: YAMLNode, _ site: SelfhealConfiguration) {
        func warn(_ pair: YAMLPair?, without needed: String) {
            if let pair {
                self.sink.report(.unusedSecuritySetting(pair.key.text, without: needed, at: pair.key.span))
            }
        }
        guard let http = site.http else {
            return warn(root["security"]?.pair("oidc"), without: "http")
        }
        if http.tls == nil, let network = root["security"]?["network"], network["enabled"]?.scalar?.text != "false" {
            warn(network["tls"]?.pair("min_version") ?? network["tls"]?.pair("cipher_suites"), without: "http.tls")
        }
        let people = root["people"]?.sequence ?? []
        if http.tls?.clientAuthorities == nil {
            warn(people.compactMap { $0.pair("certificate") }.first, without: "http.tls.client_ca_file")
        }
        if site.oidc == nil {
            warn(people.compactMap { $0.pair("oidc_subject") }.first, without: "security.oidc")
        }
    }
}

extension KeyTable {
    static let listenerTLS = KeyTable(
        "http_tls",
        [
            Key(
                "certificate",
                .path,
                required: true,
                "A PEM file with the certificate, followed by any intermediate ones."
            ),
            Key("key", .path, required: true, "A PEM file with the private key, without a passphrase."),
            Key("client_ca_file", .path, "A PEM file of the authorities that sign client certificates."),
            Key(
                "require_client_certificate",
                .bool,
                default: false,
                "Whether connections without a client certificate are refused, on all routes."
            ),
        ]
    )

    static let network = KeyTable(
        "network",
        [
            Key("enabled", .bool, default: true, "Whether the section applies."),
            Key("tls", .table(.networkTLS), "The protocol settings for 'http.tls'."),
            Key(
                "trusted_proxies",
                .texts,
                "The networks of the proxies whose X-Forwarded-For and X-Forwarded-Proto headers are used."
            ),
            Key("access_control", .table(.accessControl), "The networks that may send requests."),
            Key("rate_limiting", .table(.rateLimiting), "The rate limit for each client address."),
        ]
    )

    private static let networkTLS = KeyTable(
        "network_tls",
        [
            Key(
                "min_version",
                .either(.word(NetworkSettings.TLSVersion.allCases.map(\.rawValue)), .number),
                default: "1.2",
                "The oldest version of TLS that clients may use."
            ),
            Key(
                "cipher_suites",
                .oneOrMore(.word(NetworkSettings.knownCipherSuites)),
                "The cipher suites for TLS 1.2, in order of preference. By default, all of these."
            ),
            Key(
                "certificate_validation",
                .word(["strict"]),
                "Certificates are always validated, so 'strict' is the only value."
            ),
            Key("hsts", .bool, default: true, "Whether responses over HTTPS have a Strict-Transport-Security header."),
        ]
    )

    private static let accessControl = KeyTable(
        "access_control",
        [
            Key(
                "allowed_networks",
                .texts,
                "Networks such as 10.0.0.0/8. With this list, other addresses are refused."
            ),
            Key("denied_networks", .texts, "Networks that are refused, unless a more specific one is allowed."),
        ]
    )

    private static let rateLimiting = KeyTable(
        "rate_limiting",
        [
            Key("enabled", .bool, default: true, "Whether the limit applies."),
            Key("requests_per_minute", .int(1...6_000_000), default: 1_000, "The sustained rate."),
            Key("burst_size", .int(1...1_000_000), default: 100, "The number of requests that may arrive at once."),
        ]
    )
}
