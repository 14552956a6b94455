// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the expressions in locks, batches, loop widths and a trigger's `for`.
extension RunbookCompiler {
    /// Compiles a lock; `region` is the main list of the runbook if it is a called one.
    mutating func lock(_ syntax: LockSyntax, ofCalled region: RegionID?) -> PlanLock? {
        guard let cel = syntax.name.cel else {
            return nil
        }
        var lock = PlanLock(name: cel.soleLiteral ?? cel.text, wait: syntax.wait?.value ?? .zero)
        if let word = syntax.sharing {
            let sharing = PlanLock.Sharing(rawValue: word.value)
            if sharing == nil {
                let known = PlanLock.Sharing.allCases.map(\.rawValue)
                self.report(.unknownWord(word.value, for: "sharing", at: word.span, known: known))
            }
            // The lock also covers the caller's steps, which may not be safe beside another run.
            lock.sharing = region == nil ? sharing : nil
        }
        guard !cel.interpolations.isEmpty else {
            return lock
        }
        lock.template = self.template(syntax.name, in: self.environment.parametersOnly, as: .display)
        lock.region = region
        for part in cel.interpolations {
            self.checkReadsNoFacts(part.expression, of: "the name of a lock", at: syntax.name.span)
        }
        return lock
    }

    /// Checks that the locks of called runbooks can be named before the first step, when all locks are taken.
    mutating func checkLocksOfCalls(in plan: Plan) {
        let locks = plan.locks.filter { $0.region != nil }
        guard !locks.isEmpty, !self.diagnostics.hasFatalErrors else {
            return
        }
        let paths = plan.lockPaths
        for lock in locks {
            guard let path = lock.region.flatMap({ paths[$0] }), !path.determines(lock) else {
                continue
            }
            let call = path.steps.first { if case .call = $0.action { true } else { false } }
            let step = call.flatMap { self.environment.steps.step(named: $0.step.text) }
            self.report(.undeterminedLock(lock.name, at: step?.verbSpan ?? self.syntax.name.span))
        }
    }

    /// Compiles an expression that yields a number of targets, or a text such as `25%`.
    mutating func count(_ syntax: ExpressionSyntax, in scope: TypeScope) -> Expression? {
        let isText = syntax.cel.map { $0.check(in: scope.environment(for: $0)).0.fits(.string) } ?? false
        return self.expression(syntax, expecting: isText ? nil : .int, in: scope)
    }

    /// Compiles a trigger's `for`, which is evaluated before any run has parameters of its own.
    mutating func holdTime(_ syntax: ExpressionSyntax, among declared: [PlanParameter]) -> Expression? {
        guard let expression = self.expression(syntax, expecting: .duration, in: self.environment.parametersOnly) else {
            return nil
        }
        let read = expression.cel.parameterPaths
        for parameter in declared
        where parameter.defaultValue == nil && read.contains(Selection.name(ofParameter: parameter.name)) {
            self.report(.holdTimeWithoutDefault(parameter.name, at: syntax.span))
        }
        self.checkReadsNoFacts(expression.cel, of: "a trigger's 'for'", at: syntax.span)
        return expression
    }

    /// Checks that a trigger reads facts only through selections, which are all that it watches.
    mutating func checkReadsNoNodeParameter(_ expressions: [Expression], in trigger: TriggerSyntax) {
        if let name = expressions.flatMap(\.reads).first(where: { $0.hasPrefix(Selection.name(ofParameter: "")) }) {
            self.report(.factsOfParameter(name, in: "a trigger", at: trigger.condition.span))
        }
    }

    private mutating func checkReadsNoFacts(_ cel: CELExpression, of what: String, at span: SourceSpan) {
        let names = self.environment.parametersOnly.nodeNames(in: cel)
        if let name = FactReads.names(readBy: cel.root, among: names).first {
            self.report(.factsOfParameter(name, in: what, at: span))
        }
    }
}

extension CELExpression {
    /// The parameters that it names, as `parameters.NAME`.
    var parameterPaths: [String] {
        self.referencedPaths.filter { $0.root == "parameters" && $0.path.count > 1 }.map {
            Selection.name(ofParameter: $0.path[1])
        }
    }
}

extension RunbookSyntax {
    /// The names and roles of the selections, including the implicit ones of node parameters.
    var selectionRoles: [(name: String, role: String?)] {
        self.selections.map { ($0.name.value, $0.role?.value) }
            + self.parameters.filter { $0.kind?.value.holdsNodes == true }.map {
                (Selection.name(ofParameter: $0.name.value), $0.role?.value)
            }
    }
}

extension Diagnostic {
    fileprivate static func factsOfParameter(_ name: String, in what: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(277),
            severity: .error,
            message: "\(what) cannot read the probe results of '\(name)'",
            span: span,
            help: "read only its inventory data here, such as its name; a trigger watches the nodes of 'targets'"
        )
    }

    fileprivate static func undeterminedLock(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(278),
            severity: .error,
            message: "the called runbook's lock '\(name)' depends on a value that is not known before the run starts",
            span: span,
            help:
                "pass a value from parameters, settings or selections; loop over the whole selection, and skip nodes "
                + "with 'when'"
        )
    }

    fileprivate static func holdTimeWithoutDefault(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(279),
            severity: .error,
            message: "'for' reads the parameter '\(name)', which has no default",
            span: span,
            help: "give it a default, or use a setting; a run's own parameters do not exist until the trigger fires"
        )
    }
}
