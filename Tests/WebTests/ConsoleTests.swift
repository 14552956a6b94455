// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct ConsoleTests {
    /// The routes come from the console's table, so a new route is tested without a change here.
    @Test func `every route needs its permission, and every POST needs its token`() async throws {
        let roles = Permission.Action.allCases.map(\.rawValue)
        let people = roles.map { "{ name: \($0), roles: [\($0)] }" }.joined(separator: ", ")
        let permissions = roles.map { "\($0): ['\($0):*']" }.joined(separator: ", ")
        let site = try Site("people: [\(people)]\nsecurity: { rbac: { permissions: { \(permissions) } } }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        var visitors: [String: Site.Visitor] = [:]
        for role in roles {
            visitors[role] = try await site.signIn(role)
        }
        let source = try String(
            contentsOfFile: "\(Selfheal.repository)/Sources/Server/Console/Console.swift",
            encoding: .utf8
        )
        let routes = source.matches(of: /Route\("(\w+)", "([^"]+)", \.permission\(\.(\w+)\)/)
        #expect(routes.count >= 14)
        for route in routes {
            let (path, form) = (
                String(route.2).replacing(/\{\w+\}/, with: "none"), route.1 == "POST" ? [String: String]() : nil
            )
            #expect(try await site.page(path, form, as: Site.Visitor()).status == (form == nil ? 303 : 401), "\(path)")
            for (role, visitor) in visitors {
                let page = try await site.page(path, form, as: visitor)
                let isRefused = page.status == 403 && page.html.contains("lacks the permission &#39;\(route.3):")
                #expect(isRefused == (role != route.3) && page.status < 500, "\(role) \(path)")
                #expect(page.header("content-security-policy").hasPrefix("default-src 'none'; script-src 'self';"))
            }
            if form != nil, let visitor = visitors[String(route.3)] {
                let otherToken = visitors["cancel" == route.3 ? "read" : "cancel"]?.token ?? ""
                for page in [
                    try await site.page(path, ["token": otherToken], as: visitor),
                    try await site.page(path, [:], as: visitor, headers: [HTTPHeader("Sec-Fetch-Site", "same-site")]),
                ] {
                    #expect(page.status == 403 && page.html.contains("another site"), "\(path)")
                }
            }
        }
    }

    @Test func `the audit page finds the console's own refusals, and shows their text as text`() async throws {
        let site = try Site("\(Site.people)\nsecurity: { rbac: { permissions: { sre: ['*:*'] } } }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (lin, vic) = (try await site.signIn("lin"), try await site.signIn("vic"))
        #expect(try await site.page("/runs", nil, as: vic).status == 403)
        #expect(try await site.project.run("freeze", "--reason", "<b>release</b>").status == 0)
        let refusals = try await site.page("/audit?actor=vic", nil, as: lin).html
        #expect(refusals.contains("GET /runs") && refusals.contains("403") && !refusals.contains("release"))
        #expect(try await site.page("/audit?all=yes", nil, as: lin).html.contains("access.granted"))
        #expect(try await !site.page("/audit", nil, as: lin).html.contains("access.granted"))
        let freezes = try await site.page("/audit?text=release", nil, as: lin).html
        #expect(freezes.contains("&#60;b&#62;release") && !freezes.contains("<b>release"))
    }

    @Test(arguments: [
        ("GATE, { id: again, ASK }, CHANGE", true),
        ("{ id: each, for_each: { as: n, in: '[1]' }, steps: [GATE] }, CHANGE", true),
        ("{ id: each, for_each: { as: n, in: '[1, 2]' }, steps: [CHANGE, GATE] }", true), ("CHANGE, GATE", false),
    ])
    func `the approval page says that no change follows only if none can`(steps: String, changes: Bool) async throws {
        let steps = steps.replacing("GATE", with: "{ id: ask, ASK }")
            .replacing("ASK", with: "approve: { message: Go?, from: [role:sre], timeout: 30m, on_timeout: refused }")
            .replacing("CHANGE", with: "{ id: sweep, run: { local: true, command: ['true'], effect: changes } }")
        let site = try Site(files: ["clean.yaml": "runbook: clean\nsteps: [\(steps)]"])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, lin) = (try await site.runAtGate().run, try await site.signIn("lin"))
        let html = try await site.page("/runs/\(run)/approval", as: lin) { !$0.contains("has not finished") }.html
        #expect(html.contains("No step that changes anything follows") != changes)
        #expect(html.contains("after a further approval: sweep.") == changes)
        #expect(html.contains("not applicable") && html.contains("no node of the model votes in a quorum"))
    }

    @Test func `a link signs in once, only by POST, and a notification links to the approval page`() async throws {
        let runbook = """
            runbook: clean
            steps: [{ id: ask, approve: { message: Go?, from: [role:sre], channels: [oncall], timeout: 30m, on_timeout: refused } }]
            """
        let site = try Site(files: ["clean.yaml": runbook])
        let notices = "\(site.project.directory)/notices"
        let configuration = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, roles: [web] }] }
            http: { listen: "127.0.0.1:\(site.port)", url: "https://127.0.0.1:8443" }
            watch: { manual: [clean.yaml] }
            notifications: { channels: { oncall: { kind: file, path: \(notices) } } }
            \(Site.people)
            \(Site.permissions)

            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let tail = try Running(["-F", "-n", "+1", notices], program: "/usr/bin/tail")
        defer { tail.signal(SIGKILL) }
        try await tail.writes("https://127.0.0.1:8443/runs/\(site.runAtGate().run)/approval?step=ask")

        var (stranger, form) = try await site.openLink(for: "lin")
        #expect(try await site.page("/login", form, as: Site.Visitor()).status == 403)
        stranger.cookie += "; selfheal_return=//127.0.0.1:1/"
        let signedIn = try await site.page("/login", form, as: stranger)
        #expect(signedIn.status == 303 && signedIn.header("location") == "./")
        #expect(signedIn.header("set-cookie").hasSuffix("; HttpOnly; SameSite=Lax; Secure"))
        #expect(try await site.page("/login", form, as: stranger).status == 401)

        var lin = Site.Visitor(cookie: signedIn.cookie)
        lin.token = try await site.page("/", as: lin).field("token")
        #expect(try await site.page("/logout", ["token": "wrong"], as: lin).status == 403)
        #expect(try await site.page("/logout", [:], as: lin).status == 303)
        #expect(try await site.page("/", as: lin).status == 303)
    }

    @Test func `no GET votes, and a late vote is refused with what changed`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let run = try await site.runAtGate().run
        let (ada, lin) = (try await site.signIn("ada"), try await site.signIn("lin"))
        let shown = try await site.page("/runs/\(run)/approval", as: ada)
        let vote = ["step": "ask", "digest": shown.field("digest"), "seen": shown.field("seen"), "decision": "granted"]
        let query = vote.map { "\($0)=\($1)" }.joined(separator: "&") + "&token=\(ada.token)"
        #expect(try await site.page("/runs/\(run)/vote?\(query)", as: ada).status == 405)
        #expect(try await site.page("/runs/\(run)/approval?\(query)", as: ada).html.contains("0 of 2"))

        let other = try await site.page(
            "/runs/\(run)/vote",
            vote.merging(["digest": "0123456789abcdef"]) { $1 },
            as: ada
        )
        #expect(other.status == 409 && other.html.contains("The question has changed") && other.html.contains("0 of 2"))
        let invalid = try await site.page(
            "/runs/\(run)/vote",
            vote.merging(["value.depth": "all", "comment": "kept"]) { $1 },
            as: ada
        )
        #expect(invalid.status == 409 && invalid.field("comment") == "kept")
        let cleared = vote.merging(["value.depth": ""]) { $1 }
        #expect(try await site.page("/runs/\(run)/vote", cleared, as: ada).status == 409)

        let denial = vote.merging(["decision": "denied", "comment": "the cache is needed"]) { $1 }
        #expect(try await site.page("/runs/\(run)/vote", denial, as: lin).status == 303)
        try await daemon.writes("ended as")
        let late = try await site.page("/runs/\(run)/vote", vote, as: ada)
        #expect(late.status == 409 && late.html.contains("What changed") && late.html.contains("the cache is needed"))
    }

    @Test func `a resubmitted form starts one run, whose command in doubt is settled`() async throws {
        // The command has no receipt, and lasts as long as the daemon.
        let runbook = """
            runbook: greet
            steps: [{ id: say, run: { local: true, command: [sh, -c, "while kill -0 $PPID; do sleep 0.1; done"], effect: changes, repeat: never } }]
            """
        let site = try Site(files: ["greet.yaml": runbook])
        var daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, ada) = (try await site.signIn("oli"), try await site.signIn("ada"))
        let form = ["key": try await site.plan("greet", as: oli).field("key")]
        let location = try await site.page("/runbooks/greet/start", form, as: oli).header("location")
        #expect(try await site.page("/runbooks/greet/start", form, as: oli).header("location") == location)
        let path = String(location.dropFirst("../..".count))
        _ = try await site.page(path, as: ada) { $0.contains("class=\"run-host\"") }
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        daemon = try await site.serve()
        let step = try await site.page(path, as: ada) { $0.contains("is in doubt:") }.field("step")
        #expect(try await site.page("\(path)/settle", ["step": step, "happened": "true"], as: ada).status == 400)
        #expect(
            try await site.page("\(path)/settle", ["step": step, "happened": "true", "reason": "seen"], as: ada).status
                == 303
        )
        try await daemon.writes("ended as succeeded")
    }

    /// The run has an approval to start, whose denial must not count as a path of the runbook.
    @Test func `a property is shown as proved only after the verifier has proved it`() async throws {
        let runbook = """
            runbook: greet
            autonomy: approve
            targets: { web: { role: web } }
            triggers: [{ condition: size(web) == 1 }]
            properties: [{ every_path: { passes: rest } }, { every_path: { ends_within: 1s } }]
            steps:
              - { id: rest, pause: 1m }
              # selfheal: allow RB0401 because it is a cache
              - { id: clear, run: { local: true, command: [clear-cache], effect: wipes } }
            """
        let site = try Site(files: ["greet.yaml": runbook])
        let configuration = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, roles: [web] }] }
            http: { listen: "127.0.0.1:\(site.port)" }
            watch: { runbooks: [greet.yaml], channels: [oncall], ask: { from: ["role:sre"] } }
            notifications: { channels: { oncall: { kind: file, path: \(site.project.directory)/notices } } }
            \(Site.people)

            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let lin = try await site.signIn("lin")
        let overview = try await site.page("/", as: lin) { $0.contains("/approval") }.html
        let path = String(try #require(overview.firstMatch(of: /\/runs\/[\w-]+\/approval/)).0)
        let first = try await site.page(path, as: lin).html
        #expect(first.contains(">not checked<") && !first.contains(">proved<"))
        let html = try await site.page(path, as: lin) { !$0.contains("data-pending") }.html
        #expect(html.contains(">proved</span><span>every path passes"))
        #expect(html.contains(">violated</span><span>every path ends within"))
        #expect(html.contains("for which a comment allows RB0401"))
    }

    @Test func `the default simulation of a shipped runbook has a failure to repair, and says which`() async throws {
        let site = try Site()
        let nodes = (1...3).map {
            "{ name: zk\($0), host: 127.0.1.\($0), roles: [zookeeper] }, { name: web\($0), host: 127.0.2.\($0), roles: [web] }, "
                + "{ name: k\($0), host: 127.0.3.\($0), roles: [kafka_broker] }"
        }
        let text = """
            cluster: { name: shop, nodes: [\(nodes.joined(separator: ", "))] }
            http: { listen: "127.0.0.1:\(site.port)" }
            watch: { manual: ["builtin:restart_http_service", "builtin:zookeeper_quorum_loss"] }
            \(Site.people)
            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        let cases: [(String, JSON, String)] = [
            ("restart_http_service", ["node": "web2"], "kills web2 "),
            ("restart_http_service", [:], "kills web1 "),
            ("zookeeper_quorum_loss", [:], "kills zk1, zk2 "),
        ]
        for (runbook, parameters, note) in cases {
            let summary = try await site.call(
                "/runbooks/\(runbook)/simulate",
                ["runs": 1, "parameters": parameters],
                as: token
            ).json
            #expect(
                summary["paths"]?[0]?["ending"] == "succeeded" && summary["assumptions"]?.text.contains(note) == true,
                "\(summary)"
            )
        }
    }

    @Test func `the overview shows a failing channel`() async throws {
        let site = try Site()
        let configuration = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1 }] }
            http: { listen: "127.0.0.1:\(site.port)" }
            security: { audit: { channels: [vault] } }
            notifications: { channels: { vault: { kind: file, path: absent/<b> } } }
            \(Site.people)

            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let html = try await site.page("/", as: site.signIn("lin")) { $0.contains("Channel vault:") }.html
        #expect(html.contains("1 notification queued") && html.contains("absent") && !html.contains("/<b>"))
    }

    @Test func `a simulation reports its distribution, and refuses what it cannot simulate`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (token, path) = (try await site.token(for: "lin"), "/runbooks/clean/simulate")
        let summary = try await site.call(path, ["runs": 20], as: token).json
        #expect(summary["succeeded"] == summary["runs"] && summary["p50_ms"]?.intValue ?? 0 > 30_000, "\(summary)")
        #expect(
            summary["histogram"]?.arrayValue?.compactMap { $0["count"]?.intValue }.reduce(0, +)
                == summary["runs"]?.intValue
        )
        let denied = try #require(summary["scenario"]?.stringValue).replacing("after:", with: "answer: deny, after:")
        let failure = try await site.call(path, ["runs": 2, "scenario": .string(denied)], as: token).json
        #expect(
            failure["succeeded"] == 0 && failure["paths"]?[0]?["reason"]?.text.contains("denied by") == true,
            "\(failure)"
        )
        for body: JSON in [["runs": 0], ["runs": 1_001], ["scenario": ""], ["scenario": "scenario: x\nclustre: {}"]] {
            #expect(try await site.call(path, body, as: token).status == 400, "\(body)")
        }
        #expect(try await site.call(path, [:], as: site.token(for: "vic")).status == 403)
        #expect(try await site.call("/runs", as: token).json["runs"] == [])
    }
}
