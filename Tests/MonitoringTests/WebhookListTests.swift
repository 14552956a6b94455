// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests webhook fields that are not single values.
@Suite struct WebhookListTests {
    private func posting(_ values: String..., to type: String) throws -> MonitorFixture {
        let plan = try PlanFixture.plan(
            """
            runbook: purge
            parameters: { what: { type: \(type), default: n3 } }
            triggers: [{ webhook: monitor, parameters: { what: job.what } }]
            autonomy: automatic
            steps: [{ finish: { outcome: succeeded, message: "${{ parameters.what }}" } }]
            """
        )
        let inventory = PlanFixture.inventory()
        let runbook = WatchedRunbook(
            plan: plan,
            parameters: [:],
            inventory: inventory,
            settings: MonitorFixture.settings()
        )
        var watching = MonitorFixture([plan], inventory: inventory)
        let alerts = try values.enumerated().map { number, value in
            let body = Array(#"{"job": {"what": \#(value)}}"#.utf8)
            let alert = try AlertReader.webhook("monitor", body, identifier: "\(number)", for: [runbook])
            return AcceptedAlert(number: Int64(number), runbook: "purge", alert: alert, at: watching.now)
        }
        watching.send(.alerted(alerts, at: watching.now))
        return watching
    }

    @Test(arguments: [
        (#"["a,b", " c"]"#, "list", ["a,b", " c"]), ("[1, true]", "list", ["1", "true"]), ("[]", "list", []),
        (#""a,b""#, "list", ["a", "b"]), ("null", "list", ["n3"]),
        (#"["127.0.0.2:9100", "n1"]"#, "nodes", ["n2", "n1"]),
    ])
    func `a list reaches its parameter`(value: String, type: String, expected: [String]) throws {
        #expect(try self.posting(value, to: type).launches.map(\.parameters) == [["what": .strings(expected)]])
    }

    @Test(arguments: [
        (#"{"password": "hunter2"}"#, "list"), (#"["a", null]"#, "list"), (#"[["a"]]"#, "list"), (#"["a"]"#, "string"),
        ("{}", "string"), ("1e999", "string"), (#"["n1"]"#, "node"),
    ])
    func `a value of another shape is refused and reported`(value: String, type: String) throws {
        let watching = try self.posting(value, to: type)
        #expect(watching.launches.isEmpty)
        #expect(
            watching.notified.map { $0.contains("its field 'job.what' is not a") && !$0.contains("hunter2") } == [true]
        )
    }

    @Test func `a list beyond the limit of a label is refused at once`() {
        #expect(throws: AlertReader.Refusal.self) { try self.posting("\(Array(1...1_000))", to: "list") }
    }

    @Test func `two lists start two runs`() throws {
        let launches = try self.posting(#"["a"]"#, #"["b"]"#, to: "list").launches
        #expect(launches.map { $0.parameters["what"] } == [.strings(["a"]), .strings(["b"])])
    }
}
