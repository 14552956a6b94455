// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that an empty text, list or selection never widens a change.
@Suite struct EmptyValueTests {
    private static let head = """
        parameters:
          name: { type: string, default: "" }
          files: { type: list }
          flags: { type: list, default: [] }
        """
    private static let empty: [String: Fact] = ["name": .string(""), "files": .strings([]), "flags": .strings([])]
    private static let removal = "run: { local: true, command: [rm, '/a/${{ parameters.name }}'], effect: changes }"

    private static func change(of path: String) -> String {
        "run: { local: true, command: [rm, '${{ \(path) }}'], effect: changes }"
    }

    private static func started(_ action: String, effect: String = "changes") throws -> Transcript {
        let steps = """
              - set: { path: "'/a/' + parameters.name", nothing: "[]" }
              - { id: clear, run: { targets: brokers, \(action), effect: \(effect) } }
            """
        var run = try Transcript(runbook(steps, head: Self.head), parameters: Self.empty)
        try run.start()
        return run
    }

    // MARK: Paths

    @Test(arguments: [
        "/a/${{ parameters.name }}", "/a/${{ parameters.name }}/b", "${{ target.data_dir }}/cache",
        "--dir=${{ parameters.name }}/b", "host:${{ parameters.name }}/b", "/a/${{ parameters.name }}*",
        "/a/${{ parameters.name }}${{ target.rack }}", "${{ '/a/' + parameters.name }}", "${{ path }}",
        "${{ ...['b', parameters.name].map(x, '/a/' + x) }}", "${{ ...['/b', '/a/' + parameters.name] }}",
        "${{ ['/a', parameters.name].join('/') }}", "${{ '/a/%s'.format([parameters.name]) }}",
    ])
    func `an empty segment refuses a change, and not a read`(word: String) throws {
        let run = try Self.started("command: [purge, \"\(word)\"]")
        #expect(run.acts.isEmpty)
        #expect(run.finish?.reason.contains("an empty value leaves a segment of the path '\(word)' empty") == true)
        #expect(try Self.started("command: [list, \"\(word)\"]", effect: "reads").acts.isEmpty == false)
    }

    @Test(arguments: [
        ("${{ parameters.name }}", ""), ("/a/b${{ parameters.name }}", "/a/b"),
        ("/a/${{ parameters.name }}.log", "/a/.log"), ("${{ parameters.name == '' ? '' : '/root' }}/b", "/b"),
    ])
    func `an empty value that empties no segment is sent`(word: String, sent: String) throws {
        #expect(try Self.started("command: [purge, \"\(word)\"]").acts.map(\.command) == [.arguments(["purge", sent])])
    }

    @Test(arguments: [
        (#"script: 'purge "/a/$N"'"#, true), (#"script: 'echo "N=$N"; purge "/a/$N"'"#, true),
        (#"script: 'purge "${N}"/*'"#, true), (#"script: 'purge "/a/$N" # unless [ -z $N ]'"#, true),
        (#"script: "purge '/a/$N'""#, false), (#"script: ': "${N:?}"; purge "/a/$N"'"#, false),
        (#"command: [sh, -c, 'purge "/a/$N" && sync']"#, true), (#"script: 'purge "$N" "/a/$NX"'"#, false),
        (#"script: '[ -z "$N" ] || purge "/a/$N"'"#, false), (#"script: 'N=${N:-old}; purge "/a/$N"'"#, false),
        (#"script: 'purge "${N:-}/b"'"#, false), (##"script: "# purges /a/$N\npurge""##, false),
    ])
    func `a script's variable cannot empty a segment`(action: String, isRefused: Bool) throws {
        let run = try Self.started(action + ", env: { N: '${{ parameters.name }}', NX: b }")
        #expect(run.acts.isEmpty == isRefused)
        #expect((run.finish?.reason.contains("'$N' is empty, and leaves a segment") == true) == isRefused)
    }

    @Test(arguments: [
        "command: [purge], env: { P: '/a/${{ parameters.name }}' }",
        "command: [purge], directory: '/a/${{ parameters.name }}'",
        #"command: [sh, -ec, 'purge "/a/$1"', sh, '${{ parameters.name }}']"#,
    ])
    func `a path is also checked in env, the directory and a shell's arguments`(action: String) throws {
        let run = try Self.started(action)
        #expect(run.acts.isEmpty && run.finish?.reason.contains("leaves a segment") == true)
    }

    @Test(arguments: [("", false), ("\n", false), ("old\n", true)])
    func `a command that printed nothing names no directory`(output: String, isSent: Bool) throws {
        let steps = """
              - { id: old, run: { local: true, command: [cat], effect: reads } }
              - run: { local: true, command: [rm, "/a/${{ steps.old.results[0].stdout }}"], effect: changes }
            """
        var run = try Transcript(runbook(steps))
        #expect(run.binding.refusalToStart == nil)
        try run.start()
        try run.execute(output: output)
        #expect(run.acts.dropFirst().map(\.command) == (isSent ? [.arguments(["rm", "/a/old"])] : []))
    }

    // MARK: Lists

    @Test(arguments: [
        ("parameters.files", false), ("ensemble.filter(n, n.id > 3)", false),
        ("parameters.flags + parameters.files", false), ("parameters.flags", true), ("[]", true), ("nothing", true),
        ("parameters.flags.map(f, '-' + f)", true), ("parameters.name == '' ? [] : [parameters.name]", true),
    ])
    func `an empty list refuses a change, unless it was written`(list: String, isSent: Bool) throws {
        let run = try Self.started("command: [find, \"${{ ...\(list) }}\", -delete]")
        #expect(run.acts.map(\.command) == (isSent ? [.arguments(["find", "-delete"])] : []))
        #expect((run.finish?.reason.contains("the list '\(list)' is empty") == true) != isSent)
    }

    @Test func `an empty list after two dashes skips the command, and the ending says so`() throws {
        let run = try Self.started("command: [rm, --, '${{ ...parameters.files }}']")
        #expect(run.acts.isEmpty && run.finish?.outcome == .succeeded)
        #expect(run.finish?.reason == "'clear' was skipped, because the list 'parameters.files' is empty")
        let other = try Self.started("command: [rm, --, '${{ ...parameters.files }}', '${{ ...[1] }}']")
        #expect(other.acts.map(\.command) == [.arguments(["rm", "--", "1"])])
    }

    @Test func `only the targets with an empty list are skipped`() throws {
        var run = try Self.started("command: [rm, --, \"${{ ...['b2'].filter(x, x == target.name) }}\"]")
        try run.execute()
        #expect(run.acts.map(\.target) == ["b2"])
        #expect(run.finish?.reason.hasPrefix("'clear' was skipped on b1, because the list") == true)
    }

    // MARK: Before the start

    @Test func `a required text must not be empty, also in a call`() throws {
        let called = "runbook: drop\nparameters: { release: { type: string } }\nsteps: [{ pause: 1s }]"
        let reason = "the parameter 'release' is required, and must not be empty"
        #expect(try Transcript(called, parameters: ["release": .string("")]).binding.refusalToStart == reason)
        let steps = "  - call: { runbook: drop, with: { release: parameters.name } }"
        var run = try Transcript(
            runbook(steps, head: Self.head),
            parameters: Self.empty,
            calling: ["drop.yaml": called]
        )
        #expect(run.binding.refusalToStart?.hasSuffix(reason) == true)
        try run.start()
        #expect(run.finish?.reason.hasSuffix(reason) == true)
    }

    @Test func `a call cannot pass a path with an empty segment to a change`() throws {
        let called =
            "runbook: drop\nparameters: { p: { type: string } }\nsteps: [{ \(Self.change(of: "parameters.p")) }]"
        let steps = "  - call: { runbook: drop, with: { p: \"'/a/' + parameters.name\" } }"
        var run = try Transcript(
            runbook(steps, head: Self.head),
            parameters: Self.empty,
            calling: ["drop.yaml": called]
        )
        #expect(run.binding.refusalToStart?.contains("leaves a segment") == true)
        try run.start()
        #expect(run.acts.isEmpty && run.finish?.reason.contains("leaves a segment") == true)
    }

    @Test func `a required input must not be empty`() throws {
        var input = ApprovalInput(name: "ticket", type: DeclaredType(.string))
        #expect(throws: InputProblem.self) { try input.value(of: "") }
        input.defaultText = ""
        #expect(try input.value(of: "").value == .string(""))
    }

    @Test(arguments: [
        ("{ \(Self.removal) }", true), ("{ \(Self.removal), when: \"parameters.name != 'current'\" }", true),
        ("{ \(Self.removal), when: \"parameters.name != ''\" }", false),
        ("{ \(Self.removal), when: \"ensemble[0].serving\" }", false),
        ("{ \(Self.removal), if_refused: continue }", false),
        ("{ if: \"ensemble[0].serving\", then: [{ \(Self.removal) }] }", false),
        ("{ if: \"ensemble[0].serving\", then: [{ finish: { outcome: not_needed } }] }\n  - { \(Self.removal) }", true),
        ("{ run: { local: true, command: [rm, '/a/${{ steps.first.outcome }}'], effect: changes } }", false),
        (
            "{ for_each: { as: n, in: brokers }, steps: [{ run: { local: true, command: [rm, '${{ n.data_dir }}/a'], effect: changes } }] }",
            true
        ),
        ("{ run: { local: true, command: [mkdir], effect: changes }, cleanup: { \(Self.removal) } }", true),
        ("{ for_each: { as: p, in: \"['/a/' + parameters.name]\" }, steps: [{ \(Self.change(of: "p")) }] }", true),
        ("{ for_each: { as: p, in: \"['/a/' + parameters.name]\" }, steps: [{ pause: 1s }] }", false),
        ("{ for_each: { as: n, in: none }, steps: [{ pause: 1s }] }", true),
        ("{ for_each: { as: n, in: none }, when: size(none) > 0, steps: [{ pause: 1s }] }", false),
        ("{ if: size(none) > 0, then: [{ for_each: { as: n, in: none }, steps: [{ pause: 1s }] }] }", false),
    ])
    func `a run that cannot succeed is refused before its first change`(step: String, isRefused: Bool) throws {
        let steps = "  - { id: first, run: { local: true, command: [touch], effect: changes } }\n  - \(step)"
        let binding = try Transcript(runbook(steps, head: Self.head), parameters: Self.empty).binding
        #expect((binding.refusalToStart != nil) == isRefused, "\(binding.refusalToStart ?? "")")
    }
}
