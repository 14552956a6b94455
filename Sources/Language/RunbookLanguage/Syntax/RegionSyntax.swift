// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// A `parallel` step: named step lists that run concurrently.
package struct ParallelSyntax: Sendable {
    package struct Branch: Sendable {
        package var name: Spanned<String>
        package var steps: [StepSyntax]
    }

    package enum Join: Hashable, Sendable {
        case all
        case any
        case number(Int)
    }

    package var branches: [Branch]
    /// `nil` means all.
    package var join: Spanned<Join>?
}

/// A `call` step, which runs another runbook.
package struct CallSyntax: Sendable {
    package struct Argument: Sendable {
        package var name: Spanned<String>
        /// `nil` if it could not be parsed, which has been reported.
        package var value: ExpressionSyntax?
    }

    package var runbook: Spanned<String>?
    package var arguments: [Argument]
    /// The hook that it calls in place of a runbook.
    package var hook: Spanned<String>?
    /// The runbooks that fill the hooks of the called one.
    package var hooks: [TextPairSyntax] = []
}

/// The `on_failure` section: a step list, or a mapping that can also enable undo.
package struct FailureSyntax: Sendable {
    package var undoes: Bool
    /// The position of the `undo` key.
    package var undoKey: SourceSpan?
    /// `nil` if there are no steps.
    package var steps: [StepSyntax]?
}

extension StepSyntax {
    /// Calls `body` with every list of steps inside this step, those of `undo` and `cleanup` excepted.
    package func eachList(_ body: ([StepSyntax]) -> Void) {
        switch self.verb {
        case .forEach(let loop): body(loop.steps)
        case .parallel(let parallel):
            for branch in parallel.branches {
                body(branch.steps)
            }
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .call, .set, .pause, .finish,
            .invalid:
            break
        }
    }
}

extension RunbookSyntax {
    /// The names of the called runbooks in file order, including those in undo steps.
    package var calledRunbooks: [Spanned<String>] {
        var names: [Spanned<String>] = []
        func collect(_ steps: [StepSyntax]) {
            for step in steps {
                if case .call(let call) = step.verb, let name = call.runbook {
                    names.append(name)
                }
                collect(step.undo)
                step.eachList(collect)
            }
        }
        collect(self.steps)
        collect(self.onFailure?.steps ?? [])
        collect(self.finally ?? [])
        return names
    }
}
