// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

/// Tests the warnings about failure handling, and that the lines which they suggest raise no other warning.
@Suite struct HandlerRuleTests {
    private static let release = "run: { local: true, command: [release], effect: changes }"
    private static let back = "id: back, run: { local: true, command: [back], effect: changes }"
    private static let tell = "notify: { channels: [oncall], message: Failed }"
    private static let test = "run: { local: true, command: [smoke], effect: reads }"

    private static func codes(_ steps: String..., head: String = "") -> [UInt16] {
        let list = steps.map { "  - { \($0) }\n" }.joined()
        let text = "runbook: job\ntargets: { web: { role: web } }\nreport_to: [oncall]\n\(head)\nsteps:\n\(list)"
        return CheckedRunbook(path: "job.yaml", text: text).diagnostics.map(\.code.number)
    }

    @Test(arguments: [release, "title: All, steps: [{ \(release) }, { \(test) }]"])
    func `no way to end a handler is warned about`(step: String) {
        #expect(Self.codes("\(step), if_failed: [{ \(Self.tell) }]") == [])
        #expect(Self.codes("\(step), if_failed: [{ \(Self.tell), next: continue }]") == [])
        #expect(Self.codes("\(step), if_failed: [{ \(Self.tell) }, finish: { outcome: failed }]") == [])
        #expect(Self.codes("\(step), if_failed: fail", head: "on_failure: [{ \(Self.tell) }]") == [])
    }

    @Test func `the runbook's own handler escalates, and cannot continue`() {
        #expect(Self.codes(Self.release, head: "if_failed: [{ \(Self.tell) }]") == [])
        #expect(Self.codes(Self.release, head: "if_failed: [{ \(Self.tell), next: continue }]") != [])
    }

    @Test func `a success does not fall into a handler`() {
        let jump = "\(Self.release), if_failed: back"
        #expect(Self.codes(jump, Self.back) == [461])
        #expect(Self.codes(jump, Self.test, Self.back) == [461])
        #expect(Self.codes(jump, "\(Self.test), next: back", Self.back) == [])
        #expect(Self.codes(jump, "ensure: 'size(web) > 1'", Self.back) == [461])
        #expect(Self.codes(jump, "ensure: 'size(web) > 1'", "\(Self.back), when: \"true\"") == [])
        #expect(Self.codes(jump, "finish: { outcome: succeeded }", Self.back) == [])
        #expect(Self.codes("\(Self.release), if_failed: [{ \(Self.back) }, finish: { outcome: failed }]") == [])
    }

    @Test(arguments: [
        ("ensure: 'size(web) > 1'", "ensure: 'size(web) > 1', else: fail, if_unknown: fail"),
        ("\(test), if_failed: escalate", "\(test), if_failed: fail, if_in_doubt: escalate"),
        (
            "\(test), if_failed: [finish: { outcome: failed }]",
            "\(test), if_failed: [{ ensure: \"false\", else: fail }]"
        ),
    ])
    func `an ending after a change does not skip on_failure`(wrong: String, right: String) {
        let head = "on_failure: [{ \(Self.back) }]"
        #expect(Self.codes(Self.release, wrong, head: head) == [471])
        #expect(Self.codes(Self.release, right, head: head) == [])
        #expect(Self.codes(Self.release, wrong, head: "on_failure: [finish: { outcome: failed }]") == [])
        #expect(Self.codes(wrong, Self.release, head: head) == [])
    }

    @Test(arguments: [
        "web", "'web[0]'", "web, batch: { keep_going: true }", "web, batch: { max_failures: 0 }",
        "web, batch: { size: 100% }",
    ])
    func `continue leaves no target untried by default`(targets: String) {
        let step = "run: { command: [rotate], effect: changes, targets: \(targets) }, if_failed: continue"
        #expect(Self.codes(step) == (targets == "web" ? [409] : []))
    }

    @Test(arguments: ["", ", keep_going: true", ", stop_after_failures: 1"])
    func `continue leaves no iteration untried by default`(key: String) {
        let body = "steps: [run: { command: [rotate], effect: changes, targets: node }]"
        #expect(
            Self.codes("for_each: { as: node, in: web\(key) }, \(body), if_failed: continue")
                == (key.isEmpty ? [409] : [])
        )
    }

    @Test func `a cleanup is reported only if both its group and later steps have work`() {
        let mute = "{ \(Self.back), cleanup: { \(Self.release) } }"
        #expect(Self.codes("title: Work, steps: [\(mute), { \(Self.release) }]", Self.test) == [418])
        #expect(Self.codes("title: Work, steps: [\(mute), { \(Self.release) }]", Self.tell) == [])
        #expect(Self.codes("title: Prepare, steps: [\(mute)]", Self.release) == [])
    }

    @Test(arguments: [
        ("web", true), ("web.filter(n, n.name != 'a')", true), ("web[0]", false), ("[web[0]]", false),
        ("web.filter(n, n.name == 'a')", false),
    ])
    func `continue is reported for several targets in a variable`(value: String, isReported: Bool) {
        let step = "run: { command: [rotate], effect: changes, targets: chosen }, if_failed: continue"
        #expect(Self.codes("set: { chosen: \"\(value)\" }", step) == (isReported ? [409] : []))
    }

    @Test(arguments: [
        ("web", "changes", true), ("web", "reads", false), ("web.filter(n, n.serving)", "changes", false),
    ])
    func `continue is an error for a change of a whole selection`(targets: String, effect: String, isError: Bool) {
        let step = "{ run: { targets: '\(targets)', command: [rotate], effect: \(effect) }, if_failed: continue }"
        let text = "runbook: job\ntargets: { web: { role: web } }\nsteps: [\(step)]"
        let checked = CheckedRunbook(path: "job.yaml", text: text)
        #expect(checked.diagnostics.map(\.code.number) == [409] && (checked.plan == nil) == isError)
    }
}
