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
        #expect(failure.hasPrefix("restart · web2 (2 of 3) : failed Retry"), "\(failure)")
        let opened = Self.text(of: html, from: " open>", to: "</details>")
        #expect(opened.hasPrefix("✗ restart failed") && opened.contains("Standard error &#60;b&#62;web2"), "\(opened)")
        #expect(html.ranges(of: " open>").count == 1 && !html.contains("<samp><b>"))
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

    @Test func `the steps to come are listed, and a failure that a successful run has handled is not red`() async throws
    {
        let runbook = """
            runbook: greet
            steps:
              - { title: Try, run: { local: true, command: ["false"], effect: reads }, if_failed: continue }
              - { id: long, title: Print, run: { local: true, command: [seq, "20000"], effect: reads } }
              - { title: Is it empty?, if: "steps.long.results[0].stdout == ''", then: [{ pause: 1s }], if_unknown: continue }
              - { id: gate, title: Ask, approve: { message: Go?, from: [role:sre], timeout: 30m, on_timeout: refused } }
              - { title: Is it late?, if: "1 > 2", then: [{ title: Sleep, pause: 1s }] }
              - title: Each
                for_each: { as: n, in: "[1, 2]" }
                steps: [{ id: count, title: Count, run: { local: true, command: [seq, "5000"], effect: reads } }]
            """
        let site = try Site(Self.everything, files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (lin, max) = (try await site.signIn("lin"), try await site.token(for: "max"))
        let path = try await Self.start(on: site, as: lin)
        let waiting = try await site.page(path, as: lin) { $0.contains("Waiting for people <b>") }.html
        let steps = Self.text(of: waiting, from: "id=\"steps\">")
        #expect(
            steps.hasSuffix("○ Is it late? to come ○ Sleep if needed to come ○ Each to come ○ Count to come"),
            "\(steps)"
        )
        #expect(!waiting.contains("selfheal approve") && steps.contains("◇ Is it empty? undecided"), "\(steps)")

        #expect(try await site.remote("approve", String(path.dropFirst("/runs/".count)), "--yes", as: max).status == 0)
        let ended = try await site.page(path, as: lin) { $0.contains("failed, handled") }.html
        #expect(!ended.contains(" bad\"") && !ended.contains("class=\"fault\"") && !ended.contains("to come"))
        // A closed step with much output gets it only when it is opened.
        let link = try #require(ended.matches(of: /\?open=\d+/).last)
        #expect(!ended.contains("\n5000</samp>"))
        #expect(try await site.page("\(path)\(link.0)", as: lin).html.ranges(of: "\n5000</samp>").count == 2)
    }

    @Test func `only a reader of the run gets its output, and a forbidden action names its permission`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, vic) = (try await site.signIn("oli"), try await site.signIn("vic"))
        let path = try await Self.start(on: site, as: oli)
        _ = try await site.page(path, as: vic) { $0.contains("<samp>hello world</samp>") && $0.contains("took") }
        let file = try await site.page("\(path)/output?step=say&download=true", as: vic)
        #expect(
            file.html == "==> say on this machine: done\nhello world\n"
                && file.header("content-type").hasPrefix("text/plain")
        )
        #expect(file.header("content-disposition").hasPrefix("attachment; filename="))
        #expect(try await site.remote("show", "--step", "say", as: site.token(for: "vic")).output == file.html)

        let (run, _) = try await site.runAtGate()
        let refused = try await site.page("/runs/\(run)/output?step=wipe", as: vic)
        #expect([403, 404].contains(refused.status) && !refused.html.contains("has sent"), "\(refused.html)")
        let html = try await site.page("/runs/\(run)", as: oli).html
        #expect(html.contains("id=\"cancel\" class=\"danger\" disabled") && html.contains("<code>cancel:clean</code>"))
        #expect(html.contains("id=\"pause\" disabled") && html.contains("<code>pause:clean</code>"))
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
        let incomplete = try await site.plan("greet", as: lin)
        #expect(incomplete.status == 400 && incomplete.html.contains("is required"))
    }

    @Test func `a confirmation keeps its key, and leads to the run that it has started`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, token) = (try await site.signIn("oli"), try await site.token(for: "oli"))
        func path(_ page: Site.Page) -> String { String(page.header("location").dropFirst("../..".count)) }
        let address = path(try await site.page("/runbooks/greet/plan", ["value.who": "a+b & c"], as: oli))
        let shown = try await site.page(address, as: oli)
        let form = ["key": shown.field("key"), "confirmation": shown.field("confirmation"), "value.who": "a+b & c"]
        #expect(try await site.page(address, as: oli).field("key") == form["key"])
        // Another session, or other values, only fill in the form.
        #expect(path(try await site.page(address, as: site.signIn("lin"))).hasPrefix("/runbooks/greet?value.who="))
        #expect(path(try await site.page(address + "d", as: oli)).hasPrefix("/runbooks/greet?value.who="))

        let run = path(try await site.page("/runbooks/greet/start", form, as: oli))
        _ = try await site.page(run, as: oli) { $0.contains(" · took ") }
        let back = try await site.page(address, as: oli).html
        #expect(back.contains("already confirmed") && back.contains(run) && !back.contains("id=\"start\""), "\(back)")
        #expect(path(try await site.page("/runbooks/greet/start", form, as: oli)) == "\(run)?done=started_before")
        #expect(try await site.call("/runs", as: token).json["runs"]?[1] == nil)
    }

    @Test func `a plan objects to a held lock, and a refused confirmation can be forced with its key`() async throws {
        let ask = "{ id: ask, confirm: { message: Swap the disk. } }"
        let say = "{ id: say, run: { local: true, command: ['true'], effect: changes } }"
        let site = try Site(files: [
            "clean.yaml": "runbook: clean\nlocks: [app]\nsteps: [\(say), \(ask)]",
            "greet.yaml": "runbook: greet\nlocks: [app]\nsteps: [\(say)]",
        ])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, token) = (try await site.signIn("oli"), try await site.token(for: "oli"))
        #expect(try await site.plan("greet", as: oli).html.contains("no objection"))
        let run = try #require(try await site.call("/runbooks/clean/start", [:], as: token).json["run"]?.stringValue)
        _ = try await site.page("/runs/\(run)", as: oli) { $0.contains("Manual step") }
        let html = try await site.plan("greet", as: oli).html
        #expect(html.contains("run \(run) of &#39;clean&#39; by oli holds the lock &#39;app&#39;"), "\(html)")
        #expect(html.contains("1 objection") && !html.contains("would end as succeeded"), "\(html)")

        let refused = try await site.page("/runbooks/clean/start", ["key": "k"], as: oli)
        #expect(refused.status == 409 && refused.field("key") == "k")
        let forced = try await site.page("/runbooks/clean/start", ["key": "k", "force": "true"], as: oli)
        #expect(forced.status == 303, "\(forced.html)")
    }

    @Test func `a failed rollback is the headline, and a command whose check failed is not green`() async throws {
        let runbook = """
            runbook: greet
            on_failure: undo
            steps:
              - title: Install
                run: { local: true, command: ["true"], effect: changes }
                undo: { run: { local: true, command: [sh, -c, "echo v1 is missing >&2; exit 1"], effect: changes } }
              - title: Restart
                run: { local: true, command: [echo, restart], effect: changes }
                timeout: 3s
                verify: { http: { url: "http://127.0.0.1:\(try ClosedPort().port)/" }, expect: result.status == 200 }
            """
        let site = try Site(files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let oli = try await site.signIn("oli")
        let location = try await site.page("/runbooks/greet/start", ["key": "k"], as: oli).header("location")
        let html = try await site.page(String(location.dropFirst("../..".count)), as: oli) {
            $0.contains("id=\"failure\"")
        }.html
        #expect(
            Self.text(of: html, from: "id=\"failure\">").hasPrefix("The rollback failed at Undo: Install"),
            "\(html)"
        )
        #expect(html.contains("class=\"button\" id=\"retry\"") && html.contains(">not verified<"), "\(html)")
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
        let shown = try await site.plan("greet", ["value.who": "you"], as: oli)
        #expect(shown.html.contains("hello you") && shown.html.contains("id=\"start\""))
        #expect(shown.html.contains("Nothing was changed."))
        let unseen = try await site.plan("greet", ["value.who": "you"], as: try await site.signIn("lin"))
        #expect(unseen.html.contains("start:greet") && !unseen.html.contains("Nothing was changed."))
        // A cleared field does not return to its default.
        let cleared = try await site.plan("greet", ["value.who": ""], as: oli)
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
