// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
package import RunCore
package import RunPlan
package import RunVocabulary
import RunbookCompiler
package import RunbookSource
import RunbookYAML
package import SelfhealConfiguration
import SelfhealEngine

/// Compares a runbook with a configuration, and reports the mismatches as diagnostics in the runbook's file.
package enum RunbookFit {
    private static let noRun = RunID("none")

    /// Returns the preflight problems of a plan that is not being started.
    ///
    /// Parameters have their defaults, and values from alert labels are not known yet.
    package static func mismatches(
        of plan: Plan,
        in runbook: RunbookFile,
        requestedBy requester: PersonName,
        _ configuration: SelfhealConfiguration,
        incomplete: [IncompleteChannel] = []
    ) -> [Diagnostic] {
        let binding = self.binding(of: plan, requestedBy: requester, configuration)
        return self.mismatches(
            PlanPreview(of: binding),
            of: binding,
            in: runbook,
            configuration,
            incomplete: incomplete
        )
    }

    /// Returns a binding with default parameters for a run that is not being started.
    package static func binding(
        of plan: Plan,
        requestedBy requester: PersonName,
        _ configuration: SelfhealConfiguration
    ) -> RunBinding {
        let defaults = plan.parameters.compactMap { parameter in parameter.defaultValue.map { (parameter.name, $0) } }
        return RunBinding(
            run: Self.noRun,
            plan: plan,
            parameters: Dictionary(defaults) { first, _ in first },
            inventory: configuration.inventory(for: plan),
            requestedBy: requester,
            requesterMayApprove: configuration.requesterMayApprove
        )
    }

    package static func mismatches(
        _ preview: PlanPreview,
        of binding: RunBinding,
        in runbook: RunbookFile,
        _ configuration: SelfhealConfiguration,
        incomplete: [IncompleteChannel],
        isDryRun: Bool = false
    ) -> [Diagnostic] {
        let purpose: Preflight.Purpose = binding.run == Self.noRun ? .check : isDryRun ? .dryRun : .run
        let fit = Preflight(
            preview,
            of: binding,
            people: configuration.possibleApprovers,
            channels: configuration.channels.map(\.name) + incomplete.map(\.name),
            for: purpose
        )
        let roles = Set(binding.inventory.nodes.flatMap(\.roles))
        let mismatches = fit.mismatches.filter { mismatch in
            // A role that closely resembles an existing one is a typo, even if the runbook handles an empty selection.
            let isMeant = mismatch.word.map { DidYouMean.suggestion(for: $0, among: roles) == nil } ?? false
            return !(mismatch.isWarning && isMeant && mismatch.selection.map(runbook.counts) ?? false)
        }
        // A trigger plays no part in a run that was started manually.
        let needs = (binding.run == Self.noRun ? preview.triggerNeeds : []) + preview.steps.flatMap(\.needs)
        let diagnostics =
            self.failoverProblems(of: binding.plan, in: runbook, configuration)
            + mismatches.map { Diagnostic($0, in: runbook) }
            + needs.map { Diagnostic($0, in: runbook) }
            + self.lateEscalations(of: binding.plan, in: runbook, configuration.escalation)
        var reported: Set<String> = []
        return Suppressions.applyAgain(to: diagnostics, in: runbook.file, runbook.root).inSourceOrder().filter {
            $0.code != .unmetNeed || reported.insert($0.message).inserted
        }
    }

    private static func failoverProblems(
        of plan: Plan,
        in runbook: RunbookFile,
        _ configuration: SelfhealConfiguration
    ) -> [Diagnostic] {
        if let error = SupersededFailover.problem(of: plan, in: configuration, at: .wholeFile(runbook.file.path)) {
            return [error]
        }
        let problem = PreflightProblem(
            message: "the probe 'failover' needs the brokers of two clusters, and a coordinator",
            help: "add 'clusters' and 'multi_datacenter.coordination'"
        )
        return plan.assessesFailover && !configuration.hasBuiltInFailover ? [Diagnostic(problem, in: runbook)] : []
    }

    /// Returns a warning for each gate that times out before the last level of a policy is paged.
    static func lateEscalations(
        of plan: Plan,
        in runbook: RunbookFile,
        _ rules: EscalationRules
    ) -> [Diagnostic] {
        rules.policies.filter { $0.covers(.approval, of: plan.runbook) }.flatMap { policy in
            plan.states.compactMap { _, state -> Diagnostic? in
                guard case .approve(let gate) = state.action, let last = policy.levels.last, last.after >= gate.timeout
                else {
                    return nil
                }
                let span = runbook.file.firstWord(at: state.place)
                return .lateEscalation(
                    policy,
                    after: last.after,
                    step: state.step.text,
                    timeout: gate.timeout,
                    at: span
                )
            }
        }
    }
}

extension Diagnostic.Code {
    static let unmetNeed = Diagnostic.Code(592)
}

extension Diagnostic {
    fileprivate init(_ need: UnmetNeed, in runbook: RunbookFile) {
        self.init(
            code: .unmetNeed,
            severity: .warning,
            message: need.message,
            span: runbook.file.firstWord(at: need.place),
            help: need.help
        )
    }

    fileprivate init(_ mismatch: PreflightProblem, in runbook: RunbookFile) {
        let parameter = mismatch.selection.flatMap { Selection(name: $0).parameter }
        let selection =
            parameter.flatMap { runbook.root?["parameters"]?[$0]?.span }
            ?? mismatch.selection.flatMap { runbook.selections[$0] }
        let place = runbook.place(of: mismatch) ?? mismatch.place.map { runbook.file.firstWord(at: $0) }
        self.init(
            code: Code(530),
            severity: mismatch.isWarning ? .warning : .error,
            message: mismatch.message,
            span: place ?? selection ?? .wholeFile(runbook.file.path),
            help: mismatch.help,
            cause: mismatch.concernsApprovers ? .missingApprovers : nil
        )
    }
}

extension RunbookFile {
    /// Returns whether an expression reads the size of a selection, which indicates that the runbook handles an empty
    /// one.
    fileprivate func counts(_ selection: String) -> Bool {
        self.root?.first { node in
            node.scalar.map { $0.text.contains("size(\(selection))") || $0.text.contains("\(selection).size()") }
                ?? false
        } != nil
    }

    /// Returns the location of the offending word in the step or selection that the problem refers to.
    fileprivate func place(of mismatch: PreflightProblem) -> SourceSpan? {
        guard let word = mismatch.word else {
            return nil
        }
        let selection = mismatch.selection.flatMap { self.root?["targets"]?[$0] }.map { [$0] }
        let step = mismatch.place.flatMap { place in
            self.root?.first { node in
                // A step without an id has the position of its title or its verb.
                node.mapping?.contains { pair in
                    let start = (["id", "title"].contains(pair.key.text) ? pair.value.span : pair.key.span).start
                    return Place(line: start.line, column: start.column) == place
                } ?? false
            }
        }
        let values = step?.mapping?.filter { $0.key.text != "id" }.map(\.value)
        let channels = self.root?["report_to"].map { [$0] }
        let parts = selection ?? values ?? channels ?? []
        return parts.compactMap { part in part.first { $0.scalar?.text == word } }.first?.span
    }
}

extension YAMLNode {
    /// Returns the first node in source order that satisfies the predicate.
    fileprivate func first(where holds: (YAMLNode) -> Bool) -> YAMLNode? {
        if holds(self) {
            return self
        }
        for child in self.sequence ?? self.mapping?.map(\.value) ?? [] {
            if let found = child.first(where: holds) {
                return found
            }
        }
        return nil
    }
}

extension SourceFile {
    /// Returns the span from a position to the end of the text on its line.
    fileprivate func firstWord(at place: Place) -> SourceSpan {
        let line = self.utf8Range(ofLine: place.line)
        let start = min(
            self.utf8Offset(ofScalar: self.scalarIndex(atUTF8Offset: line.lowerBound) + place.column - 1),
            line.upperBound
        )
        return self.span(utf8Range: start..<line.upperBound)
    }
}
