// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Lint rules for drains: one that is not declared, and one that is never ended.
enum DrainRules {
    static let marks: [StaticString] = ["drain", "disable", "maint", "deregister"]

    /// The words that make a program drain a node.
    private static let commands: [(program: String, words: [String])] = [
        ("kubectl", ["drain"]), ("oc", ["adm", "drain"]), ("nodetool", ["drain"]), ("rabbitmq-upgrade", ["drain"]),
        ("nomad", ["node", "drain", "-enable"]), ("consul", ["maint", "-enable"]),
        ("docker", ["node", "update", "--availability", "drain"]), ("aws", ["elbv2", "deregister-targets"]),
    ]
    private static let haproxyCommands: [StaticString] = ["disable server", "state drain", "state maint"]
    private static let socketClients: Set<String> = ["socat", "nc", "ncat"]

    static func check(_ region: RuleRegion, in plan: Plan) -> [Diagnostic] {
        self.undeclared(region, in: plan) + self.neverReturned(region, in: plan)
    }

    /// Warns about a node that is drained and then started or restarted, in a runbook that returns no node.
    ///
    /// A drain without a start may be the runbook's purpose, and a hook may hold the return.
    private static func neverReturned(_ region: RuleRegion, in plan: Plan) -> [Diagnostic] {
        guard !region.effects.isDisjoint(with: [.starts, .restarts]),
            let drain = region.states.firstIndex(where: { $0.drains != nil }),
            let start = region.acts.first(where: { $0.index > drain && [.starts, .restarts].contains($0.effect) }),
            (plan.assumptions?.leftStopped ?? []).isEmpty,
            !plan.regions.contains(where: { list in
                list.role != .undo && list.states.contains { $0.returns != nil || $0.action.verb == "call" }
            })
        else {
            return []
        }
        let name = region.steps[drain].name
        return [
            .advice(
                Diagnostic.Code(487),
                "'\(name.value)' drains a node, and no step returns it to service after '\(start.step.name.value)'",
                at: name.span,
                help:
                    "give the step a 'cleanup' with 'returns: NODE'; if the node is meant to stay drained, add 'assume: { left_stopped: [SELECTION] }'"
            )
        ]
    }

    /// Warns about a well-known drain command without `drains`, which hides the drain from `verify` and from holds.
    private static func undeclared(_ region: RuleRegion, in plan: Plan) -> [Diagnostic] {
        // Without a selection, `drains` could name no node. One declaration covers a drain of several steps.
        guard !plan.selections.isEmpty,
            let (act, name) = region.acts.lazy.compactMap({ act in self.drain(in: act).map { (act, $0) } }).first,
            !region.states.contains(where: { $0.drains != nil })
        else {
            return []
        }
        return [
            .advice(
                Diagnostic.Code(402),
                "'\(name)' takes a node out of service, but the step has no 'drains'",
                at: act.syntax.effect?.span ?? act.step.name.span,
                help:
                    "add 'drains: NODE' beside 'effect', and 'returns: NODE' to the command that puts the node back; NODE is the loop's variable or 'target'"
            )
        ]
    }

    private static func drain(in act: RuleRegion.Action) -> String? {
        // A step that takes its own target down already counts as an outage.
        guard act.isMarked || act.syntax.input != nil, act.effect.isMutating,
            act.nodes == nil || act.syntax.effect?.value.takesDown != true
        else {
            return nil
        }
        for command in act.commands {
            let words = command.bare.flatMap { $0.text.split(separator: "=").map(String.init) }
            if !words.contains("--dry-run"),
                let known = self.commands.first(where: {
                    $0.program == command.program && $0.words.allSatisfy(words.contains)
                })
            {
                return ([known.program] + known.words).joined(separator: " ")
            }
        }
        guard act.commands.contains(where: { self.socketClients.contains($0.program ?? "") }) else {
            return nil
        }
        let text = act.typed + (act.syntax.input?.text ?? "")
        return self.haproxyCommands.first { text.holds($0) }?.description
    }
}
