// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct DeliveryTests {
    private static func load(_ channels: String) -> Loaded {
        Loaded.withCluster("notifications: { channels: { \(channels) } }\n")
    }

    @Test func `a channel has a fallback, an expiry and a threshold for summaries`() throws {
        let mail = "kind: smtp, host: localhost, from: a@example.com, to: [b@example.com]"
        let loaded = Self.load(
            "a: { kind: console, fallback: b, expiry: 2h, group_above: 3 }, b: { kind: console }, "
                + "c: { \(mail) }, d: { \(mail), group_above: 0 }"
        )
        let channels = try #require(loaded.configuration).channels
        #expect(channels.map(\.delivery.fallback) == ["b", nil, nil, nil])
        let expiries = channels.prefix(2).map(\.delivery.expiry)
        #expect(expiries == [.minutes(120), .minutes(1_440)])
        #expect(channels.map(\.groupAbove) == [3, nil, 10, nil])
    }

    @Test(arguments: [
        ("a: { kind: console, fallback: c }", 537), ("a: { kind: console, fallback: a }", 556),
        (
            "a: { kind: console, fallback: b }, b: { kind: console, fallback: c }, c: { kind: console, fallback: a }",
            556
        ),
    ])
    func `an unknown fallback and a cycle are refused`(channels: String, code: Int) {
        let loaded = Self.load(channels)
        #expect(loaded.diagnostics.map { Int($0.code.number) } == [code])
        #expect(loaded.configuration == nil)
    }
}
