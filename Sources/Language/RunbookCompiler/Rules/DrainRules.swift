// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a well-known drain command without `drains`, which hides the drain from `verify` and from holds.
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
