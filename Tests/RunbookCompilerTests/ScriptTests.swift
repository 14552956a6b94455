// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// Tests the shell options of scripts, and the errors for the mistakes that those cannot put right.
@Suite struct ScriptTests {
    private static func check(_ keys: String, effect: String = "changes", file: String = "") -> CheckedRunbook {
        let text = "runbook: job\nsteps:\n  - run:\n      local: true\n      effect: \(effect)\n      \(keys)\n"
        return CheckedRunbook(path: "job.yaml", text: text, loader: RunbookLoader { SourceFile(path: $0, text: file) })
    }

    private static func inline(_ script: String) -> String {
        "script: |-" + script.split(separator: "\n").map { "\n        \($0)" }.joined()
    }

    private static func findings(_ checked: CheckedRunbook) -> [String] {
        checked.diagnostics.map { "\($0.severity.rawValue) \($0.code.number)" }
    }

    private static func text(_ checked: CheckedRunbook) -> String? {
        guard case .run(let run)? = checked.plan?.regions[0].states[0].action, case .script(let text, _) = run.command
        else {
            return nil
        }
        return text
    }

    @Test(arguments: [
        ("cp a b\nrm a", true), ("set -e\na", true), ("set +e\na\nb", true), ("a\nset -eu", true),
        ("set -eu\na", false),
        ("# a\nset -u +e\na", false), ("#!/bin/sh\na", false),
    ])
    func `an inline script without an interpreter stops at an error`(script: String, getsOptions: Bool) {
        let checked = Self.check(Self.inline(script))
        #expect(Self.text(checked) == (getsOptions ? "set -eu; " : "") + script && checked.diagnostics == [])
    }

    @Test func `other scripts behave as in a terminal, with a warning`() {
        let file = Self.check("script_file: job.sh", file: "a\nb")
        #expect(Self.text(file) == "a\nb")
        for checked in [file, Self.check(Self.inline("#!/bin/sh\na\nb")), Self.check("command: [sh, -c, a; b]")] {
            #expect(Self.findings(checked) == ["warning 472"])
        }
    }

    @Test(arguments: [
        "set -e\na\nb", "set +e\na\nb", "a || exit\nb", "a\n[ $? = 0 ]", "if a; then b; else c; fi", "echo a\nb",
    ])
    func `a script that handles its errors gets no warning`(script: String) {
        #expect(Self.findings(Self.check("script_file: job.sh", file: script)) == [])
    }

    @Test(arguments: [
        "set -eu\n./export-orders | gzip > new.gz\nmv new.gz backup.gz", "a | sudo tee /etc/a", "a | b >>log",
        "#!/bin/bash\nset -e\na | dd of=b", "a | aws s3 cp - s3://b/c", "a | curl -T - http://b/", "a | ssh b 'cat >c'",
        "{ a | b; } >c", "a | (cd b && tar xf -)", "pg_dump a | psql b", "a |\n  b |\n  c >d",
        "a | tar -C d -xzf -", "a | tar --strip-components=1 -zx",
    ])
    func `a pipe whose output is kept needs pipefail`(script: String) {
        let checked = Self.check(Self.inline(script))
        #expect(Self.findings(checked) == ["error 472"] && checked.plan == nil)
        #expect(checked.diagnostics.first?.help?.contains("'#!/bin/bash' and 'set -euo pipefail'") == true)
        #expect(Self.findings(Self.check(Self.inline("#!/bin/bash\nset -euo pipefail\n" + script))) == [])
        #expect(Self.findings(Self.check(Self.inline(script), effect: "reads")) == [])
    }

    @Test(arguments: [
        "echo a | gzip >b", "printf a | sudo tee b", "a | grep -q b", "a | b >/dev/null 2>log", "a >b | c", "a || b >c",
        "a | tar --exclude=x -Cbox -tf -", "cat <<END | tee b\na\nEND", "echo 'a | b >c'",
        "{ x=$(a | b); if a | b; then c; fi; } >d",
    ])
    func `other pipes need none`(script: String) {
        #expect(Self.findings(Self.check(Self.inline(script))) == [])
    }

    @Test(arguments: [
        "sh, -c", "bash, -euo, pipefail, -c", "sudo, -u, app, sh, -ec", "docker, exec, app, sh, -c", "su, '-', app, -c",
    ])
    func `a value inside the program of a shell is an error`(shell: String) {
        let checked = Self.check("command: [\(shell), 'rm -f exports/${{ run.requested_by }}']")
        #expect(Self.findings(checked) == ["error 473"] && checked.plan == nil)
        #expect(Self.findings(Self.check("command: [\(shell), 'rm -f \"$1\"', sh, '${{ run.requested_by }}']")) == [])
    }

    @Test(arguments: [
        ("ssh, db, 'touch VALUE'", true), ("sudo, ssh, -p, '22', db, touch, 'VALUE'", true),
        ("ssh, db, sh, -c, 'touch \"$1\"', sh, 'VALUE'", true), ("ssh, -l, 'VALUE', 'VALUE', uptime", false),
        ("ssh, db, 'VALUE'", false), ("ssh, db, touch, '${{ run.id }}'", false),
    ])
    func `a value inside the remote command of ssh is an error`(words: String, isError: Bool) {
        let checked = Self.check("command: [\(words.replacing("VALUE", with: "${{ run.requested_by }}"))]")
        #expect(Self.findings(checked) == (isError ? ["error 473"] : []))
    }

    @Test(arguments: [
        ("'rm ' + run.requested_by", true), ("'rm %s'.format([run.requested_by])", true), ("run.requested_by", false),
        ("'rm ' + (run.requested_by == '' ? 'a' : 'b')", false),
    ])
    func `an expression that joins a value to the program is an error`(program: String, isError: Bool) {
        let checked = Self.check("command: [sh, -c, \"${{ \(program) }}\"]")
        #expect(Self.findings(checked) == (isError ? ["error 473"] : []))
    }

    @Test func `a pipe that hides a failed test of a configuration is an error`() {
        #expect(Self.findings(Self.check(Self.inline("nginx -t | tail -1"), effect: "reads")) == ["error 472"])
    }

    @Test func `two names may be ordered`() {
        let checked = Self.check("command: [a, \"${{ {'name': 'a'}.name < {'name': run.id}.name }}\"]")
        #expect(Self.findings(checked) == [])
    }

    // MARK: Waivers

    private static let mistakes: [(UInt16, String)] = [
        (407, "command: [rm, -f, '/tmp/*.gz']"), (472, "script: a | gzip >b"), (495, "script: sort a >a"),
        (473, "command: [sh, -c, 'a ${{ run.requested_by }}']"), (480, "command: [a, '${{ [1, 2] }}']"),
        (482, "command: [a, \"${{ run.requested_by > '30' }}\"]"), (485, "script: echo it's"),
        (495, inline("a\nsort a >a")),
    ]

    @Test(arguments: mistakes) func `a comment waives the error`(code: UInt16, keys: String) {
        let refused = Self.check(keys)
        #expect(Self.findings(refused) == ["error \(code)"] && refused.plan == nil)
        let waived = Self.check("# selfheal: allow RB0\(code) because it is meant\n      \(keys)")
        #expect(Self.findings(waived) == [] && waived.plan != nil)
        #expect(Self.check("# selfheal: allow RB0\(code)\n      \(keys)").plan == nil)
    }

    @Test func `a comment inside a script waives only its line`() {
        let checked = Self.check(Self.inline("# selfheal: allow RB0472 because it is a log\na | b >c\nd | e >f"))
        #expect(checked.diagnostics.map(\.span.start.line) == [9] && checked.plan == nil)
    }

    @Test(arguments: mistakes) func `a called runbook needs its own waiver`(code: UInt16, keys: String) {
        let comment = "# selfheal: allow RB0\(code) because it is meant\n"
        func call(_ called: String) -> CheckedRunbook {
            let text = "runbook: caller\nsteps:\n\n\n  \(comment)  - call: { runbook: called }\n"
            let file = Self.check(called).file.text
            return CheckedRunbook(
                path: "caller.yaml",
                text: text,
                loader: RunbookLoader { SourceFile(path: $0, text: file) }
            )
        }
        #expect(Self.findings(call(keys)).contains("error \(code)") && call(keys).plan == nil)
        #expect(call("\(comment)      \(keys)").plan != nil)
    }

    @Test func `a known change that is declared as a read needs pipefail too`() {
        let checked = Self.check(Self.inline("a | gzip >b\nmv b /srv/b"), effect: "reads")
        #expect(Self.findings(checked) == ["warning 402", "error 472"])
    }

    @Test func `an undo is checked too`() {
        let undo = "command: [a]\n    undo: { run: { local: true, script: a | b >c, effect: changes } }"
        #expect(Self.findings(Self.check(undo)).contains("error 472"))
    }

    @Test func `a wipe of every member is an error, whatever else the step lacks`() {
        let step = "  - id: clear\n    run: { targets: ensemble, command: [wipe], effect: wipes }"
        #expect(Self.findings(CheckedRunbook(path: "job.yaml", text: runbook(step))).contains("error 425"))
        let waived = runbook("  # selfheal: allow RB0425 because the ensemble is retired\n" + step)
        #expect(CheckedRunbook(path: "job.yaml", text: waived).plan != nil)
    }

    @Test(arguments: ["", "# selfheal: allow RB0477 because it has no secret\n"])
    func `the project's own environment is sent only with a waiver`(comment: String) {
        var loader = RunbookLoader { SourceFile(path: $0, text: "A=1") }
        loader.isOwnEnvironment = { _, _ in true }
        let text = "runbook: job\nsteps:\n\(comment)  - run: { local: true, script_file: .env, effect: reads }\n"
        let checked = CheckedRunbook(path: "job.yaml", text: text, loader: loader)
        #expect(Self.findings(checked) == (comment.isEmpty ? ["error 477"] : []))
        #expect((checked.plan == nil) == comment.isEmpty)
    }

    @Test(arguments: [
        (425, "run: { targets: ensemble, command: [wipe], effect: wipes }"),
        (425, "for_each: { as: n, in: ensemble }, steps: [run: { targets: n, command: [wipe], effect: wipes }]"),
        (409, "run: { targets: ensemble, command: [rotate], effect: changes }, if_failed: continue"),
        (468, "for_each: { as: n, in: ensemble }, steps: [pause: 1s], if_timed_out: escalate"),
    ])
    func `the errors about a called runbook's steps refuse its caller`(code: Int, step: String) {
        let file = "runbook: called\ntargets: { ensemble: { role: zookeeper } }\nsteps: [{ \(step) }]\n"
        let checked = CheckedRunbook(
            path: "caller.yaml",
            text: "runbook: caller\nsteps: [call: { runbook: called }]\n",
            loader: RunbookLoader { SourceFile(path: $0, text: file) }
        )
        #expect(Self.findings(checked).contains("error \(code)") && checked.plan == nil)
    }
}
