// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The parts of a step's record that are read.
struct StepParts: OptionSet, Hashable, Sendable {
    let rawValue: UInt8

    static let succeeded = StepParts(rawValue: 1)
    static let outcome = StepParts(rawValue: 2)
    static let results = StepParts(rawValue: 4)
    static let items = StepParts(rawValue: 8)
    static let branches = StepParts(rawValue: 16)
    static let approval = StepParts(rawValue: 32)
    static let all = StepParts(rawValue: 63)

    init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    /// Creates the set for the field name that follows the step's name in an expression.
    init(_ name: String?) {
        switch name {
        case "succeeded": self = .succeeded
        case "outcome": self = .outcome
        case "results", "result": self = .results
        // The outputs of a call are among its declared fields.
        case DeclaredFields.outputs: self = [.results, .approval]
        case DeclaredFields.inputs, DeclaredFields.approvedBy: self = .approval
        case "items": self = .items
        case "branches": self = .branches
        default: self = .all
        }
    }
}

/// The values that deciding expressions read.
struct StateReads: Equatable {
    /// The parts read of each step.
    ///
    /// An empty name stands for all steps.
    private(set) var steps: [String: StepParts] = [:]
    private(set) var roots: Set<String> = []
    private(set) var fields: Set<String> = []
    /// The parameters, by the names of their implicit selections; `parameters` alone stands for all.
    private(set) var parameters: Set<String> = []
    private(set) var states: Set<StateID> = []
    /// The names, the fields and, as `steps.NAME`, the steps that conditions and lists read, as opposed to commands.
    private(set) var deciding: Set<String> = []
    private(set) var readsTargetFacts = false
    private(set) var readsReason = false
    private(set) var readsElapsed = false

    init() {}

    /// Collects the reads that happen once, when the step is entered.
    init(entryTo state: PlanState, _ id: StateID) {
        self.states = [id]
        for expression in [state.when].compactMap({ $0 }) + state.preparedExpressions {
            self.add(expression.cel)
            self.roots.formUnion(expression.reads)
        }
        self.add(state.action.entryTemplates)
        if case .wait(let action) = state.action {
            self.roots.formUnion(action.meansUp?.cel.freeNames ?? [])
        }
    }

    /// Collects the reads that happen repeatedly while the step runs.
    init(workOf state: PlanState, _ id: StateID) {
        self.states = [id]
        for expression in [state.require, state.drains, state.returns].compactMap({ $0 }) + state.action.workExpressions
        {
            self.add(expression.cel)
            self.roots.formUnion(expression.reads)
        }
        self.add(state.action.workTemplates)
    }

    mutating func join(_ other: Self?) {
        guard let other else {
            return
        }
        self.steps.merge(other.steps) { $0.union($1) }
        self.roots.formUnion(other.roots)
        self.fields.formUnion(other.fields)
        self.parameters.formUnion(other.parameters)
        self.deciding.formUnion(other.deciding)
        self.states.formUnion(other.states)
        self.readsTargetFacts = self.readsTargetFacts || other.readsTargetFacts
        self.readsReason = self.readsReason || other.readsReason
        self.readsElapsed = self.readsElapsed || other.readsElapsed
    }

    private mutating func add(_ templates: [Template]) {
        for interpolation in templates.flatMap(\.cel.interpolations) {
            self.add(interpolation.expression, decides: false)
        }
    }

    /// Adds the reads of an expression; the time of day in the text of a command decides nothing.
    mutating func add(_ expression: CELExpression, decides: Bool = true) {
        for reference in expression.referencedPaths {
            self.roots.insert(reference.root)
            if decides {
                self.deciding.insert(
                    reference.root == "steps" ? reference.path.prefix(2).joined(separator: ".") : reference.root
                )
            }
            if reference.root == "steps" {
                let parts = StepParts(reference.path.count > 2 ? reference.path[2] : nil)
                self.steps[reference.path.count > 1 ? reference.path[1] : "", default: []].formUnion(parts)
            }
            if reference.root == "parameters" {
                self.parameters.insert(reference.path.prefix(2).joined(separator: "."))
            }
            if reference.root == "run" {
                let name = reference.path.count > 1 ? reference.path[1] : nil
                self.readsReason = self.readsReason || ["reason", "step", nil].contains(name)
                self.readsElapsed = self.readsElapsed || ["elapsed", nil].contains(name) || decides && name == "now"
            }
        }
        let words = expression.text.split { !($0.isLetter || $0.isNumber || $0 == "_" || $0 == ".") }
        for word in words {
            let parts = word.split(separator: ".").map { String($0) }
            self.fields.formUnion(parts)
            if decides {
                self.deciding.formUnion(parts.filter { $0 != "steps" })
            }
            for part in parts {
                // Host functions read fields that do not appear in the expression.
                self.fields.formUnion(HostFunctions.fieldsRead[part] ?? [])
            }
            if parts.contains("json") {
                // A probe's `json` is derived from its body.
                self.fields.insert("body")
            }
            if parts.contains(DeclaredFields.outputs) {
                self.fields.formUnion(["stdout", "body"])
            }
            for (part, next) in zip(parts, parts.dropFirst())
            where part == "target" && (ResultTypes.observedFieldNames.contains(next) || next == "observed_at") {
                self.readsTargetFacts = true
            }
        }
    }
}

/// Traces each name back to the selections that its nodes come from.
struct NodeSources {
    /// The built-in names that contain no nodes of their own.
    static let withoutNodes: Set<String> = [
        "steps", "run", "parameters", "settings", "cluster", "clusters", "result", "results", "target",
    ]

    private let selections: Set<String>
    /// The implicit selections of the node parameters, including those of called runbooks.
    private let parameters: Set<String>
    /// The reads from which each variable's value and each step's targets are computed.
    private var variables: [String: StateReads] = [:]
    private var steps: [String: StateReads] = [:]
    /// Whether the sources cannot be traced, because a called runbook has its own selections, or the targets of an undo or a cleanup are known
    /// only at run time.
    private let isOpen: Bool
    /// The steps whose results are made from those of other steps, as `steps.NAME`, and `steps` itself.
    private var compound: Set<String> = ["steps"]
    private var arguments = StateReads()

    init(_ plan: Plan) {
        self.selections = Set(plan.selections.map(\.name))
        self.parameters = Set(plan.allSelections.filter { $0.parameter != nil }.map(\.name))
        self.isOpen =
            plan.undoesAnywhere || plan.hasCleanup
            || plan.states.contains { if case .call = $0.state.action { true } else { false } }
        for (_, state) in plan.states {
            if !state.action.regions.isEmpty {
                self.compound.insert("steps.\(state.step)")
            }
            if case .call(let action) = state.action {
                for argument in action.arguments {
                    self.arguments.add(argument.value.cel)
                }
            }
            switch state.action {
            case .set(let values):
                for value in values {
                    self.variables[value.name, default: StateReads()].add(value.value.cel)
                }
            case .forEach(let action):
                self.variables[action.name, default: StateReads()].add(action.elements.cel)
                self.steps[state.step.text, default: StateReads()].add(action.elements.cel)
            case .probe, .wait, .run:
                for expression in state.action.preparedExpressions {
                    self.steps[state.step.text, default: StateReads()].add(expression.cel)
                }
            case .request, .approve, .confirm, .notify, .choose, .parallel, .call, .pause, .finish: break
            }
        }
    }

    /// Returns the implicit selections of the node parameters that are read.
    func nodeParameters(in reads: StateReads) -> Set<String> {
        reads.parameters.contains("parameters") ? self.parameters : self.parameters.intersection(reads.parameters)
    }

    /// Returns the words that decisions read, directly or through variables and arguments, or `nil` for any word.
    func deciding(behind reads: StateReads) -> Set<String>? {
        var found: Set<String> = []
        var waiting = Array(reads.deciding)
        while let word = waiting.popLast() {
            if found.insert(word).inserted {
                waiting += (word == "parameters" ? self.arguments : self.variables[word])?.deciding ?? []
            }
        }
        return found.isDisjoint(with: self.compound) ? found : nil
    }

    /// Returns the selections behind all the reads, or `nil` if they cannot be determined.
    func selections(behind reads: StateReads) -> Set<String>? {
        guard !self.isOpen, reads.steps[""] == nil else {
            return nil
        }
        var found: Set<String> = []
        var seen: Set<String> = []
        var waiting = [reads]
        while let next = waiting.popLast() {
            guard next.steps[""] == nil else {
                return nil
            }
            found.formUnion(self.nodeParameters(in: next))
            for root in next.roots where seen.insert(root).inserted {
                if let made = self.variables[root] {
                    waiting.append(made)
                }
                if self.selections.contains(root) {
                    found.insert(root)
                }
            }
            for step in next.steps.keys where seen.insert("steps.\(step)").inserted {
                if let made = self.steps[step] {
                    waiting.append(made)
                }
            }
        }
        return found
    }
}

extension PlanState {
    /// The conditions and lists that decide what the step does.
    var decidingExpressions: [Expression] {
        [self.when, self.require].compactMap { $0 } + self.preparedExpressions + self.action.workExpressions
    }

    /// The expressions that become part of its commands and probes.
    var commandExpressions: [CELExpression] {
        (self.action.entryTemplates + self.action.workTemplates).flatMap(\.cel.interpolations).map(\.expression)
    }
}

extension PlanAction {
    /// The expressions that are evaluated repeatedly.
    fileprivate var workExpressions: [Expression] {
        switch self {
        case .wait(let action): action.conditions
        case .run(let action): action.verify?.conditions ?? []
        case .request(let action): action.verify?.conditions ?? []
        case .probe, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: []
        }
    }

    /// The templates of a probe, which are rendered once on entry.
    fileprivate var entryTemplates: [Template] {
        switch self {
        case .probe(let action): action.probe.templates
        case .wait(let action): action.probe.templates
        case .run, .request, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: []
        }
    }

    /// The templates of each command and of its `verify` probe.
    fileprivate var workTemplates: [Template] {
        switch self {
        case .run(let action):
            action.command.templates + (action.verify?.probe.templates ?? []) + (action.environment ?? []).map(\.value)
                + [action.directory, action.input].compactMap { $0 } + action.scriptArguments
        case .request(let action):
            [action.url] + action.headers.map(\.value) + (action.body.map { [$0] } ?? [])
                + (action.verify?.probe.templates ?? [])
        case .probe, .wait, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: []
        }
    }
}

extension CommandSpecification {
    fileprivate var templates: [Template] {
        switch self {
        case .service: []
        case .command(let words): words
        case .script(_, let environment): environment.map(\.value)
        }
    }
}

extension ProbeSpecification {
    var templates: [Template] {
        switch self {
        case .tcp, .zookeeper, .kafka: []
        case .http(let question): [question.url, question.path].compactMap { $0 }
        case .generic(let call): call.orderedTexts
        case .ssh(let command, _): command
        }
    }
}
