// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests problems with a real daemon, by what a pager and an operator see.
@Suite struct StatusTests {
    private static let promote = """
        runbook: promote
        targets: { web: { role: web } }
        triggers: [{ condition: "web.exists(n, n.health == 'down')", for: 1s }]
        autonomy: automatic
        steps:
          - { id: promote, run: { local: true, command: ["true"], effect: changes } }
          - { id: page, notify: { channels: [pager], severity: warning, message: Point <b>clients</b> at it. } }
        """

    private static func site(node: ClosedPort, pager: VendorMock, runbooks: String) throws -> Site {
        let site = try Site(files: ["promote.yaml": Self.promote])
        let text = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, port: \(node.port), roles: [web] }] }
            http: { listen: "127.0.0.1:\(site.port)" }
            monitoring: { interval: 1s, down_after: 1, up_after: 1 }
            notifications:
              channels: { pager: { kind: pagerduty, routing_key: "${file:key}", url: "\(pager.url)/v2/enqueue" } }
            watch: { runbooks: [\(runbooks)], manual: [greet.yaml], channels: [pager], report_after: 1s }
            \(Site.people)
            \(Site.permissions)

            """
        _ = try Selfheal.write(VendorMock.routingKey, "key", in: site.project.directory)
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        return site
    }

    private static func problem(of site: Site, from source: String, as token: String) async throws -> JSON {
        var problems: [JSON] = []
        try await waitUntil("only a problem of a \(source) needs an operator") {
            problems = try await site.call("/status", as: token).json["problems"]?.arrayValue ?? []
            return problems.map { [$0["source"], $0["state"]] } == [[.string(source), "needs_operator"]]
        }
        return problems[0]
    }

    @Test func `a node that nothing heals pages once, and its recovery resolves the page after a crash`() async throws {
        let (node, pager) = (try ClosedPort(), try VendorMock.pagerDuty())
        defer { pager.stop() }
        let site = try Self.site(node: node, pager: pager, runbooks: "")
        #expect(try await site.project.run("status").status == 1)
        let first = try await site.serve()
        defer { first.signal(SIGKILL) }
        let (sre, viewer) = (try await site.token(for: "lin"), try await site.token(for: "vic"))
        let id = try #require(try await Self.problem(of: site, from: "node", as: sre)["id"]?.stringValue)
        for status in [try await site.project.run("status"), try await site.remote("status", as: sre)] {
            #expect(
                status.status == 1 && status.output.hasPrefix("1 open problem. An operator is needed."),
                "\(status)"
            )
            #expect(status.output.contains("web1 is down") && status.output.contains("0 up, 1 down (web1)"))
        }
        #expect(try await site.call("/status", as: viewer).json["problems"] == [])
        #expect(try await site.call("/problems/\(id)/close", [:], as: sre).status == 409)
        try await waitUntil("the page is delivered") { !pager.accepted.isEmpty }
        first.signal(SIGKILL)
        _ = try await first.end()

        node.listenWithoutAnswering()
        let second = try await site.serve()
        defer { second.signal(SIGKILL) }
        try await waitUntil("the page is resolved") { pager.accepted.last?["event_action"] == "resolve" }
        #expect(Set(pager.accepted.map { $0["dedup_key"] }).count == 1)
        let calm = try await site.project.run("status", "--format", "json")
        #expect(calm.status == 0 && (try? JSON(parsing: calm.output))?["needs_operator"] == false, "\(calm)")
    }

    @Test func `without a problem, the headline names the run that needs an operator`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        _ = try await site.runAtGate()
        let headline = try await site.project.run("status").output.prefix { $0 != "\n" }
        #expect(headline.contains("An operator is needed for a run of "), "\(headline)")
        #expect(headline.hasSuffix("(waiting for approval)."), "\(headline)")
    }

    @Test func `the page of a run that asks for more work stays open until an operator closes it`() async throws {
        let (node, pager) = (try ClosedPort(), try VendorMock.pagerDuty())
        defer { pager.stop() }
        let site = try Self.site(node: node, pager: pager, runbooks: "promote.yaml")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (sre, starter) = (try await site.token(for: "lin"), try await site.token(for: "oli"))
        try await daemon.writes("ended as succeeded")
        node.listenWithoutAnswering()
        let id = try #require(try await Self.problem(of: site, from: "run", as: sre)["id"]?.stringValue)
        let overview = try await site.page("/", as: try await site.signIn("lin")).html
        #expect(overview.contains("problems/\(id)/close") && !overview.contains("<b>clients"))
        #expect(try await site.call("/problems/\(id)/close", [:], as: starter).status == 403)
        #expect(pager.accepted.allSatisfy { $0["event_action"] == "trigger" })

        #expect(try await site.remote("close", id, "--reason", "moved", as: sre).status == 0)
        try await waitUntil("the page is resolved") { pager.accepted.last?["event_action"] == "resolve" }
        #expect(Set(pager.accepted.map { $0["dedup_key"] }).count == 1)
        #expect(try await site.project.run("close", id).status == 1)
    }
}
