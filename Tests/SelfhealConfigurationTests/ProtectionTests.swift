// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct ProtectionTests {
    private static let tls = "tls: { certificate: a, key: b }"
    private static let token = "{ token: '${TOKEN}' }"
    private static let proxy = "listen: '127.0.0.1:1', url: 'https://heal.example.com'"
    private static let plain = "sasl: { mechanism: PLAIN, user: a, password: '${TOKEN}'"

    private static func load(_ text: String, host: String = "far.example.com") -> Loaded {
        Loaded(
            "cluster: { kafka_brokers: [{ name: k, host: '\(host)' }] }\n\(text)",
            environment: ["TOKEN": "0123456789abcdef"]
        )
    }

    private static func codes(_ text: String, host: String = "far.example.com") -> [UInt16] {
        self.load(text, host: host).diagnostics.map(\.code.number).sorted()
    }

    @Test(
        arguments: [
            ("listen: '127.0.0.1:1', alertmanager: { open: true }", []),
            ("listen: '[::1]:1', url: 'http://localhost:8080'", []),
            ("listen: '0.0.0.0:1'", [542, 548]),
            ("listen: '[::]:1', allow_plain_http: true", [542]),
            ("listen: '10.0.0.1:1', allow_anonymous: [metrics]", [548]),
            ("listen: '0.0.0.0:1', \(tls), metrics: \(token), alertmanager: \(token)", []),
            ("listen: '0.0.0.0:1', \(tls), metrics: {}", [542]),
            ("listen: '0.0.0.0:1', \(tls), metrics: { token: short }", [543]),
            (proxy, [542]),
            ("\(proxy), metrics: { enabled: false }", []),
            ("\(proxy), allow_anonymous: metrics, webhooks: { a: { open: true } }", [542]),
            ("\(proxy), allow_anonymous: alerts, alertmanager: { open: true }", [542]),
            ("\(proxy), allow_anonymous: [metrics, alerts], alertmanager: { open: true }", []),
            ("\(proxy), allow_anonymous: [metrics, all]", [104]),
            ("listen: '127.0.0.1:1', \(tls), url: 'http://localhost:1'", [554]),
            ("listen: '127.0.0.1:1', \(tls), url: 'http://localhost:2', allow_plain_http: true", []),
        ] as [(String, [UInt16])]
    )
    func `a listener that other machines reach needs protection or an exception`(keys: String, codes: [UInt16]) {
        #expect(
            Self.load("http: { \(keys) }").diagnostics.filter { $0.severity == .error }.map(\.code.number).sorted()
                == codes
        )
    }

    @Test func `only the refused routes are off`() throws {
        let text = "http: { \(Self.proxy), alertmanager: \(Self.token), webhooks: { a: { open: true } } }"
        let http = try #require(Self.load(text).result.partial?.http)
        #expect(http.metrics == .off && http.webhooks.map(\.key) == [.refused] && !http.servesOnlyHealth)
        #expect(http.alertmanager == .token(Secret("0123456789abcdef")))
    }

    @Test(
        arguments: [
            ("kafka: { \(plain) } }", [581]),
            ("kafka: { sasl: { mechanism: OAUTHBEARER, token_command: [token] } }", [581]),
            ("kafka: { tls: true, controllers: { \(plain) } } }", [581]),
            ("kafka: { \(plain), allow_unencrypted: true } }", []),
            ("kafka: { \(plain) } }\nsecurity: { ssl: { enabled: true } }", []),
            ("kafka: { sasl: { mechanism: SCRAM-SHA-512, user: a, password: '${TOKEN}' } }", []),
            ("monitoring: { monitors: [{ redis: { port: 1, password: '${TOKEN}' } }] }", [581]),
            ("monitoring: { monitors: [{ redis: { port: 1, password: '${TOKEN}', tls: never } }] }", []),
            ("monitoring: { monitors: [{ redis: { port: 1 } }] }", []),
        ] as [(String, [UInt16])]
    )
    func `a login goes unencrypted only to this machine`(text: String, codes: [UInt16]) {
        #expect(Self.codes(text) == codes && Self.codes(text, host: "127.example.com") == codes)
        #expect(Self.codes(text, host: "127.0.0.2") == [])
    }

    @Test func `a cluster's own login is refused, and the others are kept`() throws {
        let text =
            "clusters: { west: { kafka_brokers: [{ host: w }], kafka: { \(Self.plain) } } } }\nkafka: { \(Self.plain) } }"
        let loaded = Self.load(text, host: "localhost")
        #expect(loaded.diagnostics.map(\.span.start.line) == [2])
        #expect(try #require(loaded.result.partial).clusters.map { $0.kafka?.login?.isRefused } == [nil, true])
    }

    @Test(arguments: [
        ("u:${TOKEN}@db/heal", true), ("u:${TOKEN}@127.0.0.1:1,db:2/heal", true),
        ("/heal?host=db&password=${TOKEN}", true),
        ("u@db:5432/heal", false), ("u:${TOKEN}@[::1]:1/heal", false), ("u:${TOKEN}@%2Frun/heal", false),
        ("u:${TOKEN}@db/heal?sslmode=disable", false), ("u:${TOKEN}@db/heal?sslrootcert=ca.pem", false),
    ])
    func `a store that will be verified without an authority is reported`(url: String, isReported: Bool) {
        #expect(Self.codes("store: { postgres: 'postgres://\(url)' }") == (isReported ? [549] : []))
    }
}
