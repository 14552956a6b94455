// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary
package import RunbookLanguage
package import RunbookSource
import RunbookYAML

/// Compiles a syntax tree: resolves names, type-checks expressions, checks the flow and builds the plan.
///
/// It reports all problems in one pass. It produces a plan unless there is an error that no comment can waive.
/// ``CheckedRunbook`` applies the comments.
package struct RunbookCompiler {
    var syntax: RunbookSyntax
    var environment: TypeEnvironment
    var diagnostics: [Diagnostic] = []
    var regions: [PlanRegion] = []
    var parameterUse = NameUse("parameters")
    var settingUse = NameUse("settings")
    var stepUse = NameUse("steps")
    /// Whether ``ProbeFieldRules`` has anything to check.
    var readsAskedField = false
    /// Whether a step of this runbook names a tool under `uses`.
    var usesKafkaTools = false
    /// The other clusters that expressions name, in the order of their first mention.
    var clusterNames: [PlanClusterName] = []
    /// The diagnostics from earlier phases.
    var earlier: [Diagnostic] = []
    /// The roles that the configuration declares, for the lint rules.
    var configuredRoles = ConfiguredRoles()
    /// Whether it is compiling an undo, a cleanup, `on_failure` or `finally`, or a runbook that one of them calls.
    var isInEnding = false
    /// The shortest deadline of the steps and runbooks around the step being compiled, as far as they apply to it.
    var outerDeadline: Milliseconds?
    /// The deadline of the job that calls this runbook.
    var callersJobDeadline: Milliseconds?
    /// The time zones that expressions name, with those of the called runbooks.
    var zones: [String: PlanZone] = [:]
    var zoneArguments: [(zone: CELExpression.Zone, span: SourceSpan)] = []
    let path: String
    let loader: RunbookLoader
    /// The files that are being compiled, this one last.
    var callers: [String]
    /// The path of the runbook for each hook that the caller fills.
    var hooks: [String: String] = [:]
    /// The files whose errors have been reported.
    var reportedFiles: Set<String> = []
    /// The channels to which the runbooks that call this one report.
    var callersReportTo: Set<String> = []
    /// The paths of the secret parameters and outputs, such as `parameters`, `token`.
    let secrets: Set<[String]>
    /// Whether the value being compiled is sent and never shown.
    var isSending = false
    /// Whether the current step list has a jump to an unknown step, which has been reported.
    var hasUnknownJumpTarget = false
    /// The runbook's own step lists, for the lint rules.
    var lists: [RegionID: RuleRegion] = [:]
    var calledLocks: [PlanLock] = []
    /// The runbook's own calls, for the properties that name them by their arguments.
    var calls: [(step: StepName, call: CallSyntax)] = []
    /// The names in scope after the last of the main steps.
    var scopeAfterSteps: TypeScope?
    /// The values that the runbook returns, if it is a called one.
    var returned: CallOutputs?
    /// The names in scope at each step, if an editor requested them.
    var names: NameScopes?
    /// A cache of valid expressions, so that a repeated one in the same scope is not checked again.
    ///
    /// Equal texts share one parsed object, up to a limit, and comparing identities is faster than comparing texts.
    private var checked: [CheckedExpression: (expression: CELExpression, type: CELType, reads: [String])] = [:]

    init(syntax: RunbookSyntax, path: String, loader: RunbookLoader) {
        self.syntax = syntax
        self.environment = TypeEnvironment(of: syntax)
        self.path = path
        self.loader = loader
        self.secrets = Self.secrets(of: syntax, self.environment.steps)
        self.callers = [RunbookLoader.normal(path)]
    }

    /// Compiles a runbook and those that it calls, which the loader finds.
    ///
    /// The diagnostics include the called runbooks' errors, with positions in their own files. If there are errors,
    /// including earlier ones, only warnings that will remain valid after the fix are given.
    static func compile(
        _ syntax: RunbookSyntax,
        path: String,
        loader: RunbookLoader,
        earlier: [Diagnostic] = [],
        roles: ConfiguredRoles = ConfiguredRoles(),
        keepsNames: Bool
    ) -> (plan: Plan?, diagnostics: [Diagnostic], names: NameScopes?) {
        var compiler = RunbookCompiler(syntax: syntax, path: path, loader: loader)
        let steps = compiler.environment.steps
        defer { steps.releaseScopes() }
        compiler.earlier = earlier
        compiler.configuredRoles = roles
        if keepsNames {
            var head = compiler.environment.selectionsOnly
            for name in syntax.triggers.compactMap(\.forEach?.name.value) where head.type(of: name) == nil {
                head.add(name, .record(ResultTypes.node))
            }
            compiler.names = NameScopes(head: head, definitions: syntax.definitions)
        }
        let plan = compiler.plan(as: .main).plan
        return (compiler.diagnostics.hasFatalErrors ? nil : plan, compiler.diagnostics, compiler.names)
    }

    /// Compiles a syntax tree alone.
    ///
    /// To compile a text, use ``CheckedRunbook``.
    package static func compile(
        _ syntax: RunbookSyntax,
        path: String,
        loader: RunbookLoader = .none
    ) -> (plan: Plan?, diagnostics: [Diagnostic]) {
        let compiled = self.compile(syntax, path: path, loader: loader, keepsNames: false)
        return (compiled.plan, compiled.diagnostics)
    }

    /// The number of diagnostics after which expensive explanations are skipped.
    static let diagnosticLimit = 100

    mutating func report(_ diagnostic: Diagnostic) {
        // A mistake in a named expression is found at each of its uses.
        let isRepeated =
            !self.syntax.definitions.isEmpty
            && self.diagnostics.suffix(Self.diagnosticLimit).contains {
                $0.span == diagnostic.span && $0.message == diagnostic.message
            }
        guard !isRepeated else {
            return
        }
        self.diagnostics.append(diagnostic)
    }

    /// Whether the key's value was already reported as unreadable, so that it counts as neither present nor missing.
    func isUnreadable(_ key: String, in step: StepSyntax) -> Bool {
        self.earlier.contains { step.span.contains($0.span) && $0.unreadableKey == key }
    }

    /// Builds the plan, and returns it with this runbook's own regions.
    mutating func plan(as role: RegionRole) -> (plan: Plan, regions: RunbookRegions) {
        self.checkNames()
        self.loadOutputsOfCalls()
        let syntax = self.syntax
        var plan = Plan(
            runbook: syntax.name.value,
            title: syntax.title?.value ?? syntax.name.value,
            severity: syntax.severity?.value ?? .warning,
            source: self.path,
            regions: []
        )
        plan.owner = syntax.owner?.value
        plan.description = syntax.description?.value
        var reported = self.callersReportTo
        let channels = syntax.reportTo.map(\.value).filter { reported.insert($0).inserted }
        plan.reportTo = channels.isEmpty ? nil : channels
        plan.isForMassFailure = syntax.isForMassFailure
        plan.skipsHeld = syntax.skipsHeld ? true : nil
        let isJob = syntax.alerts.contains { $0.kind == .cron || $0.isJob }
        plan.failsAsWarning = isJob && syntax.severity?.value == .warning ? true : nil
        plan.fresh = syntax.fresh?.value ?? plan.fresh
        plan.deadline = syntax.deadline?.value
        plan.parameters = syntax.parameters.compactMap { self.parameter($0) }
        plan.settings = self.settings()
        plan.selections = syntax.selections.map { self.selection($0) } + plan.parameters.compactMap(\.selection)
        plan.autonomy = self.autonomy() ?? plan.autonomy
        self.outerDeadline = [self.outerDeadline, plan.deadline].compactMap { $0 }.min()
        let main = self.region(role, syntax.steps, .main)
        plan.locks = syntax.locks.compactMap { self.lock($0, ofCalled: role == .called ? main : nil) }
        (self.isInEnding, self.outerDeadline) = (true, nil)
        if let steps = syntax.onFailure?.steps {
            plan.onFailure = self.region(.onFailure, steps, .onFailure)
        }
        if syntax.onFailure?.undoes ?? false {
            plan.undoesOnFailure = true
        }
        if let steps = syntax.finally {
            plan.finally = self.region(.finally, steps, .finally)
        }
        self.returned = self.ownOutputs(isCalled: role == .called)
        plan.triggers = syntax.triggers.compactMap { self.trigger($0, giving: plan.parameters) }
        plan.alerts = syntax.alerts.isEmpty ? nil : syntax.alerts.map { self.alert($0) }
        plan.properties = syntax.properties.flatMap { self.properties($0) }
        let endings = [plan.onFailure, plan.finally].compactMap { $0 }
        plan.assumptions = syntax.assumptions.map { self.assumptions($0, endings: endings) }
        plan.regions = self.regions
        self.addZones(to: &plan)
        self.addToolSettings(to: &plan)
        plan.clusters = self.clusterNames.isEmpty ? nil : self.clusterNames
        for lock in self.calledLocks
        where !plan.locks.contains(where: { $0.name == lock.name && $0.region == lock.region }) {
            plan.locks.append(lock)
        }
        var regions = plan.runbookRegions
        regions.main = main
        if role == .main {
            self.checkCallsNamedCleanup(in: plan)
            self.checkLocksOfCalls(in: plan)
            if !plan.triggers.isEmpty || plan.alerts != nil, !self.diagnostics.hasFatalErrors,
                !self.earlier.hasFatalErrors
            {
                self.checkParametersAreGiven(plan)
            }
            self.lint(on: plan)
        } else if !self.diagnostics.hasFatalErrors {
            self.diagnostics += self.lintRules(for: plan).diagnosticsAsCalled(main: main)
        }
        return (plan, regions)
    }

    /// Runs the lint rules on the steps that have no diagnostic yet.
    private mutating func lint(on plan: Plan) {
        // An unknown or duplicate key does not change the steps.
        let errors = (self.earlier + self.diagnostics).filter {
            $0.isFatal && ![13, 102].contains($0.code.number)
        }
        if errors.isEmpty {
            self.warnOfUngatedDataLoss(plan)
            self.warnOfUnusedParameters()
            self.warnOfUnusedSettings(plan)
            self.warnOfUnusedDefinitions()
            self.warnOfIdleProperties(plan)
        }
        let rules = self.lintRules(for: plan)
        self.diagnostics += errors.isEmpty ? rules.diagnostics() : rules.diagnostics(outside: errors)
    }

    private func lintRules(for plan: Plan) -> LintRules {
        LintRules(
            syntax: self.syntax,
            plan: plan,
            configuredRoles: self.configuredRoles,
            lists: self.lists,
            stepUse: self.stepUse,
            asked: self.readsAskedField ? self.environment.steps : nil,
            warnings: self.diagnostics
        )
    }

    // MARK: Header

    /// Checks that every parameter has a value in a triggered run, where no operator can supply one.
    private mutating func checkParametersAreGiven(_ plan: Plan) {
        if let lacking = plan.firstUnsuppliedParameter,
            let name = self.syntax.parameters.first(where: { $0.name.value == lacking.name })?.name
        {
            self.report(.unsuppliedParameter(name.value, isSecret: lacking.kind == .secret, at: name.span))
        }
    }

    mutating func parameter(_ syntax: ParameterSyntax, _ what: String = "parameter") -> PlanParameter? {
        guard let written = syntax.kind else {
            return nil
        }
        let kind: PlanParameter.Kind
        switch written.value {
        case .string: kind = .string
        case .int: kind = .int
        case .bool: kind = .bool
        case .duration: kind = .duration
        case .list: kind = .list
        case .node: kind = .node(role: syntax.role?.value)
        case .nodes: kind = .nodes(role: syntax.role?.value)
        case .secret:
            kind = .secret
            if let given = syntax.defaultValue {
                self.report(.secretWithDefault(syntax.name.value, at: given.span))
                return nil
            }
        case .choice:
            if syntax.values.isEmpty {
                self.report(.enumWithoutValues(what, syntax.name.value, at: written.span))
            }
            kind = .choice(values: syntax.values.map(\.value))
        }
        if written.value != .choice, let first = syntax.values.first {
            self.report(.valuesWithoutEnum(what, syntax.name.value, at: first.span))
        }
        var value: Fact?
        if let text = syntax.defaultValue {
            value = ParameterText.fact(text.value, of: kind)
            if value == nil, kind != .choice(values: []) {
                self.report(.badDefault(syntax.name.value, expected: kind.example, at: text.span))
            }
        }
        var parameter = PlanParameter(
            name: syntax.name.value,
            kind: kind,
            defaultValue: value,
            description: syntax.description
        )
        parameter.pattern = syntax.pattern.flatMap { self.pattern($0, of: kind) }
        if let span = syntax.defaultValue?.span, let pattern = parameter.pattern,
            value.flatMap(parameter.textProblem) != nil
        {
            self.report(.badDefault(syntax.name.value, expected: "a text that matches \(pattern)", at: span))
        }
        return parameter
    }

    private mutating func pattern(_ text: Spanned<String>, of kind: PlanParameter.Kind) -> String? {
        guard kind == .string || kind == .list else {
            let help = "write 'type: string' or 'type: list', or remove it"
            self.report(.badValue("pattern", "used with this type", at: text.span, help: help))
            return nil
        }
        guard PlanParameter.matches("", text.value) != nil else {
            let help = "write a regular expression in the syntax of RE2, such as '[0-9]+\\.[0-9]+'"
            self.report(.badValue("pattern", "'\(text.value.prefix(60))'", at: text.span, help: help))
            return nil
        }
        return text.value
    }

    private mutating func selection(_ syntax: SelectionSyntax) -> Selection {
        let isEmpty = syntax.role == nil && syntax.nodes?.isEmpty ?? true && syntax.datacenter == nil
        if isEmpty, syntax.cluster == nil, syntax.labels.isEmpty, !syntax.hasService, !syntax.isIncomplete {
            self.report(.emptySelection(syntax.name.value, at: syntax.name.span))
        }
        let datacenter = syntax.datacenter.flatMap { template in
            self.template(template, in: self.environment.parametersOnly)
        }
        let templates = syntax.nodes?.compactMap { self.template($0, in: self.environment.parametersOnly) }
        let computed = templates?.filter { $0.cel.soleLiteral == nil } ?? []
        let parameters = Set(self.syntax.parameters.map { "parameters.\($0.name.value)" })
        for node in syntax.nodes ?? [] where parameters.contains(node.text) {
            self.report(.expressionAsNode(node.text, at: node.span))
        }
        let labels = syntax.labels.compactMap { label in
            self.template(label.value, in: self.environment.parametersOnly).map {
                NamedTemplate(name: label.name.value, value: $0)
            }
        }
        var selection = Selection(
            name: syntax.name.value,
            role: syntax.role?.value,
            datacenter: datacenter,
            cluster: syntax.cluster.flatMap { self.template($0, in: self.environment.parametersOnly) },
            nodes: templates?.compactMap { $0.cel.soleLiteral.map { NodeName($0) } },
            computedNodes: computed.isEmpty ? nil : computed
        )
        selection.labels = labels.isEmpty ? nil : labels
        selection.hasService = syntax.hasService ? true : nil
        return selection
    }

    private mutating func autonomy() -> Autonomy? {
        guard let text = self.syntax.autonomy else {
            return nil
        }
        guard let autonomy = Autonomy(rawValue: text.value) else {
            self.report(
                .unknownWord(text.value, for: "autonomy", at: text.span, known: Autonomy.allCases.map(\.rawValue))
            )
            return nil
        }
        return autonomy
    }

    // MARK: Names

    private mutating func checkNames() {
        for (name, first) in self.environment.steps.duplicates {
            self.report(.duplicateStep(name.value, at: name.span, first: first))
        }
        var roots: [String: SourceSpan] = [:]
        for selection in self.syntax.selections {
            roots[selection.name.value] = selection.name.span
            if TypeEnvironment.reservedNames.contains(selection.name.value) {
                self.report(.reservedName(selection.name.value, at: selection.name.span))
            }
        }
        for name in self.syntax.definitions.map(\.name) {
            if TypeEnvironment.reservedNames.contains(name.value) {
                self.report(.reservedName(name.value, at: name.span))
            } else if let selection = roots[name.value] {
                self.report(.hiddenName(name.value, at: name.span, first: selection))
            }
            roots[name.value] = roots[name.value] ?? name.span
        }
        let defined = Set(self.syntax.definitions.map(\.name.value))
        let ofTriggers = self.syntax.triggers.compactMap(\.forEach?.name).filter { defined.contains($0.value) }
        for name in self.environment.steps.ownNames + ofTriggers {
            if TypeEnvironment.reservedNames.contains(name.value) {
                self.report(.reservedName(name.value, at: name.span))
            } else if let earlier = roots[name.value] {
                let kind = defined.contains(name.value) ? "named expression" : "selection"
                self.report(.hiddenName(name.value, of: kind, at: name.span, first: earlier))
            }
        }
    }

    // MARK: Expressions

    mutating func expression(
        _ syntax: ExpressionSyntax,
        expecting type: CELType?,
        in scope: TypeScope
    ) -> Expression? {
        guard let cel = syntax.cel else {
            return nil
        }
        return self.typedExpression(syntax, cel, expecting: type, in: scope).expression
    }

    /// Compiles an expression and returns it with its inferred type.
    mutating func typedExpression(
        _ syntax: ExpressionSyntax,
        in scope: TypeScope
    ) -> (expression: Expression, type: CELType)? {
        syntax.cel.map { self.typedExpression(syntax, $0, expecting: nil, in: scope) }
    }

    private mutating func typedExpression(
        _ syntax: ExpressionSyntax,
        _ cel: CELExpression,
        expecting type: CELType?,
        in scope: TypeScope
    ) -> (expression: Expression, type: CELType) {
        let memory = CheckedExpression(
            expression: cel.identity,
            scope: scope.number,
            expected: type.map(ExpectedType.init)
        )
        if let known = self.checked[memory] {
            return (Expression(cel, place: Place(syntax.span), reads: known.reads), known.type)
        }
        self.noteNames(cel, in: syntax.span)
        guard self.diagnostics.count < Self.diagnosticLimit else {
            return (Expression(cel, place: Place(syntax.span), reads: []), .error)
        }
        let before = self.diagnostics.count
        let (found, problems) = cel.check(in: scope.environment(for: cel), expecting: type)
        self.checkSecrets(cel, problems) { syntax.span(of: $0) }
        for problem in problems where !Self.isFollowUpError(problem, among: problems) {
            var diagnostic = Diagnostic.badExpression(problem, at: syntax.span(of: problem.range))
            diagnostic.notes += syntax.notes(for: problem.range)
            self.report(syntax.isQuotedWord(problem) ? diagnostic.meaningText(syntax.text) : diagnostic)
        }
        if problems.isEmpty {
            self.checkWords(cel, scope) { syntax.span(of: $0) }
            self.checkTextOrder(cel, scope) { syntax.span(of: $0) }
            self.checkQuorums(cel) { syntax.span(of: $0) }
            self.collectZones(of: cel) { syntax.span(of: $0) }
        }
        if !scope.hasSymptoms, let call = Expression(cel, place: Place(syntax.span)).symptomCall {
            self.report(.symptomOutsideTrigger(call.name, at: syntax.span(of: call.range)))
        }
        let reads = FactReads.names(readBy: cel.root, among: scope.nodeNames(in: cel))
        // Do not cache expressions if there are secrets, because each misuse must be reported.
        if self.diagnostics.count == before, self.secrets.isEmpty, self.checked.count < Self.checkedLimit {
            // Retain the expression, so that its identity is not reused.
            self.checked[memory] = (cel, found, reads)
        }
        return (Expression(cel, place: Place(syntax.span), reads: reads), found)
    }

    private static let checkedLimit = 4_096

    /// Whether an unknown name is a follow-up error of an unknown function, which may have been meant to bind it.
    private static func isFollowUpError(_ problem: CELProblem, among problems: [CELProblem]) -> Bool {
        problem.kind == .unknownName
            && problems.contains { other in
                other.kind == .unknownFunction && other.range.upperBound <= problem.range.lowerBound
            }
    }

    mutating func template(_ syntax: TemplateSyntax, in scope: TypeScope, as use: TemplateUse = .data) -> Template? {
        guard let cel = syntax.cel else {
            return nil
        }
        self.checkBraces(syntax)
        for case .expression(let interpolation) in cel.parts {
            let expression = interpolation.expression
            let span = { (range: Range<Int>) in
                syntax.span(of: range.lowerBound + interpolation.offset..<range.upperBound + interpolation.offset)
            }
            self.noteNames(expression, in: syntax.span)
            let (type, problems) = expression.check(in: scope.environment(for: expression))
            self.checkSecrets(expression, problems, span)
            if problems.isEmpty {
                self.checkWords(expression, scope, span)
                self.checkTextOrder(expression, scope, span)
                self.collectZones(of: expression, span)
                self.checkLists(interpolation, of: type, in: syntax, as: use)
            }
            for problem in problems {
                let range = problem.shifted(by: interpolation.offset).range
                var diagnostic = Diagnostic.badExpression(problem, at: syntax.span(of: range))
                diagnostic.notes += syntax.notes(for: range)
                self.report(diagnostic)
            }
        }
        return Template(cel, place: Place(syntax.span))
    }
}

/// The cache key of an expression in a scope.
private struct CheckedExpression: Hashable {
    let expression: ObjectIdentifier
    /// The number of the ``TypeScope``.
    let scope: Int
    let expected: ExpectedType?
}

/// The type that a key requires, in a form that is faster to compare than a type.
private enum ExpectedType: Hashable {
    case bool
    case duration
    case records(String)
    case other(String)

    init(_ type: CELType) {
        switch type {
        case .bool: self = .bool
        case .duration: self = .duration
        case .list(.record(let record)): self = .records(record.name)
        default: self = .other(type.description)
        }
    }
}

extension Place {
    init(_ span: SourceSpan) {
        self.init(line: span.start.line, column: span.start.column)
    }
}

extension PlanParameter.Kind {
    var type: CELType {
        switch self {
        case .string, .choice, .secret: .string
        case .int: .int
        case .bool: .bool
        case .duration: .duration
        case .list: .list(.string)
        case .node: .record(ResultTypes.node)
        case .nodes: .list(.record(ResultTypes.node))
        }
    }

    /// Whether a value of this type is the name of a node, or a list of names, that the parameter can take.
    func takesNames(_ type: CELType) -> Bool {
        switch self {
        case .node: type.fits(.string)
        case .nodes: type.fits(.list(.string))
        default: false
        }
    }
}
