// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

/// Habits from the shell and from other tools get one message, whose example is valid.
@Suite struct HabitTests {
    private static let date = "run: { local: true, command: [date], effect: reads }"

    private static func check(_ step: String, head: String = "") -> [Diagnostic] {
        let targets = step.contains("web") ? "targets: { web: { role: web } }" : ""
        return CheckedRunbook(path: "it.yaml", text: "runbook: it\n\(targets)\n\(head)\nsteps:\n  - \(step)\n")
            .diagnostics
    }

    private static func example(in found: [Diagnostic]) throws -> String {
        try #require(found.count == 1, "\(found)")
        return String(try #require(found[0].help?.split(separator: "as in: ").last))
    }

    @Test(arguments: [
        "echo, '3', '>', caches", "echo, '3 > /proc/caches'", "dump, -v, '>', out", "dump, '2>err.log'",
        "mkdir, -p, releases/$VERSION", "mkdir, 'r/${version}'", "touch, 'dump-$(date +%F)'", "mkdir, -p, ~/dumps",
        "ls, ~deploy/x", "dump, 'db>out.sql'", "awk, '{ print }', $FILE",
        "dump, --to=~/dumps", "jq, ., in, '>', out", "awk, '{ print $1 }', $HOME/in", "sh, up.sh, $VERSION",
        "sed, -i, s/old/$VERSION/, f", "sed, -i, s/a/b/, $FILE", "grep, $PATTERN, f", "grep, -m, '1', '^${name}', f",
        "kubectl, get, node, $NODE", "python3, /a.py, --version, $VERSION", "jq, -r, .a, $FILE",
        "sed, -i, s/a/$(hostname)/, f",
        "jq, --arg, v, $VERSION, '.v=$v', f", "awk, -v, x=$HOME, '{print x}', f",
    ])
    func `shell syntax is found anywhere in an argument`(words: String) throws {
        let found = Self.check("run: { local: true, command: [\(words)], effect: changes }")
        #expect(found.map(\.code.number) == [407])
        #expect(try Self.check("run: { local: true, \(Self.example(in: found)), effect: changes }") == [])
    }

    @Test(arguments: [
        "awk, '$3 > 80 { print $NF, $(NF-1) }', in", "awk, -v, n=1, $NF/2", "jq, --arg, A, b, '.x | $A > $ENV.B'",
        "sed, -e, s/$FOO/x/", "sh, -ec, 'ls $HOME > /tmp/x'", "ssh, web, ls, ~/x", "grep, '>', in",
        "java, a.Outer$Inner", "psql, -c, 'select $1 where a > 2'", "usermod, -p, $6$SALT$HASH", "ls, file~",
        "curl, 'http://a/?$top=1'", "echo, '${{ run.id }}'", "echo, 'a -> /b'",
        "sed, -n, $p, f", "sed, '$!N;$D', f", "sed, s/a$/$host/, f", #"sed, 's/a/\$HOME/', f"#, "grep, -qF, $HOME, f",
        "docker, exec, mongo, awk, '{print $NF}', f", "awk, -v, n=3, $n/1024, f", "yq, eval, '.a as $X | $X', f",
        "grep, -E, 'a$|B$', f", "mount, -o, 'remount,rw', /", "tar,-f,a,b", "ls, -l,/tmp",
    ])
    func `another program's syntax is not reported`(words: String) {
        let found = Self.check("run: { local: true, command: [\(words)], effect: changes }")
        #expect(!found.contains { $0.code.number == 407 || $0.severity == .error }, "\(found)")
    }

    @Test(arguments: [
        "run: echo hi", "{ \(date), loop: [a, b] }", "{ \(date), ignore_errors: true }", "{ \(date), on: db }",
        "run: { local: true, command: [date], effect: reads, ignore_errors: true }",
    ])
    func `another tool's step gets a valid step`(step: String) throws {
        #expect(try Self.check(Self.example(in: Self.check(step))) == [])
    }

    @Test func `a step's name becomes its title`() throws {
        let example = try Self.example(in: Self.check("{ name: Say hi, \(Self.date) }"))
        #expect(Self.check("{ \(example), \(Self.date) }") == [])
    }

    @Test(arguments: ["name: My job", "on: [push]", "schedule: daily", "triggers: [{ schedule: '0 2 * * *' }]"])
    func `another tool's header gets a valid header`(head: String) throws {
        #expect(try Self.check(Self.date, head: Self.example(in: Self.check(Self.date, head: head))) == [])
    }

    @Test(arguments: [
        ("run: { local: true, command: [date], effect: reads, env: { PATH: 'VALUE:/opt/bin' } }", "$HOME/bin", "$PATH"),
        ("run: { local: true, command: [date], effect: reads, env: { A: 'VALUE' } }", "$(date)", "{ print $NF }"),
        ("run: { local: true, command: [date], effect: reads, directory: /srv/VALUE }", "$APP", "app"),
        ("run: { local: true, command: [mount, -o, VALUE, /], effect: changes }", "remount,rw", "'remount,rw'"),
        ("file: { targets: web, path: /srv/VALUE/x, content: $HOME }", "$APP", "app"),
        ("request: { url: 'http://127.0.0.1/VALUE' }", "$ID", "$metadata"),
        ("request: { url: 'http://127.0.0.1/', headers: { X-A: 'Bearer VALUE' } }", "${TOKEN}", "${{ run.id }}"),
    ])
    func `other values are not read by a shell either`(step: String, wrong: String, right: String) {
        #expect(Self.check(step.replacing("VALUE", with: wrong)).map(\.code.number) == [407])
        #expect(Self.check(step.replacing("VALUE", with: right)) == [])
    }

    @Test func `a declared drain by kubectl is no stop`() {
        let found = Self.check("run: { targets: web, command: [kubectl, drain, n1], effect: changes, drains: target }")
        #expect(!found.contains { $0.code.number == 402 }, "\(found)")
    }

    @Test func `a bare tilde gets advice about paths`() {
        let found = Self.check("run: { local: true, command: [cp, a, ~], effect: changes }")
        #expect(found.map { $0.help?.hasSuffix("write an absolute path") } == [true], "\(found)")
    }

    @Test(arguments: [
        "command: [socat, stdio, /run/lb.sock], stdin: disable server a/b", "command: [sudo, nodetool, drain]",
        "script: 'echo set server a/b state maint | nc -U /run/lb.sock'", "command: [kubectl, drain, n1]",
    ])
    func `a well-known drain needs its declaration`(command: String) {
        func hints(_ keys: String) -> Int {
            Self.check("run: { targets: web, effect: changes, \(keys) }").count { $0.message.contains("no 'drains'") }
        }
        #expect(hints(command) == 1 && hints("\(command), drains: target") == 0)
        #expect(hints("command: [logger, disable server and drain]") == 0)
    }
}
