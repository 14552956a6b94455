// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a cleanup that seems to end with its group, but runs only after the steps below the group.
enum CleanupRules {
    static func check(_ region: RuleRegion, in plan: Plan) -> [Diagnostic] {
        region.steps.enumerated().compactMap { index, step in
            guard let key = step.cleanupKey, let group = step.phases.last else {
                return nil
            }
            let end = region.steps[index...].firstIndex { !$0.phases.starts(with: step.phases) } ?? region.steps.count
            let later = region.successPath(from: index).sorted().filter { $0 > index }
            // A group without work of its own prepares for the steps below it.
            let hasWork = later.contains {
                $0 < end && region.states[$0].cleanup == nil && plan.holds(in: region.states[$0], \.makesChange)
            }
            let outside = later.first {
                $0 >= end && !["notify", "finish", "set"].contains(region.steps[$0].verb.word)
            }
            guard hasWork, let outside else {
                return nil
            }
            return .advice(
                Diagnostic.Code(418),
                "this cleanup does not run at the end of the group '\(group)', but after '\(region.steps[outside].name.value)'",
                at: key,
                help:
                    "to end it with the group, add 'for_each: { as: once, in: \"[1]\" }' below the group's title; otherwise move the step above the group"
            )
        }
    }
}
