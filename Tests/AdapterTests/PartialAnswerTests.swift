// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests that a partial answer or a transport failure does not become a fact about the target.
@Suite struct PartialAnswerTests {
    private static func prometheus(_ extra: String) throws -> [String: Fact] {
        let text = #"{"status":"success","data":{"resultType":"vector","result":[]},\#(extra)}"#
        return PrometheusAnswer.facts(200, try JSON(parsing: text))
    }

    @Test(arguments: [#""warnings":["PromQL info: x","remote_read: refused"]"#, #""isPartial":true"#])
    func `a partial Prometheus result is unknown`(extra: String) throws {
        let facts = try Self.prometheus(extra)
        #expect(facts["values"] == nil && facts["value"] == nil, "\(facts)")
        #expect(facts.problemText.hasPrefix("the result may be incomplete: "))
    }

    @Test(arguments: [
        #""warnings":["PromQL warning: x"]"#, #""infos":["x"]"#, #""warnings":[]"#, #""isPartial":false"#,
    ])
    func `advice about the query leaves the result definite`(extra: String) throws {
        #expect(try Self.prometheus(extra)["values"] == .samples([]))
    }

    @Test(
        arguments: [(401, nil), (403, nil), (426, nil), (304, nil), (404, "down"), (503, "down"), (204, "up")]
            as [(Int64, String?)]
    )
    func `a refusal of the probe itself is not a health state`(status: Int64, health: String?) {
        let monitor = NodeMonitor(probe: .http(HTTPProbeSpec(url: nil, port: "80", path: nil)))
        let facts = monitor.judged(
            ["answered": .bool(true), "status": .int(status)],
            about: ProbeFixture.node(),
            asking: .http(url: nil, port: "80", path: "/")
        )
        #expect(facts["health"] == health.map { .string($0) })
    }

    @Test func `an unknown symptom quotes the error output on one line`() throws {
        let condition = try #require(CELExpression.parse("result.exit_status == 0").0)
        let symptom = Symptom(name: "full", value: RunPlan.Expression(condition, place: Place(line: 1, column: 1)))
        var monitor = NodeMonitor(probe: .ssh(command: []))
        monitor.symptoms = [symptom]
        let facts = monitor.judged(
            ["stderr": .string("df: /a\r\ndf: /b\n")],
            about: ProbeFixture.node(),
            asking: .ssh([])
        )
        let reason = if case .unknown(let reason)? = facts[symptom.factName] { reason } else { "" }
        #expect(reason.hasSuffix("; df: /a; df: /b"))
    }

    @Test func `a proxy that is down or fails says nothing about the target`() async throws {
        let proxy = try ScriptedServer { connection, _ in
            if connection.request() != nil { connection.answer("503 Service Unavailable") }
        }
        defer { proxy.stop() }
        try await ProbeFixture.withClosedPort { closed in
            let url = "http://127.0.0.1:\(closed)"
            for port in [closed, proxy.port] {
                var endpoint = HTTPEndpoint(url: url)
                endpoint.proxy = "http://127.0.0.1:\(port)"
                let facts = try await ProbeFixture.healthCheck(
                    .http(url: url, port: nil, path: "/"),
                    endpoints: [endpoint]
                )
                #expect(facts["answered"] == nil && facts["status"] == nil, "\(facts)")
                #expect(facts.problemText.contains("proxy"))
            }
        }
    }

    @Test func `a name whose addresses all refuse is down over TLS too`() async throws {
        try await ProbeFixture.withClosedPort { port in
            let facts = try await ProbeFixture.healthCheck(
                .http(url: "https://localhost:\(port)/", port: nil, path: "/")
            )
            #expect(facts["answered"] == .bool(false), "\(facts)")
        }
    }
}
