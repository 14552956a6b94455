// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Warns about a script that goes on with a variable which nothing sets, where the runbook shows what was meant.
enum ScriptVariableRules {
    /// The variables that a login or a shell sets.
    private static let inherited: Set<String> = [
        "HOME", "USER", "LOGNAME", "PATH", "PWD", "OLDPWD", "SHELL", "LANG", "TERM", "TMPDIR", "TZ", "HOSTNAME", "UID",
        "EUID", "PPID", "IFS", "RANDOM", "SECONDS", "LINENO", "REPLY", "OPTARG", "OPTIND", "PIPESTATUS",
    ]

    /// The most unset variables of one script that are compared with its unread ones.
    private static let comparisonLimit = 20

    /// The names in a script.
    private struct Names {
        /// The variables that are read without a default.
        var read: Set<String> = []
        /// Those reads after which the script goes on if the variable is not set.
        var unchecked: [(name: String, range: Range<Int>)] = []
        var assigned: Set<String> = []
        /// The names that occur as plain text, and so may be set by an assignment, `read` or `for`.
        var plain: Set<Substring> = []
        /// The variables that a test finds empty or not.
        var optional: Set<String> = []

        init(in shell: StepShell) {
            for (pipeline, options) in shell.pipelines {
                for (index, command) in pipeline.commands.enumerated() {
                    // In a pipe, an unset variable ends only its own command.
                    let stops =
                        options.stopsAtUnsetVariable && (options.failsWithPipe || index == pipeline.commands.count - 1)
                    for word in command.words + command.redirections.map(\.target) {
                        self.add(word, stops: stops)
                    }
                    if ["[", "[[", "test"].contains(command.words.first?.text) {
                        for (test, word) in zip(command.words, command.words.dropFirst())
                        where test.text == "-n" || test.text == "-z" {
                            if case .variable(let name, _)? = word.parts.first { self.optional.insert(name) }
                        }
                    }
                }
            }
        }

        private mutating func add(_ word: ShellWord, stops: Bool) {
            if let name = word.assignedName {
                self.assigned.insert(name)
            }
            for part in word.parts {
                switch part {
                case .variable(let name, _):
                    self.read.insert(name)
                    self.unchecked += stops || name.first?.isNumber == true ? [] : [(name, word.range)]
                case .text(let text, _), .computed(let text):
                    self.plain.formUnion(text.split { !($0.isLetter || $0.isNumber || $0 == "_") })
                case .output: break
                }
            }
        }
    }

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        let acts = regions.flatMap(\.acts)
        let passed = Set(acts.flatMap(\.syntax.environment).map(\.name.value))
        return acts.compactMap { self.unset(in: $0, passedElsewhere: passed) }
    }

    private static func unset(in act: RuleRegion.Action, passedElsewhere: Set<String>) -> Diagnostic? {
        guard case .script(let script)? = act.syntax.command, script.text.holds("$"), act.step.uses.isEmpty,
            !act.commands.contains(where: { [".", "source", "eval"].contains($0.bare.first?.text ?? "") }),
            let shell = StepShell(act.syntax)
        else {
            return nil
        }
        let names = Names(in: shell)
        let own = act.syntax.environment.map(\.name.value)
        let unread = names.assigned.union(own).subtracting(names.read).sorted()
        var known = self.inherited.union(own)
        let unset = names.unchecked.filter { !names.plain.contains($0.name[...]) && known.insert($0.name).inserted }
        for (name, range) in unset.prefix(self.comparisonLimit) {
            let help: String
            if let meant = unread.first(where: { DidYouMean.isSlip(name, for: $0) }) {
                help = "did you mean '\(meant)'?"
            } else if passedElsewhere.contains(name), act.syntax.local?.value != true, !names.optional.contains(name) {
                help = "another step passes '\(name)'; add it to the 'env' of this one too"
            } else {
                continue
            }
            return .advice(
                Diagnostic.Code(490),
                "the script reads '\(name)', which neither it nor its 'env' sets",
                at: shell.span(range),
                help: help
            )
        }
        return nil
    }
}
