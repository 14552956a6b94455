// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
package import RunPlan
import RunVocabulary

/// The steps whose results some expressions read, and the words in those expressions, which include the fields.
package struct StepReads: Sendable {
    private(set) var steps: Set<StepName> = []
    package private(set) var words: Set<String> = []

    /// Collects the reads of a step's conditions, targets and command, following variables to their definitions.
    ///
    /// Messages are left out, because they decide nothing.
    package init(of state: PlanState, in plan: Plan) {
        self.init(of: state.decidingExpressions, definitions: StepReadsCache.definitions(in: plan.states.map(\.state)))
    }

    fileprivate init(of expressions: [CELExpression], definitions: [String: [CELExpression]]) {
        var open = expressions
        var followed: Set<String> = []
        while let expression = open.popLast() {
            let words = expression.text.split { !($0.isLetter || $0.isNumber || $0 == "_") }
            self.words.formUnion(words.map { String($0) })
            for path in expression.referencedPaths.map(\.path) where path.count > 1 && path[0] == "steps" {
                if path.count == 2 || path[2].hasPrefix("result") || path[2] == "outputs" {
                    self.steps.insert(StepName(path[1]))
                }
            }
            for name in expression.freeNames where followed.insert(name).inserted {
                open += definitions[name] ?? []
            }
        }
    }
}

/// The reads of a plan's steps, computed on demand.
///
/// A runbook that is called many times repeats its steps in the plan, so equal expressions are followed only once.
struct StepReadsCache: Sendable {
    private let states: [StepName: [PlanState]]
    private let definitions: [String: [CELExpression]]
    private var known: [StepName: [StepReads]] = [:]

    init(of plan: Plan) {
        let states = plan.regions.flatMap(\.states)
        self.states = Dictionary(grouping: states, by: \.step)
        self.definitions = Self.definitions(in: states)
    }

    /// Returns the reads of each different step with this name.
    mutating func reads(of step: StepName) -> [StepReads] {
        if let known = self.known[step] {
            return known
        }
        var seen: Set<[String]> = []
        let reads = (self.states[step] ?? []).map(\.decidingExpressions).filter { seen.insert($0.map(\.text)).inserted }
            .map { StepReads(of: $0, definitions: self.definitions) }
        self.known[step] = reads
        return reads
    }

    /// Returns the different expressions that define each variable.
    fileprivate static func definitions(in states: [PlanState]) -> [String: [CELExpression]] {
        var definitions: [String: [CELExpression]] = [:]
        for (name, expression) in states.flatMap(\.action.definitions)
        where definitions[name]?.contains(where: { $0.text == expression.text }) != true {
            definitions[name, default: []].append(expression)
        }
        return definitions
    }
}

extension PlanState {
    /// The expressions of its conditions, targets, command and variables.
    package var expressionsAndValues: [CELExpression] {
        self.decidingExpressions + self.action.definitions.map(\.expression)
    }

    fileprivate var decidingExpressions: [CELExpression] {
        var expressions: [Expression?] = [self.when, self.require, self.timeout, self.pause, self.drains, self.returns]
        var templates: [Template] = []
        expressions.append(self.action.acting?.verify?.expect)
        switch self.action {
        case .probe(let action): expressions.append(action.targets?.nodes)
        case .wait(let action): expressions += [action.targets?.nodes, action.until]
        case .run(let action):
            expressions.append(action.targets?.nodes)
            templates = (action.environment ?? []).map(\.value)
            switch action.command {
            case .command(let words): templates += words
            case .script(_, let environment): templates += environment.map(\.value) + action.scriptArguments
            case .service: break
            }
        case .request(let action): templates = [action.url] + [action.body].compactMap { $0 }
        case .choose(let action): expressions += action.branches.map { $0.when }
        case .forEach(let action): expressions.append(action.elements)
        case .call(let action): expressions += action.arguments.map { $0.value }
        case .pause(let length): expressions.append(length)
        case .approve(let action), .confirm(let action): expressions += (action.inputs ?? []).map(\.valuesFrom)
        case .notify, .parallel, .set, .finish: break
        }
        if case .ssh(let words, _) = self.action.sshProbe {
            templates += words
        }
        return expressions.compactMap { $0?.cel } + templates.flatMap(\.cel.interpolations).map(\.expression)
    }
}

extension PlanAction {
    fileprivate var definitions: [(name: String, expression: CELExpression)] {
        switch self {
        case .set(let values): values.map { ($0.name, $0.value.cel) }
        case .forEach(let loop): [(loop.name, loop.elements.cel)]
        default: []
        }
    }
}
