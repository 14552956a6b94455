// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import WatchSettings

/// The manual's table of rules.
enum RuleReference {
    static var text: String {
        let rows = Rules.all.map { entry in
            let name = entry.name + entry.otherNames.map { " (also *\($0)*)" }.joined()
            let scopes = Rules.Origin.allCases.map { self.words(entry.scope(for: $0)) }
            return "| \(([name, entry.text] + scopes).joined(separator: " | ")) |"
        }
        return """
            <!-- Generated from the list of rules by 'make generate'. Do not edit. -->

            # Rules

            The more an action can harm, the more Selfheal needs to see before it acts.

            | The action | It needs | Otherwise |
            |---|---|---|
            | does requested work, and takes nothing down | no freeze, hold or lock in its way | it waits for its turn or is refused, and says so |
            | brings a dead node back | evidence that the node crashed, and that starting it cannot harm data | an approver is asked at once |
            | takes a serving node out | the other nodes seen in service | it waits for them, and then asks or is refused |
            | cannot be taken back: a wipe, a promotion, a second writer, a stale leader | its precondition seen just beforehand | it stops and asks; a rollback does not pass it |

            These rules can keep a run from starting, or a command from being sent. They are checked in this order. \
            The first wait or refusal decides, and otherwise the first that needs an approval. `selfheal why` names the rule, or one of its forms.

            A *job* is a run that a schedule or a webhook with `job: true` starts, and a *repair* any other triggered run. A limit counts only the triggered runs that it applies to.

            | Rule | Effect | Manual run | Job | Repair |
            |---|---|---|---|---|
            \(rows.joined(separator: "\n"))

            ¹ Unless the runbook has `mass_failure: true`, and a person has approved the start.

            ² A limit under `watch` applies to jobs only if it is written. Setting `watch.concurrent_jobs`, even to 10, separates the jobs' limits from those of repairs. \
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
        }
    }
}
