// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct QuoteRuleTests {
    private static func codes(_ script: String) -> [UInt16] {
        let lines = script.split(separator: "\n").map { "        \($0)\n" }.joined()
        let text = "runbook: job\nsteps:\n  - run:\n      local: true\n      effect: reads\n      script: |\n\(lines)"
        return CheckedRunbook(path: "job.yaml", text: text).diagnostics.map(\.code.number)
    }

    @Test(arguments: [
        #"echo "a"#, "echo it's", #"echo "$(date)"#, #"echo "a\""#, "echo \"a\necho \"b\"", #"echo "$(tr -d 'a)""#,
        "# fine\necho ${#1} $# 'a", #"echo "set server $S state drain | socat stdio /run/lb.sock"#,
    ])
    func `an unclosed quote is reported`(script: String) {
        #expect(Self.codes(script) == [485])
    }

    @Test(arguments: [
        #"echo "it's" 'a "b' \' \""#, "# it's\n# it's \"\ndate # it's", "date \\\n  # it's", #"echo "$(echo "it's")""#,
        "cat <<END\nit's\nEND", #"echo $'it\'s'"#, #"echo "${1:-"it's"}""#, "awk '\n{ print }\n' in",
        #"echo "$(case a in a) echo "it's";; esac)""#, "(date)# it's", #"echo a#'b' "$((1 + (2)))""#,
        "#!/usr/bin/python3\nprint(\'\'\'it's\'\'\')",
    ])
    func `valid quoting is not reported`(script: String) {
        #expect(!Self.codes(script).contains(485))
    }

    @Test func `the program of a shell is checked too`() {
        let step = "  - run: { local: true, command: [sh, -c, \"echo ❶'❶a\"], effect: reads }"
        expectProblems([485], in: "runbook: job\nsteps:\n\(step)\n")
    }
}
