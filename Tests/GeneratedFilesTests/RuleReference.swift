// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import WatchSettings

/// The manual's table of rules.
enum RuleReference {
    static var text: String {
        let rows = Rules.all.map { entry in
            "| "
                + ([entry.name, entry.text] + Rules.Origin.allCases.map { self.words(entry.scope(for: $0)) }).joined(
                    separator: " | "
                ) + " |"
        }
        return """
            <!-- Generated from the list of rules by 'make generate'. Do not edit. -->

            # Rules

            These rules can keep a run from starting, or a command from being sent. They are checked in this order. \
            The first wait or refusal decides, and otherwise the first that needs an approval. `selfheal why` names the rule.

            A *repair* is a run that a condition, an alert or a webhook starts. A limit counts only the triggered runs that it applies to.

            | Rule | Effect | Manual run | Schedule | Repair |
            |---|---|---|---|---|
            \(rows.joined(separator: "\n"))

            ¹ Unless the runbook has `mass_failure: true`, and a person has approved the start.

            ² Setting `watch.concurrent_jobs`, even to 10, separates the jobs' limits from those of repairs. \
            Jobs then ignore `concurrent_runs`, `limit`, `cooldown`, and the keys of `brake` that have their default values.

            """
    }

    private static func words(_ scope: Rules.Scope) -> String {
        switch scope {
        case .yes: "yes"
        case .no: "no"
        case .alone: "yes¹"
        case .onlyExec: "only `exec`"
        case .exceptChangesAndStarts: "for every effect but `changes` and `starts`¹"
        case .ifWritten(let limit): "if `\(limit.rawValue)` is written²"
        case .unlessWritten(let limit): "unless `\(limit.rawValue)` is written²"
        }
    }
}
