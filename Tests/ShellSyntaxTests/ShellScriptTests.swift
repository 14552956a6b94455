// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ShellSyntax
import Testing

@Suite struct ShellScriptTests {
    /// Returns the calls, with `·` between the words and `;` between the calls.
    private static func calls(_ text: String) -> String {
        ShellScript(text).calls.map { $0.words.map(\.text).joined(separator: "·") }.filter { !$0.isEmpty }
            .joined(separator: ";")
    }

    private static let scripts: [(String, String)] = [
        ("a 'b c' \"d\\\"e\" f\\ g # h\ni", "a·b c·d\"e·f g;i"), ("a \\\n  b&&c||d|e&f", "a·b;c;d;e;f"),
        ("a >f 2>&1 b <g &>>h", "a·b"), (">f a", "a"), ("a#b ''", "a#b·"), ("a $'it\\'s' \"$\"", "a·it's·$"),
        ("if ! a; then b; elif c; then d; else e; fi; f", "a;b;c;d;e;f"), ("a if fi }", "a·if·fi·}"),
        ("for x in a b; do c; done", "for·x·in·a·b;c"), ("for ((i=0; i<3; i++)); do a; done", "for;a"),
        ("case $(a) in\n b|c) d;;\n (e) f;& *) g\nesac; h", "a;d;f;g;h"), ("f() { a; }; function g { b; }", "a;b"),
        ("x=$(case a in b) c;; esac); d", "c;d"), ("x=\"`a \\`b\\``\"", "a·`b`;b"), ("x=${y:-$(a)} b", "b;a"),
        ("x=(a b # it's\n $(c)); d", "c;d"), ("((x <<= 1)); a $((1 << 2))\nb", "a·$((1 << 2));b"), ("((a); b)", "a;b"),
        ("[[ a < b && c ]] && d", "[[·a·b·c·]];d"), ("a <(b) >(c)", "a·<(b)·>(c);b;c"), ("time { a; }", "a"),
        ("a <<X | b <<-'Y'\nc $(d)\nX\n\t$(e)\n\tY\nf", "a;d;b;f"), ("a ${{ b('}') }}; c", "a·${{ b('}') }};c"),
        ("ssh h <<X\na\nX", "ssh·h;a"), ("ssh h sudo bash -s <<X\na\nX", "ssh·h·sudo·bash·-s;bash·-s;a"),
        ("echo a | sh", "echo·a;sh;a"), ("echo a | sh f", "echo·a;sh·f"), ("sh -c \"a $(b)\"", "sh·-c·a $(b);a·$();b"),
        ("command -v a; sudo -l b", "command·-v·a;sudo·-l·b"), ("find d | xargs -n 1 a", "find·d;xargs·-n·1·a;a·d"),
        (") fi ;; | a", "a"), ("$A ${B:-} -u c d", "$A·${B:-}·-u·c·d;d"), ("$A/b c", "$A/b·c"),
        ("env -S 'A=1 b c' d", "env·-S·A=1 b c·d;b·c·d"), ("env -iSa b", "env·-iSa·b;a·b"),
        ("find d -name -exec -exec a {} ';' -ok b + {} +", "find·d·-name·-exec·-exec·a·{}·;·-ok·b·+·{}·+;a·$_;b·+·$_"),
        (#"printf '%s\n' a b | sh"#, #"printf·%s\n·a·b;sh;a;b"#),
        ("printf 'a %s' b c | sh", "printf·a %s·b·c;sh;a·b·c"),
        ("su -c'a bc' d", "su·-ca bc·d;a·bc"), ("sh -n -c a", "sh·-n·-c·a"), ("echo a | sh -n", "echo·a;sh·-n"),
        ("sh -n +n -c a", "sh·-n·+n·-c·a;a"), ("ip netns list", "ip·netns·list"),
    ]

    @Test(arguments: scripts) func `the commands of a script are found`(text: String, calls: String) {
        #expect(Self.calls(text) == calls)
        #expect(ShellScript(text).problem == nil)
    }

    @Test func `a word keeps its quoting and its position`() throws {
        let word = try #require(ShellScript(#"a b"$C/"'*'${D:-e}$(f)"#).pipelines.first?.commands[0].words.last)
        let parts: [ShellWord.Part] = [
            .text("b", isQuoted: false), .variable("C", isQuoted: true), .text("/*", isQuoted: true),
            .computed("${D:-e}"), .output,
        ]
        #expect(word.parts == parts && word.range == 2..<22)
    }

    @Test(arguments: [
        ("set -eu", "eu"), ("set -e; set +o errexit", ""), ("set -euo pipefail; set +u", "ep"), ("set -- -e", ""),
        ("set -o nounset -e", "eu"), ("set -u +e", "u"), ("echo set -e", ""),
    ])
    func `set changes the options`(text: String, letters: String) {
        var options = ShellOptions.plain
        for pipeline in ShellScript(text).pipelines {
            options.apply(pipeline.commands[0])
        }
        let found = [options.stopsAtError, options.stopsAtUnsetVariable, options.failsWithPipe]
        #expect(found == "eup".map { letters.contains($0) })
    }

    @Test func `the first line names the shell and its options`() {
        let bash = ShellInterpreter(of: "\n#!/usr/bin/env -S bash -e\na", otherwise: .strict)
        #expect(
            bash?.name == "bash" && bash?.options.stopsAtError == true && bash?.options.stopsAtUnsetVariable == false
        )
        #expect(ShellInterpreter(of: "a", otherwise: .strict)?.options == .strict)
        #expect(ShellInterpreter(of: "#!/usr/bin/python3") == nil)
    }

    @Test(arguments: [
        "( ", "{ ", "$(", "\"$(", "${a:-", "if ", "f() ", "eval ", "xargs ", "a=(", "cat <<X\n$(", "docker exec c ",
    ])
    func `nesting beyond the limit is reported as unread`(opener: String) {
        func isUnread(_ count: Int) -> Bool {
            ShellScript(String(repeating: opener, count: count) + "a").calls.contains(where: \.isUnread)
        }
        #expect(!isUnread(ShellScript.depthLimit) && isUnread(ShellScript.depthLimit + 1) && isUnread(2_000))
    }

    @Test func `every short text of special characters is read within its bounds`() {
        let alphabet = Array("a \n'\"\\$`(){}<;|#=")
        var texts = [""]
        for _ in 1...4 {
            texts = texts.flatMap { text in alphabet.map { text + String($0) } }
            let wrong = texts.filter { text in
                ShellScript(text).calls.contains { $0.range.upperBound > text.utf8.count }
            }
            #expect(wrong == [])
        }
    }
}
