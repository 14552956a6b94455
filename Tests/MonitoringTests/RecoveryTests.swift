// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests the recognition of recoveries among webhooks.
@Suite struct RecoveryTests {
    private static func runbook(_ trigger: String) throws -> WatchedRunbook {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { host: { type: string, default: "" }, note: { type: string, default: "" } }
            triggers: [{ \(trigger) }]
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        let inventory = MonitorFixture.inventory(nodes: 1)
        return WatchedRunbook(plan: plan, parameters: [:], inventory: inventory, settings: MonitorFixture.settings())
    }

    private static func webhook(_ body: String, for runbook: WatchedRunbook) throws -> Alert {
        try AlertReader.webhook("monitor", Array(body.utf8), identifier: "1", for: [runbook])
    }

    /// The label with the host, the problem and its recovery, in which `HOST` stands for the host.
    private static let senders: [(String, String, String)] = [
        (
            "host", #"{"host":"HOST","alert_id":"42","status":"firing","title":"down","date_posix":"1"}"#,
            #"{"host":"HOST","alert_id":"42","status":"resolved","title":"up","date_posix":"2"}"#
        ),
        // Datadog, with a transition and with only a title.
        (
            "hostname", #"{"hostname":"HOST","id":"1","alert_transition":"Triggered","alert_type":"error"}"#,
            #"{"hostname":"HOST","id":"2","alert_transition":"Recovered","alert_type":"success"}"#
        ),
        (
            "host", #"{"host":"HOST","id":"1","title":"[P2] [Triggered on {host:HOST}] Down"}"#,
            #"{"host":"HOST","id":"2","title":"[P2] [Recovered on {host:HOST}] Down"}"#
        ),
        // Grafana.
        (
            "tags.host", #"{"ruleId":1,"state":"alerting","title":"[Alerting] Down","tags":{"host":"HOST"}}"#,
            #"{"ruleId":1,"state":"ok","title":"[OK] Down","tags":{"host":"HOST"}}"#
        ),
        // Zabbix.
        ("host", #"{"host":"HOST","status":"PROBLEM","event_id":7}"#, #"{"host":"HOST","status":"OK","event_id":7}"#),
        ("host", #"{"host":"HOST","event_value":"1"}"#, #"{"host":"HOST","event_value":"0"}"#),
        // Nagios and Icinga.
        (
            "hostname", #"{"hostname":"HOST","notification_type":"PROBLEM","host_state":"UP"}"#,
            #"{"hostname":"HOST","notification_type":"RECOVERY","host_state":"UP"}"#
        ),
        (
            "HOSTNAME", #"{"HOSTNAME":"HOST","SERVICESTATE":"UNKNOWN","HOSTSTATE":"UP"}"#,
            #"{"HOSTNAME":"HOST","SERVICESTATE":"OK","HOSTSTATE":"UP"}"#
        ),
        // CloudWatch, through EventBridge and SNS.
        (
            "detail.alarmName", #"{"id":"a","detail":{"alarmName":"HOST","state":{"value":"ALARM"}}}"#,
            #"{"id":"b","detail":{"alarmName":"HOST","state":{"value":"OK"}}}"#
        ),
        (
            "Message.AlarmName",
            #"{"Type":"Notification","Message":"{\"AlarmName\":\"HOST\",\"NewStateValue\":\"ALARM\"}"}"#,
            #"{"Type":"Notification","Message":"{\"AlarmName\":\"HOST\",\"NewStateValue\":\"OK\"}"}"#
        ),
        // Uptime Kuma.
        (
            "monitor.name", #"{"heartbeat":{"status":0},"monitor":{"name":"HOST","basic_auth_pass":"hush"},"msg":"a"}"#,
            #"{"heartbeat":{"status":1},"monitor":{"name":"HOST","basic_auth_pass":"hush"},"msg":"b"}"#
        ),
    ]

    @Test(arguments: Self.senders)
    func `a recovery ends the problem of its own host only`(label: String, problem: String, recovery: String) throws {
        let runbook = try Self.runbook("webhook: monitor, parameters: { host: \(label) }")
        let read = { (body: String, host: String) in
            try Self.webhook(
                body.replacing(#"HOST""#, with: #"\#(host)""#).replacing(#"HOST\"#, with: #"\#(host)\"#),
                for: runbook
            )
        }
        let (firing, own, other) = (try read(problem, "web1"), try read(recovery, "web1"), try read(recovery, "web2"))
        #expect(firing.isFiring && firing.label(label) == "web1" && !own.isFiring)
        #expect(runbook.isRecovery(own, of: firing) && !runbook.isRecovery(other, of: firing))
        #expect(!runbook.isRecovery(firing, of: firing) && !runbook.expects(own))
        #expect(!firing.labels.contains { $0.value == "hush" })
    }

    @Test(arguments: [
        ("parameters: { host: host, note: title }", #""host":"a","alert_id":1,"title":"up""#, true),
        ("parameters: { host: host }", #""host":"a","alert_id":2"#, false),
        ("parameters: { host: host }, labels: { kind: disk }", #""host":"a","kind":"load""#, false),
        ("parameters: { host: host }", #""title":"up""#, false),
        ("cooldown: 1m", #""host":"a","title":"up""#, true),
        ("cooldown: 1m", #""host":"b","alert_id":1"#, false),
        ("cooldown: 1m", #""title":"up""#, false),
    ])
    func `only the labels that say what failed are compared`(keys: String, fields: String, isMatch: Bool) throws {
        let runbook = try Self.runbook("webhook: monitor, \(keys)")
        let firing = try Self.webhook(#"{"host":"a","alert_id":1,"kind":"disk","title":"down"}"#, for: runbook)
        let recovery = try Self.webhook(#"{"status":"resolved",\#(fields)}"#, for: runbook)
        #expect(runbook.isRecovery(recovery, of: firing) == isMatch)
    }

    @Test(arguments: [
        "webhook: monitor, labels: { status: ok }", #"cron: "0 3 * * *", unless: { webhook: monitor, within: 1h }"#,
    ])
    func `a runbook can wait for a webhook that looks like a recovery`(trigger: String) throws {
        let runbook = try Self.runbook(trigger)
        let done = try Self.webhook(#"{"status":"ok"}"#, for: runbook)
        #expect(runbook.expects(done) && !runbook.isRecovery(done, of: done.marked(isFiring: true)))
        #expect(!runbook.expects(try Self.webhook(#"{"status":"resolved"}"#, for: runbook)))
    }
}
