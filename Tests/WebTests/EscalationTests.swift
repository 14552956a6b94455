// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Pages people through a real daemon and a real mail server.
@Suite struct EscalationTests {
    private static func site(_ sink: MailSink, levels: String, status: Int = 0) throws -> Site {
        try Site(
            """
            people:
              - { name: ada, roles: [sre], email: ada@example.com, unix_user: \(NSUserName()) }
              - { name: lin, roles: [sre], email: lin@example.com }
              - { name: oli, roles: [starter], email: oli@example.com }
              - { name: vic, roles: [viewer], email: vic@example.com }
            \(Site.permissions.replacing("[\"start:*\",", with: "[\"start:*\", \"approve:*\","))
            notifications:
              smtp: { server: "smtp://127.0.0.1:\(sink.port)", from: selfheal@example.com, to: [team@example.com] }
              escalation: { policies: { sre: { levels: \(levels) } } }
            """,
            files: [
                "clean.yaml": """
                runbook: clean
                steps:
                  - approve: { message: Clean the cache?, from: [role:sre], needed: 2, timeout: 30m, on_timeout: refused }
                  - run: { local: true, script: "echo the cache is locked >&2; exit \(status)", effect: changes }
                """
            ]
        )
    }

    /// Returns the recipients of the pages that the store still holds.
    private static func pending(in site: Site) async throws -> [String] {
        let listing = try await site.project.run("notify", "queue", "--format", "json")
        let rows = try #require(try JSON(parsing: listing.output).arrayValue, "\(listing)")
        return rows.filter { $0["state"] == "pending" && $0["kind"] != "approval_closed" }
            .compactMap { $0["recipients"]?[0]?.stringValue }.sorted()
    }

    @Test func `a gate pages level by level, across a crash, until its approvers have voted`() async throws {
        let sink = try await MailSink()
        defer { sink.stop() }
        let levels =
            "[{ to: approvers }, { after: 2s, to: 'person:vic' }, { after: 20m, to: [approvers, 'person:oli'] }]"
        let site = try Self.site(sink, levels: levels)
        var daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        let first = [try await sink.next(), try await sink.next()]
        #expect(first.flatMap(\.to).sorted() == ["ada@example.com", "lin@example.com"])
        #expect(first[0].body.contains("selfheal approve \(run)") && first[0].body.contains("selfheal ack \(run)"))
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        daemon = try await site.serve()
        // A page that was in flight at the crash may arrive again, with the same id.
        var mail = try await sink.next()
        while mail.to != ["vic@example.com"] {
            #expect(first.map { $0.header("Message-ID") }.contains(mail.header("Message-ID")))
            mail = try await sink.next()
        }
        let later = { try await Self.pending(in: site).filter { $0 != "vic@example.com" } }
        try await waitUntil("the first pages are recorded as delivered") { try await later().count <= 3 }
        #expect(try await later() == ["ada@example.com", "lin@example.com", "oli@example.com"])
        let vote: JSON = ["digest": .string(digest)]
        #expect(try await site.call("/runs/\(run)/approve", vote, as: site.token(for: "lin")).status == 200)
        #expect(try await later() == ["ada@example.com", "oli@example.com"])
        #expect(try await site.project.run("approve", run).status == 0)
        // The notice of the run's end may be in the queue for a moment; a page would stay there for 20 minutes.
        try await waitUntil("no page is left") { try await later().isEmpty }
    }

    @Test func `an acknowledgement stops the pages, and a later failure starts them again`() async throws {
        let sink = try await MailSink()
        defer { sink.stop() }
        let site = try Self.site(sink, levels: "[{ to: 'person:vic' }, { after: 20m, to: 'person:ada' }]", status: 1)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        _ = try await sink.next()
        let lin = try await site.token(for: "lin")
        #expect(try await site.call("/runs/\(run)", as: lin).json["is_paging"] == true)
        // The starter has the permission, but is neither an approver nor paged.
        #expect(try await site.remote("ack", run, as: site.token(for: "oli")).status == 1)
        #expect(try await site.remote("ack", run, "--reason", "on it", as: lin).status == 0)
        let detail = try await site.call("/runs/\(run)", as: lin).json
        #expect(detail["is_paging"] == false && detail["gates"]?.arrayValue?.count == 1)

        #expect(try await site.call("/runs/\(run)/approve", ["digest": .string(digest)], as: lin).status == 200)
        #expect(try await site.project.run("approve", run).status == 0)
        let (end, failure) = (try await sink.next(), try await sink.next())
        #expect(end.to == ["vic@example.com"] && end.body.contains("granted by"))
        #expect(failure.to == ["vic@example.com"] && failure.body.contains("the cache is locked"))
        #expect(try await site.page("/runs/\(run)", nil, as: site.signIn("lin")).html.contains("id=\"acknowledge\""))
        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        #expect(try await Self.pending(in: site).contains("ada@example.com"))
        #expect(try await site.project.run("ack", run).status == 0)
        #expect(try await Self.pending(in: site) == [])
        let records = try await site.project.run("audit", "export").output.split(separator: "\n")
        #expect(records.count { $0.contains("escalation.acknowledged") } == 2)
    }
}
