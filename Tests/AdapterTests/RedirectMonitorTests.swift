// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import MonitorProbes
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Synchronization
import Testing

@testable import LiveProbes

/// An HTTP monitor without `healthy` does not take a redirect for health.
@Suite struct RedirectMonitorTests {
    private final class Site: Sendable {
        /// The status and the headers for each path.
        let pages = Mutex<[String: String]>([:])
        let asked = Mutex<[String]>([])
    }

    /// Returns the facts of each round, whose pages replace those before it; each round has a new runner.
    private static func rounds(
        _ rounds: [String: String]...,
        healthy: String? = nil
    ) async throws -> (
        facts: [[String: Fact]], asked: [String]
    ) {
        let site = Site()
        let server = try ScriptedServer { connection, _ in
            guard let path = connection.request()?.head[0].split(separator: " ")[1] else { return }
            site.asked.withLock { $0.append(String(path)) }
            connection.send("HTTP/1.1 \(site.pages.withLock { $0[String(path)] } ?? "404 X")\r\n\r\n")
        }
        defer { server.stop() }
        var node = ProbeFixture.node()
        let condition = healthy.flatMap { CELExpression.parse($0).0 }.map {
            RunPlan.Expression($0, place: Place(line: 1, column: 1))
        }
        node.monitors = [
            NodeMonitor(probe: .http(HTTPProbeSpec(url: nil, port: "\(server.port)", path: nil)), healthy: condition)
        ]
        let inventory = Inventory(clusterName: "shop", clusterID: "", nodes: [node], services: [])
        let (prober, client) = (try SocketProber(), try SSHClient())
        var results: [[String: Fact]] = []
        try await ProbeFixture.inDirectory { store in
            for pages in rounds {
                site.pages.withLock { $0 = pages }
                let runner = LiveProbeRunner(
                    prober: prober,
                    client: client,
                    observationTimeout: .minutes(5),
                    learned: LearnedFacts(storeDirectory: store)
                )
                results += await runner.observe(["here"], in: inventory).map(\.facts)
            }
        }
        await client.shutDown()
        await prober.shutdown()
        return (results, site.asked.withLock { $0 })
    }

    private static func redirect(to place: String) -> String { "302 Found\r\nLocation: \(place)" }

    @Test func `redirects on the same host are followed, and the last answer counts`() async throws {
        let way = ["/": Self.redirect(to: "/a/b"), "/a/b": Self.redirect(to: "login")]
        let (facts, asked) = try await Self.rounds(
            way.merging(["/a/login": "200 OK"]) { $1 },
            way.merging(["/a/login": "502 X"]) { $1 }
        )
        #expect(facts.map { $0["health"] } == [.string("up"), .string("down")])
        #expect(asked.prefix(3) == ["/", "/a/b", "/a/login"])
    }

    @Test func `a redirect to another host is named without its query, and is not followed`() async throws {
        let (facts, _) = try await Self.rounds(["/": Self.redirect(to: "https://u:p@status.invalid/sorry?token=t")])
        #expect(facts[0]["health"] == nil && ProbeFailureKind(in: facts[0]).isAnswer)
        #expect(
            facts[0].problemText.hasPrefix("it redirects to https://status.invalid/sorry, which is on another host")
        )
    }

    @Test func `a new redirect is not followed, also after a restart`() async throws {
        let (facts, asked) = try await Self.rounds(
            ["/": "200 OK"],
            ["/": Self.redirect(to: "/sorry"), "/sorry": "200 OK"],
            ["/": "200 OK"]
        )
        #expect(facts.map { $0["health"] } == [.string("up"), nil, .string("up")] && !asked.contains("/sorry"))
        #expect(facts[1].problemText.contains("/sorry, although it used to answer directly"))
    }

    @Test func `a loop ends as unknown`() async throws {
        let (facts, asked) = try await Self.rounds(["/": Self.redirect(to: "/")])
        #expect(facts[0]["health"] == nil && asked.count == 11 && facts[0].problemText.contains("do not end"))
    }

    @Test func `a written condition sees the redirect itself`() async throws {
        let (facts, asked) = try await Self.rounds(["/": Self.redirect(to: "/a")], healthy: "result.status < 400")
        #expect(facts[0]["health"] == .string("up") && asked == ["/"])
    }
}
