// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct TracingTests {
    private static let secret = "s3cret-of-the-run"

    private static func project(_ runbook: String, port: UInt16 = 9) throws -> Project {
        try Project([
            "selfheal.yaml": """
            cluster:
              name: shop
              nodes:
                - { name: web1, host: 127.0.0.1, roles: [web], ports: { http: \(port) } }
                - { name: web2, host: localhost, roles: [web], ports: { http: \(port) } }
            people: [{ name: ada, roles: [sre], unix_user: \(NSUserName()) }]
            security: { requester_may_approve: true }
            """,
            "book.yaml": runbook,
        ])
    }

    private static let printing = """
        runbook: show
        steps:
          - id: say
            run: { local: true, script: 'echo "parent=[${TRACEPARENT-unset}] [${OTEL_EXPORTER_OTLP_HEADERS-unset}]"', effect: reads }
        """

    private static let gated = """
        runbook: clean
        steps:
          - { id: before, run: { local: true, command: ["true"], effect: reads } }
          - id: ask
            approve: { message: Clean the cache?, from: [role:sre], timeout: 30m, on_timeout: refused }
          - { id: wipe, run: { local: true, command: ["true"], effect: wipes } }
        """

    @Test(arguments: ["http/protobuf", "http/json"])
    func `a run is one valid trace, which its commands and requests join`(format: String) async throws {
        let collector = try Collector()
        let project = try Self.project(
            """
            runbook: repair
            parameters: { token: { type: secret } }
            targets: { web: { role: web } }
            steps:
              - { id: look, probe: { targets: web, tcp: { port: http } } }
              - id: both
                parallel:
                  join: all
                  branches:
                    left:
                      - id: tell
                        request:
                          method: POST
                          url: "\(collector.url)/private-path"
                          headers: { Authorization: "Bearer ${{ parameters.token }}" }
                          effect: changes
                    right:
                      - id: ready
                        wait: { targets: web, tcp: { port: http }, until: result.open, every: 1s }
                        timeout: 2m
              - id: fix
                run:
                  local: true
                  script: 'echo "private-output $TOKEN $TRACEPARENT ${OTEL_EXPORTER_OTLP_HEADERS-unset}"; exit 7'
                  env: { TOKEN: "${{ parameters.token }}" }
                  effect: restarts
            """,
            port: collector.port
        )
        let result = try await Selfheal.run(
            project.arguments(["run", "book.yaml", "--param", "token=${TOKEN}"]),
            environment: [
                "TOKEN": Self.secret, "OTEL_EXPORTER_OTLP_ENDPOINT": collector.url,
                "OTEL_EXPORTER_OTLP_PROTOCOL": format,
                "OTEL_EXPORTER_OTLP_HEADERS": "x-key=a%20b", "OTEL_SERVICE_NAME": "healer",
                "OTEL_RESOURCE_ATTRIBUTES": "site=Z%C3%BCrich",
            ]
        )
        try #require(result.output.hasSuffix(" failed\n"), "\(result)")
        let spans = try await collector.spans()
        let expected = [
            "", " > step both", " > step both > step ready", " > step both > step ready > monitor_node",
            " > step both > step ready > monitor_node", " > step both > step tell",
            " > step both > step tell > recover_node", " > step fix", " > step fix > recover_node", " > step look",
            " > step look > monitor_node", " > step look > monitor_node",
        ]
        #expect(spans.paths == expected.map { "run repair" + $0 })
        let run = try #require(try spans.span("run repair")["attributes"]?["selfheal.run"]?.stringValue)
        let trace = String(ContentDigest(of: run.utf8).hexadecimal.prefix(32))
        #expect(spans.allSatisfy { $0["trace"] == .string(trace) })
        #expect(result.complaint.contains("trace id: \(trace)"))
        let resource: JSON = ["service.name": "healer", "site": "Zürich"]
        #expect(spans[0]["resource"] == resource)
        #expect(
            Set(spans.filter { $0["error"] == .bool(true) }.compactMap { $0["name"]?.stringValue }) == [
                "run repair", "step fix", "recover_node",
            ]
        )

        let probe = try spans.span("monitor_node")["attributes"]
        let probeAttributes: JSON = ["node.id": "web1", "monitoring.method": "socket", "selfheal.outcome": "answered"]
        #expect(probe == probeAttributes)
        let command = try spans.span("recover_node", with: "process.exit.code")
        #expect(command["attributes"]?["recovery.action"]?.stringValue == "restarts")
        #expect(command["attributes"]?["process.exit.code"]?.intValue == 7)
        let commandID = try #require(command["id"]?.stringValue)
        #expect(result.complaint.contains("00-\(trace)-\(commandID)-01 unset"), "\(result)")
        let requestID = try #require(try spans.span("recover_node", with: "http.request.method")["id"]?.stringValue)
        let received = collector.requests.first { $0.head[0].contains("/private-path") }
        #expect(received?.header("traceparent") == "00-\(trace)-\(requestID)-01")
        for export in collector.exports {
            #expect(export.header("x-key") == "a b")
            #expect(!export.text.contains(Self.secret) && !export.text.contains("private-"))
        }
    }

    /// Starts the gated runbook and kills its engine at the gate, before any span was sent.
    private static func crashAtGate(_ project: Project, _ environment: [String: String]) async throws -> String {
        let delayed = environment.merging(["OTEL_BSP_SCHEDULE_DELAY": "3600000"]) { $1 }
        let engine = try Running(project.arguments(["run", "book.yaml"]), environment: delayed)
        defer { engine.signal(SIGKILL) }
        try await engine.says("selfheal approve ")
        engine.signal(SIGKILL)
        let complaint = try await engine.end().complaint
        return String(try #require(complaint.firstMatch(of: /selfheal approve (\S+)/)).1)
    }

    @Test func `a run that is resumed after a crash stays one trace`() async throws {
        let (collector, project) = (try Collector(), try Self.project(Self.gated))
        let environment = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "\(collector.url)/v1/traces"]
        let run = try await Self.crashAtGate(project, environment)
        // This process has no tracing, and its vote must still match the gate's digest.
        let vote = try await project.run("approve", run)
        try #require(vote.status == 0, "\(vote)")
        #expect(collector.exports.isEmpty)
        let resumed = try await Selfheal.run(project.arguments(["resume", run]), environment: environment)
        try #require(resumed.status == 0, "\(resumed)")
        let spans = try await collector.spans()
        let expected = [
            "", " > step ask", " > step ask > approval", " > step before", " > step before > query_node",
            " > step wipe",
            " > step wipe > recover_node",
        ]
        #expect(spans.paths == expected.map { "run clean" + $0 })
        #expect(Set(spans.map { $0["trace"] }).count == 1)
        let root = try spans.span("run clean")
        #expect(root["events"]?.arrayValue == [.string("resumed")])
        #expect(try root["start"] == spans.span("step before")["start"])
        #expect(try spans.span("approval")["events"]?.arrayValue == [.string("vote")])

        // The journal alone gives the same spans as the live run.
        _ = try await Selfheal.run(project.arguments(["resume", run]), environment: environment)
        #expect(try await collector.spans() == spans + spans)
    }

    @Test func `without tracing a command gets no context`() async throws {
        let project = try Self.project(Self.printing)
        let result = try await project.run("run", "book.yaml")
        #expect(result.complaint.contains("parent=[unset]") && !result.complaint.contains("trace id"), "\(result)")
    }

    @Test func `a run that is not sampled is not exported, and says so to its commands`() async throws {
        let (collector, project) = (try Collector(), try Self.project(Self.printing))
        let environment = ["OTEL_EXPORTER_OTLP_ENDPOINT": collector.url, "OTEL_TRACES_SAMPLER": "always_off"]
        let result = try await Selfheal.run(project.arguments(["run", "book.yaml"]), environment: environment)
        #expect(result.complaint.contains("-00] [unset]") && collector.requests.isEmpty, "\(result)")
    }

    @Test(arguments: [false, true])
    func `a dead collector is reported, and the run succeeds`(hangs: Bool) async throws {
        let (port, project) = (try ClosedPort(), try Self.project(Self.printing))
        if hangs {
            port.listenWithoutAnswering()
        }
        // A run that waited for this timeout would exceed the test's.
        let environment = [
            "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port.port)", "OTEL_EXPORTER_OTLP_TIMEOUT": "600000",
        ]
        let result = try await Selfheal.run(project.arguments(["run", "book.yaml"]), environment: environment)
        #expect(result.status == 0 && result.complaint.contains("spans are not exported: "), "\(result)")
        withExtendedLifetime(port) {}
    }
}
