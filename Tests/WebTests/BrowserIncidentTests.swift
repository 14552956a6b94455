// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite(
    .enabled(
        if: Browser.isInstalled && Site.hasProxy,
        "needs chromium-driver, axe-core and nginx; see scripts/packages"
    )
)
struct BrowserIncidentTests {
    private static let runbook = """
        runbook: revive
        title: Start a web server that is down
        targets: { web: { role: web } }
        triggers: [{ condition: "web.exists(n, n.health == 'down')", for: 1s }]
        autonomy: approve
        steps:
          - { id: start, title: Start the server, run: { local: true, command: [echo, started], effect: starts } }
          - id: serves
            title: Wait until it serves
            wait: { targets: web, tcp: { port: main }, until: result.open, every: 1s }
            timeout: 5m
        """

    /// Checks the page on a phone and on a desktop, where each of `visible` must be whole on the first screen.
    private func inspect(_ browser: Browser, visible: [String] = []) async throws {
        for isPhone in [false, true] {
            try await browser.emulate(phone: isPhone)
            let page = try await browser.evaluate("return location.pathname")
            #expect(try await browser.missingFromFirstScreen(visible) == [], "\(page), phone: \(isPhone)")
            #expect(try await browser.faults() == [], "\(page), phone: \(isPhone)")
        }
    }

    @Test func `an incident is followed from its notification to its report, behind a proxy with a sub-path`()
        async throws
    {
        let (web1, web2) = (try ClosedPort(), try ClosedPort())
        web1.listenWithoutAnswering()
        let site = try Site(files: ["revive.yaml": Self.runbook], hasSubPath: true)
        let notices = "\(site.project.directory)/notices"
        let nodes = [("web1", web1), ("web2", web2)].map {
            "{ name: \($0), host: 127.0.0.1, port: \($1.port), roles: [web] }"
        }
        let configuration = """
            cluster: { name: shop, nodes: [\(nodes.joined(separator: ", "))] }
            http: { listen: "127.0.0.1:\(site.port)", url: "\(site.address)" }
            monitoring: { interval: 1s, down_after: 1, up_after: 1 }
            watch: { runbooks: [revive.yaml], channels: [oncall], ask: { from: ["role:sre"] } }
            notifications: { channels: { oncall: { kind: file, path: \(notices) } } }
            \(Site.people)

            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let proxy = try await site.serveProxy()
        defer { withExtendedLifetime(web1) { proxy.signal(SIGKILL) } }
        try await Browser.run { browser in
            var link: String?
            try await waitUntil("the approval request is delivered") {
                let text = (try? String(contentsOfFile: notices, encoding: .utf8)) ?? ""
                link = text.firstMatch(of: /http:[^\s"]+\/approval\?step=may_it_start/).map { String($0.0) }
                return link != nil
            }
            try await browser.emulate(zone: "Asia/Kolkata")
            try await browser.open(try #require(link))
            try await browser.shows("selfheal login-link")
            try await browser.open(site.loginLink(for: "lin"))
            try await browser.click("#sign-in")
            try await browser.shows("web2 is down", in: "#now")
            try await browser.shows("Will send a local command (starts)", in: "#effects")
            try await browser.shows("live", in: "#connection")
            #expect(try await browser.path(ofCookie: "selfheal_session") == "/selfheal")
            try await self.inspect(
                browser,
                visible: ["#now", "#effects", "#irreversible", "#left", "#reject", "#approve"]
            )
            let since = try await browser.evaluate("return document.querySelector('#now time').dateTime").stringValue
            let began = try #require(since.flatMap { WrittenTime($0) }).span.lowerBound
            try await browser.shows(CivilDateTime(unixMilliseconds: began + 19_800_000).timeText, in: "#now time")
            try await browser.click("#approve")
            try await browser.shows("Your approval is recorded")

            try await browser.click("nav a")
            try await browser.shows("web2", in: "main a[href*='nodes/web2']")
            try await self.inspect(browser)
            try await browser.click("main a[href*='nodes/web2']")
            try await browser.shows("web2", in: "h1")
            try await browser.shows("Start a web server that is down")
            try await self.inspect(browser)

            // The run's page learns of the recovery from the event stream.
            try await browser.follow("main a[href*='runs/2']")
            try await browser.shows("live", in: "#connection")
            web2.listenWithoutAnswering()
            try await browser.shows("succeeded", in: "#heading")
            try await self.inspect(browser)
            try await browser.click("#report")
            try await browser.shows("lin", in: ".report article")
            try await self.inspect(browser)

            let lin = try await site.signIn("lin")
            _ = try await site.page("/runs?node=web2", as: lin) { $0.contains("<circle") }
            #expect(try await site.page("/runs?node=web1", as: lin).html.contains("<b>no problems</b>"))
            try await browser.open("\(site.address)/runs")
            try await browser.shows("1 problem", in: "#plots figcaption")
            try await browser.shows("UTC+05:30", in: "#plots .key")
            #expect(try await browser.faults() == [])
        }
    }
}
