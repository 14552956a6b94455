// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The rules for whether a runbook may start without a person.
extension Rules {
    struct Objection: Rule {
        let name = "objection"
        let text = "A condition needs an approval if its `objection` is not empty, or its node has failed before."

        func answer(to start: TriggeredStart) -> Answer {
            if let reason = start.objection, !start.isCovered { .ask(reason) } else { .pass }
        }
    }

    struct Approval: Rule {
        static let reason = "the runbook has 'autonomy: approve'"

        let name = "approval"
        let text = "With `autonomy: approve`, a trigger needs an approval, unless it starts on evidence."

        func answer(to start: TriggeredStart) -> Answer {
            start.runbook.plan.autonomy == .approve && !start.isTrusted && !start.isCovered
                ? .ask(Self.reason) : .pass
        }
    }

    struct FailedSimulation: Rule {
        let name = "simulation"
        let text = "An automatic start needs an approval if the runbook's simulation has failed."

        func answer(to start: TriggeredStart) -> Answer {
            if let reason = start.runbook.objection { .ask(reason) } else { .pass }
        }
    }

    struct Observation: Rule {
        let name = "observation"
        let text = "With `autonomy: observe`, a trigger is only reported."

        func answer(to start: TriggeredStart) -> Answer {
            guard start.runbook.plan.autonomy == .observe else { return .pass }
            return .refuse("'\(start.runbook.name)' has 'autonomy: observe', so it does not start runs")
        }
    }
}
