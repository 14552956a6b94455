// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import HTTPService
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import ServerFixtures
import SocketAPI
import Synchronization
import TestSupport
import Testing

@Suite struct ForwardingTests {
    private static let settings = """
        cluster: { name: test, kafka_brokers: [{ name: k1, host: 127.0.0.1, port: PORT }] }
        people: [{ name: ada, roles: [sre], unix_user: \(UnixUser.current ?? "root") }]
        """
    private static let token = ["Authorization": "Bearer \(Service.token)"]

    private func tell(
        _ port: Int,
        _ event: String,
        _ headers: [String: String] = [:]
    ) async throws -> (
        status: Int, text: String
    ) {
        let body = #"{"event_id":"\#(event)"}"#
        return try await RawClient.post(port: port, "/webhooks/told", body, headers: Self.token.merging(headers) { $1 })
    }

    @Test func `a follower serves webhooks, the API, the console, events and the control socket`() async throws {
        let site = try Instances(Self.settings)
        try await site.start("a")
        try await site.start("b")
        let (port, client) = (site.port("b"), OperatorClient(configuration: try site.configuration("b")))
        #expect(try await site.metric("selfheal_leader") == 1)
        #expect(try await site.metric("selfheal_leader", of: "b") == 0)
        #expect(try await RawClient.get(port: port, "/ready").status == 200)

        let link = try #require(try await client.send(.loginLink(person: nil)).credential)
        let page = try await RawClient.get(
            port: port,
            "/" + link.split(separator: "/").dropFirst(2).joined(separator: "/")
        )
        #expect(page.status == 200 && page.text.contains("<form"), "\(page)")
        let created = try await client.send(.createToken(person: nil, label: "test", lifetime: .minutes(60)))
        let bearer = "Authorization: Bearer \(try #require(created.credential))"
        let events = try RawClient(port: port)
        events.send("GET /api/v1/events HTTP/1.1\r\nHost: x\r\n\(bearer)\r\n\r\n")
        #expect(await events.read(until: "retry: 1000"))

        #expect(try await self.tell(port, "hook").status == 200)
        #expect(try await self.tell(port, "wrong", ["Authorization": "Bearer wrong"]).status == 401)
        #expect(await events.read(until: "write_down"))
        try await waitUntil("the run ends") { site.logged("run_ended").count == 1 }
        let head = try await RawClient.exchange(port: port, "HEAD /login HTTP/1.0\r\n\r\n").lowercased()
        #expect(head.components("content-length:") == 1 && !head.contains("content-length: 0"), "\(head)")
        let large = "[" + String(repeating: " ", count: 3 << 19) + "]"
        #expect(try await RawClient.post(port: port, "/api/v2/alerts", large, headers: Self.token).status == 200)

        let runbook = try Service.runbook(site.directory)
        let order = ManualRunOrder(
            plan: runbook.plan,
            parameters: ["event": .string("manual")],
            secrets: nil,
            source: runbook.source,
            isAnyway: false
        )
        var last: RunProgress?
        _ = try await client.follow(.carryOut(order)) { update in
            if case .began(let binding, _) = update {
                #expect(binding.requestedBy == "ada")
            }
            last = update
            return true
        }
        #expect(last == .ended(.succeeded, doubt: nil))
        #expect(Service.ledger(site.directory) == ["hook", "manual"])

        // A paused leader would keep the stream open, so a new term ends it.
        site.shared.withLock { $0.term += 1 }
        #expect(await events.read(until: "0\r\n\r\n"))
        try await site.stop("b")
        #expect(!FileManager.default.fileExists(atPath: "\(site.directory)/b/control.sock"))
        try await site.start("b")
        try await site.stop()
    }

    @Test func `a follower reports its own file, with the leader's environment and version`() async throws {
        let site = try Instances(Self.settings)
        try await site.start("a")
        try await site.start("b")
        let control = try #require(site.shared.withLock { $0.control })
        control.attach(DaemonSetup(path: "/a/selfheal.yaml", environment: "production", version: "9"))
        let text = try await OperatorClient(configuration: try site.configuration("b")).read(.setup).text
        let setup: DaemonSetup = try JSONDecoding.decode(from: JSON(parsing: text))
        #expect(setup == DaemonSetup(path: "/b/selfheal.yaml", environment: "production", version: "9"))
        try await site.stop()
    }

    @Test func `without a leader that confirms it, no request succeeds`() async throws {
        let site = try Instances(Self.settings)
        try await site.start("b")
        let client = OperatorClient(configuration: try site.configuration("b"))
        func expectRefusal(_ reason: String) async throws {
            let answer = try await RawClient.exchange(port: site.port("b"), "POST /api/v1/freeze HTTP/1.0\r\n\r\n")
            #expect(answer.contains(" 503 ") && answer.lowercased().contains("retry-after: 2"), "\(answer)")
            #expect(answer.contains(reason) && answer.contains("application/problem+json"), "\(answer)")
            let reply = try await client.send(.freeze(because: "test"))
            #expect(!reply.isDone && reply.text.contains(reason), "\(reply)")
        }
        try await expectRefusal("connection refused")
        let stranger = try await site.replace("a") { _ in HTTPAnswer(200, "fine\n") }
        try await expectRefusal("did not accept this instance")
        await stranger.stop()
        // Each follower takes the other one for the leader.
        site.shared.withLock { $0.leader = "c" }
        try await site.start("c", view: { site.view(of: "c", leader: "b") })
        try await expectRefusal("'c' is not the leader")
        site.shared.withLock { $0.leader = nil }
        try await expectRefusal("knows no leader")
        #expect(try await RawClient.get(port: site.port("b"), "/ready").status == 503)
        #expect(try await RawClient.get(port: site.port("b"), "/health").status == 200)
        try await site.stop()
    }

    @Test func `a forwarded request is accepted once, unchanged, and in its term`() async throws {
        let site = try Instances(Self.settings)
        try await site.start("b")
        let headers = Mutex<[[String: String]]>([])
        let recorder = try await site.replace("a") { request in
            headers.withLock { $0.append(["X-Selfheal-Peer": request.header("x-selfheal-peer") ?? ""]) }
            return HTTPAnswer(200, "")
        }
        for event in ["first", "second"] {
            #expect(try await self.tell(site.port("b"), event).status == 503)
        }
        await recorder.stop()
        try await site.start("a")
        let (port, signed) = (site.port("a"), headers.withLock { $0 })
        #expect(try await self.tell(port, "changed", signed[0]).status == 403)
        #expect(try await self.tell(port, "first", signed[0].mapValues { "AAAA" + $0 }).status == 403)
        #expect(try await self.tell(site.port("b"), "first", signed[0]).status == 403)
        #expect(try await self.tell(port, "first", signed[0]).status == 200)
        #expect(try await self.tell(port, "first", signed[0]).status == 403)
        site.shared.withLock { $0.term += 1 }
        #expect(try await self.tell(port, "second", signed[1]).status == 403)
        try await waitUntil("the run ends") { site.logged("run_ended").count == 1 }
        #expect(Service.ledger(site.directory) == ["first"])
        try await site.stop()
    }

    @Test func `the leader sees the caller's address and certificate, and is verified`() async throws {
        let site = try Instances(
            """
            cluster: { name: test, kafka_brokers: [{ name: k1, host: 127.0.0.1, port: PORT }] }
            people: [{ name: ada, roles: [sre], certificate: ada@example.com }]
            security: { network: { access_control: { allowed_networks: [127.0.0.2] } } }
            """,
            tls:
                "{ certificate: server.pem, key: server.key, client_ca_file: ca.pem, require_client_certificate: true }"
        )
        let file = { "\(site.directory)/" + $0 }
        let names = [
            ("ca", "DNS:ca"), ("server", "IP:127.0.0.1"), ("other", "IP:127.0.0.9"), ("ada", "email:ada@example.com"),
        ]
        for (name, alternative) in names {
            var words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=\(name) "
            words += "-addext subjectAltName=\(alternative) -out \(file(name)).pem -keyout \(file(name)).key "
            words += name == "ca" ? "" : "-CA \(file("ca.pem")) -CAkey \(file("ca.key"))"
            try #require(try await runProgram("/usr/bin/openssl", words.split(separator: " ").map(String.init)) == 0)
        }
        func me(from address: String) async throws -> String {
            let words =
                "-s -m 120 --noproxy * --interface \(address) --cacert \(file("ca.pem")) --cert \(file("ada.pem")) "
                + "--key \(file("ada.key")) -o \(file("out")) https://127.0.0.1:\(site.port("b"))/api/v1/me"
            try? FileManager.default.removeItem(atPath: file("out"))
            _ = try await runProgram("/usr/bin/curl", words.split(separator: " ").map(String.init))
            return try String(contentsOfFile: file("out"), encoding: .utf8)
        }
        try await site.start("a")
        try await site.start("b")
        let (allowed, denied) = (try await me(from: "127.0.0.2"), try await me(from: "127.0.0.3"))
        #expect(allowed.contains(#""name":"ada""#), "\(allowed)")
        #expect(denied.contains("the address 127.0.0.3 is not allowed"), "\(denied)")
        try await waitUntil("b takes probes over TLS") { !site.logged("peer_sharing").isEmpty }

        try await site.start("c") { configuration in
            configuration.http?.tls?.certificate = file("other.pem")
            configuration.http?.tls?.key = file("other.key")
        }
        site.shared.withLock { $0.leader = "c" }
        let refused = try await me(from: "127.0.0.2")
        #expect(refused.contains("the TLS handshake failed"), "\(refused)")
        try await site.stop()
    }
}
