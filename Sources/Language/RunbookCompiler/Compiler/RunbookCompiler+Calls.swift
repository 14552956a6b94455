// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Compiles `call` steps.
///
/// The called runbook becomes part of the same plan.
extension RunbookCompiler {
    /// The maximum depth of nested calls.
    static let callDepthLimit = 8
    /// The maximum number of regions in a plan.
    ///
    /// Each call adds all regions of the called runbook.
    static let regionLimit = 20_000

    mutating func call(_ syntax: CallSyntax, _ step: StepSyntax, _ scope: RegionScope) -> PlanAction? {
        self.calls.append((StepName(step.name.value), syntax))
        var arguments: [(name: Spanned<String>, expression: Expression, type: CELType)] = []
        for argument in syntax.arguments {
            // A secret may be passed to a secret parameter, which is checked once the called runbook is known.
            self.isSending = true
            defer { self.isSending = false }
            if let value = argument.value, let typed = self.typedExpression(value, in: scope.types) {
                arguments.append((argument.name, typed.expression, typed.type))
            }
        }
        // The steps around a hook evaluate the same expression, and must get the same node.
        if let hook = syntax.hook,
            arguments.contains(where: { $0.name.value == "node" && !$0.expression.reads.isEmpty })
        {
            let help = "choose the node in an earlier 'set' step"
            self.report(.badValue("hook", "used for a node that is chosen by its health", at: hook.span, help: help))
        }
        guard let name = syntax.runbook ?? syntax.hook, let called = self.compileCalled(name, by: syntax) else {
            return nil
        }
        for name in called.plan.clusters ?? [] {
            self.note(cluster: name.name, at: nil)
        }
        self.calledLocks += called.plan.locks + called.calledLocks
        self.checkArguments(syntax, arguments.map { ($0.name, $0.type) }, of: called.plan, named: name)
        var action = CallAction(
            runbook: called.plan.runbook,
            arguments: arguments.map { NamedExpression(name: $0.name.value, value: $0.expression) },
            parameters: called.plan.parameters,
            selections: called.plan.selections,
            fresh: called.plan.fresh,
            regions: called.regions,
            settings: called.plan.settings
        )
        action.outputs = called.outputs
        action.leftStopped = called.plan.assumptions?.leftStopped
        action.rollback = called.plan.assumptions?.rollback
        action.quorums = called.plan.assumptions?.quorums
        return .call(action)
    }

    private struct Called {
        var plan: Plan
        var regions: RunbookRegions
        var calledLocks: [PlanLock]
        var outputs: CallOutputs?
    }

    /// Compiles a called runbook into this plan's regions.
    ///
    /// Its errors are reported once, however often it is called.
    private mutating func compileCalled(_ name: Spanned<String>, by call: CallSyntax) -> Called? {
        guard
            let path = call.hook == nil ? RunbookLoader.path(of: name.value, from: self.path) : self.hooks[name.value],
            let hooks = self.hookPaths(of: call)
        else {
            return nil
        }
        if self.callers.contains(path) {
            self.report(.recursiveCall(name.value, at: name.span, path: self.callers + [path]))
            return nil
        }
        guard self.callers.count < Self.callDepthLimit, self.regions.count < Self.regionLimit else {
            self.report(.tooDeepCall(name.value, at: name.span, limit: Self.callDepthLimit))
            return nil
        }
        guard let loaded = self.loader.load(path, hooks: hooks) else {
            self.report(.unknownRunbook(name.value, at: name.span, path: path))
            return nil
        }
        if let unknown = call.hooks.first(where: { !loaded.hooks.contains($0.name.value) }) {
            self.report(.unknownHook(unknown.name, of: name.value, known: loaded.hooks))
            return nil
        }
        // With hooks, it has steps that another call of it lacks.
        let isFirst = self.reportedFiles.insert(path).inserted || !hooks.isEmpty
        guard let syntax = loaded.syntax else {
            self.diagnostics += isFirst ? loaded.diagnostics : []
            return nil
        }
        var inner = RunbookCompiler(syntax: syntax, path: path, loader: self.loader)
        let steps = inner.environment.steps
        defer { steps.releaseScopes() }
        inner.callers = self.callers + [path]
        (inner.hooks, inner.configuredRoles) = (hooks, self.configuredRoles)
        (inner.isInEnding, inner.callersJobDeadline) = (self.isInEnding, self.jobDeadline)
        inner.outerDeadline = self.outerDeadline
        inner.callersReportTo = self.callersReportTo.union(self.syntax.reportTo.map(\.value))
        inner.regions = self.regions
        inner.reportedFiles = self.reportedFiles
        let (plan, regions) = inner.plan(as: .called)
        self.regions = inner.regions
        self.zones.merge(inner.zones) { own, _ in own }
        self.reportedFiles = inner.reportedFiles
        if isFirst {
            // Its warnings are reported only when it is checked itself.
            let errors = (loaded.diagnostics + inner.diagnostics).filter { $0.severity == .error }
            self.diagnostics +=
                loaded.document.map { Suppressions.applyAgain(to: errors, in: $0.file, $0.root) } ?? errors
        }
        return Called(plan: plan, regions: regions, calledLocks: inner.calledLocks, outputs: inner.returned)
    }

    /// Returns the path of the runbook for each hook that a call fills, or `nil` after reporting an error.
    private mutating func hookPaths(of call: CallSyntax) -> [String: String]? {
        var paths: [String: String] = [:]
        for (hook, name) in call.hooks.map({ ($0.name, $0.value) }) {
            let path = RunbookLoader.path(of: name.value, from: self.path)
            guard let loaded = self.loader.load(path) else {
                self.report(.unknownRunbook(name.value, at: name.span, path: path))
                return nil
            }
            guard
                loaded.syntax?.parameters.contains(where: { $0.name.value == "node" && $0.kind?.value == .node })
                    != false
            else {
                self.report(.hookWithoutNode(name))
                return nil
            }
            paths[hook.value] = path
        }
        return paths
    }

    private mutating func checkArguments(
        _ syntax: CallSyntax,
        _ typed: [(name: Spanned<String>, type: CELType)],
        of plan: Plan,
        named name: Spanned<String>
    ) {
        let known = plan.parameters.map(\.name)
        for argument in syntax.arguments where !known.contains(argument.name.value) {
            self.report(.unknownArgument(argument.name.value, of: name.value, at: argument.name.span, known: known))
        }
        for (argument, type) in typed {
            guard let parameter = plan.parameters.first(where: { $0.name == argument.value }) else {
                continue
            }
            if self.checkSecrecy(of: argument, parameter, syntax) {
                continue
            }
            let wanted = parameter.kind.type
            if type != .error, type != .dyn, !type.fits(wanted), !parameter.kind.takesNames(type) {
                self.report(.wrongArgument(argument.value, is: type, wanted: parameter.kind, at: argument.span))
            }
            if case .choice(let known) = parameter.kind,
                let given = syntax.arguments.first(where: { $0.name.value == parameter.name })?.value,
                case .literal(.string(let word))? = given.cel?.root.kind, !known.contains(word)
            {
                self.report(.unknownWord(word, for: parameter.name, at: given.span, known: known))
            }
        }
        for parameter in plan.parameters where parameter.defaultValue == nil {
            if !syntax.arguments.contains(where: { $0.name.value == parameter.name }) {
                self.report(.missingArgument(parameter.name, parameter.kind, of: name.value, at: name.span))
            }
        }
    }
}

extension RunbookCompiler {
    /// Checks that secrets, and only secrets, are passed to secret parameters.
    ///
    /// - Returns: Whether a secret is involved, in which case the type check does not apply.
    private mutating func checkSecrecy(
        of argument: Spanned<String>,
        _ parameter: PlanParameter,
        _ syntax: CallSyntax
    ) -> Bool {
        let value = syntax.arguments.first { $0.name.value == argument.value }?.value
        let paths = value?.cel?.referencedPaths ?? []
        let secret = paths.first { self.secrets.contains($0.path) }
        switch (secret, parameter.kind) {
        case (nil, .secret):
            self.report(.noSecret(argument.value, at: value?.span ?? argument.span))
            return true
        case (let secret?, let kind) where kind != .secret:
            self.report(.secretShown(secret.path, at: value?.span ?? argument.span))
            return true
        case (.some, _): return true
        case (nil, _): return false
        }
    }
}

extension Diagnostic {
    static func noSecret(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            257,
            "the secret parameter '\(name)' is given a value that is not secret",
            at: span,
            help: "give it a secret parameter of this runbook: '\(name): parameters.NAME', or a secret output"
        )
    }

    private static func error(
        _ code: UInt16,
        _ message: String,
        at span: SourceSpan,
        help: String?,
        typo: Typo? = nil
    ) -> Self {
        Self(code: Code(code), severity: .error, message: message, span: span, help: help, typo: typo)
    }

    static func unknownRunbook(_ name: String, at span: SourceSpan, path: String) -> Self {
        self.error(
            241,
            "there is no runbook '\(name)'",
            at: span,
            help: RemovedRunbooks.step(for: path)
                ?? "expected it at '\(path)'; write a name, or a path relative to this file"
        )
    }

    static func unknownHook(_ hook: Spanned<String>, of runbook: String, known: [String]) -> Self {
        self.error(
            281,
            "runbook '\(runbook)' has no hook '\(hook.value)'",
            at: hook.span,
            help: known.isEmpty ? "it has no hooks" : "available: \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: hook.value, among: known)
        )
    }

    static func hookWithoutNode(_ name: Spanned<String>) -> Self {
        self.error(
            281,
            "'\(name.value)' cannot be a hook, because it has no parameter for the node",
            at: name.span,
            help: "declare it there: parameters: { node: { type: node } }"
        )
    }

    static func recursiveCall(_ name: String, at span: SourceSpan, path: [String]) -> Self {
        self.error(
            242,
            "the call of '\(name)' is recursive",
            at: span,
            help: "\(path.joined(separator: " calls ")); a runbook cannot call itself: use 'next' with 'max_visits'"
        )
    }

    static func tooDeepCall(_ name: String, at span: SourceSpan, limit: Int) -> Self {
        self.error(
            243,
            "the call of '\(name)' is nested too deeply",
            at: span,
            help: "at most \(limit) runbooks can be nested, including this one"
        )
    }

    static func unknownArgument(_ name: String, of runbook: String, at span: SourceSpan, known: [String]) -> Self {
        let all = known.isEmpty ? "it has no parameters" : "available: \(known.joined(separator: ", "))"
        return self.error(
            244,
            "runbook '\(runbook)' has no parameter '\(name)'",
            at: span,
            help: all,
            typo: DidYouMean.typo(for: name, among: known)
        )
    }

    static func missingArgument(
        _ name: String,
        _ kind: PlanParameter.Kind,
        of runbook: String,
        at span: SourceSpan
    ) -> Self {
        self.error(
            245,
            "runbook '\(runbook)' needs the parameter '\(name)'",
            at: span,
            help: "add it under 'with:'; expected \(kind.example)"
        )
    }

    static func wrongArgument(
        _ name: String,
        is type: CELType,
        wanted: PlanParameter.Kind,
        at span: SourceSpan
    ) -> Self {
        self.error(
            246,
            "the parameter '\(name)' cannot take \(type)",
            at: span,
            help: "expected \(wanted.example); a string in an expression needs its own quotes: \"'text'\""
        )
    }
}
