// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(10))) struct NotifyTestTests {
    @Test func `a test message is sent without a store, and each failure is explained`() async throws {
        let (pager, twilio) = (try VendorMock.pagerDuty(), try VendorMock.twilio())
        defer { pager.stop() }
        defer { twilio.stop() }
        let project = try Project([
            "selfheal.yaml": """
            cluster: {}
            notifications:
              pagerduty: { url: "\(pager.url)", proxy: none, routing_key: \(VendorMock.routingKey), min_severity: critical }
              sms: { url: "\(twilio.url)", proxy: none, account_sid: AC1, auth_token: t0ken, from: +1 202 555 0100 }
              channels:
                unset: { kind: teams, url: "${SELFHEAL_TEST_UNSET}" }
            """
        ])
        let cases: [(words: [String], status: Int32, text: String)] = [
            (["pagerduty"], 0, "accepted the follow-up"), (["sms", "--to", "+1 202 555 0101"], 0, "accepted the test"),
            (["sms", "--to", "+12025550400"], 1, "21211"), (["sms"], 2, "--to"),
            (["pagerduty", "--to", "a"], 2, "--to"),
            (["unset"], 1, "SELFHEAL_TEST_UNSET"), (["other"], 2, "pagerduty, sms, unset"),
        ]
        for (words, status, text) in cases {
            let outcome = try await Selfheal.run(project.arguments(["notify", "test"] + words))
            #expect(outcome.status == status && outcome.description.contains(text), "\(words): \(outcome)")
        }
        #expect(pager.accepted.map { $0["event_action"]?.stringValue } == ["trigger", "resolve"])
        #expect(Set(pager.accepted.map { $0["dedup_key"] }).count == 1)
        #expect(
            twilio.accepted.map { [$0["From"]?.stringValue, $0["To"]?.stringValue] } == [
                ["+12025550100", "+12025550101"]
            ]
        )
        #expect(try FileManager.default.contentsOfDirectory(atPath: project.directory) == ["selfheal.yaml"])
    }
}
