// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import CurlTransfer
import Foundation
import Probes
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests pod probes against a server that responds like the Kubernetes API, and against others that do not.
@Suite struct KubernetesProbeTests {
    private static func healthCheck(
        _ question: ProbeCall<String>,
        _ access: KubernetesAccess?,
        timeout: Milliseconds = .minutes(5)
    ) async throws -> [String: Fact] {
        let prober = try SocketProber()
        let client = try SSHClient()
        let transfer = CurlTransfer()
        let runner = LiveProbeRunner(prober: prober, client: client, transfer: transfer)
        var inventory = Inventory(clusterName: "practice", clusterID: "", nodes: [], services: [])
        inventory.kubernetes = access
        let order = ProbeRequest(question: .generic(question), targets: [], timeout: timeout)
        let reports = await runner.probe(order, in: inventory)
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        return try #require(reports.first).facts
    }

    /// Returns a server with the given response for each path.
    ///
    /// Other paths get a 404 with a status object, as from the API.
    private static func server(
        _ answers: [String: String],
        token: String? = nil
    ) throws -> (server: ScriptedServer, access: KubernetesAccess) {
        let answers = answers.merging(["/api/v1/namespaces/kafka": #"{"kind":"Namespace"}"#]) { own, _ in own }
        let server = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                let path = request.head.first?.split(separator: " ").dropFirst().first.map(String.init) ?? ""
                let isKnown =
                    token.map { token in
                        request.head.contains { $0.lowercased() == "authorization: bearer \(token)".lowercased() }
                    } ?? true
                guard isKnown else {
                    connection.answer(
                        "401 Unauthorized",
                        body:
                            #"{"kind":"Status","status":"Failure","message":"Unauthorized","reason":"Unauthorized","code":401}"#
                    )
                    continue
                }
                if let body = answers[path] {
                    connection.answer("200 OK", body: body)
                } else {
                    let name = path.split(separator: "/").last ?? ""
                    connection.answer("404 Not Found", body: Self.notFound(String(name)))
                }
            }
        }
        return (server, KubernetesAccess(url: "http://127.0.0.1:\(server.port)"))
    }

    private static func notFound(_ name: String) -> String {
        #"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"pods \"\#(name)\" not found","#
            + #""reason":"NotFound","details":{"name":"\#(name)","kind":"pods"},"code":404}"#
    }

    /// Returns a pod in the API's format, with only the fields that the probe reads.
    private static func pod(
        _ name: String,
        in namespace: String = "kafka",
        ready: String = "True",
        phase: String = "Running",
        restarts: Int = 0,
        waiting: String? = nil,
        isLeaving: Bool = false,
        kind: String = #""kind":"Pod","apiVersion":"v1","#
    ) -> String {
        let state = waiting.map { #"{"waiting":{"reason":"\#($0)"}}"# } ?? #"{"running":{}}"#
        let leaving = isLeaving ? #","deletionTimestamp":"2026-01-01T00:00:00Z""# : ""
        return #"{\#(kind)"metadata":{"name":"\#(name)","namespace":"\#(namespace)"\#(leaving)},"#
            + #""status":{"phase":"\#(phase)","conditions":[{"type":"Initialized","status":"True"},"#
            + #"{"type":"Ready","status":"\#(ready)"\#(ready == "True" ? "" : #","reason":"ContainersNotReady""#)}],"#
            + #""containerStatuses":[{"name":"kafka","restartCount":\#(restarts),"state":\#(state)}]}}"#
    }

    private static func list(_ pods: [String], metadata: String = #"{"resourceVersion":"7"}"#) -> String {
        #"{"kind":"PodList","apiVersion":"v1","metadata":\#(metadata),"items":[\#(pods.joined(separator: ","))]}"#
    }

    @Test func `a pod is reported as ready, or with the reason why it is not`() async throws {
        let path = "/api/v1/namespaces/kafka/pods"
        let (server, access) = try Self.server([
            "\(path)/kafka-0": Self.pod("kafka-0", restarts: 3),
            "\(path)/kafka-1": Self.pod("kafka-1", ready: "False", restarts: 17, waiting: "CrashLoopBackOff"),
            "\(path)/kafka-2": Self.pod("kafka-2", isLeaving: true),
        ])
        defer { server.stop() }
        let ready = try await Self.healthCheck(
            ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"]),
            access
        )
        #expect(ready["answered"] == .bool(true) && ready["ready"] == .bool(true), "\(ready)")
        #expect(ready["phase"] == .string("Running") && ready["restarts"] == .int(3) && ready["problem"] == .string(""))
        let sick = try await Self.healthCheck(ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-1"]), access)
        #expect(sick["ready"] == .bool(false) && sick["reason"] == .string("CrashLoopBackOff"), "\(sick)")
        #expect(sick["not_ready"] == .strings(["kafka-1"]) && sick["ready_pods"] == .int(0))
        let leaving = try await Self.healthCheck(
            ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-2"]),
            access
        )
        #expect(leaving["ready"] == .bool(false) && leaving["reason"] == .string("Terminating"), "\(leaving)")
        // A missing pod is a definite answer.
        let gone = try await Self.healthCheck(ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-3"]), access)
        #expect(gone["ready"] == .bool(false) && gone["pods"] == .int(0), "\(gone)")
        #expect(gone["problem"] == .string("there is no pod 'kafka-3' in 'kafka'"))
    }

    @Test func `pods are selected by label, and terminated pods are ignored`() async throws {
        let path = "/api/v1/namespaces/kafka/pods?labelSelector="
        // The items of a list have no kind.
        let pods = [
            Self.pod("kafka-0", restarts: 1, kind: ""),
            Self.pod("kafka-1", ready: "False", phase: "Pending", restarts: 2, kind: ""),
            Self.pod("job", ready: "False", phase: "Succeeded", kind: ""),
            Self.pod("evicted", ready: "False", phase: "Failed", kind: ""),
        ]
        let (server, access) = try Self.server([
            "\(path)app%3Dkafka%2Ctier%20in%20%28a%29": Self.list(pods), "\(path)app%3Dnothing": Self.list([]),
            "\(path)app%3Dmore": Self.list([pods[0]], metadata: #"{"continue":"abc"}"#),
            "\(path)app%3Dstrange": Self.list([Self.pod("kafka-0", in: "other", kind: "")]),
        ])
        defer { server.stop() }
        func healthCheck(_ selector: String) async throws -> [String: Fact] {
            try await Self.healthCheck(ProbeCall(.kubernetes, ["namespace": "kafka", "selector": selector]), access)
        }
        let some = try await healthCheck("app=kafka,tier in (a)")
        #expect(some["pods"] == .int(2) && some["ready_pods"] == .int(1) && some["ready"] == .bool(false), "\(some)")
        #expect(some["not_ready"] == .strings(["kafka-1"]) && some["restarts"] == .int(3))
        #expect(some["phase"] == .unknown("the pods are in several phases"))
        // A typo in the labels looks like a missing service.
        let none = try await healthCheck("app=nothing")
        #expect(none["pods"] == .int(0) && none["ready"] == nil && none.problemText == "no pod has these labels")
        for selector in ["app=more", "app=strange"] {
            let facts = try await healthCheck(selector)
            #expect(facts["answered"] == .bool(true) && facts["ready"] == nil && facts["pods"] == nil, "\(facts)")
        }
    }

    @Test func `a missing pod is a fact only in a namespace that exists`() async throws {
        let forbidden = #"{"kind":"Status","reason":"Forbidden"}"#
        let (server, access) = try Self.server([
            "/api/v1/namespaces/kafak/pods?labelSelector=a": Self.list([]),
            "/api/v1/namespaces/busy/pods?limit=1": Self.list([Self.pod("other", in: "busy")]),
            "/api/v1/namespaces/hidden": forbidden, "/api/v1/namespaces/hidden/pods?limit=1": Self.list([]),
            "/api/v1/pods?limit=1": Self.list([]),
        ])
        defer { server.stop() }
        for question in [
            ProbeCall(.kubernetes, ["namespace": "kafak", "pod": "kafka-0"]),
            ProbeCall(.kubernetes, ["namespace": "kafak", "selector": "a"]),
        ] {
            let facts = try await Self.healthCheck(question, access)
            #expect(facts["ready"] == nil && facts["pods"] == nil, "\(facts)")
            #expect(facts.problemText == "the namespace 'kafak' does not exist")
        }
        #expect(
            try await Self.healthCheck(ProbeCall(.kubernetes, ["namespace": "busy", "pod": "kafka-0"]), access)["ready"]
                == .bool(false)
        )
        let hidden = try await Self.healthCheck(
            ProbeCall(.kubernetes, ["namespace": "hidden", "pod": "kafka-0"]),
            access
        )
        #expect(hidden["ready"] == nil && hidden.problemText.contains("may not exist"), "\(hidden)")

        // A Role, unlike a ClusterRole, proves that its namespace exists.
        let (other, scoped) = try Self.server([
            "/api/v1/namespaces/kafka": forbidden, "/api/v1/namespaces/kafka/pods?limit=1": Self.list([]),
            "/api/v1/pods?limit=1": forbidden,
        ])
        defer { other.stop() }
        #expect(
            try await Self.healthCheck(ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"]), scoped)[
                "ready"
            ]
                == .bool(false)
        )
    }

    @Test func `a failing init container gives the reason and the restarts`() throws {
        let pod = Self.pod("kafka-0", ready: "False", phase: "Pending", waiting: "PodInitializing").replacing(
            #""containerStatuses""#,
            with: #""initContainerStatuses":[{"restartCount":0,"state":{"terminated":{"exitCode":0}}},"#
                + #"{"restartCount":17,"state":{"waiting":{"reason":"CrashLoopBackOff"}}}],"containerStatuses""#
        )
        let facts = KubernetesAnswer(
            ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"]),
            200,
            try JSON(parsing: pod)
        ).facts
        #expect(facts["reason"] == .string("Init:CrashLoopBackOff") && facts["restarts"] == .int(17), "\(facts)")
    }

    @Test func `the token is reread for each request`() async throws {
        let path = "/api/v1/namespaces/kafka/pods/kafka-0"
        let (server, open) = try Self.server([path: Self.pod("kafka-0")], token: "second")
        defer { server.stop() }
        try await ProbeFixture.inDirectory { directory in
            var access = open
            access.token = .file("\(directory)/token")
            let question = ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"])
            let missing = try await Self.healthCheck(question, access)
            #expect(missing["answered"] == nil && missing.problemText.contains("\(directory)/token"), "\(missing)")
            try "first\n".write(toFile: "\(directory)/token", atomically: true, encoding: .utf8)
            let refused = try await Self.healthCheck(question, access)
            #expect(refused["answered"] == .bool(true) && refused["ready"] == nil, "\(refused)")
            #expect(refused.problemText == "Unauthorized: Unauthorized")
            try "second\n".write(toFile: "\(directory)/token", atomically: true, encoding: .utf8)
            #expect(try await Self.healthCheck(question, access)["ready"] == .bool(true))
        }
    }

    // No malformed response is mistaken for a pod.
    @Test(arguments: [
        "", "{}", "null", "<html>", #"{"kind":"Pod"}"#, #"{"kind":"PodList","items":5}"#,
        #"{"kind":"Pod","metadata":{"name":"kafka-0","namespace":"kafka"},"status":{}}"#,
        KubernetesProbeTests.pod("kafka-1"), KubernetesProbeTests.pod("kafka-0", in: "other"),
        KubernetesProbeTests.list([KubernetesProbeTests.pod("kafka-0")]),
        #"{"kind":"Status","reason":"Forbidden","message":"pods \"kafka-0\" is forbidden","code":403}"#,
        "{\"kind\":" + String(repeating: "[", count: 100_000),
    ])
    func `an unexpected response gives no pod facts`(body: String) async throws {
        let (server, access) = try Self.server(["/api/v1/namespaces/kafka/pods/kafka-0": body])
        defer { server.stop() }
        let facts = try await Self.healthCheck(
            ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"]),
            access
        )
        #expect(facts["answered"] == .bool(true) && facts["ready"] == nil && facts["pods"] == nil, "\(facts)")
        #expect(!facts.problemText.isEmpty && facts.problemText.count < 700)
    }

    @Test func `an invalid probe is reported, and a timeout or refusal gives no pod facts`() async throws {
        let question = ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"])
        let nobody = try await Self.healthCheck(question, nil)
        #expect(nobody.problemText.contains("kubernetes: { url"), "\(nobody)")
        let path = try await Self.healthCheck(
            ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "../secrets"]),
            KubernetesAccess(url: "http://127.0.0.1:1")
        )
        #expect(path.problemText.contains("'../secrets'"), "\(path)")

        let endless = try ScriptedServer { connection, _ in
            guard connection.request() != nil else { return }
            connection.send("HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n")
            for _ in 0..<400 { connection.send(Array(repeating: 0x20, count: 1 << 16)) }
        }
        defer { endless.stop() }
        let long = try await Self.healthCheck(question, KubernetesAccess(url: "http://127.0.0.1:\(endless.port)"))
        #expect(long["ready"] == nil && !long.problemText.isEmpty, "\(long)")

        // A response that trickles in still times out.
        let slow = try ScriptedServer { connection, _ in
            guard connection.request() != nil else { return }
            connection.send("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{")
            connection.waitUntilClosed()
        }
        defer { slow.stop() }
        let late = try await Self.healthCheck(
            question,
            KubernetesAccess(url: "http://127.0.0.1:\(slow.port)"),
            timeout: Milliseconds(300)
        )
        #expect(late["answered"] == nil && late["ready"] == nil && !late.problemText.isEmpty, "\(late)")

        try await ProbeFixture.withClosedPort { port in
            let access = KubernetesAccess(url: "http://127.0.0.1:\(port)")
            let facts = try await Self.healthCheck(question, access)
            #expect(facts["answered"] == .bool(false) && facts["ready"] == nil, "\(facts)")
            // A refusal by the Kubernetes API is not a refusal by the broker.
            let node = Node(name: "kafka-0", host: "127.0.0.1", roles: ["kafka_broker"])
            let monitor = NodeMonitor(
                probe: .generic(ProbeCall(.kubernetes, texts: ["namespace": try Self.text("kafka")], literals: [:]))
            )
            let judged = monitor.judged(facts, about: node, asking: .generic(question))
            #expect(judged["serving"] == nil && judged["answered"] == nil, "\(judged)")
        }
    }

    private static func text(_ text: String) throws -> Template {
        Template(try #require(CELTemplate.parse(text).0), place: Place(line: 1, column: 1))
    }

    @Test func `an untrusted API server gives no facts`() async throws {
        try await ProbeFixture.inDirectory { directory in
            let certificate = try await MailSink.Certificate(in: directory)
            let port = try ClosedPort.reserve()
            try Self.pod("kafka-0").write(toFile: "\(directory)/kafka-0", atomically: true, encoding: .utf8)
            let program = """
                import http.server, ssl, sys
                class Answers(http.server.BaseHTTPRequestHandler):
                    def do_GET(self):
                        body = open(sys.argv[3] + "/" + self.path.split("/")[-1], "rb").read()
                        self.send_response(200)
                        self.send_header("Content-Length", str(len(body)))
                        self.end_headers()
                        self.wfile.write(body)
                    def log_message(self, *words):
                        pass
                server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[4])), Answers)
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(sys.argv[1], sys.argv[2])
                server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
                server.serve_forever()
                """
            let words = ["-c", program, certificate.certificate, certificate.key, directory, "\(port)"]
            try await ProbeFixture.serving(port, "/usr/bin/python3", words) {
                let question = ProbeCall(.kubernetes, ["namespace": "kafka", "pod": "kafka-0"])
                var access = KubernetesAccess(url: "https://127.0.0.1:\(port)")
                let unexpected = try await Self.healthCheck(question, access)
                #expect(unexpected["answered"] == nil && !unexpected.problemText.isEmpty, "\(unexpected)")
                access.authorities = certificate.certificate
                #expect(try await Self.healthCheck(question, access)["ready"] == .bool(true))
            }
        }
    }
}
