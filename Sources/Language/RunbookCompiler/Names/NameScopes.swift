// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// Which names an expression may use at each place of a runbook, for editors.
package struct NameScopes {
    /// The position of an expression.
    package enum Place: Hashable, Sendable {
        /// In the runbook's header, before any step has run.
        case head
        /// In a step, under a key such as `until`.
        case step(String, key: String)
        /// In the step without an id that begins on this line, or else in the last one above it.
        case line(Int, key: String)
        /// In `define` or `outputs`, which can read all main steps.
        case end
    }

    private struct Step {
        let scope: TypeScope
        /// The result types of the `wait` probe and of the `verify` probe.
        let result: ProbeResult?
        let verified: ProbeResult?
    }

    private let head: TypeScope
    private var steps: [String: Step] = [:]

    private var lines: [Int: Step] = [:]
    private let definitions: [DefinitionSyntax]
    /// The scope after the main steps.
    var end: TypeScope?

    init(head: TypeScope, definitions: [DefinitionSyntax]) {
        self.head = head
        self.definitions = definitions
    }

    mutating func record(_ step: StepSyntax, _ scope: TypeScope) {
        var result: ProbeResult?
        if case .wait(let wait) = step.verb {
            result = wait.probe.result.adding(step.outputs)
        }
        let known = Step(
            scope: scope,
            result: result,
            verified: step.verify.map { $0.probe.result }
        )
        self.steps[step.name.value] = known
        if step.origin != .implied, self.lines[step.span.start.line] == nil {
            self.lines[step.span.start.line] = known
        }
    }

    /// Returns all names and functions in scope at a position.
    ///
    /// An unknown step gets those of the header.
    package func environment(at place: Place) -> CELEnvironment {
        self.adding(self.definitions, to: self.scope(at: place)).wholeEnvironment
    }

    /// Only the names that an expression mentions, where all of them exist.
    package func environment(at place: Place, for expression: CELExpression) -> CELEnvironment {
        let mentioned = self.definitions.filter { expression.freeNames.contains($0.name.value) }
        return self.adding(mentioned, to: self.scope(at: place)).environment(for: expression)
    }

    /// Adds the named expressions that are valid in a scope.
    private func adding(_ definitions: [DefinitionSyntax], to scope: TypeScope) -> TypeScope {
        var types: [String: CELType] = [:]
        for definition in definitions {
            guard let cel = definition.value?.cel,
                cel.freeNames.allSatisfy({ $0 == "steps" || scope.type(of: $0) != nil })
            else {
                continue
            }
            let (type, problems) = cel.check(in: scope.environment(for: cel))
            types[definition.name.value] = problems.isEmpty ? type : nil
        }
        return scope.adding(types)
    }

    private func scope(at place: Place) -> TypeScope {
        switch place {
        case .head: self.head
        case .end: self.end ?? self.head
        case .step(let name, let key): self.scope(of: self.steps[name], key: key)
        case .line(let line, let key):
            self.scope(of: self.lines.keys.filter { $0 <= line }.max().flatMap { self.lines[$0] }, key: key)
        }
    }

    private func scope(of step: Step?, key: String) -> TypeScope {
        guard let step else {
            return self.head
        }
        switch key {
        case "abort_if": return step.scope.with(.result(step.verified ?? step.result ?? .anything))
        case "until": return step.scope.with(.result(step.result ?? .anything))
        case "expect": return step.scope.with(.target).with(.result(step.verified ?? step.result ?? .anything))
        default: return step.scope.with(.target)
        }
    }
}
