// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules about timeouts and retries.
enum TimeRules {
    /// The time that a broker may need to flush its logs and transfer leadership.
    private static let gracefulStopTime = Milliseconds.minutes(5)
    /// The maximum reasonable number of restarts of one node.
    private static let maxRestarts = 3

    static func check(_ act: RuleRegion.Action, in region: RuleRegion) -> [Diagnostic] {
        (act.effect == .stops || act.effect == .restarts
            ? self.hastyStop(act, in: region) + self.stubbornRestart(act) : [])
            + self.pauseBeyondBudget(act.step)
    }

    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let acts = rules.acts(regions)
        var found: [Diagnostic] = []
        for region in regions {
            for step in rules.syntax.deadline == nil ? region.stepsWithDeadline : region.steps {
                found += self.beyondDeadline(step, rules)
            }
            found += region.waits.flatMap { self.holdExceedsTimeout(region, $0) }
            found += acts ? ReportingWalk.check(region, rules) : []
        }
        found += rules.syntax.triggers.flatMap { self.missedHang(in: $0.condition, rules) }
        return found + (acts ? self.triggers(rules) : []) + self.missingLock(regions, rules)
            + rules.syntax.alerts.flatMap { self.beyondBrake($0, rules.configuredRoles.brake) }
    }

    private static func hastyStop(_ act: RuleRegion.Action, in region: RuleRegion) -> [Diagnostic] {
        guard let effect = act.effect(onService: "kafka"), effect == .stops || effect == .restarts,
            act.step.computedTimeout == nil, let timeout = region.states[act.index].action.acting?.timeout
        else {
            return []
        }
        let given = act.step.timeout
        guard timeout < self.gracefulStopTime else {
            return []
        }
        return [
            .advice(
                Code(440),
                "\(timeout.description)\(given == nil ? ", the default timeout," : "") may be too short to "
                    + "\(effect == .stops ? "stop" : "restart") a broker cleanly",
                at: given?.span ?? act.step.verbSpan,
                help: "allow 5m or more: a killed broker must recover its logs at the next start, which takes longer"
            )
        ]
    }

    private static func stubbornRestart(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard act.effect == .restarts else {
            return []
        }
        guard let attempts = act.step.retry?.attempts else {
            return act.step.retry?.within.map { [self.endlessRestart($0)] } ?? []
        }
        guard attempts.value > self.maxRestarts else {
            return []
        }
        return [
            .advice(
                Code(441),
                "\(attempts.value) restarts in a row are unlikely to fix what three did not",
                at: attempts.span,
                help: "write attempts: \(self.maxRestarts) or fewer, and point 'if_failed' to a notification"
            )
        ]
    }

    private static func pauseBeyondBudget(_ step: StepSyntax) -> [Diagnostic] {
        guard let pause = step.retry?.initial, let within = step.retry?.within, pause.value > within.value else {
            return []
        }
        return [
            .advice(
                Code(451),
                "'\(step.name.value)' waits \(pause.value) before a retry, but may only retry for \(within.value)",
                at: pause.span,
                notes: [Diagnostic.Note(message: "the time limit for all attempts is here", span: within.span)],
                help: "shorten the pause, or raise 'within'"
            )
        ]
    }

    private static func endlessRestart(_ within: Spanned<Milliseconds>) -> Diagnostic {
        .advice(
            Code(441),
            "restarts are retried for \(within.value.description) with no limit on their number",
            at: within.span,
            help: "add attempts: \(self.maxRestarts) or fewer, and point 'if_failed' to a notification"
        )
    }

    /// Warns about a wait whose condition must hold for longer than its timeout.
    static func holdExceedsTimeout(_ region: RuleRegion, _ index: Int) -> [Diagnostic] {
        let step = region.steps[index]
        guard case .wait(let syntax) = step.verb, let probing = syntax.consecutive,
            case .wait(let action) = region.states[index].action,
            let timeout = step.timeout
        else {
            return []
        }
        guard Double(action.every.count) * Double(probing.value - 1) >= Double(timeout.value.count) else {
            return []
        }
        return [
            .waivableError(
                Code(462),
                "'\(step.name.value)' cannot succeed: \(probing.value) probes, one every \(action.every), take "
                    + "longer than its timeout of \(timeout.value)",
                at: probing.span,
                notes: [Diagnostic.Note(message: "the timeout is here", span: timeout.span)],
                help: "lower 'consecutive' or 'every', or raise the timeout"
            )
        ]
    }

    /// Warns about a duration that exceeds the deadline of the run or the step.
    private static func beyondDeadline(_ step: StepSyntax, _ rules: LintRules) -> [Diagnostic] {
        let timeout: Spanned<Milliseconds>? =
            switch step.verb {
            case .approve(let gate), .confirm(let gate): gate.timeout
            case .pause(let length): Milliseconds(text: length.text).map { Spanned($0, at: length.span) }
            default: step.timeout
            }
        guard let timeout, let deadline = step.deadline ?? rules.syntax.deadline, timeout.value > deadline.value else {
            return []
        }
        let whose = step.deadline == nil ? "the run" : "the step"
        return [
            .advice(
                Code(451),
                "'\(step.name.value)' may take \(timeout.value.description), but the deadline of \(whose) is "
                    + "\(deadline.value.description)",
                at: timeout.span,
                notes: [Diagnostic.Note(message: "the deadline of \(whose) is here", span: deadline.span)],
                help: "lower the timeout, or raise the deadline"
            )
        ]
    }

    /// Warns about `health != 'up'`, which reads as if it covered a node that does not answer.
    private static func missedHang(in condition: ExpressionSyntax, _ rules: LintRules) -> [Diagnostic] {
        guard let cel = condition.cel, let node = cel.root.nodeThatIsNotUp,
            !rules.syntax.triggers.contains(where: { $0.condition.cel?.text.holds(".hung") == true })
        else {
            return []
        }
        let name = String(decoding: Array(cel.text.utf8)[node.range], as: UTF8.self)
        return [
            .advice(
                Code(479),
                "the trigger cannot fire for a hung node, because the health of a node that does not answer is unknown",
                at: condition.span,
                help: "write \(name).health == 'down' || \(name).hung, or only its first half to leave hung nodes alone"
            )
        ]
    }

    private static func triggers(_ rules: LintRules) -> [Diagnostic] {
        let isAutomatic = rules.plan.autonomy == .automatic
        return rules.syntax.triggers.flatMap { trigger -> [Diagnostic] in
            var found: [Diagnostic] = []
            if trigger.holdsFor == nil, trigger.computedHoldsFor == nil {
                found.append(
                    .advice(
                        Code(443),
                        "the trigger fires after a single probe, so a short pause or one lost packet can start a run",
                        at: trigger.condition.span,
                        help: "add for: 30s, or as long as the cluster needs to recover on its own"
                    )
                )
            }
            if isAutomatic, trigger.limit == nil {
                found.append(
                    .advice(
                        Code(444),
                        "the trigger starts runs automatically without a rate limit",
                        at: trigger.condition.span,
                        help: "add a rate limit, such as limit: 2 per 24h"
                    )
                )
            }
            return found
        }
    }

    /// Warns about a webhook whose own limits allow more runs than the brake for repairs does.
    private static func beyondBrake(_ webhook: AlertSyntax, _ brake: ConfiguredRoles.Brake) -> [Diagnostic] {
        guard webhook.kind == .webhook, !webhook.isJob, webhook.resolvedWhen.isEmpty,
            let span = webhook.limit?.span ?? webhook.cooldown?.span
        else {
            return []
        }
        func periods(of length: Milliseconds) -> Double {
            (Double(brake.window.count) / Double(max(length.count, 1))).rounded(.up)
        }
        let allowed = [
            webhook.cooldown.map { periods(of: $0.value) },
            webhook.limit.map { Double($0.value.count) * periods(of: $0.value.window) },
        ]
        guard allowed.compactMap(\.self).allSatisfy({ $0 > Double(brake.runs) }) else {
            return []
        }
        return [
            .advice(
                Code(483),
                "this webhook counts as a repair, so 'watch.brake' refuses it after \(brake.runs.counted("run")) "
                    + "within \(brake.window)",
                at: span,
                help: "if it requests work, such as a deployment, add job: true to the trigger"
            )
        ]
    }

    /// Warns about a missing lock.
    ///
    /// Two runs can each be correct and still take the cluster down together.
    private static func missingLock(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        // The deliveries of a webhook run side by side if their parameters differ.
        let overlaps = rules.syntax.alerts.contains { $0.isJob && !$0.parameters.isEmpty }
        guard rules.syntax.locks.isEmpty, rules.isTriggered,
            overlaps || !rules.isOrdinaryJob(regions) && !rules.isOneStepRepair,
            let act = regions.lazy.flatMap(\.acts).first(where: { $0.effect.isMutating })
        else {
            return []
        }
        return [
            .advice(
                Code(445),
                "the runbook has a trigger but no lock, so '\(act.step.name.value)' can run at the same time "
                    + "as another run",
                at: rules.syntax.name.span,
                help: "add locks: [cluster] at the top level"
            )
        ]
    }
}

extension CELNode {
    /// The `n` of the first `n.health != 'up'` or `!(n.health == 'up')` in the expression.
    fileprivate var nodeThatIsNotUp: CELNode? {
        func node(in comparison: CELNode, _ wanted: CELOperator) -> CELNode? {
            guard case .binary(wanted, let left, let right) = comparison.kind else { return nil }
            for (field, value) in [(left, right), (right, left)] {
                if case .select(let selection) = field.kind, selection.field == "health",
                    case .literal(.string("up")) = value.kind
                {
                    return selection.operand
                }
            }
            return nil
        }
        if case .not(let operand) = self.kind, let found = node(in: operand, .equal) {
            return found
        }
        return node(in: self, .notEqual) ?? self.children.lazy.compactMap(\.nodeThatIsNotUp).first
    }
}
