// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Pauses, continues, undoes and retries runs through the API and the console.
@Suite struct SteeringRouteTests {
    /// The runbook `clean` appends its commands to a ledger; `b` fails until the file `fixed` exists.
    private static func site() throws -> Site {
        let site = try Site(Site.people + "\nsecurity: { rbac: { permissions: { sre: ['*:*'] } } }")
        func command(_ name: String, then more: String = "") -> String {
            "run: { local: true, directory: \(site.project.directory), script: 'echo \(name) >>ledger\(more)', effect: changes }"
        }
        let runbook = """
            runbook: clean
            steps:
              - { id: a, title: First step, \(command("a")), undo: { \(command("undo")) } }
              - { id: b, \(command("b", then: "; test -e fixed")) }
              - { id: ask, approve: { message: Go on?, from: [role:sre], timeout: 30m, on_timeout: refused } }
            """
        _ = try Selfheal.write(runbook, "clean.yaml", in: site.project.directory)
        return site
    }

    private static func ledger(of site: Site) -> [Substring] {
        ((try? String(contentsOfFile: "\(site.project.directory)/ledger", encoding: .utf8)) ?? "").split(
            separator: "\n"
        )
    }

    @Test func `a runbook can start again as soon as its run shows an outcome`() async throws {
        let site = try Self.site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        for _ in 1...15 {
            let reply = try await site.call("/runbooks/clean/start", [:], as: token).json
            let run = try #require(reply["run"]?.stringValue, "\(reply)")
            try await waitUntil("the failure") {
                try await site.call("/runs/\(run)", as: token).json["summary"]?["outcome"] == "failed"
            }
        }
        #expect(Self.ledger(of: site).count == 30)
    }

    @Test func `both previews of a retry say what cannot be undone, and show commands as a dry run does`() async throws
    {
        let runbook = """
            runbook: clean
            steps:
              - title: Send
                run: { local: true, command: [sh, -c, "echo sent 60\\nexit 1"], effect: moves_data }
              - { title: Mark, run: { local: true, command: [echo, "set sent = true"], effect: changes } }
            """
        let site = try Site(
            Site.people + "\nsecurity: { rbac: { permissions: { sre: ['*:*'] } } }",
            files: ["clean.yaml": runbook]
        )
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (token, lin) = (try await site.token(for: "lin"), try await site.signIn("lin"))
        let run = try #require(try await site.call("/runbooks/clean/start", [:], as: token).json["run"]?.stringValue)
        try await daemon.writes("ended as failed")
        let terminal = try await site.remote("retry", run, "--dry-run", as: token).output
        let page = try await site.page("/runs/\(run)/retry", as: lin).html
        let words = page.replacing(/<[^>]*>/, with: "").replacing("&#39;", with: "'").replacing("&#60;", with: "<")
        for text in [terminal.split(whereSeparator: \.isWhitespace).joined(separator: " "), words] {
            #expect(text.contains("Cannot be undone: 'Send'. It was tried before"), "\(text)")
            #expect(text.contains("<script of 2 lines") && text.contains("echo 'set sent = true'"), "\(text)")
        }
        #expect(page.contains("id=\"start\" class=\"danger\""))
        let retry = try await site.page("/runs/\(run)/retry", [:], as: lin).header("location")
        #expect(
            try await site.page("/runs/\(run)/retry", [:], as: lin).header("location") == retry + "?done=retried_before"
        )
    }

    @Test func `a remote caller steps through a run, and retries it`() async throws {
        let site = try Self.site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        let run = try #require(
            try await site.call("/runbooks/clean/start", ["step": true], as: token).json["run"]?.stringValue
        )
        func pause(about command: String) async throws -> JSON {
            var pause: JSON?
            try await waitUntil("the question about \(command)") {
                pause = try await site.call("/runs/\(run)", as: token).json["pause"]
                return pause?["reason"]?.stringValue?.contains("echo \(command)") == true
            }
            return try #require(pause?["since"])
        }
        let first = try await pause(about: "a")
        #expect(try await site.call("/runs/\(run)/retry", [:], as: token).status == 409)
        #expect(try await site.call("/runs/\(run)/resume", ["skip": true], as: token).status == 409)
        #expect(try await site.call("/runs/\(run)/resume", ["since": first], as: token).status == 200)
        _ = try await pause(about: "b")
        // An answer to the earlier question does not release a command that the caller has not seen.
        #expect(try await site.call("/runs/\(run)/resume", ["since": first], as: token).status == 409)
        #expect(try await site.remote("resume", run, as: token).status == 0)
        try await daemon.writes("ended as failed")

        _ = try Selfheal.write("", "fixed", in: site.project.directory)
        #expect(try await site.remote("retry", run, "--dry-run", as: token).output.contains("Skipped"))
        let page = try await site.page("/runs/\(run)/retry", as: site.signIn("lin")).html
        let kinds = page.matches(of: /<li class="(\w+) depth-0">/).map { String($0.1) }
        #expect(kinds == ["skipped", "change", "question"], "\(page)")
        #expect(page.contains(">At: First step<") && page.contains("<p>First step</p>"), "\(page)")
        let retry = try await site.call("/runs/\(run)/retry", [:], as: token)
        try await waitUntil("the retry's command") { Self.ledger(of: site).count == 3 }
        #expect(retry.status == 201 && Self.ledger(of: site) == ["a", "b", "b"])
        #expect(try await site.call("/runs/\(run)", as: token).json["retried_by"] == retry.json["run"])
    }

    @Test(.enabled(if: Browser.isInstalled, "needs chromium-driver and axe-core; see scripts/packages"))
    func `a run is retried, paused, continued and undone in the console`() async throws {
        let site = try Self.site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        try await Browser.run { browser in
            try await browser.emulate(phone: true)
            try await browser.open(site.loginLink(for: "lin"))
            try await browser.click("#sign-in")
            try await browser.shows("lin", in: "#user")
            try await browser.open("\(site.address)/runbooks/clean")
            try await browser.follow("#show-plan")
            try await browser.click("#start")
            try await browser.shows("not undone: 'First step'", in: "#heading")
            _ = try Selfheal.write("", "fixed", in: site.project.directory)
            try await browser.click("#retry")
            try await browser.shows("skipped", in: ".preview .skipped code")
            #expect(try await browser.faults() == [])
            try await browser.click("#start")
            try await browser.shows("Waiting for approval", in: "#heading")
            try await browser.click("#pause")
            try await browser.shows("requested by lin", in: "#heading")
            #expect(try await browser.faults() == [])
            try await browser.click("#resume")
            try await browser.shows("continued by lin", in: "#timeline")
            try await browser.type("wrong day", into: "[name=reason]")
            try await browser.click("#undo")
            try await browser.shows("cancelled", in: "h1")
        }
        #expect(Self.ledger(of: site) == ["a", "b", "b", "undo"])
    }

    @Test(.enabled(if: Browser.isInstalled, "needs chromium-driver and axe-core; see scripts/packages"))
    func `a retry's question is answered in the console's preview`() async throws {
        let site = try Self.site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        func fail() async throws -> String {
            let run = try #require(
                try await site.call("/runbooks/clean/start", [:], as: token).json["run"]?.stringValue
            )
            try await waitUntil("the failure") {
                try await site.call("/runs/\(run)", as: token).json["summary"]?["outcome"] == "failed"
            }
            return run
        }
        let (first, _) = try await (fail(), fail())
        _ = try Selfheal.write("", "fixed", in: site.project.directory)
        try await Browser.run { browser in
            try await browser.open(site.loginLink(for: "lin"))
            try await browser.click("#sign-in")
            try await browser.shows("lin", in: "#user")
            try await browser.open("\(site.address)/runs/\(first)/retry")
            #expect(try await browser.faults() == [])
            try await browser.click("#skip")
            try await browser.shows("skipped", in: ".preview .skipped code")
            try await browser.click("#start")
            try await browser.shows("Waiting for approval", in: "#heading")
            try await browser.shows("skipped", in: "#steps .run-title")
        }
        #expect(Self.ledger(of: site) == ["a", "b", "a", "b", "b"])
    }
}
