// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import WatchSettings

/// The limits on the number of changed targets.
extension Rules {
    enum BlastRadius: Rule {
        case written
        case ofRepairs
        case ofJobs

        var name: String {
            switch self {
            case .written: "blast radius"
            case .ofRepairs: "default blast radius"
            case .ofJobs: "default blast radius for jobs"
            }
        }

        var text: String {
            switch self {
            case .written:
                "A command beyond the limits under `watch.touch` is refused. A triggered run waits for the limit "
                    + "of all runs `together`."
            case .ofRepairs:
                "Where `watch.touch` sets no limit, a run may change 10 targets, 5 in one failure domain, and "
                    + "none once runs have changed 20 within ten minutes."
            case .ofJobs: "The same defaults apply, and are counted apart from those of repairs."
            }
        }

        private func limits(_ configured: BlastRadiusLimits) -> BlastRadiusLimits {
            guard self != .written else { return configured }
            var defaults = configured.unattended
            defaults.together?.perDomain = nil
            return defaults
        }

        /// Waits if the run could change none of its nodes now.
        func answer(to start: TriggeredStart) -> Answer {
            guard !start.lastChanges.isEmpty, let shared = self.limits(start.settings.touch).together else {
                return .pass
            }
            let recent = start.lastChanges.filter {
                start.counted.contains($0.value.origin) && start.now < $0.value.at + shared.window
            }.mapValues(\.at)
            guard [shared.targets, shared.perDomain].contains(where: { $0.map { $0 <= recent.count } == true }) else {
                return .pass
            }
            var waits: [(reason: String, end: Instant)] = []
            for node in start.binding.nodesThatMayChange.sorted() {
                guard start.lastChanges[node].map({ start.now < $0.at + shared.window }) != true,
                    let wait = shared.wait(for: node, after: recent, in: start.inventory, at: start.now)
                else { return .pass }
                waits.append(wait)
            }
            // Its approval would exempt a run for a mass failure from the defaults.
            guard let first = waits.min(by: { $0.end < $1.end }),
                self == .written || !start.runbook.plan.isForMassFailure
            else { return .pass }
            return .wait(first.reason, until: .at(first.end), isForSubject: true)
        }

        func answer(to command: PendingCommand) -> Answer {
            let (run, limits) = (command.run, self.limits(command.evidence.limits))
            guard limits != BlastRadiusLimits(), let target = command.act.changedTarget(in: run.inventory) else {
                return .pass
            }
            let changed = command.changedTargets.filter { run.isInOneCluster($0, target) }
            if !changed.contains(target), let reason = limits.refusal(of: target, after: changed, in: run.inventory) {
                return .refuse(reason)
            }
            let counted = command.entry.counted(under: [])
            let recent = command.records.lastChanges.filter {
                $0.key == target || counted.contains($0.value.origin) && run.isInOneCluster($0.key, target)
            }
            guard
                let (reason, end) = limits.together?.wait(
                    for: target,
                    after: recent.mapValues(\.at),
                    in: run.inventory,
                    at: command.evidence.now
                )
            else { return .pass }
            return run.holdRules.isTriggered && run.holdRules.binding.follows(.waitsForBlastRadius)
                ? .wait(reason, until: .at(end)) : .refuse(reason)
        }
    }
}
