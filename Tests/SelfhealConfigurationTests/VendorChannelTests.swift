// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import Testing

@Suite struct VendorChannelTests {
    private static let all = """
        people: [{ name: ada, slack: U024BE7LH }]
        notifications:
          pagerduty: { routing_key: "${P}" }
          sms: { account_sid: AC1, auth_token: "${P}", from: Selfheal, to: [+12025550101, "+44 (0)20 7946-0018"] }
          channels:
            app: { kind: slack, token: "${P}", signing_secret: "${P}", app_token: "${P}", channel: "#ops" }
            room: { kind: teams, url: "https://h/${P}" }
            text: { kind: sms, url: "https://h/", body: { to: ["{to}"], text: "{text}", pin: "${P}", flash: true, id: 007 } }
        """

    @Test func `every kind loads with the vendor's address, and its secrets are masked`() throws {
        let loaded = Loaded.withCluster(Self.all, environment: ["P": "hunter2"])
        #expect(loaded.diagnostics == [])
        let configuration = try #require(loaded.configuration)
        #expect(configuration.people.map(\.slack) == ["U024BE7LH"])
        let channels = configuration.channels
        #expect(
            channels.map { "\($0.name) \($0.kind.kindName)" } == [
                "app slack", "room teams", "text sms", "sms sms", "pagerduty pagerduty",
            ]
        )
        #expect(channels.map(\.kind.recipients) == [["#ops"], nil, [], ["+12025550101", "+442079460018"], nil])
        let endpoint = ChannelConfiguration.Webhook(url: Secret("https://events.pagerduty.com/v2/enqueue"))
        #expect(
            channels[4].kind
                == .pagerDuty(.init(endpoint: endpoint, routingKey: Secret("hunter2"), threshold: .warning))
        )
        let body: JSON = ["to": ["{to}"], "text": "{text}", "pin": "hunter2", "flash": true, "id": "007"]
        let gateway = ChannelConfiguration.SMS(
            endpoint: .init(url: Secret("https://h/")),
            provider: .gateway(.json, body: Secret(body)),
            from: nil,
            to: []
        )
        #expect(channels[2].kind == .sms(gateway))
        var shown = ""
        dump(configuration.channels, to: &shown)
        dump(try #require(EffectiveConfiguration(loaded.result, withDefaults: true)), to: &shown)
        #expect(!shown.contains("hunter2") && shown.contains("+12025550101"))
    }

    @Test func `a command that sends nothing needs none of their secrets`() {
        let loaded = Loaded("cluster: {}\n" + Self.all, leavingOutIncompleteChannels: true)
        #expect(loaded.diagnostics == [])
        #expect(Set(loaded.result.incomplete.map(\.name)) == ["app", "room", "text", "sms", "pagerduty"])
    }

    @Test(arguments: [
        ("pagerduty: critical-infrastructure", "routing_key"), ("pagerduty: {}", "routing_key"),
        ("pagerduty: { routing_key: '${EMPTY}' }", "is empty"), ("sms: ['+12025550101']", "account_sid"),
        ("sms: { account_sid: AC1, from: a }", "auth_token"),
        ("sms: { account_sid: AC1, auth_token: '${P}' }", "'from'"),
        ("sms: { url: 'https://h/', to: ['+1-555-EMERGENCY'] }", "phone number"),
        ("sms: { url: 'https://h/', to: [2025550101] }", "country code"),
        ("sms: { url: 'https://h/', body: { to: '{to}' } }", "{text}"),
        ("sms: { url: 'https://h/', format: form, body: { to: ['{to}'], t: '{text}' } }", "nested"),
        ("sms: { account_sid: AC1, auth_token: '${P}', from: a, format: json }", "not used with Twilio"),
        ("channels: { a: { kind: slack, channel: ops } }", "'token'"),
        ("channels: { a: { kind: slack, token: '${P}', signing_secret: '${EMPTY}' } }", "is empty"),
        ("channels: { a: { kind: slack, token: '${P}', app_token: '${P}', proxy: 'socks5://p' } }", "Socket Mode"),
    ])
    func `a missing or unusable value is one error that names it`(text: String, expected: String) {
        let diagnostics = Loaded.withCluster("notifications: { \(text) }", environment: ["P": "p", "EMPTY": ""])
            .diagnostics
        #expect(diagnostics.map { "\($0.message) \($0.help ?? "")".contains(expected) } == [true], "\(diagnostics)")
    }

    @Test(arguments: ["{ name: a, slack: '@ada' }", "{ name: a, slack: U12 }, { name: b, slack: U12 }"])
    func `a Slack user is an id that belongs to one person`(people: String) {
        #expect(Loaded.withCluster("people: [\(people)]").diagnostics.map(\.code.number) == [552])
    }
}
