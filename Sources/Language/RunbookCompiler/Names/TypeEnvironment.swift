// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunbookLanguage
import RunbookSource

/// The names that a runbook's expressions may use, and their types.
///
/// A step's result type follows from its verb, so all types are known before the first expression is checked.
struct TypeEnvironment {
    /// The names that the language reserves.
    static let reservedNames = [
        "parameters", "settings", "steps", "run", "cluster", "clusters", "result", "results", "target",
        "undone",
    ]

    /// The scope of the header's expressions, in which no step has run yet.
    let selectionsOnly: TypeScope
    let parametersOnly: TypeScope
    let steps: StepTypes

    init(of syntax: RunbookSyntax) {
        let parameters = ResultTypes.record(
            "parameters",
            Self.distinct(syntax.parameters.map { ($0.name.value, $0.kind.map { Self.type(of: $0.value) } ?? .error) })
        )
        self.steps = StepTypes(of: syntax)
        var scope = TypeScope(steps: self.steps)
        scope.add("parameters", .record(parameters))
        let settings = Self.distinct(
            syntax.settings.map { ($0.name.value, $0.kind.map { Self.type(of: $0.value) } ?? .error) }
        )
        scope.add("settings", .record(ResultTypes.record("settings", settings)))
        scope.add("clusters", .map(.string, .record(ResultTypes.namedCluster)))
        self.parametersOnly = scope
        scope.add("run", .record(ResultTypes.run))
        scope.add("cluster", .record(ResultTypes.cluster))
        for selection in syntax.selections {
            scope.add(selection.name.value, .list(.record(ResultTypes.node)))
        }
        self.selectionsOnly = scope
    }

    private static func type(of kind: ParameterSyntax.Kind) -> CELType {
        switch kind {
        case .string, .choice, .secret: .string
        case .int: .int
        case .bool: .bool
        case .duration: .duration
        case .list: .list(.string)
        case .node: .record(ResultTypes.node)
        case .nodes: .list(.record(ResultTypes.node))
        }
    }

    private static func distinct(_ fields: [(String, CELType)]) -> [(String, CELType)] {
        var seen: Set<String> = []
        return fields.filter { seen.insert($0.0).inserted }
    }
}

/// Identifies a step list, for deciding which steps are visible.
enum StepList: Hashable {
    case main
    case loop(String)
    case branch(of: String, String)
    case onFailure
    case finally
}

/// The types of all steps, collected before compilation and shared by all scopes.
final class StepTypes {
    /// The steps in file order, with a loop's steps directly after it.
    ///
    /// Only the first of any duplicates is included.
    private var steps: [Known] = []
    /// The step indices by name.
    private var places: [String: Int] = [:]
    /// The other lists in which each name is repeated.
    private var others: [String: [StepList]] = [:]
    /// The duplicate names, each with the position of its first definition.
    private(set) var duplicates: [(name: Spanned<String>, first: SourceSpan)] = []
    /// The variables that loops and `set` define.
    private(set) var ownNames: [Spanned<String>] = []

    /// The expressions that `set` assigns to each name.
    private(set) var definitions: [String: [ExpressionSyntax]] = [:]
    /// The calls, each with the name of its runbook.
    private(set) var calls: [(step: String, runbook: String)] = []
    /// The outputs of each call whose runbook could be loaded.
    var callOutputs: [String: [RunbookOutputSyntax]] = [:]

    private struct Known {
        let step: StepSyntax
        let list: StepList
    }

    /// A cache of the scopes derived with ``TypeScope/with(_:)``.
    fileprivate var derived: [Derivation: TypeScope] = [:]

    fileprivate struct Derivation: Hashable {
        /// The number of the parent scope.
        let scope: Int
        let extra: ExtraNames
    }
    private var scopeCount = 0

    /// Empties the cache, whose scopes refer back to this object and would keep it alive.
    func releaseScopes() {
        self.derived = [:]
    }

    func nextScope() -> Int {
        self.scopeCount += 1
        return self.scopeCount
    }

    init(of syntax: RunbookSyntax) {
        self.places.reserveCapacity(syntax.steps.count)
        self.steps.reserveCapacity(syntax.steps.count)
        self.add(syntax.steps, in: .main)
        self.add(syntax.onFailure?.steps ?? [], in: .onFailure)
        self.add(syntax.finally ?? [], in: .finally)
    }

    /// The step names in file order.
    var names: [String] {
        self.steps.map(\.step.name.value)
    }

    /// The paths of the secret outputs, such as `steps`, `new`, `outputs`, `password`.
    var secretOutputs: [[String]] {
        self.steps.indices.flatMap { index in
            self.steps[index].step.outputs.filter { $0.kind?.value == .secret }.map {
                ["steps", self.steps[index].step.name.value, "outputs", $0.name.value]
            }
        }
    }

    func contains(_ name: String) -> Bool {
        self.places[name] != nil
    }

    func step(named name: String) -> StepSyntax? {
        self.places[name].map { self.steps[$0].step }
    }

    /// Returns the names that an expression's nodes may come from: those that it mentions, and the selection that it
    /// equals through variables and results.
    func origins(of expression: ExpressionSyntax?) -> Set<String> {
        var names = Set(expression?.cel?.freeNames ?? [])
        names.formUnion(expression?.cel?.parameterPaths ?? [])
        var next = expression?.cel?.root
        for _ in 0..<Self.originLimit {
            guard let node = next.take() else { break }
            switch node.kind {
            case .global(let name):
                names.insert(name)
                next = self.definitions[name] == nil ? nil : self.meaning(of: node)
            case .macro(let macro) where macro.name == .sortBy || macro.name == .map && macro.predicate == nil:
                next = macro.target
            case .select(let results) where results.field == "results":
                guard case .select(let step) = results.operand.kind else { break }
                next = self.places[step.field].flatMap { self.steps[$0].step.targets?.cel?.root }
            default: break
            }
        }
        return names
    }

    /// The maximum number of definitions to follow.
    private static let originLimit = 16

    /// Resolves a variable with a single definition to its expression.
    ///
    /// Any other node is returned unchanged.
    func meaning(of node: CELNode) -> CELNode {
        guard case .global(let name) = node.kind, let given = self.definitions[name], given.count == 1 else {
            return node
        }
        return given[0].cel?.root ?? node
    }

    /// Whether the named step precedes `step` in the file.
    func stands(_ name: String, above step: StepSyntax) -> Bool {
        guard let place = self.places[name], let other = self.places[step.name.value] else {
            return false
        }
        return place < other
    }

    /// Returns the type of a step that is visible from one of these lists.
    func type(of name: String, from lists: [StepList]) -> CELRecordType? {
        guard let place = self.places[name] else {
            return nil
        }
        let known = self.steps[place]
        guard lists.contains(known.list) || self.others[name]?.contains(where: lists.contains) ?? false else {
            return nil
        }
        if case .call = known.step.verb {
            return self.type(ofCall: name, known.step.recordType)
        }
        return known.step.recordType
    }

    private func add(_ steps: [StepSyntax], in list: StepList) {
        for step in steps {
            self.add(step, in: list)
            switch step.verb {
            case .forEach(let loop):
                self.ownNames += loop.name.map { [$0] } ?? []
                self.add(loop.steps, in: .loop(step.name.value))
            case .parallel(let parallel):
                for branch in parallel.branches {
                    self.add(branch.steps, in: .branch(of: step.name.value, branch.name.value))
                }
            case .set(let values):
                self.ownNames += values.map(\.name)
                for value in values {
                    self.definitions[value.name.value, default: []] += value.value.map { [$0] } ?? []
                }
            case .call(let call): self.calls += call.runbook.map { [(step.name.value, $0.value)] } ?? []
            case .probe, .wait, .run, .approve, .confirm, .notify, .choose, .request, .pause, .finish, .invalid:
                break
            }
        }
    }

    private func add(_ step: StepSyntax, in list: StepList) {
        let name = step.name
        guard let first = self.places.updateValue(self.steps.count, forKey: name.value) else {
            self.steps.append(Known(step: step, list: list))
            return
        }
        self.places[name.value] = first
        self.others[name.value, default: []].append(list)
        if !name.value.isEmpty {
            self.duplicates.append((name, self.steps[first].step.name.span))
        }
    }
}

/// The names in scope at one position of the runbook.
///
/// A runbook may have ten thousand steps and expressions, so an expression's environment contains only the names that
/// it mentions. The full set is used only for spelling suggestions.
struct TypeScope {
    /// Identifies the scope.
    ///
    /// Scopes with equal numbers have equal names and types.
    private(set) var number: Int
    private var variables: [String: CELType] = [:]
    private let steps: StepTypes
    /// The lists whose steps can be read here.
    private var lists: [StepList] = []
    /// Whether the daemon evaluates the expressions, and so knows the symptoms of nodes.
    private(set) var hasSymptoms = false

    init(steps: StepTypes) {
        self.steps = steps
        self.number = steps.nextScope()
    }

    mutating func add(_ name: String, _ type: CELType) {
        self.variables[name] = type
        self.number = self.steps.nextScope()
    }

    mutating func addSymptoms() {
        self.hasSymptoms = true
        self.number = self.steps.nextScope()
    }

    mutating func addSteps(of list: StepList) {
        self.lists.append(list)
        self.number = self.steps.nextScope()
    }

    func adding(_ variables: [String: CELType]) -> TypeScope {
        var scope = self
        for (name, type) in variables {
            scope.add(name, type)
        }
        return scope
    }

    /// Returns the scope extended with a probe's result or a command's target.
    ///
    /// The result is cached, because a long runbook needs the same few scopes repeatedly.
    func with(_ extra: ExtraNames) -> TypeScope {
        let derivation = StepTypes.Derivation(scope: self.number, extra: extra)
        if let known = self.steps.derived[derivation] {
            return known
        }
        let scope =
            switch extra {
            case .target: self.adding(["target": .record(ResultTypes.node)])
            case .result(let kind): self.adding(["result": kind.type, "results": .list(kind.type)])
            }
        self.steps.derived[derivation] = scope
        return scope
    }

    /// Returns the type of a name that is not a step.
    func type(of name: String) -> CELType? {
        self.variables[name]
    }

    /// The names that an expression mentions and that are, or may be, nodes or lists of nodes, whose facts can go stale.
    func nodeNames(in expression: CELExpression) -> [String] {
        var names = expression.freeNames.filter { name in self.variables[name].map(Self.mayHoldNodes) ?? false }
        if !self.steps.calls.isEmpty {
            names += expression.referencedPaths.compactMap { self.steps.nodeOutput(at: $0.path) }
        }
        guard expression.freeNames.contains("parameters"), case .record(let all)? = self.variables["parameters"] else {
            return names
        }
        return names + all.fields.filter { Self.mayHoldNodes($0.type) }.map { Selection.name(ofParameter: $0.name) }
    }

    /// Whether the expression yields a single node.
    func isOneNode(_ expression: CELExpression) -> Bool {
        let type: CELType? =
            switch expression.root.kind {
            case .global(let name): self.variables[name]
            case .list, .macro: nil
            default: expression.check(in: self.environment(for: expression)).0
            }
        return if case .record(let record)? = type { record.name == ResultTypes.node.name } else { false }
    }

    private static func mayHoldNodes(_ type: CELType) -> Bool {
        switch type {
        case .record(let record): record.name == ResultTypes.node.name
        case .list(let element): self.mayHoldNodes(element)
        case .dyn: true
        default: false
        }
    }

    /// Returns the environment for checking an expression here.
    func environment(for expression: CELExpression) -> CELEnvironment {
        var variables: [String: CELType] = [:]
        var steps: [CELRecordType.Field] = []
        for reference in expression.referencedPaths {
            guard reference.root == "steps" else {
                guard let type = self.variables[reference.root] else {
                    return self.wholeEnvironment
                }
                variables[reference.root] = type
                continue
            }
            guard reference.path.count > 1, let type = self.type(ofStep: reference.path[1]) else {
                return self.wholeEnvironment
            }
            if !steps.contains(where: { $0.name == reference.path[1] }) {
                steps.append(CELRecordType.Field(reference.path[1], type))
            }
        }
        if !steps.isEmpty {
            variables["steps"] = .record(CELRecordType("steps", fields: steps))
        }
        return CELEnvironment(variables: variables, functions: HostFunctions.declarations, hasNamedZones: true)
    }

    private func type(ofStep name: String) -> CELType? {
        self.steps.type(of: name, from: self.lists).map { .record($0) }
    }

    /// The environment with all names.
    ///
    /// Building it takes time proportional to the number of steps.
    var wholeEnvironment: CELEnvironment {
        var variables = self.variables
        if !self.lists.isEmpty {
            let steps = self.steps.names.compactMap { name in self.type(ofStep: name).map { (name, $0) } }
            variables["steps"] = .record(ResultTypes.record("steps", steps))
        }
        return CELEnvironment(variables: variables, functions: HostFunctions.declarations, hasNamedZones: true)
    }
}

/// Names that exist only in one part of a step.
enum ExtraNames: Hashable {
    /// `target`, the node that a command runs on.
    case target
    /// `result` and `results` of a probe.
    case result(ProbeResult)
}

/// The result type of a probe on one target.
struct ProbeResult: Hashable {
    let descriptor: ProbeDescriptor?
    /// The record type of the step's outputs.
    var outputs: CELType?

    /// The probe itself is wrong and has been reported.
    static let anything = Self(descriptor: nil)

    var type: CELType {
        self.descriptor.map { .record($0.resultType.adding(outputs: self.outputs)) } ?? .dyn
    }

    func adding(_ outputs: [DeclaredValueSyntax]) -> Self {
        Self(descriptor: self.descriptor, outputs: outputs.recordType(named: "outputs"))
    }

    /// The record type of a step with this probe, shared by all such steps.
    var stepType: CELRecordType {
        Self.stepTypes[self] ?? ResultTypes.step(results: self.type, items: .dyn)
    }

    private static let stepTypes = Dictionary(
        uniqueKeysWithValues: (ProbeDescriptor.all.map { Self(descriptor: $0) } + [.anything]).map {
            ($0, ResultTypes.step(results: $0.type, items: .dyn))
        }
    )
}

extension StepSyntax {
    var targets: ExpressionSyntax? {
        switch self.verb {
        case .probe(let probe): probe.targets?.nodes
        case .wait(let wait): wait.targets?.nodes
        case .run(let run): run.targets?.nodes
        default: nil
        }
    }

    /// The type of `steps.ID`.
    var recordType: CELRecordType {
        guard let outputs = self.writesFile ? Self.fileOutputs : self.outputs.recordType(named: "outputs") else {
            return self.recordTypeOfVerb
        }
        let result: CELType =
            switch self.verb {
            case .run: .record(ResultTypes.command.adding(outputs: outputs))
            case .request: .record(ResultTypes.request.adding(outputs: outputs))
            default: self.probe.result.adding(self.outputs).type
            }
        let type = ResultTypes.step(results: result, items: .dyn).adding(outputs: outputs)
        return if case .request = self.verb { type.adding("result", result) } else { type }
    }

    private var recordTypeOfVerb: CELRecordType {
        switch self.verb {
        case .probe(let probe): probe.probe.result.stepType
        case .wait(let wait): wait.probe.result.stepType
        case .run: Self.runType
        case .request: ResultTypes.requestStep
        case .approve(let gate):
            gate.inputs.recordType(named: "inputs").map { ResultTypes.gateStep.adding("inputs", $0) }
                ?? ResultTypes.gateStep
        case .confirm(let gate):
            gate.inputs.recordType(named: "inputs").map { ProbeResult.anything.stepType.adding("inputs", $0) }
                ?? ProbeResult.anything.stepType
        case .forEach: Self.loopType
        case .parallel(let parallel): ResultTypes.step(branches: parallel.branches.map(\.name.value))
        case .notify, .choose, .call, .set, .pause, .finish, .invalid: ProbeResult.anything.stepType
        }
    }

    private static let fileOutputs = CELType.record(
        ResultTypes.record("outputs", [(FileOperation.changed.name, .bool)])
    )
    private static let runType = ResultTypes.step(results: .record(ResultTypes.command), items: .dyn)
    private static let loopType = ResultTypes.step(results: .dyn, items: .record(ResultTypes.item))
}

extension CELRecordType {
    fileprivate func adding(outputs: CELType?) -> CELRecordType {
        outputs.map { self.adding("outputs", $0) } ?? self
    }
}

extension ProbeKindSyntax? {
    /// The result type for one target.
    ///
    /// It accepts anything if the probe is invalid and has been reported.
    var result: ProbeResult {
        ProbeResult(descriptor: self?.descriptor)
    }

    var resultType: CELType { self.result.type }
}

extension RunbookSyntax {
    /// The names of all steps in file order, with a loop's steps directly after it.
    ///
    /// Steps are large, so only their names are collected.
    var stepNames: [Spanned<String>] {
        var names: [Spanned<String>] = []
        Self.visit(self.steps) { names.append($0.name) }
        Self.visit(self.onFailure?.steps ?? []) { names.append($0.name) }
        Self.visit(self.finally ?? []) { names.append($0.name) }
        return names.filter { !$0.value.isEmpty }
    }

    private static func visit(_ steps: [StepSyntax], _ body: (StepSyntax) -> Void) {
        for index in steps.indices {
            body(steps[index])
            steps[index].eachList { self.visit($0, body) }
        }
    }
}
