// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests the pages of a runbook, its plan, a run and its report.
@Suite struct RunPageTests {
    private static let everything = "\(Site.people)\nsecurity: { rbac: { permissions: { sre: ['*:*'] } } }"

    /// Returns the text between two marks, without markup.
    private static func text(of html: String, from start: String, to end: String = "</section>") -> String {
        let part = html.components(separatedBy: start).dropFirst().first?.components(separatedBy: end).first ?? ""
        return part.replacing(/<[^>]*>/, with: " ").split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Starts `greet`, and returns the path of the run's page.
    private static func start(on site: Site, as visitor: Site.Visitor) async throws -> String {
        let answer = try await site.page("/runbooks/greet/start", ["key": "k"], as: visitor)
        try #require(answer.status == 303, "\(answer.html)")
        return String(answer.header("location").dropFirst("../..".count))
    }

    @Test func `a failed loop opens on its failure, shows each element, and links to its report`() async throws {
        let runbook = """
            runbook: greet
            steps:
              - title: Roll
                steps:
                  - id: each
                    for_each: { as: server, in: "['web1', 'web2', 'web3']" }
                    steps:
                      - { id: drain, run: { local: true, command: ["true"], effect: changes } }
                      - id: restart
                        run: { local: true, command: [sh, -c, 'echo "<b>$0" >&2; test $0 != web2', "${{ server }}"], effect: changes }
                      - { id: undrain, run: { local: true, command: ["true"], effect: changes } }
            """
        let site = try Site(Self.everything, files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let lin = try await site.signIn("lin")
        let path = try await Self.start(on: site, as: lin)
        let html = try await site.page(path, as: lin) { $0.contains("id=\"retry\"") }.html
        let failure = Self.text(of: html, from: "id=\"failure\">")
        #expect(failure.hasPrefix("restart · web2 (2 of 3): failed Retry"), "\(failure)")
        #expect(failure.contains("&#10;&#60;b&#62;web2") && !html.contains("<b>web2\n"), "\(failure)")
        let summary = "Left half done: web2 (2 of 3) (changed by 'drain'; failed at 'restart')"
        #expect(failure.replacing("&#39;", with: "'").hasSuffix(summary), "\(failure)")
        let steps = Self.text(of: html, from: "id=\"steps\">")
        #expect(steps.contains("Roll") && steps.contains("· undrain 1 of 3") && !steps.contains("each["), "\(steps)")
        let grid = Self.text(of: html, from: "run-loop\">")
        #expect(
            grid.contains("1 of 3 done · 1 failed · 1 not started") && grid.hasSuffix("✗ failed not run"),
            "\(grid)"
        )
        #expect(html.contains("nodes/web1?cluster=shop\">web1</a>") && !html.contains("nodes/web2"))

        let report = try await site.page("\(path)/report", as: lin).html
        #expect(report.contains("<h2>Commands by host</h2>") && report.contains("<td>exit status 1</td>"), "\(report)")
        #expect(report.contains("&#60;b&#62;") && !report.contains("<b>$0"))
        let markdown = try await site.page("\(path)/report?format=markdown", as: lin)
        #expect(markdown.html.hasPrefix("# Incident report") && markdown.header("content-type").hasPrefix("text/plain"))
    }

    @Test func `a long loop lists its failure and its latest elements, and a gate is not work`() async throws {
        let runbook = """
            runbook: greet
            steps:
              - id: each
                for_each: { as: n, in: "\(Array(1...40))", keep_going: true }
                if_failed: gate
                steps: [{ id: rest, require: n != 7, run: { local: true, command: ["true"], effect: reads } }]
              - { id: gate, approve: { message: Go?, from: [role:sre], timeout: 30m, on_timeout: refused } }
            """
        let site = try Site(Self.everything, files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let lin = try await site.signIn("lin")
        let path = try await Self.start(on: site, as: lin)
        let html = try await site.page(path, as: lin) { $0.contains("Waiting for people <b>") }.html
        let grid = Self.text(of: html, from: "run-loop\">")
        #expect(grid.contains("39 of 40 done · 1 failed") && grid.contains("7 7 of 40 ✗ refused 12 12 of"), "\(grid)")
        #expect(grid.contains("10 more are not listed"), "\(grid)")
        #expect(html.contains("<rect class=\"people\" x=") && !html.contains("id=\"failure\""))
    }

    @Test func `the outline nests branches and phases, and needs no parameters`() async throws {
        let runbook = """
            runbook: greet
            parameters: { who: { type: string } }
            steps:
              - title: Is it Ada?
                if: parameters.who == 'ada'
                then: [{ title: Rest, pause: 1s }]
                else: [{ title: Rest longer, pause: 2s }]
              - title: Clean
                steps: [{ title: Sweep, run: { local: true, command: ["true"], effect: changes } }]
            """
        let site = try Site(files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let lin = try await site.signIn("lin")
        let outline = Self.text(of: try await site.page("/runbooks/greet", as: lin).html, from: "id=\"outline\">")
        #expect(
            outline
                == "Steps Is it Ada? if yes: 1 step Rest continues at &#39;Sweep&#39; pause Rest longer pause "
                + "Clean changes 1 step Sweep changes"
        )
        #expect(try await site.page("/runbooks/greet?with.who=a%26b", as: lin).field("value.who") == "a&#38;b")
        let incomplete = try await site.page("/runbooks/greet/plan", [:], as: lin)
        #expect(incomplete.status == 400 && incomplete.html.contains("is required"))
    }

    @Test func `a confirmed start runs the plan that was shown, or nothing`() async throws {
        let site = try Site()
        var daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, token) = (try await site.signIn("oli"), try await site.token(for: "oli"))
        func form(_ page: Site.Page) -> [String: String] {
            Dictionary(
                uniqueKeysWithValues: ["key", "confirmation", "cluster", "value.who"].map { ($0, page.field($0)) }
            )
        }
        let shown = try await site.page("/runbooks/greet/plan", ["value.who": "you"], as: oli)
        #expect(shown.html.contains("hello you") && shown.html.contains("id=\"start\""))
        #expect(shown.html.contains("Nothing was changed."))
        let unseen = try await site.page("/runbooks/greet/plan", ["value.who": "you"], as: try await site.signIn("lin"))
        #expect(unseen.html.contains("start:greet") && !unseen.html.contains("Nothing was changed."))
        // A cleared field does not return to its default.
        let cleared = try await site.page("/runbooks/greet/plan", ["value.who": ""], as: oli)
        #expect(cleared.html.contains("name=\"value.who\" value=\"\"") && !cleared.html.contains("hello world"))
        #expect(try await site.page("/runbooks/greet/start", ["key": "k", "value.times": ""], as: oli).status == 400)
        let other = form(shown).merging(["value.who": "them", "key": "other"]) { $1 }
        #expect(try await site.page("/runbooks/greet/start", other, as: oli).status == 409)

        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        let file = "\(site.project.directory)/greet.yaml"
        let edited = try String(contentsOfFile: file, encoding: .utf8).replacing("hello", with: "goodbye")
        _ = try Selfheal.write(edited, "greet.yaml", in: site.project.directory)
        daemon = try await site.serve()
        let stale = try await site.page("/runbooks/greet/start", form(shown), as: oli)
        #expect(stale.status == 409 && stale.html.contains("goodbye you") && !stale.html.contains("name=\"force\""))
        #expect(try await site.call("/runs", as: token).json["runs"] == [])
        let started = try await site.page("/runbooks/greet/start", form(stale), as: oli)
        let path = String(started.header("location").dropFirst("../..".count))
        _ = try await site.page(path, as: oli) { $0.contains("<samp>goodbye you</samp>") }
    }
}
