// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules for common oversights: acting on the wrong node, missing cleanup, and restarts that destroy evidence.
enum CommonMistakeRules {
    static func check(_ act: RuleRegion.Action, in region: RuleRegion) -> [Diagnostic] {
        self.reporter(act, region)
    }

    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        regions.flatMap { self.withoutEvidence($0, regions, rules) } + self.leftBehind(regions, rules)
            + self.massFailure(regions, rules)
            + self.unreachableUndo(regions, rules)
    }

    // MARK: Symptoms

    /// Warns about acting on the broker that reports under-replicated partitions.
    ///
    /// That broker is healthy, and the missing replica is elsewhere.
    private static func reporter(_ act: RuleRegion.Action, _ region: RuleRegion) -> [Diagnostic] {
        guard act.effect.takesDown || act.effect == .starts else {
            return []
        }
        let targets = act.syntax.targets?.nodes
        var elements: ExpressionSyntax?
        if let loop = region.loop, let name = loop.syntax.name?.value, targets?.cel?.freeNames.contains(name) == true {
            elements = loop.syntax.elements
        }
        func aboutReplicas(_ expression: ExpressionSyntax?) -> ExpressionSyntax? {
            expression?.cel?.text.holds(".under_replicated") == true ? expression : nil
        }
        guard let place = aboutReplicas(targets) ?? aboutReplicas(act.step.when) ?? aboutReplicas(elements),
            place.cel?.text.holds(".target") == true || place.cel?.text.holds("target.") == true
        else {
            return []
        }
        return [
            .advice(
                Code(434),
                "'\(act.step.name.value)' acts on the brokers that report under-replicated partitions, but "
                    + "those are the healthy ones",
                at: place.span,
                help: "select the broker that does not respond: results.filter(r, !r.answered)"
            )
        ]
    }

    /// Warns about a restart that destroys the evidence of why it was needed.
    private static func withoutEvidence(
        _ region: RuleRegion,
        _ regions: [RuleRegion],
        _ rules: LintRules
    ) -> [Diagnostic] {
        guard rules.isTriggered, region.effects.contains(.restarts) else {
            return []
        }
        let restarts = region.acts.filter { act in
            act.effect == .restarts && !rules.hasWarned(of: act.step)
        }
        guard !restarts.isEmpty else {
            return []
        }
        // In a loop or branch, an outer step may already have collected the evidence.
        let isAlone = region.loop == nil && region.branch == nil
        let unseen = isAlone ? region.reachable { region.steps[$0].keepsEvidence } : nil
        let isKept = !isAlone && regions.contains { $0.steps.contains { $0.keepsEvidence } }
        return restarts.filter { unseen?.contains($0.index) ?? !isKept }.map { act in
            .advice(
                Code(436),
                "'\(act.step.name.value)' restarts a service before any diagnostics are saved",
                at: act.step.name.span,
                help:
                    "add a probe before it, or collect logs and a thread dump in a 'run' step with effect: "
                    + "reads and a short timeout"
            )
        }
    }

    // MARK: Cleanup

    /// Commands that start something, with the commands that end it.
    private static let pairs: [(begins: StaticString, ends: [StaticString], what: String)] = [
        ("--throttle", ["--verify", "--delete-config"], "the throttle"),
        ("replication.throttled.rate=", ["--delete-config"], "the throttle"),
        ("pause_sampling", ["resume_sampling"], "the pause of Cruise Control's sampling"),
        ("disable_self_healing_for", ["enable_self_healing_for"], "the suspension of Cruise Control's self-healing"),
        ("pause-reconciliation=true", ["pause-reconciliation-", "pause-reconciliation=false"], "the operator's pause"),
        ("kubectl cordon", ["kubectl uncordon"], "the cordon"),
        ("ceph osd set no", ["ceph osd unset no"], "the Ceph flag"),
        ("patronictl pause", ["patronictl resume"], "the pause of Patroni"),
        ("stopBalancer", ["startBalancer"], "the stop of MongoDB's balancer"),
        ("disableautocompaction", ["enableautocompaction"], "the suspension of compactions"),
        ("amtool silence add", ["amtool silence expire"], "the silence"),
        ("snapshot.trust.empty=true", ["snapshot.trust.empty=false", "sed -i"], "the option snapshot.trust.empty"),
    ]

    static let marks = pairs.map(\.begins)

    private static func leftBehind(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let acts = regions.flatMap { $0.acts.filter(\.isMarked) }
        guard !acts.isEmpty else {
            return []
        }
        let ending = (rules.syntax.finally ?? []).map(\.allCommands).joined(separator: "\n")
        var found: [Diagnostic] = []
        for pair in self.pairs {
            guard let act = acts.first(where: { $0.holds(pair.begins) }),
                !rules.hasWarned(of: act.step)
            else {
                continue
            }
            let undoing = act.step.undo.map(\.allCommands).joined(separator: "\n")
            let cleaning = act.step.cleanup.map(\.allCommands).joined(separator: "\n")
            let isEnded = pair.ends.contains { end in
                ending.holds(end) || cleaning.holds(end) || act.typed.holds(end)
                    || undoing.holds(end) && rules.plan.undoesOnFailure == true
            }
            guard !isEnded else {
                continue
            }
            found.append(
                .advice(
                    Code(428),
                    "\(pair.what) set by '\(act.step.name.value)' stays in place if the run ends early",
                    at: act.step.name.span,
                    help:
                        "remove it in the step's 'cleanup:' or in 'finally:', which run however the run ends: \(pair.ends[0])"
                )
            )
        }
        return found
    }

    /// Warns about an `undo` that can never run.
    private static func unreachableUndo(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        if rules.plan.undoesOnFailure == true, let place = rules.syntax.onFailure?.undoKey,
            !rules.plan.regions.contains(where: { $0.states.contains { $0.undo != nil } })
        {
            return [
                .advice(
                    Code(450),
                    "'on_failure' has 'undo: true', but no step has an 'undo'",
                    at: place,
                    help: "add an 'undo' to the steps that change something, or remove 'undo: true'"
                )
            ]
        }
        // Undo runs once, before both `on_failure` and `finally`.
        let late = (rules.syntax.onFailure?.steps ?? []) + (rules.syntax.finally ?? [])
        if rules.plan.undoesOnFailure == true, let step = late.first(where: { $0.undoKey != nil }),
            let key = step.undoKey
        {
            return [
                .advice(
                    Code(450),
                    "the 'undo' of '\(step.name.value)' never runs, because the step runs after the rollback",
                    at: key,
                    help: "remove the 'undo', or move the step to the main steps"
                )
            ]
        }
        guard rules.plan.undoesOnFailure != true,
            let key = regions.flatMap(\.undoable).first?.undoKey
        else {
            return []
        }
        return [
            .advice(
                Code(450),
                "a failure does not run this 'undo', because 'on_failure' does not have 'undo: true'",
                at: key,
                help:
                    "write on_failure: { undo: true, steps: […] }; a runbook that is only called by others "
                    + "can leave this to them"
            )
        ]
    }

    // MARK: Mass failure

    /// Warns about acting automatically on a mass failure, which may be a problem with our own connectivity.
    private static func massFailure(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        guard rules.plan.isForMassFailure, rules.plan.autonomy == .automatic, rules.isTriggered,
            let autonomy = rules.syntax.autonomy, let main = regions.first
        else {
            return []
        }
        // After a gate, an operator has checked.
        let gates = Set(main.gates)
        let unasked = main.reachable { gates.contains($0) }
        guard main.acts.contains(where: { $0.effect.isMutating && unasked.contains($0.index) }) else {
            return []
        }
        return [
            .advice(
                Code(446),
                "the runbook acts automatically while half of the cluster seems down, although Selfheal's "
                    + "own network may be the cause",
                at: autonomy.span,
                help: "write autonomy: approve, so that an operator confirms the outage first"
            )
        ]
    }
}

extension StepSyntax {
    /// The commands of this step and its nested steps.
    fileprivate var allCommands: String {
        var text = ""
        if case .run(let run) = self.verb {
            text += run.commands.map { $0.words.text }.joined(separator: "\n") + "\n"
        }
        if case .request(let request) = self.verb {
            text += (request.url?.text ?? "") + "\n"
        }
        self.eachList { steps in
            text += steps.map(\.allCommands).joined()
        }
        return text
    }

    fileprivate var keepsEvidence: Bool {
        switch self.verb {
        case .probe, .wait: true
        case .run(let run): run.effect?.value == .reads
        default: false
        }
    }
}
