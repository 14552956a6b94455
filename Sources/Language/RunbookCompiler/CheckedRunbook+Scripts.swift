// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookLanguage
import ShellSyntax

extension CheckedRunbook {
    /// The shell scripts of its own steps, each with the name of its shell.
    package var shellScripts: [(script: ScriptSyntax, shell: String)] {
        var found: [(script: ScriptSyntax, shell: String)] = []
        var steps = self.syntax.map { $0.steps + ($0.onFailure?.steps ?? []) + ($0.finally ?? []) } ?? []
        while let step = steps.popLast() {
            step.eachList { steps += $0 }
            steps += step.undo + step.cleanup
            if case .run(let run) = step.verb, case .script(let script)? = run.command,
                let shell = script.interpreter?.name, ["sh", "bash", "dash", "ksh"].contains(shell)
            {
                found.append((script, shell))
            }
        }
        return found
    }
}
