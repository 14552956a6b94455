// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Finds the expressions of a plan that can contain a sentence written by the engine.
///
/// These sentences are `run.reason` and the `problem` of a command or request. Replay generates them again, in the wording of the
/// current version. The `problem` of a probe is not among them, because it is read from the journal.
struct GeneratedText {
    /// The variables that can hold such a sentence.
    private(set) var variables: Set<String> = []
    /// The parameters of called runbooks that can hold one.
    private var parameters: Set<String> = []
    /// The loops whose `items`, and the calls whose `outputs`, can hold one.
    private var loops: Set<String> = []
    /// The steps, variables, parameters and loops that can hold results of commands or requests.
    private var resultHolders: Set<String> = []

    init(in plan: Plan) {
        let states = plan.states.map(\.state)
        self.resultHolders = Set(states.filter { $0.action.acting != nil }.map(\.step.text))
        // The sets only grow, and the plan has finitely many names.
        var known = -1
        while known < self.count {
            known = self.count
            for state in states {
                self.follow(state)
            }
        }
    }

    private var count: Int {
        self.variables.count + self.parameters.count + self.loops.count + self.resultHolders.count
    }

    private mutating func follow(_ state: PlanState) {
        switch state.action {
        case .set(let values):
            for value in values { self.assign(value.value, to: value.name, in: \.variables) }
        case .forEach(let loop):
            self.assign(loop.elements, to: loop.name, in: \.variables)
            self.assign(loop.elements, to: state.step.text, in: \.loops)
        case .call(let call):
            for argument in call.arguments { self.assign(argument.value, to: argument.name, in: \.parameters) }
            if call.outputs?.declared.contains(where: { self.variables.contains($0.name) }) ?? false {
                self.loops.insert(state.step.text)
            }
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .parallel, .pause, .finish: break
        }
    }

    private mutating func assign(_ value: Expression, to name: String, in names: WritableKeyPath<Self, Set<String>>) {
        if self.isRead(by: value.cel) {
            self[keyPath: names].insert(name)
        }
        if self.readsResults(value.cel) {
            self.resultHolders.insert(name)
        }
    }

    func isRead(by expression: CELExpression) -> Bool {
        let readsSentence = expression.referencedPaths.contains { reference in
            switch reference.root {
            case "run": Self.selects(reference, from: ["reason"])
            case "steps": Self.selects(reference, from: self.loops)
            case "parameters": Self.selects(reference, from: self.parameters)
            default: self.variables.contains(reference.root)
            }
        }
        return readsSentence || (self.readsResults(expression) && Self.mentionsProblem(expression))
    }

    private func readsResults(_ expression: CELExpression) -> Bool {
        expression.referencedPaths.contains { reference in
            switch reference.root {
            case "steps", "parameters": Self.selects(reference, from: self.resultHolders)
            default: self.resultHolders.contains(reference.root)
            }
        }
    }

    /// A reference without a field reads every field.
    private static func selects(_ reference: CELReference, from names: Set<String>) -> Bool {
        reference.path.count > 1 ? names.contains(reference.path[1]) : !names.isEmpty
    }

    /// References end at a comprehension, so `results.map(r, r.problem)` is found in the text.
    private static func mentionsProblem(_ expression: CELExpression) -> Bool {
        expression.text.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.contains("problem")
    }

    /// Whether this field of a record holds such a sentence.
    static func isField(_ name: String, of record: CELRecord) -> Bool {
        name == "problem" && [ResultTypes.command.name, ResultTypes.request.name].contains(record.typeName)
    }
}
