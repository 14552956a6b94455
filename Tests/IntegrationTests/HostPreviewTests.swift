// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A dry run looks at the files that commands need, and objects only if no earlier step can have made them.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct HostPreviewTests {
    private static func change(_ keys: String, _ more: String = "") -> String {
        "- { run: { targets: web, effect: changes, \(keys) }\(more) }\n"
    }

    private static func useradd(_ options: String) -> String {
        self.change("script: 'id no-such || useradd \(options) no-such'")
    }

    private static let newUser = change("command: [uname], become: no-such")
    private static let known = change("command: [touch, DIR/mark]")
    private static let unknown = change("command: [uname]")
    private static let copy = change("command: [cp, DIR/build/app.conf, DIR/live/]")
    private static let check = ", verify: { http: { url: URL }, expect: result.json.FIELD == 'green' }"

    /// The steps, a part of the output, and whether that is an objection; without a text, there is no note either.
    private static let cases: [(String, String?, Bool)] = [
        (
            "- run: { local: true, command: [uname, DIR/build], effect: changes }\n"
                + "- file: { targets: web, path: DIR/build/a, content: a }\n", nil, false
        ),
        (change("command: [ln, -s, DIR/build, DIR/link]"), "so the link would dangle", false),
        (known + copy, "'DIR/build' does not exist", true),
        (unknown + copy, "'DIR/build' does not exist, unless an earlier step creates it", false),
        (change("script: 'mkdir DIR/build && date >DIR/build/app.conf'") + copy, nil, false),
        (known + change("command: [cp, DIR/live/app.conf, DIR/lvie/]"), "but 'live' does", true),
        (unknown + change("command: [cp, DIR/live/app.conf, DIR/lvie/]"), "'live' does, so it may be misspelt", false),
        (known + change("command: [uname], become: no-such"), "the login as no-such fails", true),
        (unknown + change("command: [uname], become: no-such"), "unless an earlier step creates the user", false),
        (known + change("command: [uname], directory: DIR/build"), "'DIR/build' does not exist", true),
        (known + "- file: { targets: web, path: DIR/build/a, content: a }\n", "'DIR/build' does not exist", true),
        ("- file: { targets: web, path: DIR/a, content: a, owner: no-such }\n", "'no-such' does not exist", true),
        ("- file: { targets: web, path: DIR/a, content: a, group: no-such }\n", "the group 'no-such' does not", true),
        ("- file: { local: true, path: DIR/a, content: a, group: no-such }\n", "the group 'no-such' does not", true),
        ("- file: { targets: web, path: DIR/live/app.conf, content: a }\n", nil, false),
        (known + "- file: { targets: web, path: DIR/live, content: a }\n", "is not a regular file", true),
        (
            "- file: { targets: web, path: DIR/a, content: a, validate: 'no-such $CANDIDATE' }\n",
            "'no-such' is missing", true
        ),
        (useradd("--system") + newUser, "no-such will have no home directory for its receipts", true),
        (useradd("--system") + unknown + newUser, "the receipts of no-such were not checked", false),
        (useradd("") + newUser, "or set 'become.receipts'", false),
        (useradd("-r -m") + newUser, "unless an earlier step creates the user", false),
        (
            useradd("-r") + change("command: [uname], become: { user: no-such, receipts: DIR/r }"), "write in 'DIR/r'",
            false
        ),
        (change("command: [passwd, -l, no-such]"), "the user 'no-such' does not exist", true),
        (change("command: [passwd, -l, root]"), nil, false),
        (change("command: [uname, --config=DIR/live/ap.conf]"), "but 'app.conf' does", true),
        (change(#"script: 'cat "$FROM/a"', env: { FROM: DIR/build }"#), "'DIR/build' does not exist", true),
        (change("command: [timeout, '5', cat, DIR/build]"), "'DIR/build' does not exist", true),
        (change("command: [nice, -n, '5', no-such]"), "'no-such' is missing", true),
        (change("script: 'cat DIR/build; true'"), "'DIR/build' does not exist", true),
        (change("script: 'set -e; set +o errexit; cat DIR/build; true'"), "but the script would go on", false),
        (change("script: 'cat DIR/build && date; true'"), "but the script would go on", false),
        (change("script: 'date | no-such-filter'"), "the program 'no-such-filter' is missing", true),
        (change("script: 'if true; then date'"), "the shell rejects the script", true),
        (change("script: '[ -e DIR/build ] && cat DIR/build; no-such || true; rm -f DIR/gone'"), nil, false),
        (change("script: 'f() { date; }; if false; then no-such; fi; f'"), nil, false),
        (change("command: [cat, DIR/build], expect_status: [0, 1]"), nil, false),
        (
            change("command: [touch, DIR/a]", ", undo: { run: { command: [no-such], effect: changes } }"), "its undo",
            true
        ),
        (change("command: [uname]", check.replacing("FIELD", with: "helth")), "but it has 'health'", true),
        (change("command: [uname]", check.replacing("FIELD", with: "result")), "no field 'result', unless", false),
        (change("command: [uname]", check.replacing("FIELD", with: "health")), nil, false),
    ]

    @Test func `a mistake is an objection, a doubt is a note, and the rest is silent`() async throws {
        let server = try ScriptedServer { connection, _ in
            while connection.request() != nil {
                connection.answer("200 OK", body: #"{"health": "red"}"#)
            }
        }
        defer { server.stop() }
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try host.configure()
        try FileManager.default.createDirectory(atPath: "\(host.directory)/live", withIntermediateDirectories: true)
        _ = try Selfheal.write("", "live/app.conf", in: host.directory)
        for (steps, expected, isObjection) in Self.cases {
            let text = "runbook: it\ntargets: { web: { role: web } }\nsteps:\n\(steps)"
                .replacing("DIR", with: host.directory).replacing("URL", with: "'http://127.0.0.1:\(server.port)/'")
            _ = try Selfheal.write(text, "it.yaml", in: host.directory)
            let run = try await host.project.run("run", "--dry-run", "it.yaml")
            let output = run.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                .replacing(host.directory, with: "DIR")
            #expect(output.contains(isObjection ? "1 objection" : "no objection"), "\(steps): \(run)")
            #expect(expected.map { output.contains($0) } ?? !output.contains(": on web1, "), "\(steps): \(run)")
        }
        #expect(!FileManager.default.fileExists(atPath: "\(host.directory)/build"))
    }
}

/// Checks the warning about `become` with the configuration's users.
@Suite struct LoginUserTests {
    @Test(arguments: [("user: root", false), ("user: ops, become: { user: root }", false), ("user: ops", true)])
    func `a command needs no become if it runs as root anyway`(login: String, isReported: Bool) async throws {
        let project = try Project([
            "selfheal.yaml": """
            cluster: { nodes: [{ name: a, host: 127.0.0.1, port: 9, roles: [web] }] }
            ssh: { \(login), port: 9, identity_file: id, known_hosts: known_hosts }
            """,
            "it.yaml": """
            runbook: it
            targets: { web: { role: web } }
            steps:
              - run: { targets: web, command: [apt-get, update], effect: changes, become: root }
              - run: { targets: web, command: [apt-get, install, nginx], effect: changes }
            """,
        ])
        let run = try await project.run("check", "it.yaml", "selfheal.yaml")
        #expect(run.status == 0 && "\(run)".contains("RB0489") == isReported, "\(run)")
    }
}
