// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Posts each system's payloads to a daemon with the runbooks of docs/integrations/monitoring-systems.md.
@Suite struct MonitoringSystemTests {
    private struct Sender {
        let webhook: String
        let name: String
        /// The states of a problem, of an event that the trigger ignores, and of a recovery.
        let states: [String]
        let payload: (_ host: String, _ state: String) -> String
    }

    private static let token = "0123456789abcdef:0123"
    private static let basic = HTTPHeader("Authorization", "Basic " + Base64.text(Array("any:\(token)".utf8)))
    private static let note = String(repeating: "A long description. ", count: 300)

    private let transfer = CurlTransfer()

    private static func blocks(_ language: String) throws -> [String] {
        try String(contentsOfFile: "\(Selfheal.repository)/docs/integrations/monitoring-systems.md", encoding: .utf8)
            .components(separatedBy: "```\(language)\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    }

    private static func senders() throws -> [Sender] {
        let template = try #require(try self.blocks("json").first)
        let alarms = ["ALARM", "INSUFFICIENT_DATA", "OK"]
        return [
            Sender(webhook: "datadog", name: "Datadog", states: ["Triggered", "Warn", "Recovered"]) { host, state in
                let values = [
                    "$EVENT_TITLE": "[\(state) on {host:\(host)}] Down", "$EVENT_MSG": Self.note, "$HOSTNAME": host,
                    "$ALERT_ID": "1234", "$ALERT_SCOPE": "host:\(host)", "$ALERT_TRANSITION": state,
                ]
                return values.reduce(template) { $0.replacing($1.key, with: $1.value) }
            },
            Sender(webhook: "zabbix", name: "Zabbix", states: ["10", "11", "00"]) { host, state in
                """
                {"host":"\(host)","event_id":"90\(host.suffix(1))","event_value":"\(state.prefix(1))",
                 "event_update_status":"\(state.suffix(1))"}
                """
            },
            Sender(webhook: "icinga", name: "Icinga", states: ["PROBLEM", "ACKNOWLEDGEMENT", "RECOVERY"]) {
                host,
                type in
                let state = type == "RECOVERY" ? "OK" : "CRITICAL"
                return #"{"host":"\#(host)","service":{"name":"http","state":"\#(state)"},"type":"\#(type)"}"#
            },
            Sender(webhook: "sns", name: "SNS", states: alarms) { Self.sns($0, $1) },
            Sender(webhook: "eventbridge", name: "EventBridge", states: alarms) { Self.eventBridge($0, $1) },
        ]
    }

    private static func sns(_ host: String, _ state: String) -> String {
        let alarm = """
            {"AlarmName":"cpu-\(host)","AlarmDescription":"\(self.note)","AWSAccountId":"123456789012",
             "NewStateValue":"\(state)","NewStateReason":"Threshold Crossed","OldStateValue":"OK",
             "StateChangeTime":"2026-01-12T16:30:42.236+0000","Region":"EU (Ireland)",
             "AlarmArn":"arn:aws:cloudwatch:eu-west-1:123456789012:alarm:cpu-\(host)",
             "Trigger":{"MetricName":"CPUUtilization","Namespace":"AWS/EC2","Unit":null,"Threshold":90.0,
              "Dimensions":[{"value":"t3.small","name":"InstanceType"},{"value":"\(host)","name":"InstanceId"}]}}
            """
        return """
            {"Type":"Notification","MessageId":"\(UUID())","TopicArn":"arn:aws:sns:eu-west-1:123456789012:alarms",
             "Subject":"\(state): \\"cpu-\(host)\\" in EU (Ireland)","Message":\(JSON.string(alarm).text),
             "Timestamp":"2026-01-12T16:30:42.318Z","SignatureVersion":"1","Signature":"Cg==",
             "SigningCertURL":"https://sns.invalid/a.pem","UnsubscribeURL":"https://sns.invalid/?Action=Unsubscribe"}
            """
    }

    private static func eventBridge(_ host: String, _ state: String) -> String {
        """
        {"version":"0","id":"\(UUID())","detail-type":"CloudWatch Alarm State Change","source":"aws.cloudwatch",
         "account":"123456789012","time":"2026-01-12T16:30:42Z","region":"eu-west-1",
         "resources":["arn:aws:cloudwatch:eu-west-1:123456789012:alarm:cpu-\(host)"],
         "detail":{"alarmName":"cpu-\(host)","previousState":{"value":"OK"},
          "state":{"value":"\(state)","reason":"Threshold Crossed","reasonData":"{\\"version\\":\\"1.0\\"}"},
          "configuration":{"description":"\(self.note)","metrics":[{"id":"m1","returnData":true,"metricStat":{
           "metric":{"namespace":"AWS/EC2","name":"CPUUtilization","dimensions":{"InstanceId":"\(host)"}},
           "period":300,"stat":"Average"}}]}}}
        """
    }

    private func post(_ body: String, to url: String, _ headers: [HTTPHeader]) async throws -> Site.Page {
        let request = HTTPRequest(
            method: "POST",
            url: url,
            headers: headers + [HTTPHeader("Content-Type", "text/plain; charset=UTF-8")],
            body: Array(body.utf8),
            timeout: .seconds(120)
        )
        let response = try await self.transfer.perform(request)
        let text = String(decoding: response.body, as: UTF8.self)
        return Site.Page(status: response.status, html: text, headers: response.headers)
    }

    @Test func `each system starts one run for a failing host, and none for a recovered one`() async throws {
        let (port, blocks, senders) = (try ClosedPort(), try Self.blocks("yaml"), try Self.senders())
        var files = Dictionary(uniqueKeysWithValues: blocks.dropFirst().enumerated().map { ("r\($0).yaml", $1) })
        let configuration = """
            cluster: {}
            \(blocks[0].replacing("9480", with: "\(port.port)"))
            watch: { runbooks: [\(files.keys.sorted().joined(separator: ", "))], channels: [oncall], cooldown: 0s }
            notifications: { channels: { oncall: { kind: file, path: notices.jsonl } } }
            """
        files["selfheal.yaml"] = configuration
        files["webhook-token"] = Self.token
        let project = try Project(files)
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        let base = "http://127.0.0.1:\(port.port)/webhooks/"
        try #require(try await project.run("freeze", "--reason", "a test").status == 0)

        // Amazon SNS waits for a challenge, asks for a confirmation, and keeps a message's id when it retries.
        let id = HTTPHeader("x-amz-sns-message-id", "22b80b92-fdea-4c2c-8f9d-bdfb0c7bf324")
        let confirmation = #"{"Type":"SubscriptionConfirmation","SubscribeURL":"https://sns.invalid/?Token=1"}"#
        let challenge = try await self.post(confirmation, to: base + "sns", [id])
        #expect(challenge.status == 401 && challenge.header("www-authenticate").hasPrefix("Basic realm="))
        #expect(try await self.post(confirmation, to: base + "sns", [id, Self.basic]).status == 200)
        try await daemon.writes("open https://sns.invalid/?Token=1")
        #expect(!daemon.output.contains("refused POST"))
        for answer in ["accepted 1, duplicate 0", "accepted 0, duplicate 1"] {
            #expect(
                try await self.post(Self.sns("web1", "ALARM"), to: base + "sns", [id, Self.basic]).html.hasPrefix(
                    answer
                )
            )
        }

        for sender in senders {
            let events = [
                ("web1", 0, "accepted 1"), ("web2", 0, "accepted 1"), ("web2", 0, "accepted 1"),
                ("web1", 2, "resolved 1"), ("web3", 1, "unmatched 1"),
            ]
            for (host, state, expected) in events {
                let body = sender.payload(host, sender.states[state])
                let answer = try await self.post(body, to: base + sender.webhook, [Self.basic])
                #expect(answer.status == 200 && answer.html.contains(expected), "\(sender.name): \(answer.html)")
            }
        }
        let why = try await project.run("why", "from_sns").output
        #expect(why.contains("'Message.NewStateValue' is 'INSUFFICIENT_DATA', and the trigger needs 'ALARM'"), "\(why)")
        try #require(try await project.run("unfreeze").status == 0)
        try await daemon.writes("ended as succeeded", times: senders.count)

        // A later event runs last, so a second run for web2 would come before it.
        for sender in senders {
            _ = try await self.post(sender.payload("web4", sender.states[0]), to: base + sender.webhook, [Self.basic])
        }
        func reports(_ text: String) -> Int {
            let notices = try? String(contentsOfFile: "\(project.directory)/notices.jsonl", encoding: .utf8)
            return (notices ?? "").split(separator: "\n").count { $0.contains(text) }
        }
        try await waitUntil("the reports of web4") { reports("reports web4.") == senders.count }
        for sender in senders {
            #expect(["web1", "web2", "web3"].map { reports("\(sender.name) reports \($0).") } == [0, 1, 0])
        }
        for login in ["any:wrong", Self.token, "\(Self.token):", ""] {
            let header = HTTPHeader("Authorization", "Basic " + Base64.text(Array(login.utf8)))
            #expect(try await self.post("{}", to: base + "sns", [id, header]).status == 401)
        }
        try await daemon.writes("refused POST", times: 4)
    }
}
