// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct BecomeRuleTests {
    private static func run(_ command: String, _ keys: String = "targets: web") -> String {
        "run: { command: [\(command)], effect: changes, \(keys) }"
    }

    private static let root = run("prepare", "targets: web, become: root")
    private static let install = "apt-get, install, nginx"

    private static let cases: [([String], Bool)] = [
        ([root, run(install)], true), ([run(install)], false), ([root, run("sudo, -n, \(install)")], false),
        ([root, run(install, "targets: db")], false), ([root, run(install, "targets: web, become: none")], false),
        ([root, run("systemctl, --user, reload, app")], false), ([root, run("appctl, flush")], false),
        ([root, run("kubectl, exec, app, --, \(install)")], false),
        (["\(run("set")), undo: { \(run("unset", "become: root")) }"], true),
        (["\(run("redis-cli, CONFIG, REWRITE")), undo: { \(run("unset", "become: root")) }"], false),
        (["\(run("redis-cli, -s, /run/redis.sock, SAVE")), undo: { \(run("unset", "become: root")) }"], true),
        (["\(root), cleanup: { \(run("unset", "directory: /srv")) }"], true),
        (["\(root), undo: { \(run("unset", "become: root")) }"], false),
        (["\(root), undo: { \(run("unset", "local: true")) }"], false),
        (["\(root), undo: { run: { service: web, do: reload } }"], false),
    ]

    @Test(arguments: cases) func `a forgotten become is reported`(steps: [String], isReported: Bool) {
        let lines = steps.enumerated().map { "  - { id: s\($0), \($1) }\n" }.joined()
        let text = "runbook: job\ntargets: { web: { role: web }, db: { role: db } }\nsteps:\n\(lines)"
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error }, "\(diagnostics)")
        #expect(diagnostics.contains { $0.code.number == 489 } == isReported)
    }
}
