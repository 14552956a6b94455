// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests JMX probes against a server that responds like Jolokia 1.7, and one that does not.
@Suite struct JMXProbeTests {
    /// Returns a server that serves one MBean in Jolokia's format.
    private static func agent() throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            while let request = connection.request() {
                guard request.head.first == "POST /jolokia/ HTTP/1.1", let asked = try? JSON(parsing: request.body),
                    asked["type"] == "read"
                else {
                    connection.answer("404 Not Found", body: "no such page")
                    continue
                }
                connection.answer(
                    "200 OK",
                    headers: ["Content-Type: text/plain;charset=utf-8"],
                    body: Self.answer(asked)
                )
            }
        }
    }

    private static func answer(_ asked: JSON) -> String {
        func notified(_ value: String) -> String {
            #"{"request":\#(asked.text),"value":\#(value),"timestamp":1795298160,"status":200}"#
        }
        guard asked["mbean"] == #"kafka.server:name="a/b",type=X"# else {
            return """
                {"request":\(asked.text),"error_type":"javax.management.InstanceNotFoundException",
                 "error":"javax.management.InstanceNotFoundException : \(asked["mbean"]?.stringValue ?? "")","status":404}
                """
        }
        switch (asked["attribute"]?.stringValue, asked["path"]?.stringValue) {
        case ("Heap", "used"?): return notified("123456789")
        case ("Heap", nil): return notified(#"{"init":1,"used":2}"#)
        case ("Load", _): return notified("0.25")
        case ("None", _): return notified("null")
        case ("Names", _): return notified(#"["a"]"#)
        case ("Lost", _): return notified(#""NaN""#)
        case ("Alive", _): return notified("true")
        default: return notified(#""RUNNING""#)
        }
    }

    private static func healthCheck(
        _ port: UInt16,
        _ attribute: String,
        path: String? = nil,
        mbean: String = #"kafka.server:name="a/b",type=X"#
    ) async throws -> [String: Fact] {
        var node = ProbeFixture.node()
        node.ports["agent"] = Int(port)
        let question = ProbeCall(.jmx, ["port": "agent", "mbean": mbean, "attribute": attribute, "path": path])
        return try await ProbeFixture.healthCheck(.generic(question), at: node)
    }

    @Test func `numbers, strings and parts of composite values are read`() async throws {
        let agent = try Self.agent()
        defer { agent.stop() }
        let used = try await Self.healthCheck(agent.port, "Heap", path: "used")
        #expect(used["answered"] == .bool(true) && used["problem"] == .string(""), "\(used)")
        #expect(used["value"] == .double(123_456_789) && used["text"] == .string("123456789"))
        #expect(try await Self.healthCheck(agent.port, "Load")["value"] == .double(0.25))
        let state = try await Self.healthCheck(agent.port, "State")
        #expect(state["text"] == .string("RUNNING") && state["value"] == nil, "\(state)")
        #expect(try await Self.healthCheck(agent.port, "Alive")["text"] == .string("true"))
        guard case .double(let lost) = try await Self.healthCheck(agent.port, "Lost")["value"] else {
            Issue.record("no number came")
            return
        }
        #expect(lost.isNaN)

        let whole = ProbeCall(
            .jmx,
            [
                "url": "http://127.0.0.1:\(agent.port)/jolokia", "mbean": #"kafka.server:name="a/b",type=X"#,
                "attribute": "Load",
            ]
        )
        #expect(try await ProbeFixture.healthCheck(.generic(whole))["value"] == .double(0.25))
    }

    @Test func `a composite or missing attribute gives a problem and no value`() async throws {
        let agent = try Self.agent()
        defer { agent.stop() }
        let heap = try await Self.healthCheck(agent.port, "Heap")
        #expect(heap["value"] == nil && heap.problemText.contains("init, used"), "\(heap)")
        for attribute in ["None", "Names"] {
            let facts = try await Self.healthCheck(agent.port, attribute)
            #expect(facts["value"] == nil && facts["text"] == nil && !facts.problemText.isEmpty, "\(facts)")
        }
        let other = try await Self.healthCheck(agent.port, "Heap", mbean: "a:b=c")
        #expect(other["answered"] == .bool(true) && other["value"] == nil, "\(other)")
        #expect(other.problemText.contains("status 404: javax.management.InstanceNotFoundException"))
    }

    @Test(arguments: ["", "{}", "[]", #"{"status":"200","value":1}"#, #"{"status":200}"#, "<html>", #"{"value":1}"#])
    func `an unexpected response gives no value`(body: String) async throws {
        let server = try ScriptedServer { connection, _ in
            while connection.request() != nil { connection.answer("200 OK", body: body) }
        }
        defer { server.stop() }
        let facts = try await Self.healthCheck(server.port, "Load")
        #expect(facts["answered"] == .bool(true) && facts["value"] == nil && facts["text"] == nil, "\(facts)")
        #expect(!facts.problemText.isEmpty)
    }

    @Test func `a refused connection is definite, and an undefined port is unknown`() async throws {
        try await ProbeFixture.withClosedPort { port in
            let facts = try await Self.healthCheck(port, "Load")
            #expect(facts["answered"] == .bool(false), "\(facts)")
        }
        let question = ProbeCall(.jmx, ["port": "nowhere", "mbean": "a:b=c", "attribute": "d"])
        let facts = try await ProbeFixture.healthCheck(.generic(question), at: ProbeFixture.node())
        #expect(facts["answered"] == nil && facts.problemText.contains("'nowhere'"), "\(facts)")
    }
}
