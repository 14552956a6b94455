// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

/// The rules for slips stay silent about what only looks like one.
@Suite struct SlipRuleTests {
    private static func script(_ text: String, _ variables: String = "REGION: eu") -> String {
        "run: { targets: web, script: '\(text)', env: { \(variables) }, effect: changes }"
    }

    /// A script that goes on with an unset variable.
    private static func lax(_ text: String, _ variables: String = "REGION: eu") -> String {
        self.script("set +u; " + text, variables)
    }

    private static func put(_ body: String) -> String {
        "request: { method: PUT, url: 'http://a/', headers: { Content-Type: application/json }, body: '\(body)', effect: changes }"
    }

    private static func undone(_ command: String, by other: String? = nil) -> String {
        "run: { targets: web, command: [\(command)], effect: changes }, "
            + "undo: { run: { command: [\(other ?? command)], effect: changes } }"
    }

    private static func exit(if condition: String, goal: String, at url: String = "a") -> [String] {
        [
            "request: { url: 'http://a/' }",
            "if: steps.s0.result.json.n \(condition), then: [{ finish: { outcome: not_needed } }]",
            "wait: { http: { url: 'http://\(url)/' }, until: result.json.n \(goal) }, timeout: 1m",
        ]
    }

    private static func loop(_ restarted: String) -> String {
        "for_each: { as: n, in: web }, steps: [{ run: { targets: n, command: [a], effect: changes } }, "
            + "{ run: { targets: '\(restarted)', service: web, do: restart } }]"
    }

    private static let reload = "run: { targets: web, service: nginx, do: reload }"
    private static let write = "file: { targets: web, path: /etc/nginx/nginx.conf, content: a }"
    private static let test = "run: { targets: web, command: [nginx, -t], effect: reads }"

    private static let cases: [(UInt16, [String], Bool)] = [
        (472, [script("set -e; pg_dump a | gzip >b")], true),
        (472, [script("set -eo pipefail; pg_dump a | gzip >b")], false),
        (472, [script("pg_dump a >b || exit")], false), (466, [loop("web")], true), (466, [loop("web[0]")], true),
        (466, [loop("n")], false),
        (490, [lax("a $REGOIN")], true), (490, [lax("a ${REGION}"), lax("a $REGION", "B: b")], true),
        (490, [lax("a ${REGOIN:-x}")], false), (490, [lax("a $REGION $REGIONS")], false),
        (490, [lax("read REGOIN; a $REGOIN")], false), (490, [lax(". /etc/a; a $REGOIN")], false),
        (490, [lax("awk ''{print $REGOIN}''")], false),
        (490, [lax("a $HOME", "HOME: /"), lax("a $HOME")], false),
        (491, [put(#"{"a": ${{ run.id }} "b": 1}"#)], true),
        (491, [put(#"{"a": "${{ run.id }}", "b": ${{ 1 }}}"#)], false),
        (491, [put(#"{"a": 1 ${{ run.id }}}"#)], false), (491, [put("${{ run.id }}")], false),
        (492, [undone("ln, -sfn, /a, /b")], true), (492, [undone("ln, -sfn, /a, /b", by: "ln, -sfn, /c, /b")], false),
        (492, [undone("sysctl, -p")], false), (492, [undone("systemctl, daemon-reload")], false),
        (493, exit(if: "> 90", goal: "< 90"), true), (493, exit(if: "<= 90", goal: "< 90"), false),
        (493, exit(if: "> 90", goal: "< 90", at: "b"), false), (493, exit(if: "> 95", goal: "< 90"), false),
        (493, exit(if: "!= 2", goal: "== 2"), false), (494, [reload, write], true),
        (494, [reload, write, reload], false),
        (494, [test, reload, test], false), (494, [write, reload, write], false),
    ]

    private static func command(_ words: String, _ keys: String = "effect: changes") -> String {
        "run: { targets: web, command: [\(words)], \(keys) }"
    }

    private static func lookup(at server: String) -> String {
        "wait: { targets: web, dns: { name: a.test, server: '${{ \(server).host }}' }, until: result.answered }, timeout: 1m"
    }

    private static let scripts: [(UInt16, String, Bool)] = [
        (495, "sed s/a/b/ /f > /f", true), (495, #"cat "$F" | sort >"$F""#, true), (495, "tr a b </f >/f", true),
        (495, "sed s/a/b/ /f >/f.new", false), (495, "cat /f >>/f", false), (495, "cat /f; echo a >/f", false),
        (495, "echo /f >/f", false), (495, "grep a >a", false), (495, #"grep ">" /f /f"#, false),
        (495, "cat /dev/null >/dev/null", false), (495, "echo $(cat /f) >/g", false),
        (472, "nginx -t 2>&1 | tail -1", true), (472, "named-checkzone a /f | tee /log", true),
        (472, "set -eo pipefail; nginx -t | tail -1", false), (472, "nginx -t 2>&1 | grep -q ok", false),
        (472, "nginx -v | tail -1", false), (472, "nginx -t || tail /log", false),
        (496, "pkill -u ann", true), (496, "set -e; killall -u ann; sync", true), (496, "pkill -u ann || true", false),
        (496, "pkill -u ann; sync", true), (496, "set +e; pkill -u ann; sync", false),
        (496, "if pkill -u ann; then sync; fi", false), (496, "pkill app", false),
        (403, "pkill -KILL -u ann", false), (403, "pkill -KILL -u root", true),
    ]

    private static let archive = command("tar, -czf, /b/ann.tgz, /home/ann")
    private static let zoneTest = command("named-checkzone, a, /f", "effect: reads")

    private static let sequences: [(UInt16, [String], Bool)] = [
        (496, [command("pkill, -u, ann")], true),
        (496, [command("pkill, -u, ann", "effect: changes, expect_status: [0, 1]")], false),
        (420, [command("userdel, -r, ann"), archive], true), (420, [archive, command("userdel, -r, ann")], false),
        (420, [command("userdel, ann"), archive], false), (420, [command("rm, /b/ann.tgz"), archive], false),
        (420, [command("rm, /f"), command("cp, /f, /g")], true),
        (420, [command("rm, /g"), command("cp, /f, /g")], false),
        (420, [command("rm, /f"), command("build"), command("cp, /f, /g")], false),
        (494, [command("rndc, reload"), zoneTest], true), (494, [zoneTest, command("rndc, reload")], false),
        (494, [reload, zoneTest], false), (494, [reload, command("nginx-check", "effect: reads")], false),
        (494, [command("caddy, reload"), command("caddy, validate", "effect: reads")], true),
        (466, [lookup(at: "target")], false), (466, [lookup(at: "db[0]")], true),
    ]

    private static let prometheus = "run: { targets: web, service: prometheus, do: restart }"
    private static let removal = command("rm, -rf, /tmp/work")

    private static let lookalikes: [(UInt16, [String], Bool)] = [
        (490, [lax("a $REGION"), lax(#"if [ -n "$REGION" ]; then a "$REGION"; fi"#, "B: b")], false),
        (490, [script("a $REGOIN")], false), (490, [script("echo $REGOIN | a")], true),
        (490, [lax("a $REGION"), lax(#"a -n "$REGION""#, "B: b")], true),
        (490, [lax(#"if [ -n "$REGOIN" ]; then a; fi"#)], true),
        (492, ["\(removal), cleanup: { \(removal) }"], false), (492, [undone("rm, -rf, /tmp/work")], true),
        (494, [prometheus, "file: { targets: web, path: /etc/prometheus/targets/web.yml, content: a }"], false),
        (494, [prometheus, "file: { targets: web, path: /etc/prometheus/prometheus.yml, content: a }"], true),
    ]

    @Test(arguments: cases + sequences + lookalikes + scripts.map { ($0, [script($1)], $2) })
    func `only the slip is reported`(code: UInt16, steps: [String], isReported: Bool) {
        let lines = steps.enumerated().map { "  - { id: s\($0), \($1) }\n" }.joined()
        let text = "runbook: job\ntargets: { web: { role: web }, db: { role: db } }\nsteps:\n\(lines)"
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(
            diagnostics.allSatisfy { $0.severity != .error || $0.isWaivableError && isReported },
            "\(diagnostics)"
        )
        #expect(diagnostics.contains { $0.code.number == code } == isReported)
    }

    @Test(arguments: [
        ("ngnix", "nginx", true), ("release", "releases", true), ("disk_percent", "disk.percent", true),
        ("db1.sql", "db2.sql", false), ("node-a", "node-b", false), ("dump.gz", "dump.xz", false),
        ("dump.sql", "dump.sql.gz", false), ("passwd", "passwd-", false),
    ])
    func `a slip is one letter, and no other member of a series`(name: String, other: String, isSlip: Bool) {
        #expect(DidYouMean.isSlip(name, for: other) == isSlip)
    }
}
