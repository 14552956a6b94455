// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests how triggers read the payloads of monitoring systems.
@Suite struct WebhookPayloadTests {
    private static func runbook(_ keys: String) throws -> WatchedRunbook {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { host: { type: string, default: "" } }
            triggers: [{ webhook: monitor, \(keys) }]
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        let inventory = MonitorFixture.inventory(nodes: 1)
        return WatchedRunbook(plan: plan, parameters: [:], inventory: inventory, settings: MonitorFixture.settings())
    }

    private static func read(_ body: String, for runbooks: WatchedRunbook...) throws -> Alert {
        try AlertReader.webhook("monitor", Array(body.utf8), identifier: "1", for: runbooks)
    }

    private static let long = String(repeating: "x", count: 5_000)

    @Test(arguments: [
        ("a.b.1.c", #"{"a":{"b":[{"c":"no"},{"c":"web1"}]}}"#, "web1"),
        ("labels.app.kubernetes.io/name", #"{"labels":{"app.kubernetes.io/name":"web1"}}"#, "web1"),
        ("a.b", #"{"a.b":"web1","a":{"b":"no"}}"#, "web1"),
        ("tags.host.value", #"{"tags":[{"tag":"os","value":"no"},{"tag":"host","value":"web1"}]}"#, "web1"),
        ("Message.host", #"{"Message":"{\"note\":\"LONG\",\"host\":\"web1\"}"}"#, "web1"),
        ("id", #"{"id":123456789012345678901234567890}"#, "123456789012345678901234567890"),
        ("status", #"{"status":"firing"}"#, "firing"),
    ])
    func `a path names a field`(path: String, body: String, expected: String) throws {
        let runbook = try Self.runbook("parameters: { host: \(path) }")
        #expect(try Self.read(body.replacing("LONG", with: Self.long), for: runbook).label(path) == expected)
    }

    @Test func `a field that no trigger reads causes no refusal`() throws {
        let runbook = try Self.runbook("parameters: { host: zone.host }")
        let many: String = (1...300).map { #""f\#($0)":"\#(Self.long.prefix(600))""# }.joined(separator: ",")
        let deep = String(repeating: "[", count: 5_000) + #""]""# + String(repeating: "]", count: 5_000)
        let fields: [String] = [
            #""body":"\#(Self.long)""#, many, #""a":\#(deep)"#, #""a":"\u0000""#, #""a":"cut \ud83d""#, #""a":1e999"#,
            #""a":1,"a":2"#, #""a":"C:\data""#, "\"a\":\"two\nlines\"", #""monitor":{"id":"\#(Self.long)"}"#,
        ]
        for field in fields {
            let alert = try Self.read(#"{\#(field),"zone":{"host":"web1"},"state":"ok"}"#, for: runbook)
            #expect(alert.label("zone.host") == "web1" && !alert.isFiring, "\(field.prefix(40))")
            #expect(alert.labels.count <= AlertReader.labelLimit)
        }
    }

    @Test(arguments: [
        (#"{"host":"LONG"}"#, "'host' is longer"), (#"{"host":"\u0000"}"#, "'host' contains a zero byte"),
        (#"{"host":"\ud83d"}"#, "'host' is not a valid"), (#"{"host":"a","b":["#, "cannot read the body"),
        (#"{"host":"a\"#, "cannot read the body"), ("[]", "not an object"),
    ])
    func `a refusal names what cannot be read`(body: String, expected: String) throws {
        let runbook = try Self.runbook("parameters: { host: host }")
        let refusal = #expect(throws: AlertReader.Refusal.self) {
            try Self.read(body.replacing("LONG", with: Self.long), for: runbook)
        }
        #expect(refusal?.message.contains(expected) == true)
    }

    @Test(arguments: [
        (#""ref":{"id":7},"phase":"done","host":"other""#, true), (#""ref":{"id":7},"phase":"muted""#, true),
        (#""ref":{"id":8},"phase":"done","host":"a""#, false), (#""phase":"done","host":"a""#, false),
        (#""ref":{"id":7},"phase":"new","state":"ok""#, false), (#""ref":{"id":7},"status":"resolved""#, true),
    ])
    func `a trigger says what identifies an event and its recovery`(fields: String, isRecovery: Bool) throws {
        let runbook = try Self.runbook("identified_by: ref.id, resolved_when: { phase: [done, muted] }")
        let firing = try Self.read(#"{"ref":{"id":7},"phase":"new","host":"a","state":"up"}"#, for: runbook)
        #expect(firing.isFiring)
        #expect(runbook.isRecovery(try Self.read("{\(fields)}", for: runbook), of: firing) == isRecovery)
    }

    @Test func `one trigger's rule for recoveries does not affect another runbook`() throws {
        let (own, other) = (try Self.runbook("resolved_when: { phase: done }"), try Self.runbook("cooldown: 1m"))
        let firing = try Self.read(#"{"host":"a","phase":"new"}"#, for: own, other)
        let done = try Self.read(#"{"host":"a","phase":"done"}"#, for: own, other)
        #expect(own.isRecovery(done, of: firing) && !own.expects(done))
        #expect(!other.isRecovery(done, of: firing) && other.expects(done))
        let well = try Self.read(#"{"host":"a","phase":"new","state":"ok"}"#, for: own, other)
        #expect(!own.isRecovery(well, of: firing) && own.expects(well))
        #expect(other.isRecovery(well, of: firing) && !other.expects(well))
    }

    @Test func `the last unmatched event is shown with the label that differs, and without secrets`() throws {
        let runbook = try Self.runbook("labels: { check.level: red }")
        var events = UnmatchedEvents()
        let now = Instant(milliseconds: 4_000)
        for (body, reason) in [
            (#"{"api_key":"hush"}"#, "'check.level' is missing"), (#"{"check":{"level":"amber"}}"#, "is 'amber'"),
            (#"{"state":"ok"}"#, "it is a recovery"),
        ] {
            events.record(try Self.read(body, for: runbook), among: [runbook], at: now)
            let lines = events.lines(for: "heal", at: now)
            #expect(lines.count == 1 && lines[0].contains(reason) && !lines[0].contains("hush"), "\(lines)")
        }
        for name in ["A", "B"] {
            events.record(
                Alert(kind: .alert, name: name, labels: [:], isFiring: true, began: ""),
                among: [runbook],
                at: now
            )
        }
        let all = events.lines(for: nil, at: now)
        #expect(all.count == 2 && all.contains { $0.hasSuffix("alert B; no trigger has this name") })
        #expect(events.lines(for: "another", at: now).isEmpty)
    }
}
