// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Lint rules for operational mistakes in an otherwise valid runbook.
///
/// A rule warns only about what the text proves, because false positives teach users to ignore warnings. Each family
/// has rules for single actions, for whole step lists, or for both.
struct LintRules {
    let syntax: RunbookSyntax
    let plan: Plan
    /// The quorums besides the built-in ones.
    let declaredQuorums: [RoleTraits]
    let configuredRoles: ConfiguredRoles
    let isExemptFromReporting: Bool
    /// The runbook's own step lists.
    private let lists: [RegionID: RuleRegion]
    /// Which steps' results are read.
    let stepUse: NameUse
    /// The steps, if any expression may read a field that needs a specific probe check.
    private let asked: StepTypes?
    private var warned: WarnedPlaces

    /// The positions that already have a warning.
    ///
    /// It is computed lazily, because few rules need it.
    private final class WarnedPlaces {
        let offsets: [Int]
        private(set) lazy var all = Set(self.offsets)

        init(_ offsets: [Int]) {
            self.offsets = offsets
        }
    }

    init(
        syntax: RunbookSyntax,
        plan: Plan,
        configuredRoles: ConfiguredRoles,
        lists: [RegionID: RuleRegion],
        stepUse: NameUse,
        asked: StepTypes?,
        warnings: [Diagnostic]
    ) {
        self.syntax = syntax
        self.plan = plan
        self.declaredQuorums = Self.declaredQuorums(of: plan, configured: configuredRoles.traits)
        self.configuredRoles = configuredRoles
        self.isExemptFromReporting = plan.reportingExemption != nil
        self.lists = lists
        self.stepUse = stepUse
        self.asked = asked
        self.warned = WarnedPlaces([])
        self.warned = self.after(warnings).warned
    }

    /// Returns a copy that also knows these warnings.
    private func after(_ warnings: [Diagnostic]) -> LintRules {
        let spans = warnings.indices.lazy.map { warnings[$0].span }.filter { $0.isInFile(of: self.syntax.name.span) }
        var rules = self
        rules.warned = WarnedPlaces(self.warned.offsets + spans.map(\.start.offset))
        return rules
    }

    /// Whether the step already has a warning, so that one mistake gives one message.
    func hasWarned(of step: StepSyntax) -> Bool {
        self.warned.all.contains(step.name.span.start.offset)
    }

    /// Whether a condition, alert, webhook or schedule can start it automatically.
    var isTriggered: Bool {
        !self.syntax.triggers.isEmpty || !self.syntax.alerts.isEmpty
    }

    /// Whether it is a job that neither takes a node down nor endangers data.
    func isOrdinaryJob(_ regions: [RuleRegion]) -> Bool {
        self.plan.isJob
            && regions.allSatisfy { Set($0.effects).isSubset(of: [.reads, .changes, .starts]) }
    }

    /// Whether it is a repair with one change, which neither endangers data nor takes down a voter or a broker.
    ///
    /// Such a runbook has no order of steps for a lock to protect, or for a property to state.
    var isOneStepRepair: Bool {
        let lists = self.plan.regions.filter { $0.role != .undo && $0.role != .cleanup }
        let changes = lists.flatMap(\.states).filter(\.makesChange)
        guard !self.plan.isJob, changes.count == 1, let effect = changes[0].action.effect else {
            return false
        }
        let quorums = (RoleTraits.builtIn + self.declaredQuorums).map(\.name)
        let hasMembers =
            !self.clusterMembers.isEmpty || self.plan.allSelections.contains { quorums.contains($0.role ?? "") }
            || self.syntax.parameters.contains { quorums.contains($0.role?.value ?? "") }
        return !effect.endangersData && !(effect.takesDown && hasMembers)
    }

    func diagnostics() -> [Diagnostic] {
        let regions = self.regions()
        var found = MarginRules.check(regions, self)
        let order = OrderRules(self.after(found))
        let evidence = EvidenceRules(self)
        // Run all rule families on one action before the next, because cache misses cost more than the checks.
        for region in regions {
            for act in region.acts {
                found += CommandRules.check(act, members: order.members)
                found += self.aboutText(of: act)
                found += order.check(act)
                found += evidence.check(act)
                found += TimeRules.check(act, in: region)
                found += CommonMistakeRules.check(act, in: region)
            }
        }
        found += CommandRules.check(regions) + ArgumentListRules.check(regions) + order.check(regions)
        found += DataRules.check(regions, self) + evidence.check(regions) + RouteRules.check(regions)
        found += TimeRules.check(regions, self) + (self.asked.map { ProbeFieldRules.check(regions, $0) } ?? [])
        found += EmptyListRules.check(regions) + self.aboutSingleSteps(in: self.undoRegions)
        found += self.aboutShells(in: regions + self.undoRegions)
        // A wipe without a backup needs no second warning that it wipes all copies.
        let rest = self.after(found)
        let more = QuorumRules.check(regions, rest) + CommonMistakeRules.check(regions, rest)
        found += more + TrustRules.check(regions, rest.after(more))
        found += BecomeRules.check(regions, defaultUsers: self.configuredRoles.defaultUsers)
        found += ScriptVariableRules.check(regions + self.undoRegions) + JSONBodyRules.check(regions + self.undoRegions)
        found += regions.flatMap(RepeatedReversalRules.check) + regions.flatMap(InvertedConditionRules.check)
        found += ReloadOrderRules.check(regions) + regions.flatMap(LateBackupRules.check)
        found += HandlerRules(self).check(regions) + regions.flatMap { CleanupRules.check($0, in: self.plan) }
        found += regions.flatMap { DrainRules.check($0, in: self.plan) }
        found += regions.flatMap { LateApprovalRules.check($0, self) }
        found += EmptiedRoleRules.check(regions, self.after(found))
        found += SecretNameRules.checkParameters(of: self.syntax)
        found += SecretNameRules.check(self.syntax, regions + self.undoRegions)
        return found + UndoRules.check(self, lists: self.lists) + RollbackRules.check(self.plan, lists: self.lists)
    }

    /// Returns the warnings that are valid despite the errors, skipping steps that have an error themselves.
    ///
    /// Errors in expressions and durations leave the control flow intact, so ordering rules still apply.
    func diagnostics(outside errors: [Diagnostic]) -> [Diagnostic] {
        let places = errors.lazy.map(\.span).filter { $0.isInFile(of: self.syntax.name.span) }.map(\.start.offset)
            .sorted()
        func isRight(_ step: StepSyntax) -> Bool {
            let next = places.partitioningIndex { $0 >= step.span.start.offset }
            return next == places.endIndex || places[next] >= step.span.end.offset
        }
        let regions = self.regions()
        let found = self.aboutSingleSteps(in: (regions + self.undoRegions).map { $0.keeping(isRight) })
        guard errors.allSatisfy({ $0.code.number == 105 || (303...311).contains($0.code.number) }) else {
            return found
        }
        let wrong = regions.flatMap(\.steps).filter { !isRight($0) && !$0.holdsSteps }
        let margins = MarginRules.check(regions, self)
        let ofOrder = margins + OrderRules(self.after(margins)).check(regions) + DataRules.check(regions, self)
        let all = found + ofOrder + QuorumRules.check(regions, self.after(ofOrder))
        return all.filter { advice in !wrong.contains { $0.span.contains(advice.span) } }
    }

    /// Applies the rules that can find an error, which holds wherever a called runbook runs.
    func diagnosticsAsCalled(main: RegionID) -> [Diagnostic] {
        let all = self.lists.sorted { $0.key.index < $1.key.index }.map(\.value)
        var found = all.flatMap(\.acts).flatMap(self.aboutText(of:)) + ArgumentListRules.check(all)
        found += self.aboutShells(in: all) + JSONBodyRules.check(all) + SecretNameRules.check(self.syntax, all)
        let regions = self.regions(main: main)
        found += QuorumRules.check(regions, self) + EvidenceRules(self).check(regions) + RouteRules.check(regions)
        found += HandlerRules(self).check(regions) + regions.flatMap(RepeatedReversalRules.check)
        found += regions.flatMap { region in region.waits.flatMap { TimeRules.holdExceedsTimeout(region, $0) } }
        return found + (self.asked.map { ProbeFieldRules.check(regions, $0) } ?? [])
    }

    private func aboutText(of act: RuleRegion.Action) -> [Diagnostic] {
        ArgumentListRules.check(act) + FileRules.check(act)
            + ShellRules.check(
                act,
                parameters: self.syntax.parameters,
                isRead: self.stepUse.isRead(act.step.name.value)
            )
    }

    private func aboutSingleSteps(in regions: [RuleRegion]) -> [Diagnostic] {
        let order = OrderRules(self)
        let ofActs = regions.flatMap(\.acts).flatMap {
            CommandRules.check($0, members: order.members) + self.aboutText(of: $0) + order.severalAtOnce($0)
        }
        return ofActs + CommandRules.check(regions) + ArgumentListRules.check(regions)
    }

    private func aboutShells(in regions: [RuleRegion]) -> [Diagnostic] {
        ShellRules.check(regions, parameters: self.syntax.parameters)
    }

    /// The regions of undos and cleanups.
    ///
    /// Each is checked in isolation, because the text does not show when it runs.
    private var undoRegions: [RuleRegion] {
        self.plan.regions.filter { $0.role == .undo || $0.role == .cleanup }.compactMap { self.lists[$0.id] }
    }

    /// The lists of steps, loops included, outermost first.
    private func regions(main: RegionID = Plan.main) -> [RuleRegion] {
        var regions = self.regions(main, self.syntax.steps, in: nil)
        let handlers = regions.count
        if let steps = self.syntax.onFailure?.steps, let id = self.plan.onFailure {
            regions += self.regions(id, steps, in: nil)
        }
        if let steps = self.syntax.finally, let id = self.plan.finally {
            regions += self.regions(id, steps, in: nil)
        }
        for index in handlers..<regions.count {
            regions[index].isInHandler = true
        }
        return regions
    }

    private func regions(
        _ id: RegionID,
        _ steps: [StepSyntax],
        in loop: RuleRegion.Loop?,
        _ branch: RuleRegion.Branch? = nil
    ) -> [RuleRegion] {
        let states = self.plan[id].states
        guard states.count == steps.count, var region = self.lists[id] else {
            return []
        }
        region.loop = loop
        region.branch = branch
        var regions = [region]
        for index in region.groups {
            let step = steps[index]
            let isHandled = region.isHandled || !step.routes.isEmpty
            if case .forEach(let syntax) = step.verb, case .forEach(let action) = states[index].action {
                let inner = RuleRegion.Loop(step: step, syntax: syntax, isHandled: isHandled)
                regions += self.regions(action.body, syntax.steps, in: inner, branch)
            }
            if case .parallel(let syntax) = step.verb, case .parallel(let action) = states[index].action {
                for (number, parts) in zip(syntax.branches, action.branches).enumerated() {
                    let place = RuleRegion.Branch(step: step, number: number, isHandled: isHandled)
                    regions += self.regions(parts.1.body, parts.0.steps, in: loop, place)
                }
            }
        }
        return regions
    }

    /// Whether any step is mutating.
    func acts(_ regions: [RuleRegion]) -> Bool {
        regions.contains { $0.effects.contains(where: \.isMutating) }
    }

    /// Returns the selections of a role.
    ///
    /// Explicitly named nodes get the role of the service that the runbook controls on them.
    func selections(ofRole role: String) -> Set<String> {
        var names = Set(self.syntax.selections.filter { $0.role?.value == role }.map(\.name.value))
        let named = Set(self.syntax.selections.filter { $0.role == nil && $0.nodes != nil }.map(\.name.value))
        let traits = RoleTraits.builtIn(named: role) ?? self.declaredQuorums.first { $0.name == role }
        guard !named.isEmpty, let service = traits?.service, role != RoleTraits.kraftController.name else {
            return names
        }
        var lists = [self.syntax.steps, self.syntax.onFailure?.steps ?? [], self.syntax.finally ?? []]
        while let steps = lists.popLast() {
            for step in steps {
                step.eachList { lists.append($0) }
                if case .run(let run) = step.verb, case .service(let name, _)? = run.command, name.value == service {
                    names.formUnion(named.intersection(run.targets?.nodes?.cel?.freeNames ?? []))
                }
            }
        }
        return names
    }
}

extension StepSyntax {
    fileprivate var holdsSteps: Bool {
        var holds = false
        self.eachList { _ in holds = true }
        return holds
    }
}

extension Diagnostic {
    static func advice(
        _ code: Code,
        _ message: String,
        at span: SourceSpan,
        notes: [Note] = [],
        help: String
    ) -> Self {
        Self(code: code, severity: .warning, message: message, span: span, notes: notes, help: help)
    }
}
