// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Testing

@Suite struct AlertReaderTests {
    /// 2026-01-01T12:00:00Z.
    private static let now = Instant(milliseconds: 1_767_268_800_000)

    private static func read(_ text: String) throws(AlertReader.Refusal) -> AlertReader.Message {
        try AlertReader.alertmanager(Array(text.utf8), at: self.now) { $0 == "Down" }
    }

    @Test func `Alertmanager's message is read, firing and resolved`() throws {
        let one = #"{"status":"firing","labels":{"alertname":"Down","a":"b"},"startsAt":"2026-01-01T00:00:00Z"}"#
        let two = one.replacing("firing", with: "resolved")
        let message = try Self.read(#"{"version":"4","truncatedAlerts":7,"alerts":[\#(one),\#(two)]}"#)
        #expect(message.alerts.map(\.isFiring) == [true, false])
        #expect(message.alerts[0].subject == message.alerts[1].subject)
        #expect(message.alerts[0].label("a") == "b")
        #expect(message.alerts[0].began == "2026-01-01T00:00:00Z")
        #expect(message.truncated == 7)
    }

    @Test(arguments: [
        (
            #"{"version":"1","orgId":1,"alerts":[{"status":"firing","labels":{"alertname":"Down"},"values":{"B":1.5}}]}"#,
            true
        ),
        (#"{"status":"resolved","alerts":[{"labels":{"alertname":"Down"}}]}"#, false),
        (#"[{"labels":{"alertname":"Down","partition":3,"none":null}}]"#, true),
        (#"[{"labels":{"alertname":"Down"},"endsAt":"0001-01-01T00:00:00Z"}]"#, true),
        (#"[{"labels":{"alertname":"Down"},"endsAt":"2026-01-01T12:04:00.5Z"}]"#, true),
        (#"[{"labels":{"alertname":"Down"},"endsAt":"2026-01-01T12:59:00+01:00"}]"#, false),
    ])
    func `other senders of the format are understood`(text: String, isFiring: Bool) throws {
        let message = try Self.read(text)
        #expect(message.alerts.map(\.isFiring) == [isFiring])
        #expect(message.refusals == [])
    }

    @Test func `a firing alert is valid until its endsAt`() throws {
        let message = try Self.read(#"[{"labels":{"alertname":"Down"},"endsAt":"2026-01-01T12:04:00Z"}]"#)
        #expect(message.alerts.map(\.validFor) == [.minutes(4)])
    }

    @Test func `invalid UTF-8 in an annotation loses no alert`() throws {
        let body = Array(#"[{"labels":{"alertname":"Down"},"annotations":{"a":""#.utf8) + [0xC3] + Array(#""}}]"#.utf8)
        #expect(try AlertReader.alertmanager(body, at: Self.now).alerts.count == 1)
    }

    @Test(arguments: [
        ("{}", "the label 'alertname'"), ("7", "the label 'alertname'"),
        (#"{"status":"pending","labels":{"alertname":"Down"}}"#, "'status' is neither"),
        (#"{"labels":{"alertname":"Down","a":[]}}"#, "is not a string"),
        (#"{"labels":{"alertname":"Down","a":"\u0000"}}"#, "zero byte"),
        (#"{"labels":{"alertname":"Down"},"startsAt":"\u0000"}"#, "'startsAt'"),
        (#"{"labels":{"alertname":"Down","a":"\#(String(repeating: "x", count: 5_000))"}}"#, "longer than 4096"),
        (#"{"labels":{"alertname":"Down",\#((0..<256).map { "\"l\($0)\":1" }.joined(separator: ","))}}"#, "257 labels"),
    ])
    func `a bad alert is refused alone`(alert: String, words: String) throws {
        let message = try Self.read(#"[\#(alert),{"labels":{"alertname":"Down"}}]"#)
        #expect(message.alerts.count == 1)
        #expect(message.refusals.map { $0.message.hasPrefix("alerts[0]: ") && $0.message.contains(words) } == [true])
    }

    @Test(arguments: [
        ("", "invalid JSON"), (#"{"version":"4"}"#, "'alerts'"), (String(repeating: "[", count: 1_000), "invalid JSON"),
    ])
    func `a body without alerts is refused`(text: String, words: String) {
        let refusal = #expect(throws: AlertReader.Refusal.self) { try Self.read(text) }
        #expect(refusal?.message.contains(words) == true, "\(refusal?.message ?? "")")
    }

    @Test func `the wanted alert is found among ten thousand others`() throws {
        let others = String(repeating: #"{"labels":{"alertname":"Noise"}},"#, count: 10_000)
        let message = try Self.read(#"[\#(others){"labels":{"alertname":"Down"}}]"#)
        #expect(message.alerts.count == 1 && message.unwanted == 10_000)
    }

    @Test func `a large message is read in parts, with its group's status and the places of its mistakes`() throws {
        let note = String(repeating: "x", count: 400_000)
        let alerts = (0..<7).map { #"{"annotations":{"a":"\#(note)"},"labels":{"alertname":"Down","n":\#($0)}}"# }
        var message = try Self.read(#"{"alerts":[\#(alerts.joined(separator: ",")),{}],"status":"resolved"}"#)
        var (parts, refusals) = ([String](), [String]())
        repeat {
            parts.append(message.alerts.filter { !$0.isFiring }.compactMap { $0.label("n") }.joined())
            refusals += message.refusals.map(\.message)
        } while message.advance(wanting: { _ in false })
        #expect(parts == ["012", "345", "6"])
        #expect(refusals == ["alerts[7]: the label 'alertname' is missing or empty"])
    }

    @Test func `escapes, spaces and brackets in strings do not confuse the reader`() throws {
        let message = try Self.read(
            #"""
             { "x" : [ "]\\" , { "alerts" : [ ] } ] ,
              "\u0061lerts" : [ { "a" : "\"}, {" , "labels" : { "" : "" , "b\"" : "\\\u00e9, [" , "c" : -1.5 ,
                "d" : true , "alertname" : "Down" } } ] }

            """#
        )
        let labels = message.alerts.flatMap(\.labels).map { "\($0.name)=\($0.value)" }
        #expect(labels == ["=", "alertname=Down", #"b"=\é, ["#, "c=-1.5", "d=true"])
    }

    @Test(arguments: [#""a":[1,]"#, #""a":"\q""#, #""a":1,"a":2"#, #""a":tru"#, #""a":"b"#])
    func `a syntax error in a field that is not read still refuses the message`(field: String) {
        let refusal = #expect(throws: AlertReader.Refusal.self) {
            try Self.read(#"[{"labels":{"alertname":"Down"},\#(field)}]"#)
        }
        #expect(refusal?.message.contains("invalid JSON") == true)
    }
}
