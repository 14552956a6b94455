// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct ApprovalPageTests {
    private static let hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPcFOxABLiAVxMFVPWLVIW4t94zcDdhHY7yA43ZWPm7+"

    @Test func `only the steps on every path will run, and only the author's links are links`() async throws {
        let runbook = """
            runbook: clean
            parameters: { note: { type: string, default: "[mine](https://other.example.com/)" } }
            steps:
              - id: ask
                approve:
                  message: |
                    Before you go on:
                    - read [the guide](https://wiki.example.com/guide)
                    - note ${{ parameters.note }}
                  from: [role:sre]
                  timeout: 30m
                  on_timeout: refused
              - { id: wipe, run: { local: true, command: ["true"], effect: wipes } }
              - if: parameters.note == ''
                then: [{ id: halt, run: { local: true, command: ["true"], effect: stops } }]
            """
        let site = try Site(files: ["clean.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let html = try await site.page("/runs/\(site.runAtGate().run)/approval", as: site.signIn("lin")).html
        for text in [
            "Will send <b>a local command (wipes)", "May send <b>a local command (stops)",
            "<b>Cannot be undone:</b> wipe", #"<li class="change depth-0">"#, "<p>wipe</p>", ">1 change.<",
            "This preview is from <time", "did not check the commands on the hosts", "No outcome is predicted",
            "nothing is changed",
            #"<li>read <a href="https://wiki.example.com/guide""#, "<li>note [mine](https://other.example.com/)</li>",
        ] {
            #expect(html.contains(text), "\(text) in \(html)")
        }
        #expect(!html.contains("no objection") && !html.contains("would end as succeeded"), "\(html)")
        #expect(html.contains(" disabled>Dry run from the first step"), "\(html)")
    }

    @Test func `the page and the API have the requester, the whole values and the override`() async throws {
        let runbook = """
            runbook: clean
            parameters: { note: { type: string } }
            steps:
              - { id: ask, approve: { message: Go?, from: [role:sre], timeout: 30m, on_timeout: refused } }
              - { id: wipe, run: { local: true, command: [echo, "${{ parameters.note }}"], effect: wipes } }
            """
        let site = try Site(files: ["clean.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, long) = (try await site.token(for: "oli"), String(repeating: "x", count: 200))
        let body: JSON = ["parameters": ["note": .string("<b>\(long)")], "force": true]
        let run = try #require(try await site.call("/runbooks/clean/start", body, as: oli).json["run"]?.stringValue)
        var request: JSON?
        try await waitUntil("the run asks") {
            request = try await site.call("/runs/\(run)", as: oli).json["gates"]?[0]?["request"]
            return request != nil
        }

        #expect(request?["requested_by"]?.stringValue == "oli")
        #expect(request?["parameters"]?["note"]?.stringValue == "<b>\(long)")
        #expect(request?["overrides"]?[0]?.stringValue?.hasPrefix("Override: --force") == true)
        let html = try await site.page("/runs/\(run)/approval", as: site.signIn("lin")).html
        let card = try #require(html.firstMatch(of: /(?s)id="requested">.*?<\/section>/)).0
        #expect(card.contains("Requested by oli") && card.contains("note = &#60;b&#62;\(long)"), "\(card)")
        #expect(html.contains(/(?s)id="requested".*id="effects"/), "the values come first, for a phone")
        #expect(html.contains(#"override">Override: --force"#), "\(html)")
        let own = try await site.page("/runs/\(run)/approval", as: site.signIn("oli")).html
        let form = try #require(own.firstMatch(of: /(?s)id="dry-run".*?<\/form>/)).0
        #expect(form.contains(#"name="value.note" value="&#60;b&#62;\#(long)""#), "\(form)")
        #expect(form.contains("<button>Dry run from the first step"), "\(form)")
    }

    @Test func `a forbidden vote, start or retry is disabled, and names its permission`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        let (oli, lin) = (try await site.signIn("oli"), try await site.signIn("lin"))
        let vote = try await site.page("/runs/\(run)/approval", as: oli).html
        #expect(vote.contains(" disabled>Approve<") && vote.contains("permission <code>approve:clean<"), "\(vote)")
        #expect(try await site.page("/runs/\(run)/approval", as: lin).html.contains(#""granted">Approve<"#))
        let start = try await site.plan("greet", ["value.who": "you"], as: lin).html
        #expect(start.contains(" disabled>Start the run") && start.contains("permission <code>start:greet<"))

        #expect(try await site.page("/runs/\(run)/retry", as: lin).header("location").hasSuffix("runs/\(run)"))
        _ = try await site.page("/runs/\(run)/vote", ["step": "ask", "digest": digest, "decision": "denied"], as: lin)
        let late = try await site.page(
            "/runs/\(run)/vote",
            ["step": "ask", "digest": digest, "decision": "granted"],
            as: lin
        )
        #expect(late.status == 409 && late.html.contains("It was already <b>denied by lin</b>"), "\(late.html)")
        _ = try await site.page("/runs/\(run)", as: lin) { $0.contains("The request was denied by lin") }
        let retry = try await site.page("/runs/\(run)/retry", as: lin) { $0.contains("Start the retry") }.html
        #expect(retry.contains(" disabled>Start the retry") && retry.contains("permission <code>start:clean<"))
    }

    @Test func `a gate names the hosts that it covers, and says when they have recovered`() async throws {
        let runbook = """
            runbook: revive
            targets: { web: { role: web } }
            triggers: [{ condition: "web.exists(n, n.health == 'down')", for: 1s }]
            autonomy: automatic
            steps:
              # Without this change, the recovery would withdraw the question.
              - { id: begin, run: { local: true, command: ["true"], effect: changes } }
              - { id: ask, approve: { message: Go?, from: [role:sre], timeout: 30m, on_timeout: refused } }
              - id: start
                run: { targets: "web.filter(n, n.health == 'down')", command: ["true"], effect: starts }
              - { id: spare, run: { targets: "web.filter(n, n.health == 'up' && n.name == 'web2')", command: ["true"], effect: restarts } }
              - { id: look, probe: { targets: web, tcp: { port: main } } }
              - id: each
                for_each: { as: node, in: "steps.look.results.filter(r, r.open).map(r, r.target)" }
                steps: [{ id: tune, run: { targets: node, command: ["true"], effect: changes } }]
            """
        let (web1, web2, ssh) = (try ClosedPort(), try ClosedPort(), try ClosedPort())
        web1.listenWithoutAnswering()
        let site = try Site(files: ["revive.yaml": runbook])
        let nodes = [("web1", web1), ("web2", web2)].map {
            "{ name: \($0), host: 127.0.0.1, port: \($1.port), roles: [web], ssh: { host_key: '\(Self.hostKey)' } }"
        }
        let configuration = """
            cluster: { name: shop, nodes: [\(nodes.joined(separator: ", "))] }
            http: { listen: "127.0.0.1:\(site.port)" }
            monitoring: { interval: 1s, down_after: 1, up_after: 1 }
            watch: { runbooks: [revive.yaml] }
            ssh: { user: ops, port: \(ssh.port), identity_file: key }
            \(Site.people)

            """
        let keygen = ["-q", "-t", "ed25519", "-N", "", "-f", "\(site.project.directory)/key"]
        _ = try await Running(keygen, program: "/usr/bin/ssh-keygen").end()
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { withExtendedLifetime((web1, ssh)) { daemon.signal(SIGKILL) } }
        let lin = try await site.signIn("lin")
        let list = try await site.page("/runs?outcome=waiting_for_approval", as: lin) { $0.contains("rows runs") }.html
        let path = "/\(try #require(list.firstMatch(of: /runs\/\d[\w-]+/)).0)/approval"
        let html = try await site.page(path, as: lin).html
        for text in [
            "web2 is down", "Will start <b>web2</b>", "Not listed: 1 step without a node",
            "May change <b>any of web1, web2</b>",
        ] {
            #expect(html.contains(text), "\(text) in \(html)")
        }
        let token = try await site.token(for: "lin")
        try await waitUntil("the outage is recorded") {
            try await site.call("/nodes/web2", as: token).json["health"]?.arrayValue?.isEmpty == false
        }
        let unchanged = try await site.page(path, as: lin).html
        #expect(!html.contains("Health has changed") && !unchanged.contains("Health has changed"), "\(unchanged)")
        web2.listenWithoutAnswering()
        let later = try await site.page(path, as: lin) { $0.contains("web2 has recovered") }.html
        #expect(later.contains("may no longer be needed") && later.contains("2 of 2 monitored nodes up"))
        #expect(later.contains("Health has changed since this preview:</b> web2 is up."), "\(later)")
    }
}
