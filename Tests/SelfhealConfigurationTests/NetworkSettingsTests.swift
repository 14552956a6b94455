// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct NetworkSettingsTests {
    private static let cluster = "cluster: { nodes: [{ name: a, host: a.example.com }] }\n"

    private static func network(_ text: String) throws -> NetworkSettings {
        try #require(Loaded(Self.cluster + "security: { network: \(text) }").configuration).network
    }

    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1"), ("::ffff:10.0.0.1", "10.0.0.1"), ("::", "::"), ("0:0:0:0:0:0:0:1", "::1"),
        ("2001:DB8:0:0:1:0:0:1", "2001:db8::1:0:0:1"), ("1:0:2:3:4:5:6:7", "1:0:2:3:4:5:6:7"), ("fd00::", "fd00::"),
    ])
    func `an address is shown in its canonical form`(text: String, canonical: String) {
        #expect(IPAddress(text)?.description == canonical)
    }

    @Test(arguments: [
        "", "/", "10.0.0", "10.0.0.256", "010.0.0.1", "+1.0.0.1", "10.0.0.0/33", "10.0.0.0/", "10.1.2.3/8",
        "example.com",
        ":::", "1::2::3", "1:2:3:4:5:6:7", "1:2:3:4::5:6:7:8", "12345::", "1.2.3.4::", "::/129", "::/-1",
    ])
    func `a malformed network is refused`(text: String) {
        #expect(IPNetwork(text) == nil)
    }

    @Test(
        arguments: [
            ("[10.0.0.0/8]", "[0.0.0.0/0]", ["10.9.9.9", "::ffff:10.0.0.1"], ["11.0.0.1", "127.0.0.1", "::1"]),
            ("[10.0.0.0/8, 10.1.2.3]", "[10.1.0.0/16]", ["10.2.0.1", "10.1.2.3"], ["10.1.2.4"]),
            ("[10.0.0.0/8]", "[10.0.0.0/8]", [], ["10.0.0.1"]),
            ("[]", "[192.0.2.0/24, '::/0']", ["192.0.3.1"], ["192.0.2.255", "fd00::1"]),
            ("['fd00::/8']", "[]", ["fdff::1"], ["fe00::1", "10.0.0.1"]),
        ] as [(String, String, [String], [String])]
    )
    func `the most specific network decides`(
        allowed: String,
        denied: String,
        admitted: [String],
        refused: [String]
    ) throws {
        let network = try Self.network(
            "{ access_control: { allowed_networks: \(allowed), denied_networks: \(denied) } }"
        )
        #expect(try (admitted + refused).filter { network.admits(try #require(IPAddress($0))) } == admitted)
    }

    @Test(
        arguments: [
            ("192.0.2.1", "198.51.100.1", "192.0.2.1"), ("10.0.0.1", "", "10.0.0.1"),
            ("10.0.0.1", "10.0.0.9 198.51.100.1 10.0.0.2", "198.51.100.1"),
            ("10.0.0.1", "junk 198.51.100.1:443", "198.51.100.1"),
            ("10.0.0.1", "[2001:db8::1]:443", "2001:db8::1"), ("10.0.0.1", "198.51.100.1 unknown", nil),
        ] as [(String, String, String?)]
    )
    func `the client is the last hop before the trusted proxies`(peer: String, hops: String, client: String?) throws {
        let network = try Self.network("{ trusted_proxies: [10.0.0.0/8] }")
        let found = network.client(from: try #require(IPAddress(peer)), forwardedFor: hops.split(separator: " "))
        #expect(found?.description == client)
    }

    @Test func `every setting of the section is read, unless it is disabled`() throws {
        let network = try Self.network(
            "{ tls: { min_version: 1.3, cipher_suites: [ECDHE-RSA-AES256-GCM-SHA384], certificate_validation: strict }, "
                + "rate_limiting: { enabled: true, requests_per_minute: 60, burst_size: 5 } }"
        )
        #expect(network.minTLSVersion == .v13 && network.cipherSuites == ["ECDHE-RSA-AES256-GCM-SHA384"])
        #expect(network.rateLimit?.requestsPerMinute == 60 && network.rateLimit?.burst == 5)
        #expect(try Self.network("{ rate_limiting: { enabled: false } }").rateLimit == nil)
        #expect(try Self.network("{ enabled: false, firewall: other }") == NetworkSettings())
    }

    @Test(
        arguments: [
            (590, "security: { network: { trusted_proxies: [proxy.example.com] } }"),
            (104, "security: { network: { tls: { min_version: '1.0' } } }"),
            (104, "security: { network: { tls: { cipher_suites: [RC4-SHA] } } }"),
            (104, "security: { network: { tls: { cipher_suites: [] } } }"),
            (104, "security: { network: { tls: { certificate_validation: none } } }"),
            (586, "http: { listen: '127.0.0.1:1' }\nsecurity: { network: { tls: { min_version: '1.3' } } }"),
            (586, "http: { listen: '127.0.0.1:1' }\npeople: [{ name: a, certificate: a@example.com }]"),
            (584, "http: { listen: '127.0.0.1:1', tls: { certificate: a, key: b, require_client_certificate: true } }"),
            (
                588,
                "http: { listen: '127.0.0.1:1' }\nsecurity: { oidc: { issuer: 'https://a/.well-known/openid-configuration', client_id: a } }"
            ),
            (587, "people: [{ name: a, oidc_subject: x }, { name: b, oidc_subject: x }]"),
            (
                588,
                "http: { listen: '127.0.0.1:1' }\nsecurity: { oidc: { issuer: 'http://127.example.com', client_id: a } }"
            ),
            (
                104,
                "http: { listen: '127.0.0.1:1' }\nsecurity: { oidc: { issuer: 'https://a', client_id: a, algorithms: HS256 } }"
            ),
        ] as [(UInt16, String)]
    )
    func `a wrong setting is reported`(code: UInt16, text: String) {
        #expect(Loaded(Self.cluster + text).diagnostics.map(\.code.number) == [code])
    }
}
