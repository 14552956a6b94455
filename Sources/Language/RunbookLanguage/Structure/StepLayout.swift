// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource

/// Flattens branches, groups and routes with steps into one list with jumps.
///
/// The nested steps keep their names and their order, and every added jump leads forward. The engine and the verifier
/// therefore see the same kind of list as for a runbook that is written with jumps.
struct StepLayout {
    private typealias Name = Spanned<String>

    /// The context that steps inherit from the groups around them.
    private struct Surroundings {
        var phases: [String] = []
        var ifFailed: RouteSyntax?
        var ifUnknown: Name?
        /// Where the innermost route goes on, after a step that says how it ends.
        var afterRoute: Name?
    }

    /// The steps in their final order, each with the name of the step that follows it by default.
    private var placed: [(step: Block.Step, following: Name)] = []
    /// The `finish` that all plain escalations of the list share.
    private var escalation: Block.Step?
    private let names: StepNames?
    private let isMainList: Bool

    /// Lays out a list; only the runbook's main list has `defaults`.
    static func steps(of blocks: [Block], _ defaults: Block.Defaults?, names: StepNames?) -> [StepSyntax] {
        guard let first = blocks.entry else {
            return []
        }
        var layout = StepLayout(names: names, isMainList: defaults != nil)
        layout.placed.reserveCapacity(blocks.count)
        let end = Name(ListExit.end, at: first.span)
        // The run must not succeed after the runbook's own route for failures.
        layout.add(blocks, defaults ?? Block.Defaults(), before: end, afterFailure: nil, Surroundings())
        if let escalation = layout.escalation {
            layout.placed.append((escalation, end))
        }
        return layout.steps
    }

    private init(names: StepNames?, isMainList: Bool) {
        self.names = names
        self.isMainList = isMainList
    }

    private var steps: [StepSyntax] {
        self.placed.indices.map { index in
            var (step, following) = self.placed[index]
            let below = index + 1 < self.placed.count ? self.placed[index + 1].step.name.value : ListExit.end
            step.own.following = following.value == below ? nil : following
            return StepSyntax(name: step.name, span: step.span, verb: step.verb, keys: step.keys, own: step.own)
        }
    }

    /// Adds the steps of a group or of the whole list, and then those of its routes.
    private mutating func add(
        _ blocks: [Block],
        _ defaults: Block.Defaults,
        before next: Name,
        afterFailure: Name?,
        _ outer: Surroundings
    ) {
        var inner = outer
        if let route = defaults.ifFailed {
            inner.ifFailed = RouteSyntax(
                outcome: .failed,
                key: route.key,
                step: self.destination(of: route, continuingAt: afterFailure),
                isInherited: true,
                continues: route.continues
            )
        }
        if let route = defaults.ifUnknown {
            inner.ifUnknown = self.destination(of: route, continuingAt: nil)
        }
        self.add(blocks, before: next, inner)
        self.addSteps(of: defaults.ifFailed, before: afterFailure, outer)
        self.addSteps(of: defaults.ifUnknown, before: nil, outer)
    }

    private mutating func add(_ blocks: [Block], before next: Name, _ around: Surroundings) {
        for index in blocks.indices {
            let following = blocks[(index + 1)...].entry ?? next
            switch blocks[index] {
            case .step(let step):
                self.add(step, before: step.endsRoute ? around.afterRoute ?? following : following, around)
            case .group(let title, let inner, let defaults):
                var around = around
                around.phases.append(title)
                self.add(inner, defaults, before: following, afterFailure: following, around)
            }
        }
    }

    private mutating func add(_ written: Block.Step, before following: Name, _ around: Surroundings) {
        var step = written
        let next = step.own.next ?? following
        step.own.phases = around.phases
        step.own.routes = written.routes.map { outcome, route in
            RouteSyntax(
                outcome: outcome,
                key: route.key,
                step: self.destination(of: route, continuingAt: next),
                continues: route.continues
            )
        }
        if let inherited = around.ifFailed, written.inheritsFailureRoute {
            step.own.routes.insert(inherited, at: 0)
        }
        if let verb = step.verb, case .choose(var choice) = verb.value, choice.form != nil {
            choice.branches[0].next = written.then.entry ?? following
            choice.otherwise =
                written.ifFalse.map { self.destination(of: $0, continuingAt: nil) } ?? written.otherwise.entry
                ?? (choice.form == .ensure ? self.escalate(at: verb.span) : following)
            choice.ifUnknown =
                written.ifUnknown.map { self.destination(of: $0, continuingAt: $0.steps.isEmpty ? following : nil) }
                ?? around.ifUnknown ?? self.escalate(at: verb.span)
            choice.failsIfFalse = written.failsIfFalse
            choice.inheritsIfUnknown = written.ifUnknown == nil && around.ifUnknown != nil
            step.verb = Spanned(.choose(choice), at: verb.span)
        }
        self.placed.append((step, following))
        self.add(written.then, before: following, around)
        self.add(written.otherwise, before: following, around)
        self.addSteps(of: written.ifUnknown, before: nil, around)
        for (_, route) in written.routes {
            self.addSteps(of: route, before: next, around)
        }
    }

    /// Adds the steps of a route, if it has any; without `next`, the run escalates after them.
    private mutating func addSteps(of route: Block.Route?, before next: Name?, _ around: Surroundings) {
        guard let route, let last = route.steps.last else {
            return
        }
        let fail = Name(ListExit.fail, at: route.key)
        let after = next.map { route.failsAfterwards ? fail : $0 }
        var around = around
        around.afterRoute = next
        self.add(route.steps, before: after ?? (last.alwaysLeaves ? fail : self.escalate(at: route.key)), around)
    }

    private mutating func destination(of route: Block.Route, continuingAt next: Name?) -> Name {
        switch route.kind {
        case .jump(let name): name
        case .escalate: self.escalate(at: route.key)
        case .fail: Name(ListExit.fail, at: route.key)
        case .proceed: next.map { Name($0.value, at: route.key) } ?? self.escalate(at: route.key)
        case .steps(let blocks): Name(blocks.entry?.value ?? ListExit.fail, at: route.key)
        }
    }

    private mutating func escalate(at span: SourceSpan) -> Name {
        let step =
            self.escalation
            ?? .escalation(named: self.names?.escalation(isOfMainList: self.isMainList) ?? "escalate", at: span)
        self.escalation = step
        return Name(step.name.value, at: span)
    }
}

extension Block {
    /// Whether the step after it is never reached from it.
    fileprivate var alwaysLeaves: Bool {
        guard case .step(let step) = self else {
            return false
        }
        return if case .finish? = step.verb?.value { step.keys.when == nil } else { step.own.next != nil }
    }
}

extension Block.Step {
    /// Returns the `finish` that an escalation stands for.
    static func escalation(
        named name: String,
        at span: SourceSpan,
        message: TemplateSyntax? = nil,
        severity: Spanned<Severity>? = nil
    ) -> Self {
        let finish = FinishSyntax(outcome: Spanned(.escalated, at: span), message: message, severity: severity)
        var step = Self(name: Spanned(name, at: span), span: span, verb: Spanned(.finish(finish), at: span))
        step.own.origin = .implied
        return step
    }

    /// Whether it can fail, and has neither a route nor a question for that.
    ///
    /// A notification that fails never stops a run.
    fileprivate var inheritsFailureRoute: Bool {
        guard !self.routes.contains(where: { $0.outcome == .failed }),
            !self.own.asks.contains(where: { $0.outcome == .failed })
        else {
            return false
        }
        return switch self.verb?.value {
        case .notify?: false
        case .choose?, .set?, .finish?: self.keys.when != nil
        default: true
        }
    }
}
