// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@testable import RunTracing

@Suite struct SpanExporterTests {
    private static func exporter(_ variables: [String: String]) throws -> SpanExporter {
        let settings = TraceSettings.read { variables[$0] }.settings
        return SpanExporter(try #require(settings)) { _ in }
    }

    private static func spans(_ count: Int) -> [Span] {
        let trace = TraceContext(of: "run")
        let span = Span("x", id: trace.spanID("x"), parentID: [], in: trace, at: Instant(milliseconds: 1), [])
        return Array(repeating: span, count: count)
    }

    @Test func `the queue stays within its limit while the collector hangs`() async throws {
        let port = try ClosedPort()
        port.listenWithoutAnswering()
        let exporter = try Self.exporter(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port.port)"])
        let spans = Self.spans(100)
        for _ in 0..<1_000 {
            exporter.add(spans, isUrgent: false)
        }
        let status = exporter.status
        #expect(status.pending <= 8_192 + 512 && status.pending + status.dropped == 100_000)
        await exporter.close()
        withExtendedLifetime(port) {}
    }

    @Test(arguments: [
        ("503 Unavailable", "", 2, 3), ("429 Too Many Requests", "", 2, 3), ("500 Error", "", 1, 0),
        ("400 Bad Request", "", 1, 0), ("200 OK", #"{"partialSuccess":{"rejectedSpans":"2"}}"#, 1, 1),
        ("200 OK", "\u{0A}\u{02}\u{08}\u{01}", 1, 2),
    ])
    func `only temporary failures are retried`(status: String, body: String, requests: Int, exported: Int) async throws
    {
        let collector = try Collector(answers: [(status, body)])
        let exporter = try Self.exporter(["OTEL_EXPORTER_OTLP_ENDPOINT": collector.url])
        exporter.add(Self.spans(3), isUrgent: true)
        try await waitUntil("the batch is finished") { exporter.status.pending == 0 }
        await exporter.close()
        #expect(collector.exports.count == requests)
        #expect(exporter.status.exported == exported && exporter.status.dropped == 3 - exported)
    }

    @Test func `the documented variables turn tracing on`() throws {
        let lines = try example(startingWith: "OTEL_", in: "production/observability.md").split(separator: "\n")
        let pairs = lines.map { $0.split(separator: "=", maxSplits: 1).map(String.init) }
        let variables = Dictionary(uniqueKeysWithValues: pairs.map { ($0[0], $0[1]) })
        let (settings, warnings) = TraceSettings.read { variables[$0] }
        #expect(settings?.url == "http://collector.example.com:4318/v1/traces" && warnings.isEmpty)
    }

    @Test(arguments: [
        ("OTEL_SDK_DISABLED", "TRUE", false, false), ("OTEL_TRACES_EXPORTER", "none", false, false),
        ("OTEL_TRACES_EXPORTER", "zipkin", false, true), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc", false, true),
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "collector:4318", false, true),
        ("OTEL_EXPORTER_OTLP_HEADERS", "hunter2", true, true),
        ("OTEL_EXPORTER_OTLP_HEADERS", "a=hunter2%0Ab", true, true),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "0", true, true), ("OTEL_TRACES_SAMPLER", "xray", true, true),
        ("OTEL_TRACES_SAMPLER", "parentbased_always_on", true, false), ("OTEL_PROPAGATORS", "b3", true, true),
    ])
    func `a wrong variable is named in a warning, without its value`(
        name: String,
        value: String,
        isOn: Bool,
        warns: Bool
    ) {
        let variables = ["OTEL_EXPORTER_OTLP_ENDPOINT": "http://collector.example.com", name: value]
        let (settings, warnings) = TraceSettings.read { variables[$0] }
        #expect((settings != nil) == isOn)
        #expect(warnings.count == (warns ? 1 : 0))
        #expect(warnings.allSatisfy { $0.hasPrefix(name) && !$0.contains("hunter2") })
    }

    @Test func `a ratio samples that share of runs`() {
        let traces = (0..<400).map { TraceContext(of: RunID("run-\($0)")) }
        #expect((70...130).contains(traces.count { $0.isSampled(ratio: 0.25) }))
        #expect(traces.allSatisfy { $0.isSampled(ratio: 1) && !$0.isSampled(ratio: 0) })
    }
}
