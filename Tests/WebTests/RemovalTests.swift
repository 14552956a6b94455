// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests that removing a person, a token or a permission applies at once and for good.
@Suite struct RemovalTests {
    private static let whole = "\(Site.people)\n\(Site.permissions)"
    private static let withoutMax = whole.replacing("  - { name: max, roles: [sre] }\n", with: "")

    @Test func `adding a name again restores no token, session, link or approval`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let run = try await site.runAtGate().run
        let (max, lin) = (try await site.token(for: "max"), try await site.token(for: "lin"))
        let (session, link) = (try await site.signIn("max"), try await site.openLink(for: "max"))
        let stream = try await site.events(as: max)
        defer { stream.signal(SIGKILL) }
        #expect(try await site.remote("approve", run, as: max).status == 0)
        try site.configure(Self.withoutMax)
        try await daemon.writes("was reloaded")
        #expect(try await stream.end().status == 0)
        try site.configure(Self.whole)
        try await daemon.writes("was reloaded", times: 2)

        #expect(try await site.call("/me", as: max).status == 401)
        #expect(try await site.page("/runbooks", as: session).status != 200)
        #expect(
            try await site.page("/login", link.form, as: link.visitor).cookie.hasPrefix("selfheal_session") == false
        )
        #expect(try await site.project.run("token", "list").output.contains("max") == false)
        #expect(try await site.call("/runs/\(run)", as: lin).json["gates"]?[0]?["approved_by"] == [])
        #expect(try await site.remote("approve", run, as: site.token(for: "max")).status == 0)
        #expect(try await site.call("/runs/\(run)", as: lin).json["gates"]?[0]?["approved_by"] == ["max"])
        #expect(try await site.remote("approve", run, as: lin).status == 0)
        try await daemon.writes("ended as succeeded")
    }

    @Test func `a long sign-in survives a restart, and can be revoked`() async throws {
        let site = try Site()
        try site.configure(Self.whole.replacing("security:\n", with: "security:\n  session_lifetime: 8d\n"))
        let first = try await site.serve()
        defer { first.signal(SIGKILL) }
        let session = try await site.signIn("max")
        first.signal(SIGTERM)
        _ = try await first.end()
        let second = try await site.serve()
        defer { second.signal(SIGKILL) }
        #expect(try await site.page("/runbooks", as: session).status == 200)
        let line = try await site.project.run("token", "list").output.split(separator: "\n").first {
            $0.contains("console sign-in")
        }
        let id = String(try #require(line).prefix { $0 != " " })
        #expect(try await site.project.run("token", "revoke", id).status == 0)
        #expect(try await site.page("/runbooks", as: session).status != 200)
    }

    @Test func `a shorter lifetime applies to an existing sign-in, and a longer one does not`() async throws {
        let site = try Site()
        func configure(days: Int) throws {
            try site.configure(Self.whole.replacing("security:\n", with: "security:\n  session_lifetime: \(days)d\n"))
        }
        try configure(days: 8)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let session = try await site.signIn("max")
        for (index, days) in [1, 9].enumerated() {
            try configure(days: days)
            try await daemon.writes("was reloaded", times: index + 1)
        }
        let entry = try JSON(parsing: await site.project.run("token", "list", "--format", "json").output)[0]
        let start = try #require(entry?["created_at"]?.intValue)
        #expect(entry?["expires_at"] == .int(start + 86_400_000))
        #expect(try await site.page("/runbooks", as: session).status == 200)
    }

    @Test func `a stream ends when its token is revoked`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let stream = try await site.events(as: site.token(for: "lin"))
        defer { stream.signal(SIGKILL) }
        let list = try JSON(parsing: await site.project.run("token", "list", "--format", "json").output)
        #expect(try await site.project.run("token", "revoke", try #require(list[0]?["id"]?.stringValue)).status == 0)
        #expect(try await stream.end().status == 0)
    }

    @Test(arguments: ["key", "approvers", "restart"])
    func `a refused configuration removes access and grants none`(fault: String) async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (max, vic, oli) = (
            try await site.token(for: "max"), try await site.token(for: "vic"), try await site.token(for: "oli")
        )
        var text = try String(contentsOfFile: "\(site.project.directory)/selfheal.yaml", encoding: .utf8)
            .replacing("  - { name: max, roles: [sre] }\n", with: "").replacing("[viewer]", with: "[viewer, starter]")
            .replacing("start:*", with: "start:greet")
        switch fault {
        case "key": text += "montoring: {}\n"
        case "approvers": text = text.replacing("watch: {", with: "watch: { ask: { from: [person:max] },")
        default: text += "store: { folder: elsewhere }\n"
        }
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        try await daemon.writes("that it removes have been removed")
        #expect(try await site.call("/me", as: max).status == 401)
        #expect(try await site.call("/me", as: vic).json["roles"] == ["viewer"])
        #expect(try await site.call("/me", as: oli).json["permissions"] == ["start:greet", "read:*"])
    }

    @Test func `a mistake in the list of people removes no token`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let max = try await site.token(for: "max")
        let mistakes = [
            Self.whole.replacing("people:", with: "peple:"), Self.whole.replacing("name: max", with: "nam: max"),
            Self.whole.replacing("max, roles", with: "max, role"), "people: [", "logging: 5",
        ]
        for (index, mistake) in mistakes.enumerated() {
            try site.configure(mistake)
            try await daemon.writes("stays in use", times: index + 1)
            #expect(try await site.call("/me", as: max).json["roles"] == ["sre"], "\(mistake)")
        }
    }

    @Test func `a removal while the daemon is stopped applies when it starts`() async throws {
        let site = try Site()
        let max = try await site.token(for: "max")
        try site.configure(Self.withoutMax)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        try site.configure(Self.whole)
        try await daemon.writes("was reloaded")
        #expect(try await site.call("/me", as: max).status == 401)
    }

    @Test func `a run without a daemon notices a removal`() async throws {
        let people = "security: { requester_may_approve: true }\n\(Site.people)"
        let site = try Site(people)
        let run = try Running(site.project.arguments(["run", "clean.yaml"]))
        defer { run.signal(SIGKILL) }
        try await run.says("--digest ")
        let id = String(try #require(run.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1)
        _ = try await site.token(for: "ada")
        try site.configure(people.replacing("name: ada", with: "name: eve"))
        let end = ContinuousClock.now + Selfheal.timeLimit
        while try await site.project.run("token", "list").output.contains("ada") {
            try #require(ContinuousClock.now < end)
        }
        let vote = try await site.project.run("approve", id)
        #expect(vote.status == 1 && "\(vote)".contains("is not listed"), "\(vote)")
    }

    @Test func `a token for the caller's own name has that person's roles`() async throws {
        let site = try Site("people: [{ name: \(NSUserName()), roles: [sre] }]")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        #expect(try await site.call("/me", as: site.token(for: NSUserName())).json["roles"] == ["sre"])
    }
}
